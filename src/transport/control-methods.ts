/** The methods of the control plane, as functions from bytes to bytes. HTTP, gRPC and the in-memory network carry the bytes. */

import { withoutAccounts } from "../access/map-signature.ts";
import { callRefusalOf } from "../access/table.ts";
import { checkedMap } from "../cluster/check-map.ts";
import type { AuditApi, Caller, ClusterApi, Credentials, DataNodeApi, SuperNodeApi } from "../ports.ts";
import type {
  AccountReply,
  AddAccountRequest,
  EnrollReply,
  EnrollRequest,
  RemoveAccountRequest,
  SetSecurityRequest,
  SigningKeysReply,
  SigningKeysRequest,
} from "../wire/access-messages.ts";
import type { AuditPage, AuditRequest } from "../wire/audit-messages.ts";
import type { SetQuorumReply, SetQuorumRequest } from "../wire/change-messages.ts";
import { type Codec, codecOf, PARTS_MAX } from "../wire/codec.ts";
import type { EventsReply, EventsRequest, HistoryReply, HistoryRequest } from "../wire/history-messages.ts";
import { KnownPages, pageEncoder } from "../wire/known-pages.ts";
import type { LeaveReply, LeaveRequest } from "../wire/leave-messages.ts";
import type { RepairReply, RepairRequest, ScrubReport, ScrubRequest } from "../wire/maintenance-messages.ts";
import type {
  FollowReply,
  FollowRequest,
  HeartbeatReply,
  HeartbeatRequest,
  JoinReply,
  JoinRequest,
  RaiseStoreLevelRequest,
} from "../wire/membership-messages.ts";
import type {
  BackupReply,
  ClusterMap,
  GetMapRequest,
  ListReply,
  ListRequest,
  MapReply,
  UsageReply,
  UsageRequest,
} from "../wire/messages.ts";
import type { NamePage, NamesRequest } from "../wire/name-messages.ts";
import type { PurgeReply, PurgeRequest } from "../wire/purge-messages.ts";
import type { StatusReply, StatusRequest } from "../wire/status-messages.ts";
import type { WatchReply, WatchRequest } from "../wire/watch-messages.ts";

interface Method<Q, A> {
  /** The service and the method. */
  readonly name: string;
  readonly path: string;
  readonly request: Codec<Q>;
  readonly answer: Codec<A>;
}

function method<Q, A>(path: string, request: string, answer: string): Method<Q, A> {
  return { name: path, path: `/qdfs.v1.${path}`, request: codecOf(request, PARTS_MAX), answer: codecOf(answer) };
}

const GET_MAP = method<GetMapRequest, MapReply>("Cluster/GetMap", "GetMapRequest", "MapReply");
const AUDIT = method<AuditRequest, AuditPage>("Cluster/Audit", "AuditRequest", "AuditPage");
const FOLLOW = method<FollowRequest, FollowReply>("Member/Follow", "FollowRequest", "FollowReply");
const JOIN = method<JoinRequest, JoinReply>("SuperNode/Join", "JoinRequest", "JoinReply");
const HEARTBEAT = method<HeartbeatRequest, HeartbeatReply>("SuperNode/Heartbeat", "HeartbeatRequest", "HeartbeatReply");
const LIST = method<ListRequest, ListReply>("SuperNode/List", "ListRequest", "ListReply");
const NAMES = method<NamesRequest, NamePage>("SuperNode/Names", "NamesRequest", "NamePage");
const WATCH = method<WatchRequest, WatchReply>("SuperNode/Watch", "WatchRequest", "WatchReply");
const USAGE = method<UsageRequest, UsageReply>("SuperNode/Usage", "UsageRequest", "UsageReply");
const STATUS = method<StatusRequest, StatusReply>("SuperNode/Status", "StatusRequest", "StatusReply");
const HISTORY = method<HistoryRequest, HistoryReply>("SuperNode/History", "HistoryRequest", "HistoryReply");
const EVENTS = method<EventsRequest, EventsReply>("SuperNode/Events", "EventsRequest", "EventsReply");
const LEAVE = method<LeaveRequest, LeaveReply>("SuperNode/Leave", "LeaveRequest", "LeaveReply");
const SET_QUORUM = method<SetQuorumRequest, SetQuorumReply>("SuperNode/SetQuorum", "SetQuorumRequest", "SetQuorumReply");

const ENROLL = method<EnrollRequest, EnrollReply>("SuperNode/Enroll", "EnrollRequest", "EnrollReply");
const ADD_ACCOUNT = method<AddAccountRequest, AccountReply>("SuperNode/AddAccount", "AddAccountRequest", "AccountReply");
const REMOVE_ACCOUNT = method<RemoveAccountRequest, AccountReply>(
  "SuperNode/RemoveAccount",
  "RemoveAccountRequest",
  "AccountReply",
);
const SIGNING_KEYS = method<SigningKeysRequest, SigningKeysReply>(
  "SuperNode/SigningKeys",
  "SigningKeysRequest",
  "SigningKeysReply",
);
const SET_SECURITY = method<SetSecurityRequest, Record<string, never>>(
  "SuperNode/SetSecurity",
  "SetSecurityRequest",
  "SetSecurityReply",
);
const RAISE_STORE_LEVEL = method<RaiseStoreLevelRequest, Record<string, never>>(
  "SuperNode/RaiseStoreLevel",
  "RaiseStoreLevelRequest",
  "RaiseStoreLevelReply",
);
const REQUIRE_ENCRYPTION = method<Record<string, never>, Record<string, never>>(
  "SuperNode/RequireEncryption",
  "RequireEncryptionRequest",
  "RequireEncryptionReply",
);
const BACKUP = method<Record<string, never>, BackupReply>("SuperNode/Backup", "BackupRequest", "BackupReply");

const SCRUB = method<ScrubRequest, ScrubReport>("Maintenance/Scrub", "ScrubRequest", "ScrubReport");
const REPAIR = method<RepairRequest, RepairReply>("Maintenance/Repair", "RepairRequest", "RepairReply");
const PURGE = method<PurgeRequest, PurgeReply>("Maintenance/Purge", "PurgeRequest", "PurgeReply");

/** The calls of an API as a server handles them: each also gets its caller. */
export type Handled<Api> = {
  readonly [Call in keyof Api]: Api[Call] extends (...request: infer Q) => infer A ? (...asked: [...Q, Caller]) => A : never;
};

export type ControlApi = (Handled<ClusterApi> | Handled<DataNodeApi> | Handled<SuperNodeApi>) & Partial<Handled<AuditApi>>;

/** A method and the function that serves it. HTTP and gRPC use the same path for it. `run` rejects with QdfsError. */
export interface ServedMethod {
  readonly path: string;
  readonly run: (request: Uint8Array, caller: Caller) => Promise<Buffer>;
}

function served<Q, A>(
  { name, path, request, answer }: Method<Q, A>,
  run: (request: Q, caller: Caller) => Promise<A>,
  encode: (answer: A, request: Q) => Buffer = (message) => answer.encode(message),
): ServedMethod {
  return {
    path,
    run: async (bytes, caller) => {
      const refusal = callRefusalOf(name, caller);
      if (refusal !== undefined) {
        caller.note?.({ what: name, outcome: refusal.code });
        throw refusal;
      }
      const asked = request.decode(bytes);
      return encode(await run(asked, caller), asked);
    },
  };
}

const encodeList = pageEncoder<ListReply>("ListReply");
const encodeNames = pageEncoder<NamePage>("NamePage");
const encodeSigningKeys = pageEncoder<SigningKeysReply>("SigningKeysReply");

/** Says what the caller may do. Only servers and admins need to know who else has an account. */
function shownTo({ grant }: Caller, reply: MapReply): MapReply {
  if (grant === undefined) return reply;
  const { map } = reply;
  const isOther = grant.role === "reader" || grant.role === "writer" || grant.role === "gateway";
  return { ...reply, grant, map: isOther ? withoutAccounts(map) : map };
}

export function servedMethods(api: ControlApi): readonly ServedMethod[] {
  const audit = api.audit?.bind(api);
  const cluster = [
    served(GET_MAP, async (_, caller) => shownTo(caller, await api.getMap(caller))),
    ...(audit === undefined ? [] : [served(AUDIT, audit)]),
  ];
  if ("follow" in api)
    return [
      ...cluster,
      served(FOLLOW, (request, caller) => api.follow(request, caller)),
      served(SCRUB, (request, caller) => api.scrub(request, caller)),
      served(REPAIR, (request, caller) => api.repair(request, caller)),
      served(PURGE, (request, caller) => api.purge(request, caller)),
    ];
  if (!("join" in api)) return cluster;
  return [
    ...cluster,
    served(JOIN, (request, caller) => api.join(request, caller)),
    served(HEARTBEAT, (request, caller) => api.heartbeat(request, caller)),
    served(LIST, (request, caller) => api.list(request, caller), encodeList),
    served(NAMES, (request, caller) => api.names(request, caller), encodeNames),
    served(WATCH, (request, caller) => api.watch(request, caller)),
    served(USAGE, (request, caller) => api.usage(request, caller)),
    served(STATUS, (request, caller) => api.status(request, caller)),
    served(HISTORY, (request, caller) => api.history(request, caller)),
    served(EVENTS, (request, caller) => api.events(request, caller)),
    served(BACKUP, (_, caller) => api.backup(caller)),
    served(ENROLL, (request, caller) => api.enroll(request, caller)),
    served(ADD_ACCOUNT, (request, caller) => api.addAccount(request, caller)),
    served(REMOVE_ACCOUNT, (request, caller) => api.removeAccount(request, caller)),
    served(SIGNING_KEYS, (request, caller) => api.signingKeys(request, caller), encodeSigningKeys),
    served(SET_SECURITY, (request, caller) => api.setSecurity(request, caller)),
    served(RAISE_STORE_LEVEL, (request, caller) => api.raiseStoreLevel(request, caller)),
    served(REQUIRE_ENCRYPTION, (request, caller) => api.requireEncryption(request, caller)),
    served(LEAVE, (request, caller) => api.leave(request, caller)),
    served(SET_QUORUM, (request, caller) => api.setQuorum(request, caller)),
  ];
}

/**
 * The API of a server that `call` reaches (path, request → answer). Checks every map that it receives. `checkMap`: see
 * Credentials; undefined: the cluster is open.
 */
export function calledApi(
  call: (path: string, request: Buffer) => Promise<Uint8Array>,
  checkMap?: Credentials["checkMap"],
): SuperNodeApi & DataNodeApi & AuditApi {
  const withCheckedMap = <A extends { readonly map: ClusterMap | null }>(answer: A): A => {
    if (answer.map === null) return answer;
    checkMap?.(answer.map);
    checkedMap(answer.map);
    return answer;
  };
  const caller =
    <Q, A>({ path, request, answer }: Method<Q, A>): ((message: Q) => Promise<A>) =>
    async (message) =>
      answer.decode(await call(path, request.encode(message)));
  const [getMap, follow, join, heartbeat] = [caller(GET_MAP), caller(FOLLOW), caller(JOIN), caller(HEARTBEAT)];
  const backup = caller(BACKUP);
  const [list, names] = [caller(LIST), caller(NAMES)];
  const [lists, namePages] = [new KnownPages<ListRequest, ListReply>(), new KnownPages<NamesRequest, NamePage>()];
  const [signingKeys, knownKeys] = [caller(SIGNING_KEYS), new KnownPages<SigningKeysRequest, SigningKeysReply>()];
  return {
    getMap: async () => withCheckedMap(await getMap({})),
    audit: caller(AUDIT),
    follow: async (request) => withCheckedMap(await follow(request)),
    join: async (request) => withCheckedMap(await join(request)),
    heartbeat: async (request) => withCheckedMap(await heartbeat(request)),
    list: (request) => lists.ask(request, list),
    names: (request) => namePages.ask(request, names),
    watch: caller(WATCH),
    usage: caller(USAGE),
    status: caller(STATUS),
    history: caller(HISTORY),
    events: caller(EVENTS),
    backup: () => backup({}),
    enroll: caller(ENROLL),
    addAccount: caller(ADD_ACCOUNT),
    removeAccount: caller(REMOVE_ACCOUNT),
    signingKeys: (request) => knownKeys.ask(request, signingKeys),
    setSecurity: caller(SET_SECURITY),
    raiseStoreLevel: caller(RAISE_STORE_LEVEL),
    requireEncryption: caller(REQUIRE_ENCRYPTION),
    scrub: caller(SCRUB),
    repair: caller(REPAIR),
    purge: caller(PURGE),
    leave: caller(LEAVE),
    setQuorum: caller(SET_QUORUM),
  };
}
