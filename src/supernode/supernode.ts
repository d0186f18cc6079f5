/**
 * The SuperNode: membership, the cluster map, the catalogue and its queries (assemble.ts). It is not on the data path. While it
 * is down, puts and gets continue, and their changes are listed when it is back. It uses the outside world only through ports.
 */

import { codeOf, QdfsError } from "../base/errors.ts";
import { VERSION } from "../base/version.ts";
import { isOpen } from "../cluster/accounts.ts";
import { withEncryption } from "../cluster/encryption.ts";
import { withRetention } from "../cluster/retention.ts";
import { isUntouched } from "../cluster/snapshot.ts";
import { withStoreLevel } from "../cluster/store-level.ts";
import type { Caller } from "../ports.ts";
import type {
  AccountReply,
  AddAccountRequest,
  BackupReply,
  ClusterMap,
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
import { type Assembled, assemble, type SuperNodeParts } from "./assemble.ts";
import type { SuperNodeCalls } from "./front.ts";
import { enrolledAs, refuseAnonymous } from "./membership/accounts.ts";
import { requireCluster } from "./membership/membership.ts";
import { gauges } from "./metrics.ts";
import { formatMissingNodes } from "./snapshot-age.ts";
import { type StatusInput, statusReply } from "./status.ts";

/** Who may use the cluster. */
export type Access = Pick<ClusterMap, "security" | "accounts">;

export class SuperNode implements SuperNodeCalls {
  readonly #given: SuperNodeParts;
  readonly #parts: Assembled;
  #stopped = false;

  constructor(given: SuperNodeParts) {
    this.#given = given;
    const onFatal = (error: unknown): void => {
      this.stop();
      given.onFatal(error);
    };
    this.#parts = assemble({ ...given, onFatal });
    this.#parts.maps.onChange((before) => this.#mapChanged(before));
  }

  get map(): ClusterMap {
    return this.#parts.maps.map;
  }

  /**
   * Stores the first map and begins to follow the change logs. `address`: HOST:PORT of this SuperNode. `access`: who may use the
   * cluster from now on; undefined: as in the map. Must have resolved before any of the calls below.
   * @throws QdfsError STORAGE_FULL, DATA_DIR_UNUSABLE
   */
  async start(address: string, access?: Access): Promise<void> {
    await this.#parts.maps.change((map) => {
      const policy = withRetention(map.policy, this.#given.retention ?? {});
      const { security, accounts } = access ?? map;
      const unsigned = !security && map.signature ? { signature: null } : {}; // it was for a map with security
      return { map: { ...map, supernodes: [address], policy, security, accounts, ...unsigned } };
    });
    this.#parts.monitoring.started(VERSION);
    this.#parts.membership.start();
    this.#parts.followers.followMembers();
    this.#parts.rebalancer.start();
    this.#parts.leaving.start();
    this.#parts.housekeeping.start();
    this.#parts.quorumController.start();
  }

  /** Ends all background work. The stores stay open. */
  stop(): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.endWatches();
    this.#parts.rebalancer.stop();
    this.#parts.leaving.stop();
    this.#parts.liveQuorum.stop();
    this.#parts.quorumController.stop();
    this.#parts.membership.stop();
    this.#parts.maps.stop();
    this.#parts.followers.stop();
    this.#parts.housekeeping.stop();
  }

  /**
   * Code that forwards calls must call this before each one.
   * @throws QdfsError SUPERSEDED, DATA_DIR_UNUSABLE: this SuperNode was replaced
   */
  requireNotReplaced(): void {
    this.#parts.generationGuard.check();
  }

  async getMap(): Promise<MapReply> {
    const wallMs = this.#given.runtime.clock.wallMs();
    return {
      map: this.map,
      loads: this.#parts.membership.loads(),
      counter: this.#given.counter.current(),
      wallMs,
      version: VERSION,
    };
  }

  /** @throws QdfsError WRONG_CLUSTER, NOT_ALLOWED, BAD_REQUEST, STORAGE_FULL */
  async join(request: JoinRequest, caller?: Caller): Promise<JoinReply> {
    requireCluster(this.map, request.clusterId);
    const enrolled = enrolledAs(caller, request.number);
    this.#parts.generationGuard.claimed(request.mapGeneration, request.mapVersion ?? 0, request.life, request.grpc);
    const before = this.map;
    const reply = await this.#unlessReplaced(() => this.#parts.admission.join(request, enrolled));
    const member = before.nodes.find(({ number }) => number === reply.number);
    if (member !== undefined && isUntouched(before, member))
      this.#parts.snapshot.joined(reply.map, reply.number, request.writtenAtMs ?? 0);
    return reply;
  }

  /**
   * Before it refuses a DataNode, makes sure that this SuperNode was not replaced. Otherwise it might lack members, or
   * their present addresses.
   */
  async #unlessReplaced<T>(answer: () => T | Promise<T>): Promise<T> {
    // This process was stalled. If it was replaced meanwhile, its map would cut the DataNode off from the others.
    if (this.#parts.membership.wasStalled) {
      await this.#parts.generationGuard.lookNow();
      this.#parts.membership.endStall();
    }
    try {
      return await answer();
    } catch (error) {
      if (codeOf(error) === "NOT_ALLOWED" || codeOf(error) === "DISK_REFUSED") await this.#parts.generationGuard.lookNow();
      throw error;
    }
  }

  /** @throws QdfsError WRONG_CLUSTER, NOT_ALLOWED, DISK_REFUSED, STORAGE_FULL */
  async heartbeat(request: HeartbeatRequest, caller?: Caller): Promise<HeartbeatReply> {
    requireCluster(this.map, request.clusterId);
    const { number } = request.load;
    this.#parts.accounts.heard(number, { ...request, hasProved: enrolledAs(caller, number) === number });
    this.#parts.generationGuard.claimed(request.mapGeneration, request.mapVersion, request.life);
    const reply = await this.#unlessReplaced(() => this.#parts.membership.heartbeat(request));
    this.#parts.monitoring.heard(request);
    return reply;
  }

  /** @throws QdfsError BAD_PATH, NOT_FOUND (no such DataNode) */
  async list(request: ListRequest): Promise<ListReply> {
    return await this.#parts.listing.list(request);
  }

  async names(request: NamesRequest): Promise<NamePage> {
    return await this.#parts.listing.names(request);
  }

  /** @throws QdfsError like Watching.watch */
  async watch(request: WatchRequest): Promise<WatchReply> {
    return await this.#parts.watching.watch(request);
  }

  /** Watchers would keep a server that is stopping from closing its connections. */
  endWatches(): void {
    this.#parts.watching.stop();
  }

  /** @throws QdfsError BAD_PATH */
  async usage(request: UsageRequest): Promise<UsageReply> {
    return await this.#parts.listing.usage(request);
  }

  async status(request: StatusRequest): Promise<StatusReply> {
    const incomplete = request.eventual ? "" : await this.#parts.listingWait.untilComplete();
    return statusReply(this.#statusInput(incomplete), request);
  }

  async history(request: HistoryRequest): Promise<HistoryReply> {
    return this.#parts.monitoring.history(request);
  }

  async events(request: EventsRequest): Promise<EventsReply> {
    return this.#parts.monitoring.find(request);
  }

  #statusInput(incomplete: string): StatusInput {
    return {
      map: this.map,
      totals: this.#given.catalogue.totals(),
      liveness: (number) => this.#parts.membership.liveness(number),
      nowMs: this.#given.runtime.clock.monotonicMs(),
      incomplete,
      rebalance: this.#parts.rebalancer.progress(),
      logAlarm: (number) => this.#parts.followers.alarm(number),
      elsewhere: (number) => this.#parts.followers.elsewhere(number),
      unreached: (number) => this.#parts.followers.unreached(number),
      formatWaiting: (number) => this.#parts.membership.formatWaiting(number),
      formatRefusal: (number) => this.#parts.membership.formatRefusal(number),
      adaptive: this.#parts.quorumController.status(),
      backedUpAtMs: this.#given.backups?.backedUpAtMs ?? 0,
      isExposed: this.#given.isExposed === true && isOpen(this.map),
      insecure: this.#parts.accounts.insecure(this.#given.anonymousCallers?.() ?? []),
      own: [...(this.#given.alarms?.() ?? []), ...formatMissingNodes(this.map)],
      ...this.#parts.changes.status(this.#given.runtime.clock.monotonicMs()),
    };
  }

  /** Removes, drains or admits a DataNode. @throws QdfsError like Leaving.leave */
  async leave(request: LeaveRequest): Promise<LeaveReply> {
    return await this.#parts.leaving.leave(request);
  }

  /** @throws QdfsError BAD_QUORUM, CLUSTER_WAITING (fewer DataNodes than n), STORAGE_FULL */
  async setQuorum(request: SetQuorumRequest): Promise<SetQuorumReply> {
    return await this.#parts.liveQuorum.set(request);
  }

  /** @throws QdfsError NOT_ALLOWED, STORAGE_FULL */
  async backup(): Promise<BackupReply> {
    if (this.#given.backups === undefined) throw new QdfsError("NOT_ALLOWED", "this SuperNode has no disk to back up");
    const { clusterId, generation, version, nodes } = this.map;
    const file = this.#given.backups.backup(this.#given.runtime.clock.wallMs());
    this.#parts.monitoring.events.record("backup", 0, "the state of the SuperNode was backed up");
    return { file, clusterId, generation, mapVersion: version, nodes: nodes.length };
  }

  /** Calls of secure clusters. @throws QdfsError like Accounts */
  async enroll(request: EnrollRequest, caller?: Caller): Promise<EnrollReply> {
    requireCluster(this.map, request.clusterId); // a node of another cluster would lose its keys
    return await this.#parts.accounts.enroll(request, caller);
  }

  async addAccount(request: AddAccountRequest, caller?: Caller): Promise<AccountReply> {
    return { account: await this.#parts.accounts.add(request, caller) };
  }

  async removeAccount({ name }: RemoveAccountRequest, caller?: Caller): Promise<AccountReply> {
    return { account: await this.#parts.accounts.remove(name, caller) };
  }

  async setSecurity({ mode }: SetSecurityRequest, caller?: Caller): Promise<Record<string, never>> {
    await this.#parts.accounts.setMode(mode, caller);
    return {};
  }

  /** @throws QdfsError WRONG_STATE, STORAGE_FULL, ACCESS_DENIED */
  async raiseStoreLevel({ level }: RaiseStoreLevelRequest, caller?: Caller): Promise<Record<string, never>> {
    await this.#parts.maps.change((map) => ({ map: withStoreLevel(refuseAnonymous(map, caller), level) }));
    await this.#parts.tellAll();
    return {};
  }

  /** @throws QdfsError WRONG_STATE, STORAGE_FULL, ACCESS_DENIED */
  async requireEncryption(_: Record<string, never>, caller?: Caller): Promise<Record<string, never>> {
    await this.#parts.maps.change((map) => ({ map: withEncryption(refuseAnonymous(map, caller)) }));
    await this.#parts.tellAll();
    return {};
  }

  async signingKeys(_: SigningKeysRequest, caller?: Caller): Promise<SigningKeysReply> {
    return { entries: this.#parts.accounts.signingKeys(caller) };
  }

  /** The text of /metrics. */
  metrics(): string {
    return gauges(statusReply(this.#statusInput("")), this.map, this.#parts.catalogue.pendingFiles);
  }

  #mapChanged(before: ClusterMap): void {
    this.#given.onMap?.(this.map);
    this.#parts.membership.changed(before);
    const progress = this.#parts.rebalancer.progress();
    this.#parts.monitoring.changed(this.map, progress !== null);
    this.#parts.changes.look(this.map, progress, this.#given.runtime.clock.monotonicMs());
    this.#parts.followers.followMembers();
    this.#parts.rebalancer.poke();
  }
}
