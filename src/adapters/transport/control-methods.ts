/** The calls of the control plane, as functions from bytes to bytes. HTTP, gRPC and the in-memory network carry the bytes. */

import { CONTROL_CALLS, callRefusalOf } from "../../core/access/control-calls.ts";
import { withoutAccounts } from "../../core/access/map-signature.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { checkedMap } from "../../core/cluster/levels/check-map.ts";
import {
  formatOtherLevel,
  requireSameLevel,
  STORE_LEVEL,
  storeLevelOf,
  tooOldError,
} from "../../core/cluster/levels/store-level.ts";
import { CONTROL_CALL_MS } from "../../core/limits.ts";
import type { Caller, Credentials, Handlers } from "../../core/ports.ts";
import {
  type AnswerOf,
  type Api,
  CALL_NAMES,
  type CallName,
  codecsOf,
  forEachCall,
  methodOf,
  type RequestOf,
} from "../../core/wire/calls.ts";
import type { MapReply } from "../../core/wire/generated/messages.ts";

/** A server serves the calls for which it has a handler. */
export type ControlApi = Handlers<"getMap"> & Partial<Handlers<CallName>>;

/** A method and the function that serves it. `run` rejects with QdfsError. */
export interface ServedMethod {
  readonly path: string;
  /** True if the method's request may be as large as a reply. */
  readonly isLarge: boolean;
  /** `level` is the caller's store level. */
  readonly run: (request: Uint8Array, caller: Caller, level: number) => Promise<Buffer>;
  /** True if only servers make this call. */
  readonly isAmongServers: boolean;
}

/** HTTP and gRPC use the same path. */
export function pathOf(name: CallName): string {
  return `/qdfs.v1.${methodOf(name)}`;
}

function served<Name extends CallName>(
  name: Name,
  handler: Handlers<CallName>[Name],
  api: ControlApi,
  ownLevel: number,
): ServedMethod {
  const path = pathOf(name);
  const { request, answer } = codecsOf(name);
  const encodePage = CONTROL_CALLS[name].paging?.encoder(answer);
  return {
    path,
    isLarge: CONTROL_CALLS[name].isLarge ?? false,
    isAmongServers: CONTROL_CALLS[name].roles.every((role) => role === "supernode" || role === "datanode"),
    run: async (bytes, caller, level) => {
      const refusal = callRefusalOf(name, caller);
      if (refusal !== undefined) {
        caller.note?.({ what: methodOf(name), outcome: refusal.code });
        throw refusal;
      }
      if (name === "getMap" && level < ownLevel) await refuseOnceRaised(api, caller, ownLevel);
      // Before a SuperNode continues without the others, it asks for their status (P32). One that tells no level takes every
      // other error to mean that they have ended. Its clients go on to the next SuperNode after either error.
      if (name === "status" && level === 0)
        throw new QdfsError("SUPERSEDED", `a SuperNode of this cluster ${formatOtherLevel({ server: ownLevel, caller: level })}`);
      requireSameLevel("CLUSTER_UNREACHABLE", { server: ownLevel, caller: level });
      const asked = request.decode(bytes);
      const reply: AnswerOf<Name> = await handler.call(api, asked, caller);
      return encodePage ? encodePage(reply, asked) : answer.encode(reply);
    },
  };
}

/**
 * Until the map has this server's level, an older client may go on with the older servers. From then on it has to stop, which it
 * does when it is refused the map. An older server only finds this one unreachable, so it keeps running, and is seen to be old.
 * @throws QdfsError CLIENT_TOO_OLD
 */
async function refuseOnceRaised(api: ControlApi, caller: Caller, ownLevel: number): Promise<void> {
  const { map } = await api.getMap({}, caller);
  if (storeLevelOf(map) === ownLevel) throw tooOldError(map);
}

/** Adds the caller's permissions to a map reply, and removes the accounts for readers, editors, writers and gateways. */
function shownTo({ grant }: Caller, reply: MapReply): MapReply {
  if (grant === undefined) return reply;
  const { map } = reply;
  const isOther = ["reader", "editor", "writer", "gateway"].includes(grant.role);
  return { ...reply, grant, map: isOther ? withoutAccounts(map) : map };
}

export function servedMethods(api: ControlApi, ownLevel: number = STORE_LEVEL): readonly ServedMethod[] {
  const getMap: ControlApi["getMap"] = async (request, caller) => shownTo(caller, await api.getMap(request, caller));
  return CALL_NAMES.flatMap((name) => {
    const handler = name === "getMap" ? getMap : api[name];
    return handler === undefined ? [] : [served(name, handler, api, ownLevel)];
  });
}

/**
 * Builds client stubs for a server's control API on top of `call`, and validates every map received. `checkMap` verifies a map
 * with the caller's credentials, and is undefined in a cluster without authentication.
 */
export function calledApi(
  call: (path: string, request: Buffer, limitMs: number) => Promise<Uint8Array>,
  checkMap?: Credentials["checkMap"],
): Api<CallName> {
  const stubs = forEachCall(CALL_NAMES, <Name extends CallName>(name: Name) => {
    const path = pathOf(name);
    const { request, answer } = codecsOf(name);
    const { mapIn, paging, waitMs } = CONTROL_CALLS[name];
    const ask = async (message: RequestOf<Name>): Promise<AnswerOf<Name>> => {
      const limitMs = CONTROL_CALL_MS + (waitMs?.(message) ?? 0);
      const reply = answer.decode(await call(path, request.encode(message ?? {}), limitMs));
      const map = mapIn?.(reply);
      if (map) {
        checkMap?.(map);
        checkedMap(map);
      }
      return reply;
    };
    const pages = paging?.cache();
    return pages ? (message: RequestOf<Name>) => pages.ask(message, ask) : ask;
  });
  return stubs as Api<CallName>; // `ask` fills in a request that is left out
}
