/**
 * Takes the calls of a SuperNode: checks what the caller may see, writes the audit log, and passes the call on. While the
 * SuperNode is starting, it refuses all calls. It must listen early, because a recovery tells DataNodes its address,
 * and the leader calls a SuperNode back that wants to join. While it stands by, calls for the leader go there (forwarding.ts).
 */

import { type AuditLog, pageOf } from "../core/access/audit-log.ts";
import { CONTROL_CALLS, isForLeader, runAudited } from "../core/access/control-calls.ts";
import { writesInBucket } from "../core/access/table.ts";
import { pathsToGrantedDirectories, requireListAccess, requirePrefixListAccess } from "../core/access/visible.ts";
import type { Rest } from "../core/base/concurrency/rest.ts";
import type { DetailsOf } from "../core/base/error-details.ts";
import { codeOf, QdfsError } from "../core/base/errors.ts";
import type { Path } from "../core/base/ids.ts";
import { isId } from "../core/cluster/map/lineage.ts";
import { STILL_STARTING } from "../core/cluster/map/supernodes.ts";
import type { Caller, Handlers, Log, Runtime } from "../core/ports.ts";
import { type AnswerOf, forEachCall, type RequestOf, SUPERNODE_CALLS, type SuperNodeCall } from "../core/wire/calls.ts";
import type { ClusterMap, ForwardReply, ForwardRequest, Launch, ListReply } from "../core/wire/generated/messages.ts";
import { answerForwarded, type ForwardGate, forwardCall } from "./forwarding.ts";
import { refuseAnonymous } from "./membership/accounts.ts";
import type { LastSeenAccounts } from "./membership/last-seen.ts";
import type { GatewayPorts } from "./monitoring/gateway-ports.ts";
import { TraceRelay } from "./monitoring/trace-relay.ts";
import { Tickets } from "./tickets.ts";
import { statusWithoutNames, withoutNames } from "./without-names.ts";

/** The calls that a SuperNode answers once it serves. The front answers the others itself. */
export const SERVED_CALLS = SUPERNODE_CALLS.filter(
  (name) => name !== "audit" && name !== "forward" && name !== "reportPorts" && name !== "feedTrace" && name !== "readTrace",
);
export type ServedCall = (typeof SERVED_CALLS)[number];

/** The interface of a SuperNode that has finished starting. */
export type SuperNodeCalls = Handlers<ServedCall> & {
  /** True if this SuperNode is the leader, false while it is a standby. */
  readonly leads: boolean;
  readonly map: ClusterMap;
  /** @throws QdfsError SUPERSEDED: no leader answers; or the leader's error */
  passOn(request: ForwardRequest): Promise<ForwardReply>;
  metrics(): string;
  /** Returns a promise if the reports of the DataNodes still date from a rest (P71). */
  untilAwake?(): Promise<void> | undefined;
  /** @throws QdfsError SUPERSEDED, DATA_DIR_UNUSABLE */
  requireNotReplaced(): void;
};

/** Servers and gateways repeat these calls all the time, so they do not end a rest (P71). */
const REPEATED_CALLS: ReadonlySet<ServedCall> = new Set([
  "heartbeat",
  "lead",
  "vote",
  "confirmMap",
  "watch",
  "getMap",
  "signingKeys",
]);
/** Health checks, metrics and webhooks make these calls now and then. A resting SuperNode answers them as fast as ever. */
const QUERIES: ReadonlySet<ServedCall> = new Set(["list", "names", "usage", "status", "history", "events"]);

/** The maximum number of DataNode addresses remembered during startup. Further DataNodes are found through the map. */
const CALLERS_MAX = 1_000;
/** How many SuperNode incarnations are remembered from the maps that callers report. */
const REPORTED_MAX = 100;
/** How many other clusters are logged when their DataNodes call. */
const OTHER_CLUSTERS_MAX = 16;

/** Wrappers that check a request or filter its answer. `pass` hands the call on to the SuperNode. */
type Filters = {
  readonly [Name in ServedCall]?: (
    request: RequestOf<Name>,
    caller: Caller,
    pass: () => Promise<AnswerOf<Name>>,
  ) => Promise<AnswerOf<Name>>;
};

/** Builds a listing that contains only these directories. */
function listOf(directories: readonly Path[], after: string): ListReply {
  const bare = { directory: true, sizeBytes: 0, version: 0, modifiedAtMs: 0, writtenAtMs: 0, by: "", checksum: "", link: false };
  const entries = directories.filter((path) => path > after).map((path) => ({ ...bare, path }));
  return { entries, more: false, incomplete: "", ageMs: 0, prefixIsFile: false };
}

export interface FrontParts {
  /** The identity of the data directory. Only a SuperNode that joins others needs it. */
  readonly diskId?: string;
  readonly launch?: Launch | undefined;
  /** Only a secure cluster has an audit log, and accounts. */
  readonly audit?: AuditLog | undefined;
  readonly gate?: ForwardGate | undefined;
  readonly lastSeen?: LastSeenAccounts | undefined;
  readonly gatewayPorts?: GatewayPorts | undefined;
}

export class SuperNodeFront {
  readonly traces: TraceRelay;
  readonly #diskId: string | undefined;
  readonly #launch: Launch | undefined;
  readonly #gate: ForwardGate | undefined;
  readonly #log: Log;
  readonly #audit: AuditLog | undefined;
  readonly #lastSeen: LastSeenAccounts | undefined;
  readonly #gatewayPorts: GatewayPorts | undefined;
  readonly #rest: Rest;
  #superNode: SuperNodeCalls | undefined;
  /** HOST:PORT of DataNodes that tried to join. */
  readonly callers = new Set<string>();
  /** The highest map version that DataNodes reported, by the incarnation of the SuperNode that they follow. */
  readonly reported = new Map<string, number>();

  readonly #otherClusters = new Set<string>();

  /** The remembered answers by ticket (idempotency key), for each kind of call that has received a ticket. */
  readonly #tickets: { [Name in ServedCall]?: Tickets<AnswerOf<Name>> } = {};

  /** The handlers for all calls that the SuperNode's ports accept. */
  readonly calls: Handlers<SuperNodeCall> = {
    ...forEachCall(
      SERVED_CALLS,
      <Name extends ServedCall>(name: Name) =>
        (request: RequestOf<Name>, caller: Caller) =>
          this.#route(name, request, caller),
    ),
    audit: (request, caller) => pageOf(this.#audit, request, caller),
    reportPorts: async (request, { address, grant }) => {
      if (this.#gate === undefined || grant?.role === "gateway") this.#gatewayPorts?.note(request.ports, address);
      return await this.traces.report(request);
    },
    feedTrace: async (request) => this.traces.feed(request),
    readTrace: async ({ filter, isLast }, caller) => {
      refuseAnonymous(this.#served().map, caller);
      if (isLast) {
        this.traces.end(filter.id);
        return { requests: [], count: 0, isNew: false, heard: [], awaited: [], silent: [] };
      }
      const reply = await this.traces.read(filter);
      if (reply.isNew) caller.note?.({ what: "trace requests", outcome: "done" });
      return reply;
    },
    forward: (request) => answerForwarded(request, SERVED_CALLS, this.#gate, (...call) => this.#handle(...call)),
  };

  constructor(
    { log, rest, clock, timers }: Pick<Runtime, "log" | "rest" | "clock" | "timers">,
    { diskId, launch, audit, gate, lastSeen, gatewayPorts }: FrontParts = {},
  ) {
    this.traces = new TraceRelay({ clock, timers });
    this.#rest = rest;
    this.#diskId = diskId;
    this.#launch = launch;
    this.#gate = gate;
    this.#log = log;
    this.#audit = audit;
    this.#lastSeen = lastSeen;
    this.#gatewayPorts = gatewayPorts;
  }

  serve(superNode: SuperNodeCalls): void {
    this.#superNode = superNode;
  }

  /** @throws QdfsError CLUSTER_WAITING, SUPERSEDED, DATA_DIR_UNUSABLE */
  #served(): SuperNodeCalls {
    if (this.#superNode === undefined)
      throw new QdfsError("CLUSTER_WAITING", STILL_STARTING, {
        diskId: this.#diskId,
      } satisfies DetailsOf<"CLUSTER_WAITING">);
    this.#superNode.requireNotReplaced();
    return this.#superNode;
  }

  /** Every call comes through here, after its caller's role was checked. */
  #route<Name extends ServedCall>(name: Name, request: RequestOf<Name>, caller: Caller): Promise<AnswerOf<Name>> {
    const isHandledHere = this.#superNode?.leads !== false || !isForLeader(name, request);
    return isHandledHere ? this.#handle(name, request, caller) : this.#passOn(name, request, caller);
  }

  /** Returns whether the call ends a rest. */
  #noteUse(name: ServedCall): boolean {
    if (QUERIES.has(name)) this.#rest.noteQuery();
    if (QUERIES.has(name) || REPEATED_CALLS.has(name)) return false;
    this.#rest.use(name);
    return true;
  }

  async #passOn<Name extends ServedCall>(name: Name, request: RequestOf<Name>, caller: Caller): Promise<AnswerOf<Name>> {
    this.#noteUse(name);
    try {
      return await forwardCall(name, request, caller, (call) => this.#served().passOn(call));
    } catch (error) {
      // Answer `status` locally if no leader is reachable, because that is when an operator needs it most.
      if (name !== "status" || codeOf(error) !== "SUPERSEDED") throw error;
      return await this.#handle(name, request, caller);
    }
  }

  /** The repeat of a command gets the first answer, and is not audited again (P46). */
  #handle<Name extends ServedCall>(name: Name, request: RequestOf<Name>, caller: Caller): Promise<AnswerOf<Name>> {
    const carryOut = (): Promise<AnswerOf<Name>> => this.#carryOut(name, request, caller);
    if (!this.#superNode?.leads || !("ticket" in request)) return carryOut();
    const byCall: { [Call in Name]?: Tickets<AnswerOf<Call>> } = this.#tickets;
    const tickets = byCall[name] ?? new Tickets<AnswerOf<Name>>();
    byCall[name] = tickets;
    return tickets.once(this.#superNode.map, request.ticket, carryOut);
  }

  async #carryOut<Name extends ServedCall>(name: Name, request: RequestOf<Name>, caller: Caller): Promise<AnswerOf<Name>> {
    const waking = this.#noteUse(name) && name !== "join" && isForLeader(name, request) && this.#superNode?.untilAwake?.();
    if (waking) await waking;
    const filter: Filters[Name] = this.#filters[name];
    const pass = (): Promise<AnswerOf<Name>> => {
      const superNode: Handlers<ServedCall> = this.#served();
      return superNode[name](request, caller);
    };
    const reply = await runAudited(name, request, caller, filter ? () => filter(request, caller, pass) : pass);
    const command = CONTROL_CALLS[name].command?.(request);
    if (command !== undefined) this.#log.info(`done: qdfs ${command}`, { from: caller.address, by: caller.grant?.name });
    return reply;
  }

  readonly #filters: Filters = {
    getMap: async (_, { grant }, pass) => {
      const endpoint = this.#gatewayPorts?.endpoint();
      const reply = { ...(await pass()), ...(this.#launch && { launch: this.#launch }), ...(endpoint && { endpoint }) };
      // An open cluster is not expected to use HTTPS, so only its certificates and audit webhooks are of interest, unless people
      // sign in.
      if (this.#gate === undefined && this.#gatewayPorts !== undefined) {
        const ports = this.#gatewayPorts.list();
        const hasProviders = ports.some(({ providers = [] }) => providers.length > 0);
        return { ...reply, gatewayPorts: ports.filter(({ tls, auditWebhooks }) => tls || hasProviders || auditWebhooks?.length) };
      }
      if (grant?.role !== "admin") return reply;
      return { ...reply, lastSeen: this.#lastSeen?.list() ?? null, gatewayPorts: this.#gatewayPorts?.list() ?? [] };
    },
    signingKeys: async ({ ports = [] }, { address, grant }, pass) => {
      const reply = await pass();
      if (grant?.role !== "admin") this.#gatewayPorts?.note(ports, address);
      return reply;
    },
    join: (request, _, pass) => {
      this.#warnIfForeign(request.clusterId);
      if (this.#superNode === undefined && this.callers.size < CALLERS_MAX) this.callers.add(request.grpc);
      this.#note(request.life, request.mapVersion);
      return pass();
    },
    heartbeat: async (request, { grant }, pass) => {
      this.#warnIfForeign(request.clusterId);
      this.#note(request.life, request.mapVersion);
      const reply = await pass();
      if (request.audit && grant) this.#audit?.anchor(grant.name, request.audit);
      this.#lastSeen?.saw(request.callers ?? []);
      return reply;
    },
    list: async ({ prefix, recursive, after }, { grant }, pass) => {
      const way = pathsToGrantedDirectories(prefix, recursive, grant);
      return way === undefined ? withoutNames(await pass(), grant) : listOf(way, after);
    },
    names: async ({ prefix }, { grant }, pass) => {
      requirePrefixListAccess(prefix, grant);
      return withoutNames(await pass(), grant);
    },
    // Whoever may read a directory may watch it.
    watch: ({ prefix }, { grant }, pass) => {
      requireListAccess(prefix, grant);
      return pass();
    },
    revisions: ({ prefix }, { grant }, pass) => {
      requireListAccess(prefix, grant);
      return pass();
    },
    usage: async ({ prefix, forQuota }, { grant }, pass) => {
      if (forQuota && grant && writesInBucket(grant, prefix)) return withoutNames(await pass(), grant);
      requireListAccess(prefix, grant);
      return withoutNames(await pass(), grant);
    },
    status: async (_, { grant }, pass) => statusWithoutNames(await pass(), grant),
    enroll: async (_, caller, pass) => {
      const reply = await pass();
      this.#log.info(`${reply.server} was enrolled`, { from: caller.address, with: caller.grant?.name });
      caller.note?.({ what: `enroll ${reply.server}`, outcome: "done" });
      return reply;
    },
  };

  /** DataNodes of another cluster usually call because this SuperNode was started with the wrong directory. */
  #warnIfForeign(clusterId: string): void {
    const own = this.#superNode?.map.clusterId;
    if (own === undefined || clusterId === own || clusterId === "" || !isId(clusterId)) return;
    if (this.#otherClusters.has(clusterId) || this.#otherClusters.size >= OTHER_CLUSTERS_MAX) return;
    this.#otherClusters.add(clusterId);
    this.#log.warn(
      "a DataNode of another cluster looks for its SuperNode at this address, and is refused. If you meant to run that cluster, restart with its data directory",
      { own, other: clusterId },
    );
  }

  #note(incarnation = "", version = 0): void {
    if (this.#superNode !== undefined || (this.reported.size >= REPORTED_MAX && !this.reported.has(incarnation))) return;
    this.reported.set(incarnation, Math.max(version, this.reported.get(incarnation) ?? 0));
  }

  metrics(): string {
    return this.#superNode?.metrics() ?? "";
  }
}
