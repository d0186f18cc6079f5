/**
 * The client's cluster map. Any server of the cluster can send it. It is fetched again when an answer says that it is stale, or
 * when a node cannot be reached. It is never replaced by an older one (P17). If no given address answers, the map cached on disk
 * names other servers to ask: any DataNode hands out the newest map that it knows.
 */

import { validatePathAccess } from "../../core/access/table.ts";
import { otherCluster } from "../../core/access/token.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { detailsOf, isUntrustedServer } from "../../core/base/error-details.ts";
import { messageOf, QdfsError } from "../../core/base/errors.ts";
import type { ChunkId, NodeNumber, Path } from "../../core/base/ids.ts";
import { otherLevelIn } from "../../core/cluster/levels/store-level.ts";
import { chunkPartitionOf, configurationOf, isNewerMap, partitionOf } from "../../core/cluster/map/map.ts";
import { hasVote } from "../../core/cluster/time/agreement.ts";
import { ReportedTime } from "../../core/cluster/time/reported-time.ts";
import {
  CLOCK_AGREEMENT_MS,
  HEDGE_MS,
  OPERATION_BUDGET_MS,
  PROBE_MS,
  RETRY_MAX_MS,
  UNAVAILABLE_TIMEOUT_MS,
} from "../../core/limits.ts";
import type { ControlConnection, Grant, LamportCounter, Runtime } from "../../core/ports.ts";
import { EventQueue } from "../../core/routing/event-queue.ts";
import type { ClusterMap, Configuration, MapReply, NodeLoad } from "../../core/wire/generated/messages.ts";
import type { ControlServers } from "./control-servers.ts";
import { DeadServers } from "./dead-servers.ts";
import { type MapCache, needsToken, serversOf } from "./map-cache.ts";

/** A client that uses a cluster map older than this fetches it again in the background, with the load hints. */
export const MAP_MAX_AGE_MS = 5_000;
/** A cluster time older than this is fetched again before it is used. */
const TIME_MAX_AGE_MS = 60_000;
/** How long a client that does not know the cluster time waits for a DataNode to send it. */
const FIRST_TIME_MS = 2_000;
/** Half-life of a load hint. The client's own measurements gradually replace it. */
const LOAD_HINT_HALF_LIFE_MS = 3_000;
/** How long a client tries to reach a cluster before it reports CLUSTER_UNREACHABLE. Chosen to keep the wait under 5 s. */
const REACH_CLUSTER_MS = 4_500;
/** How long a given address that the cached map does not list must be silent. It may now be a slow route to another cluster. */
const ALIAS_SILENCE_MS = 2_000;
/** How long a new client waits for a new cluster to have enough DataNodes. */
const FIRST_NODES_MS = 2 * REACH_CLUSTER_MS;
/** Hard disks may have spun down after this long without a write. */
export const SPIN_DOWN_MS: number = 5 * 60_000;

type Reply = { readonly address: string; readonly reply: MapReply } | { readonly address: string; readonly cause: string };

/** Called before each pause while a cluster may be starting, with the error that follows if it does not. */
export type OnWaiting = (reason: QdfsError, map?: ClusterMap) => void;

export class MapHolder {
  onWaiting: OnWaiting | undefined;
  readonly #servers: ControlServers;
  readonly #addresses: readonly string[];
  readonly #cache: MapCache;
  /** The cached map, once it is in use. */
  #cached: ClusterMap | undefined;
  /** Why a given address has refused to send the first map. */
  #givenRefusal: QdfsError | undefined;
  /** The addresses at which another cluster has already been reported. */
  readonly #foreign = new Set<string>();
  /** Why a server of another store level has refused to send the first map. */
  #otherLevel: QdfsError | undefined;
  readonly #counter: LamportCounter;
  readonly #runtime: Runtime;
  /** Until this time, operations wait for a new cluster to have enough DataNodes. */
  readonly #firstNodesDeadlineMs: number;
  readonly #loads = new Map<NodeNumber, { readonly load: NodeLoad; readonly heardAtMs: number }>();
  #map: ClusterMap | undefined;
  /** Set once the cluster has a higher store level than this program (P45). */
  #tooOld: QdfsError | undefined;
  /** Set if a server has denied access, and no server has sent a map since. */
  #denied: QdfsError | undefined;
  /** Set if the last refresh got no map, and a server denied access. The token may have been revoked. */
  #shutOut: QdfsError | undefined;
  /** This client's permissions. Undefined if the cluster has no authentication. */
  #grant: Grant | undefined;
  #fetchedAtMs = 0;
  #refreshing: Promise<boolean> | undefined;
  /** Requests to single servers that run in parallel with `#refreshing`, keyed by address. */
  readonly #asking = new Map<string, Promise<boolean>>();
  #keeping: Promise<void> = Promise.resolve();
  /** The server that sent the first map. For a short-lived client, it is the only server known to be alive. */
  firstHeard: string | undefined;
  /** The cluster time, which arrives with every map. */
  readonly time: ReportedTime;
  #firstTimeRequest: Promise<void> | undefined;
  #timeRequestedAtMs = Number.NEGATIVE_INFINITY;
  readonly #retryTimeoutMs: number;
  #slowUntilMs = Number.NEGATIVE_INFINITY;
  #wait: { readonly forMs: number; readonly untilMs: number } | undefined;
  #wroteAtMs: number;
  #wakingUntilMs = Number.NEGATIVE_INFINITY;
  readonly #dead: DeadServers;
  readonly #soleReplicaTimeoutMs: number;

  /** `timeoutMs`: the caller's own time limit, if any. */
  constructor(
    servers: ControlServers,
    addresses: readonly string[],
    cache: MapCache,
    counter: LamportCounter,
    runtime: Runtime,
    timeoutMs = FIRST_NODES_MS,
    retryTimeoutMs = UNAVAILABLE_TIMEOUT_MS,
    soleReplicaTimeoutMs = retryTimeoutMs,
  ) {
    this.#retryTimeoutMs = retryTimeoutMs;
    this.#soleReplicaTimeoutMs = soleReplicaTimeoutMs;
    this.#servers = servers;
    this.#dead = new DeadServers(servers, runtime.clock);
    this.#addresses = addresses;
    this.#cache = cache;
    this.#counter = counter;
    this.#runtime = runtime;
    this.#wroteAtMs = runtime.clock.monotonicMs();
    this.time = new ReportedTime(runtime.clock);
    this.#firstNodesDeadlineMs = runtime.clock.monotonicMs() + Math.min(FIRST_NODES_MS, timeoutMs);
  }

  /** The newest map. Available after `start`. */
  get map(): ClusterMap {
    if (this.#map === undefined) throw new QdfsError("CLUSTER_UNREACHABLE", "the cluster map was not fetched yet");
    return this.#map;
  }

  /** How long this client's operations retry while too few replicas answer. It shrinks when replicas prove to be dead. */
  get retryTimeoutMs(): number {
    const givenMs = this.#map?.policy.n === 1 ? this.#soleReplicaTimeoutMs : this.#retryTimeoutMs;
    const usualMs = Math.max(givenMs, this.#waitMs());
    const stallMs = this.#stallMs();
    return stallMs > usualMs && !this.#areTooManyDead() ? stallMs : usualMs;
  }

  /** How long live servers may be silent now, because the cluster was overloaded recently or its disks may be asleep. */
  #stallMs(): number {
    return Math.max(this.#runtime.clock.monotonicMs() < this.#slowUntilMs ? OPERATION_BUDGET_MS : 0, this.spinUpMs);
  }

  /**
   * How long to wait for silent servers because their disks may be asleep, or 0. A server is silent while it reads its database.
   * All disks sleep at the same time, so no replica can step in for another, just as with N = 1.
   */
  get spinUpMs(): number {
    const nowMs = this.#runtime.clock.monotonicMs();
    const maySleep = nowMs - this.#wroteAtMs >= SPIN_DOWN_MS || nowMs < this.#wakingUntilMs;
    const isPatient = this.#soleReplicaTimeoutMs > this.#retryTimeoutMs;
    return maySleep && isPatient ? this.#soleReplicaTimeoutMs : 0;
  }

  /** Call this when a write has succeeded. The first one after a pause has woken only the disks of its own replicas. */
  noteWrite(): void {
    const nowMs = this.#runtime.clock.monotonicMs();
    if (nowMs - this.#wroteAtMs >= SPIN_DOWN_MS) this.#wakingUntilMs = nowMs + 2 * OPERATION_BUDGET_MS;
    this.#wroteAtMs = nowMs;
  }

  /** Whether enough DataNodes are dead to cause a failure. Slowness then does not explain it. */
  #areTooManyDead(): boolean {
    const { nodes, policy } = this.map;
    return nodes.filter(({ grpc }) => this.isDead(grpc)).length > policy.n - Math.max(policy.w, policy.r);
  }

  /** Call this when a server is late or has failed. If its silence would get extra time, this checks whether it is dead. */
  suspect(address: string): void {
    if (this.#stallMs() > 0) this.#dead.probe(address);
  }

  /** The same for a DataNode, which may have left the map meanwhile. */
  suspectNode(node: NodeNumber): void {
    for (const { number, grpc } of this.map.nodes) if (number === node) this.suspect(grpc);
  }

  /** Whether a suspected server has proved to be dead. */
  isDead(address: string): boolean {
    return this.#dead.has(address);
  }

  /** Call this when a transfer has succeeded after an unusually long time, or this process was held up during one. */
  noteSlow(): void {
    this.#slowUntilMs = this.#runtime.clock.monotonicMs() + 2 * OPERATION_BUDGET_MS;
  }

  /** The default timeout of a step, used if the caller has given none. */
  get budgetMs(): number {
    return Math.max(OPERATION_BUDGET_MS + this.#waitMs(), this.retryTimeoutMs);
  }

  /** See Client.waitForNodes. */
  waitForNodes(forMs: number): void {
    this.#wait = { forMs, untilMs: this.#runtime.clock.monotonicMs() + forMs };
  }

  get waitsForNodes(): boolean {
    return this.#waitMs() > 0;
  }

  /** The length of the whole wait while it lasts, and then 0. So all operations stop retrying at the same moment. */
  #waitMs(): number {
    return this.#wait !== undefined && this.#runtime.clock.monotonicMs() < this.#wait.untilMs ? this.#wait.forMs : 0;
  }

  /** This client's identity and permissions. Undefined if the cluster has no authentication. */
  get grant(): Grant | undefined {
    return this.#grant;
  }

  /** The cluster's id, or "" until the map has been fetched. */
  get clusterId(): string {
    return this.#map?.clusterId ?? "";
  }

  /**
   * Finds the cluster: asks the given addresses first, then the servers in the cached map, for at most REACH_CLUSTER_MS.
   * @throws QdfsError CLUSTER_UNREACHABLE (`isKnown`: a cluster was reached at these addresses before), CLIENT_TOO_OLD,
   * ACCESS_DENIED, WRONG_CLUSTER (a given address redirects to another cluster)
   */
  async start(): Promise<void> {
    const { clock, timers } = this.#runtime;
    const deadlineMs = clock.monotonicMs() + REACH_CLUSTER_MS;
    const causes = new Map<string, string>();
    const cached = this.#cache.find(this.#addresses);
    const silentAtMs = clock.monotonicMs() + ALIAS_SILENCE_MS;
    const others = (isPending: boolean) => this.#othersIn(cached, isPending && clock.monotonicMs() < silentAtMs);
    for (;;) {
      const leftMs = deadlineMs - clock.monotonicMs();
      if (await this.#askAll(this.#addresses, others, leftMs, causes)) return;
      const refusal = this.#givenRefusal ?? this.#tooOld ?? this.#denied;
      if (refusal !== undefined) throw refusal;
      const failure = this.#unreachable(causes, (await cached) !== undefined);
      if (clock.monotonicMs() + RETRY_MAX_MS >= deadlineMs) throw failure; // until then, the server may just be starting
      this.onWaiting?.(failure);
      await sleep(timers, RETRY_MAX_MS);
    }
  }

  #unreachable(causes: ReadonlyMap<string, string>, isKnown: boolean): QdfsError {
    const details = { addresses: this.#addresses, causes: Object.fromEntries(causes), isKnown };
    if (this.#otherLevel !== undefined)
      return new QdfsError("CLUSTER_UNREACHABLE", this.#otherLevel.message, { ...this.#otherLevel.details, ...details });
    // The message of a transport repeats the address.
    const causeOf = (address: string) => causes.get(address)?.replace(`no server answers at ${address}: `, "") ?? "no answer";
    const shown = this.#addresses.map((address) => `${address}: ${causeOf(address)}`).join("; ");
    return new QdfsError(
      "CLUSTER_UNREACHABLE",
      `no server of the cluster answers (${shown}). Is it running? Give its address with --supernode HOST:PORT or QDFS_SUPERNODE`,
      details,
    );
  }

  /**
   * Fetches the map again, from `suspect` (a server that called ours stale) and all other known servers. Resolves with false if
   * none has answered. Never throws.
   */
  refresh(suspect?: string): Promise<boolean> {
    if (suspect !== undefined && this.#refreshing !== undefined) return this.#joinOrAsk(this.#refreshing, suspect);
    this.#refreshing ??= this.#fetchNewer(suspect).finally(() => {
      this.#refreshing = undefined;
    });
    return this.#refreshing;
  }

  /**
   * Waits for the refresh in progress, but also asks `suspect` directly if that takes longer than HEDGE_MS. The refresh may have
   * asked `suspect` too early, and may now be waiting for a hung server for longer than the operation can.
   */
  async #joinOrAsk(refreshing: Promise<boolean>, suspect: string): Promise<boolean> {
    const ended = new EventQueue<boolean>(this.#runtime.timers);
    void refreshing.then((isAnswered) => ended.push(isAnswered));
    const isAnswered = await ended.next(HEDGE_MS);
    if (isAnswered !== undefined) return isAnswered;
    const asking =
      this.#asking.get(suspect) ??
      this.#askAll([suspect], async () => [], REACH_CLUSTER_MS, new Map()).finally(() => this.#asking.delete(suspect));
    this.#asking.set(suspect, asking);
    return await Promise.race([asking, refreshing]);
  }

  /** Like `refresh`, but first waits for any refresh in progress, whose answers may be older than what the caller has seen. */
  refreshAnew(): Promise<boolean> {
    return this.#refreshing?.then(() => this.refresh()) ?? this.refresh();
  }

  /**
   * The cluster time (P59). It is fetched again once it is old. The caller waits for that only briefly, and only if this client
   * was idle or its own clock may be wrong, because the servers' clocks may have been set meanwhile.
   */
  async freshTimeMs(): Promise<number> {
    const { clock, timers } = this.#runtime;
    if (!this.time.isKnown) {
      const asking = this.#askDataNodesForTime();
      this.#firstTimeRequest ??= asking;
      await this.#firstTimeRequest; // later requests run in the background, because no DataNode may know the time
      return this.time.nowMs();
    }
    const ageMs = clock.monotonicMs() - this.#fetchedAtMs;
    if (ageMs <= MAP_MAX_AGE_MS) return this.time.nowMs();
    const ended = new EventQueue<boolean>(timers);
    void this.refresh().then((isAnswered) => ended.push(isAnswered));
    const isClockRight = Math.abs(this.time.nowMs() - clock.wallMs()) <= CLOCK_AGREEMENT_MS;
    if (ageMs > TIME_MAX_AGE_MS || !isClockRight) await ended.next(PROBE_MS);
    return this.time.nowMs();
  }

  /** A SuperNode that has just started sends its map without the cluster time. */
  async #askDataNodesForTime(): Promise<void> {
    const { clock, timers } = this.#runtime;
    if (clock.monotonicMs() - this.#timeRequestedAtMs < MAP_MAX_AGE_MS) return;
    this.#timeRequestedAtMs = clock.monotonicMs();
    const events = new EventQueue<Reply>(timers);
    const addresses = this.map.nodes.map(({ grpc }) => grpc);
    for (let pending = this.#getMaps(addresses, events); pending > 0 && !this.time.isKnown; pending -= 1) {
      if ((await events.next(FIRST_TIME_MS)) === undefined) return;
    }
  }

  /** @throws QdfsError CLIENT_TOO_OLD once a server has said that the cluster was upgraded beyond this program */
  requireKnownLevel(): void {
    if (this.#tooOld !== undefined) throw this.#tooOld;
  }

  /**
   * Called whenever the map is used. Refreshes the map and its load hints in the background once they are old.
   * @throws QdfsError CLIENT_TOO_OLD, ACCESS_DENIED
   */
  #touch(): void {
    this.requireKnownLevel();
    if (this.#runtime.clock.monotonicMs() - this.#fetchedAtMs > MAP_MAX_AGE_MS) void this.refresh();
    if (this.#shutOut !== undefined) throw this.#shutOut;
  }

  /**
   * Fails early for a path that every replica would deny. Gateways skip this, because they act for all owners of S3 keys. @throws
   * QdfsError ACCESS_DENIED
   */
  #checkAccess(path: Path): void {
    const grant = this.#grant?.role === "gateway" ? undefined : this.#grant;
    const why = grant && validatePathAccess(grant, path);
    if (why !== undefined) throw new QdfsError("ACCESS_DENIED", why);
  }

  /**
   * The configuration of a file's partition. If the cluster has not assigned its partitions, waits for that.
   * @throws QdfsError CLUSTER_WAITING, CLIENT_TOO_OLD, ACCESS_DENIED
   */
  async configurationOf(path: Path): Promise<Configuration> {
    this.#checkAccess(path);
    await this.#assigned();
    return configurationOf(this.map, partitionOf(this.map, path));
  }

  /** Like configurationOf, but without waiting: undefined if the servers must be asked first. */
  knownConfigurationOf(path: Path): Configuration | undefined {
    const { map } = this;
    if (map.partitions.length === 0) return undefined;
    this.#checkAccess(path);
    this.#touch();
    return configurationOf(map, partitionOf(map, path));
  }

  /** Like configurationOf, for a chunk's partition. */
  async configurationOfChunk(chunk: ChunkId): Promise<Configuration> {
    await this.#assigned();
    return configurationOf(this.map, chunkPartitionOf(this.map, chunk));
  }

  /** A new cluster assigns its partitions as soon as it has enough DataNodes, so that is worth waiting for. */
  async #assigned(): Promise<void> {
    const { clock, timers } = this.#runtime;
    for (;;) {
      if (this.map.partitions.length > 0) return this.#touch();
      await this.refresh();
      if (this.map.partitions.length > 0 || clock.monotonicMs() + RETRY_MAX_MS >= this.#firstNodesDeadlineMs) return;
      this.onWaiting?.(new QdfsError("CLUSTER_WAITING", this.map.waitingFor), this.map);
      await sleep(timers, RETRY_MAX_MS);
    }
  }

  /** The load that the node last reported, as received with the map. It fades with age, and is 0 if unknown. */
  inFlightHint(node: NodeNumber): number {
    const heard = this.#loads.get(node);
    if (heard === undefined) return 0;
    return heard.load.inFlight * 0.5 ** ((this.#runtime.clock.monotonicMs() - heard.heardAtMs) / LOAD_HINT_HALF_LIFE_MS);
  }

  load(node: NodeNumber): NodeLoad | undefined {
    return this.#loads.get(node)?.load;
  }

  /** Every server that may be a SuperNode, most likely first. */
  superNodeAddresses(): readonly string[] {
    return [...new Set([...(this.#map?.supernodes ?? []), ...this.#addresses])];
  }

  server(address: string): ControlConnection {
    return this.#servers.at(address);
  }

  async close(): Promise<void> {
    await this.#keeping;
  }

  async #fetchNewer(suspect: string | undefined): Promise<boolean> {
    const first = new Set([...(suspect === undefined ? [] : [suspect]), ...this.superNodeAddresses()]);
    const nodes = this.#map?.nodes.map((node) => node.grpc).filter((address) => !first.has(address)) ?? [];
    this.#denied = undefined;
    const isAnswered = await this.#askAll([...first], async () => nodes, REACH_CLUSTER_MS, new Map());
    this.#shutOut = isAnswered ? undefined : this.#denied;
    // Set even if no server answered. Otherwise every use of the map would start another refresh.
    this.#fetchedAtMs = this.#runtime.clock.monotonicMs();
    return isAnswered;
  }

  /** The servers in the cached map that are not among the given addresses. Undefined if it is too early to ask them. */
  async #othersIn(cached: Promise<ClusterMap | undefined>, mayStillAnswer: boolean): Promise<readonly string[] | undefined> {
    const map = await cached;
    if (map === undefined) return [];
    const servers = [...new Set(serversOf(map))];
    const others = servers.filter((address) => !this.#addresses.includes(address));
    if (mayStillAnswer && others.length === servers.length && !needsToken(map)) return undefined;
    this.#cached = map;
    return others;
  }

  /**
   * Asks `first` at once, and `others` if none of them answers soon. Returns true once a map was accepted: the first one, or, if
   * we already have a map, the first newer one.
   */
  // biome-ignore lint/complexity/noExcessiveCognitiveComplexity: it handles the answers of several servers at once
  async #askAll(
    first: readonly string[],
    others: (isPending: boolean) => Promise<readonly string[] | undefined>,
    budgetMs: number,
    causes: Map<string, string>,
  ): Promise<boolean> {
    const { clock, timers } = this.#runtime;
    const deadlineMs = clock.monotonicMs() + budgetMs;
    const events = new EventQueue<Reply>(timers);
    const had = this.#map;
    let pending = this.#getMaps(first, events);
    let widened = false;
    let answered = false;
    for (;;) {
      const leftMs = deadlineMs - clock.monotonicMs();
      if (leftMs <= 0 || (pending === 0 && widened)) return answered;
      const event = pending === 0 ? undefined : await events.next(widened ? leftMs : Math.min(HEDGE_MS, leftMs));
      if (event === undefined) {
        if (answered) return true;
        const more: readonly string[] | undefined = widened ? [] : await others(pending > 0);
        pending += this.#getMaps(more ?? [], events);
        widened = more !== undefined;
        continue;
      }
      pending -= 1;
      if ("cause" in event) causes.set(event.address, event.cause);
      else {
        if (this.#take(event.reply, event.address)) answered = true;
        if (answered && (had === undefined || isNewerMap(this.map, had))) return true;
      }
    }
  }

  #getMaps(addresses: readonly string[], events: EventQueue<Reply>): number {
    for (const address of addresses) {
      const noteTime = this.time.expect(address);
      this.server(address)
        .getMap()
        .then(
          (reply) => {
            if (this.#isOurs(reply.map, address)) noteTime(reply.timeMs, hasVote(reply.map) ? undefined : reply.wallMs);
            events.push({ address, reply });
          },
          (error: unknown) => {
            if (error instanceof QdfsError) this.#refused(error, address);
            events.push({ address, cause: messageOf(error) });
          },
        );
    }
    return addresses.length;
  }

  /** Records a server's refusal. CLIENT_TOO_OLD is ignored if it comes from another cluster that has taken over the address. */
  #refused(error: QdfsError, address: string): void {
    const isFirstGiven = this.#map === undefined && this.#addresses.includes(address);
    if (isFirstGiven && ["WRONG_CLUSTER", "ACCESS_DENIED", "CLIENT_TOO_OLD"].includes(error.code)) this.#givenRefusal = error;
    const isOurs = isFirstGiven || (this.#map ?? this.#cached)?.clusterId === detailsOf(error, "CLIENT_TOO_OLD").clusterId;
    if (error.code === "CLIENT_TOO_OLD" && isOurs) this.#tooOld = error;
    if (isFirstGiven && otherLevelIn(error) !== undefined) this.#otherLevel = error;
    if (error.code === "ACCESS_DENIED") this.#denied = error;
    if (isUntrustedServer(error)) this.#denied = otherCluster(address);
  }

  /**
   * Whether a map is of the cluster that is meant. The first map decides that for good. Before it, a token decides, then the
   * servers at the given addresses, and only while they are silent, the cache.
   */
  #isOurs({ clusterId }: ClusterMap, address: string): boolean {
    if (this.#map !== undefined) return clusterId === this.#map.clusterId;
    if (this.#addresses.includes(address)) return true;
    if (clusterId !== this.#cached?.clusterId) return false;
    if (this.server(address).server !== undefined) return true; // its certificate matches the token
    const claimed = this.#addresses.flatMap((given) => this.server(given).claimedCluster ?? []);
    if (claimed.length > 0) return claimed.includes(clusterId);
    return this.#givenRefusal === undefined && !needsToken(this.#cached);
  }

  /** The given addresses that a first map from `source` verifies: that one, and those that the cluster lists as its own. */
  #verifiedBy(map: ClusterMap, source: string): readonly string[] {
    if (this.#map !== undefined || !this.#addresses.includes(source)) return [];
    return this.#addresses.filter((address) => address === source || serversOf(map).includes(address));
  }

  /** Adopts the map if it is newer. Returns false if it belongs to another cluster, which may now use one of our addresses. */
  #take(reply: MapReply, address: string): boolean {
    const { map } = reply;
    if (!this.#isOurs(map, address)) {
      if (map.clusterId !== (this.#map ?? this.#cached)?.clusterId && !this.#foreign.has(address)) {
        this.#foreign.add(address);
        this.#runtime.log.warn("a server at a known address belongs to another cluster", { address, clusterId: map.clusterId });
      }
      return false;
    }
    this.#foreign.delete(address);
    this.firstHeard ??= address;
    this.#counter.observe(reply.counter);
    this.#denied = undefined;
    this.#grant = reply.grant ?? undefined;
    const now = this.#runtime.clock.monotonicMs();
    this.#fetchedAtMs = now;
    for (const load of reply.loads) this.#loads.set(load.number, { load, heardAtMs: now });
    if (!isNewerMap(map, this.#map)) return true;
    const verifiedAt = this.#verifiedBy(map, address);
    this.#map = map;
    this.#keeping = this.#keeping.then(() => this.#cache.keep(map, verifiedAt));
    return true;
  }
}
