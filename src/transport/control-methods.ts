/** The methods of the control plane, as functions from bytes to bytes. HTTP, gRPC and the in-memory network carry the bytes. */

import { withoutAccounts } from "../access/map-signature.ts";
import { callRefusalOf } from "../access/table.ts";
import { checkedMap } from "../cluster/check-map.ts";
import type { AuditApi, Caller, ClusterApi, Credentials, DataNodeApi, SuperNodeApi } from "../ports.ts";
import { type Codec, codecOf, PARTS_MAX } from "../wire/codec.ts";
import { KnownPages, pageEncoder } from "../wire/known-pages.ts";
import type {
  ClusterMap,
  ListReply,
  ListRequest,
  MapReply,
  MessageName,
  Messages,
  NamePage,
  NamesRequest,
  SigningKeysReply,
  SigningKeysRequest,
} from "../wire/messages.ts";

interface Method<Q, A> {
  /** The service and the method. */
  readonly name: string;
  readonly path: string;
  readonly request: Codec<Q>;
  readonly answer: Codec<A>;
}

function method<Q extends MessageName, A extends MessageName>(
  path: string,
  request: Q,
  answer: A,
): Method<Messages[Q], Messages[A]> {
  return { name: path, path: `/qdfs.v1.${path}`, request: codecOf(request, PARTS_MAX), answer: codecOf(answer) };
}

const GET_MAP = method("Cluster/GetMap", "GetMapRequest", "MapReply");
const AUDIT = method("Cluster/Audit", "AuditRequest", "AuditPage");
const FOLLOW = method("Member/Follow", "FollowRequest", "FollowReply");
const JOIN = method("SuperNode/Join", "JoinRequest", "JoinReply");
const HEARTBEAT = method("SuperNode/Heartbeat", "HeartbeatRequest", "HeartbeatReply");
const LIST = method("SuperNode/List", "ListRequest", "ListReply");
const NAMES = method("SuperNode/Names", "NamesRequest", "NamePage");
const WATCH = method("SuperNode/Watch", "WatchRequest", "WatchReply");
const USAGE = method("SuperNode/Usage", "UsageRequest", "UsageReply");
const STATUS = method("SuperNode/Status", "StatusRequest", "StatusReply");
const HISTORY = method("SuperNode/History", "HistoryRequest", "HistoryReply");
const EVENTS = method("SuperNode/Events", "EventsRequest", "EventsReply");
const LEAVE = method("SuperNode/Leave", "LeaveRequest", "LeaveReply");
const SET_QUORUM = method("SuperNode/SetQuorum", "SetQuorumRequest", "SetQuorumReply");

const ENROLL = method("SuperNode/Enroll", "EnrollRequest", "EnrollReply");
const ADD_ACCOUNT = method("SuperNode/AddAccount", "AddAccountRequest", "AccountReply");
const REMOVE_ACCOUNT = method("SuperNode/RemoveAccount", "RemoveAccountRequest", "AccountReply");
const SIGNING_KEYS = method("SuperNode/SigningKeys", "SigningKeysRequest", "SigningKeysReply");
const SET_SECURITY = method("SuperNode/SetSecurity", "SetSecurityRequest", "SetSecurityReply");
const RAISE_STORE_LEVEL = method("SuperNode/RaiseStoreLevel", "RaiseStoreLevelRequest", "RaiseStoreLevelReply");
const REQUIRE_ENCRYPTION = method("SuperNode/RequireEncryption", "RequireEncryptionRequest", "RequireEncryptionReply");
const BACKUP = method("SuperNode/Backup", "BackupRequest", "BackupReply");

const SCRUB = method("Maintenance/Scrub", "ScrubRequest", "ScrubReport");
const REPAIR = method("Maintenance/Repair", "RepairRequest", "RepairReply");
const PURGE = method("Maintenance/Purge", "PurgeRequest", "PurgeReply");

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

const encodeList = pageEncoder(codecOf("ListReply"));
const encodeNames = pageEncoder(codecOf("NamePage"));
const encodeSigningKeys = pageEncoder(codecOf("SigningKeysReply"));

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
