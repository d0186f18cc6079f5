/**
 * Takes the calls of a SuperNode: checks what the caller may see, writes the audit log, and passes the call on. While the
 * SuperNode is starting, it refuses all calls. It must listen early, because a recovery tells DataNodes its address.
 */

import { type AuditLog, pageOf } from "../access/audit-log.ts";
import { noting } from "../access/deeds.ts";
import { requireSight, requireSightOfNames, wayThrough } from "../access/visible.ts";
import { QdfsError } from "../base/errors.ts";
import { nodeName, type Path } from "../base/ids.ts";
import { SECURITY_MODES } from "../cluster/accounts.ts";
import { formatQuorum } from "../cluster/quorum-spec.ts";
import type { Caller, Log, SuperNodeApi } from "../ports.ts";
import type {
  AccountReply,
  AddAccountRequest,
  AuditPage,
  AuditRequest,
  BackupReply,
  EnrollReply,
  EnrollRequest,
  EventsReply,
  EventsRequest,
  HeartbeatReply,
  HeartbeatRequest,
  HistoryReply,
  HistoryRequest,
  JoinReply,
  JoinRequest,
  LeaveReply,
  LeaveRequest,
  ListReply,
  ListRequest,
  MapReply,
  NamePage,
  NamesRequest,
  RaiseStoreLevelRequest,
  RemoveAccountRequest,
  SetQuorumReply,
  SetQuorumRequest,
  SetSecurityRequest,
  SigningKeysReply,
  SigningKeysRequest,
  StatusReply,
  StatusRequest,
  UsageReply,
  UsageRequest,
  WatchReply,
  WatchRequest,
} from "../wire/messages.ts";
import type { LastSeenAccounts } from "./membership/last-seen.ts";
import { statusWithoutNames, withoutNames } from "./without-names.ts";

/** The calls of a SuperNode that serves. */
export type SuperNodeCalls = SuperNodeApi & {
  join(request: JoinRequest, caller?: Caller): Promise<JoinReply>;
  heartbeat(request: HeartbeatRequest, caller?: Caller): Promise<HeartbeatReply>;
  enroll(request: EnrollRequest, caller?: Caller): Promise<EnrollReply>;
  addAccount(request: AddAccountRequest, caller?: Caller): Promise<AccountReply>;
  removeAccount(request: RemoveAccountRequest, caller?: Caller): Promise<AccountReply>;
  setSecurity(request: SetSecurityRequest, caller?: Caller): Promise<Record<string, never>>;
  raiseStoreLevel(request: RaiseStoreLevelRequest, caller?: Caller): Promise<Record<string, never>>;
  requireEncryption(request: Record<string, never>, caller?: Caller): Promise<Record<string, never>>;
  signingKeys(request: SigningKeysRequest, caller?: Caller): Promise<SigningKeysReply>;
  metrics(): string;
  /** @throws QdfsError SUPERSEDED, DATA_DIR_UNUSABLE */
  requireInPlace(): void;
};

/** Callers remembered during the start. Further DataNodes are found through the map. */
const CALLERS_MAX = 1_000;
/** How many SuperNode lives are remembered from the maps that callers report. */
const REPORTED_MAX = 100;

/** The commands by LeaveStep. */
const LEAVE_COMMANDS = ["drain", "drain --cancel", "remove", "remove --dead", "admit"] as const;

/** A listing of nothing but these directories. */
function listOf(directories: readonly Path[], after: string): ListReply {
  const bare = { directory: true, sizeBytes: 0, version: 0, modifiedAtMs: 0, writtenAtMs: 0, by: "", checksum: "", link: false };
  const entries = directories.filter((path) => path > after).map((path) => ({ ...bare, path }));
  return { entries, more: false, incomplete: "", ageMs: 0, prefixIsFile: false };
}

export class SuperNodeFront {
  readonly #log: Log;
  readonly #audit: AuditLog | undefined;
  readonly #lastSeen: LastSeenAccounts | undefined;
  #superNode: SuperNodeCalls | undefined;
  /** HOST:PORT of DataNodes that tried to join. */
  readonly callers = new Set<string>();
  /** The highest map version that DataNodes reported, by the life of the SuperNode that they follow. */
  readonly reported = new Map<string, number>();

  /** Only a secure cluster has an audit log, and accounts. */
  constructor(log: Log, audit?: AuditLog, lastSeen?: LastSeenAccounts) {
    this.#log = log;
    this.#audit = audit;
    this.#lastSeen = lastSeen;
  }

  serve(superNode: SuperNodeCalls): void {
    this.#superNode = superNode;
  }

  /** @throws QdfsError CLUSTER_WAITING, SUPERSEDED, DATA_DIR_UNUSABLE */
  #served(): SuperNodeCalls {
    if (this.#superNode === undefined)
      throw new QdfsError("CLUSTER_WAITING", "this SuperNode is still starting, or recovering its map");
    this.#superNode.requireInPlace();
    return this.#superNode;
  }

  async getMap({ grant }: Caller): Promise<MapReply> {
    const reply = await this.#served().getMap();
    return grant?.role === "admin" ? { ...reply, lastSeen: this.#lastSeen?.list() ?? null } : reply;
  }

  async join(request: JoinRequest, caller: Caller): Promise<JoinReply> {
    if (this.#superNode === undefined && this.callers.size < CALLERS_MAX) this.callers.add(request.grpc);
    this.#note(request.life, request.mapVersion);
    return await this.#served().join(request, caller);
  }

  async heartbeat(request: HeartbeatRequest, caller: Caller): Promise<HeartbeatReply> {
    this.#note(request.life, request.mapVersion);
    const reply = await this.#served().heartbeat(request, caller);
    if (request.audit && caller.grant) this.#audit?.anchor(caller.grant.name, request.audit);
    this.#lastSeen?.saw(request.callers ?? []);
    return reply;
  }

  #note(life = "", version = 0): void {
    if (this.#superNode !== undefined || (this.reported.size >= REPORTED_MAX && !this.reported.has(life))) return;
    this.reported.set(life, Math.max(version, this.reported.get(life) ?? 0));
  }

  async list(request: ListRequest, caller: Caller): Promise<ListReply> {
    return await noting(caller, { what: "list", path: request.prefix, isRead: true }, async () => {
      const way = wayThrough(request.prefix, request.recursive, caller.grant);
      return way === undefined ? withoutNames(await this.#served().list(request), caller.grant) : listOf(way, request.after);
    });
  }

  async names(request: NamesRequest, caller: Caller): Promise<NamePage> {
    return await noting(caller, { what: "list", path: request.prefix, isRead: true }, async () => {
      requireSightOfNames(request.prefix, caller.grant);
      return withoutNames(await this.#served().names(request), caller.grant);
    });
  }

  /** Whoever may read a directory may watch it. */
  async watch(request: WatchRequest, caller: Caller): Promise<WatchReply> {
    return await noting(caller, { what: "watch", path: request.prefix, isRead: true }, async () => {
      requireSight(request.prefix, caller.grant);
      return await this.#served().watch(request);
    });
  }

  async usage(request: UsageRequest, caller: Caller): Promise<UsageReply> {
    return await noting(caller, { what: "usage", path: request.prefix, isRead: true }, async () => {
      requireSight(request.prefix, caller.grant);
      return withoutNames(await this.#served().usage(request), caller.grant);
    });
  }

  async status(request: StatusRequest, { grant }: Caller): Promise<StatusReply> {
    return statusWithoutNames(await this.#served().status(request), grant);
  }

  async history(request: HistoryRequest): Promise<HistoryReply> {
    return await this.#served().history(request);
  }

  async events(request: EventsRequest): Promise<EventsReply> {
    return await this.#served().events(request);
  }

  async leave(request: LeaveRequest, caller: Caller): Promise<LeaveReply> {
    const command = request.dryRun ? undefined : `${LEAVE_COMMANDS[request.step]} ${nodeName(request.node)}`;
    return await this.#command(command, caller, async () => await this.#served().leave(request));
  }

  async setQuorum(request: SetQuorumRequest, caller: Caller): Promise<SetQuorumReply> {
    const command = request.dryRun ? undefined : `quorum set ${formatQuorum(request)}`;
    return await this.#command(command, caller, async () => await this.#served().setQuorum(request));
  }

  async backup(caller: Caller): Promise<BackupReply> {
    return await this.#command("backup", caller, async () => await this.#served().backup());
  }

  async enroll(request: EnrollRequest, caller: Caller): Promise<EnrollReply> {
    const reply = await this.#served().enroll(request, caller);
    this.#log.info(`${reply.server} was enrolled`, { from: caller.address, with: caller.grant?.name });
    caller.note?.({ what: `enroll ${reply.server}`, outcome: "done" });
    return reply;
  }

  async addAccount(request: AddAccountRequest, caller: Caller): Promise<AccountReply> {
    const { role, name, prefixes, s3 } = request.account;
    const rights = `--role ${role} --prefix ${prefixes.join(" --prefix ")}`;
    const what = role === "newcomer" ? "--node" : `${s3 ? "--s3 " : ""}${rights}`;
    const command = `token create ${what} --name ${name}`;
    return await this.#command(command, caller, async () => await this.#served().addAccount(request, caller));
  }

  async removeAccount(request: RemoveAccountRequest, caller: Caller): Promise<AccountReply> {
    const command = `token revoke ${request.name}`;
    return await this.#command(command, caller, async () => await this.#served().removeAccount(request, caller));
  }

  async setSecurity(request: SetSecurityRequest, caller: Caller): Promise<Record<string, never>> {
    const command = `security ${Object.keys(SECURITY_MODES).find((name) => SECURITY_MODES[name] === request.mode)}`;
    return await this.#command(command, caller, async () => await this.#served().setSecurity(request, caller));
  }

  async raiseStoreLevel(request: RaiseStoreLevelRequest, caller: Caller): Promise<Record<string, never>> {
    const deed = { what: `raise the store level to ${request.level}` };
    return await noting(caller, deed, async () => await this.#served().raiseStoreLevel(request, caller));
  }

  async requireEncryption(request: Record<string, never>, caller: Caller): Promise<Record<string, never>> {
    const deed = { what: "let only encrypted DataNodes join" };
    return await noting(caller, deed, async () => await this.#served().requireEncryption(request, caller));
  }

  async signingKeys(request: SigningKeysRequest, caller: Caller): Promise<SigningKeysReply> {
    return await this.#served().signingKeys(request, caller);
  }

  /** Carries out an operator's command, and logs who gave it. `command` is undefined if the call changes nothing. */
  async #command<T>(command: string | undefined, caller: Caller, work: () => Promise<T>): Promise<T> {
    const reply = await noting(caller, command === undefined ? undefined : { what: command }, work);
    if (command !== undefined) this.#log.info(`done: qdfs ${command}`, { from: caller.address, by: caller.grant?.name });
    return reply;
  }

  async audit(request: AuditRequest, caller: Caller): Promise<AuditPage> {
    return await pageOf(this.#audit, request, caller);
  }

  metrics(): string {
    return this.#superNode?.metrics() ?? "";
  }
}
