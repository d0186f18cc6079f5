/**
 * A DataNode: replica, coordinator, chunks, change log and membership (assemble.ts). It uses ports. serve.ts passes in real
 * sockets and disks, the simulator passes in simulated ones.
 */

import { withTimeout } from "../core/base/concurrency/timeout.ts";
import { assert, codeOf, QdfsError } from "../core/base/errors.ts";
import { checkedName } from "../core/base/register-name.ts";
import { isReplica } from "../core/cluster/map/map.ts";
import { isJoining } from "../core/cluster/map/rebalance-plan.ts";
import { isKnownDamage } from "../core/datanode-ports.ts";
import { CEILING_STEP, DRAIN_MS } from "../core/limits.ts";
import type { BulkHandler, Caller, DiskWitness, Handlers, SessionHandler } from "../core/ports.ts";
import type { BallotCounter } from "../core/register/counter.ts";
import type { DataNodeCall } from "../core/wire/calls.ts";
import type {
  BucketNamesReply,
  BucketNamesRequest,
  Chosen,
  ClusterMap,
  ConfirmClockReply,
  ConfirmClockRequest,
  ConfirmRestoreReply,
  ConfirmRestoreRequest,
  FollowReply,
  FollowRequest,
  GiveUpReply,
  GiveUpRequest,
  Hello,
  MapReply,
  NameBelowReply,
  NameBelowRequest,
  PurgeReply,
  PurgeRequest,
  ReinstateReply,
  ReinstateRequest,
  RepairReply,
  RepairRequest,
  Request,
  ScrubReport,
  ScrubRequest,
} from "../core/wire/generated/messages.ts";
import { chunkOfShard, isShardName } from "../core/wire/stripe.ts";
import type { Workers } from "../core/workers/workers.ts";
import { type AssembledDataNode, assemble, type DataNodeParts } from "./assemble.ts";
import { checkFollow, checkReinstate } from "./check-request.ts";
import type { ChunkStore } from "./chunks/chunk-store.ts";
import { reportMissingContent } from "./chunks/missing-content.ts";
import { knownSuperNodes } from "./membership/supernodes.ts";
import { sampleChunkFiles } from "./repair/file-sample.ts";
import type { Repairs } from "./repair/repairs.ts";
import { bucketNames, nameBelow } from "./replica/bucket-names.ts";
import type { Reply } from "./replica/commit-batch.ts";
import type { Stripes } from "./stripes/stripes.ts";

export class DataNode implements SessionHandler, Handlers<Exclude<DataNodeCall, "audit" | "auditRequests">> {
  readonly #given: DataNodeParts;
  readonly #parts: AssembledDataNode;
  readonly counter: BallotCounter;
  readonly disks: DiskWitness;
  readonly chunks: ChunkStore;
  readonly stripes: Stripes;
  /** Serves the bulk plane. */
  readonly bulk: BulkHandler;
  readonly repairs: Repairs;
  readonly workers: Workers;

  constructor(given: DataNodeParts) {
    this.#given = given;
    this.#parts = assemble(given);
    const { counter, witness, chunks, repairs, maps } = this.#parts;
    this.counter = counter;
    this.disks = witness;
    this.chunks = chunks;
    this.stripes = this.#parts.stripes;
    const { bulk } = this.stripes;
    this.bulk = {
      ...bulk,
      putChunk: async (chunk, owner, ...rest) => {
        this.#parts.garbage.noteWrite(chunk, owner);
        // The shards that other DataNodes send have no owner, and have reserved their space.
        if (owner === "") return await bulk.putChunk(chunk, owner, ...rest);
        const { autoPurge } = this.#parts.garbage;
        const receipt = await autoPurge.admission.admit(isShardName(chunk) ? chunkOfShard(chunk) : chunk, () =>
          bulk.putChunk(chunk, owner, ...rest),
        );
        autoPurge.writes.note(receipt.sizeBytes);
        return receipt;
      },
    };
    this.repairs = repairs;
    this.workers = this.#parts.workers;
    maps.watch((map, before) => {
      this.#use("a new map");
      given.onMap?.(map);
      given.supernodes.know(knownSuperNodes(given.store));
      this.#replicasChanged(map, before);
      if (map.nodes.length !== before.nodes.length) this.#parts.clockCheck.worker.schedule(0);
    });
  }

  /** Stores the first upper bound of the ballot counters (P3) and the map. After that, requests may arrive. */
  async open(): Promise<void> {
    const map = this.#given.store.diskState.map === undefined ? { map: this.#given.map } : {};
    await this.#parts.replica.write({ ceiling: this.counter.ceilingFor(this.counter.ceiling), ...map });
    assert(this.counter.ceiling >= CEILING_STEP, "a node that serves has a durable ceiling (P3)");
  }

  /**
   * Introduces this disk to the other DataNodes, which may refuse it. Call this before requests are accepted.
   * @throws QdfsError DISK_REFUSED
   */
  enter(): Promise<void> {
    return this.#parts.startup.enter();
  }

  /** Names the files whose content a restored directory lacks. */
  reportMissingContent(): Promise<void> {
    return reportMissingContent(this.#parts);
  }

  /** Checks in the background that the chunk files are still there. Call it after `start`. */
  sampleChunkFiles(): void {
    sampleChunkFiles(this.#parts, this.repairs.scrub);
  }

  /** Starts heartbeats, housekeeping and catching up. */
  start(): void {
    this.#parts.salvageCatchUp.run().catch(this.#parts.onFatal);
    this.chunks.bad.resume();
    this.repairs.thinner.start();
    this.#parts.housekeeping.start();
    this.#parts.unconfirmedRestore.startCollectors(); // its alarm belongs in the first heartbeat
    this.#parts.heartbeats.start();
    this.#parts.clockCheck.worker.start();
    this.#parts.unownedData.later();
    void this.#parts.housekeeping.catchUp().then(() => this.repairs.antiEntropy.begin());
  }

  /** The cluster time (P59). */
  timeMs(): number {
    return this.#parts.runtime.clock.wallMs();
  }

  /** The greeting that this node sends at the start of every session. */
  greeting(): Hello {
    return this.#parts.greeting();
  }

  /** Ends the process, because its disk is refused or something is broken. */
  end(error: unknown): void {
    this.#parts.startup.end(error);
  }

  /** Adopts a newer map from any source. */
  adopt(map: ClusterMap): Promise<void> {
    return this.#parts.maps.adopt(map);
  }

  #use(why: string): void {
    this.#given.runtime.rest.use(why);
  }

  /** Reacts to a newly adopted cluster map in which partitions may have other replicas. */
  #replicasChanged(map: ClusterMap, before: ClusterMap): void {
    if (map.partitions.every(({ number }, partition) => number === before.partitions[partition]?.number)) return;
    this.repairs.freshness.forget();
    this.#parts.unownedData.later();
    const { self } = this.#parts.maps;
    const joined = map.partitions.some((configuration, partition) => {
      const then = before.partitions[partition];
      return then !== undefined && isJoining(then, self) && isReplica(configuration, self) && !isJoining(configuration, self);
    });
    if (joined) this.repairs.scrub.again();
  }

  async getMap(): Promise<MapReply> {
    const { version, launch } = this.#given;
    const wallMs = this.#given.runtime.clock.wallMs();
    const { maps, heartbeats, ownHealth, clusterTime } = this.#parts;
    return {
      map: maps.map,
      loads: heartbeats.loads,
      counter: this.counter.current(),
      wallMs,
      timeMs: clusterTime.nowMs(),
      clock: clusterTime.report(),
      version,
      health: ownHealth.report(),
      heard: this.#parts.witness.report(),
      ...(launch && { launch }),
    };
  }

  /** Follows a restarted or rebuilt SuperNode, and uses the address that it gives. */
  async follow({ clusterId, generation, life, supernode, lives, dryRun }: FollowRequest): Promise<FollowReply> {
    const { clusterId: own } = this.#parts.maps.map;
    if (clusterId !== own) throw new QdfsError("WRONG_CLUSTER", `this DataNode belongs to cluster ${own}, not ${clusterId}`);
    this.#use("a SuperNode has started");
    checkFollow({ generation, life, supernode }, this.#parts.maps.generation);
    const map = await this.#parts.maps.follow({ generation, incarnation: life, supernode }, lives, dryRun);
    this.#given.supernodes.know(knownSuperNodes(this.#given.store));
    return { map, number: this.#parts.maps.self, diskId: this.#given.diskId };
  }

  /** Answers the long polls of the change log, which would otherwise delay the shutdown of their sessions by up to a second. */
  endLongPolls(): void {
    this.#parts.changes.endWaits();
  }

  /** Finishes the work under way, signs off with the SuperNode, and closes the disk. Nothing may be submitted afterwards. */
  async stop(): Promise<void> {
    this.#parts.dispatcher.stop();
    this.#parts.workers.stop();
    const { clock, timers } = this.#given.runtime;
    const endMs = clock.monotonicMs() + DRAIN_MS;
    await withTimeout(timers, DRAIN_MS, this.#parts.coordinator.idle());
    await this.#parts.heartbeats.stop();
    this.#parts.dialer.close();
    this.#given.bulk.close();
    await withTimeout(timers, Math.max(0, endMs - clock.monotonicMs()), this.#parts.workers.idle());
    try {
      await this.#parts.housekeeping.storeHeard();
      await this.#parts.replica.flush();
      await this.#parts.garbage.wiper.finish(endMs);
    } catch (error) {
      if (codeOf(error) !== "STORAGE_FULL" && !isKnownDamage(error)) throw error; // everything that was answered is on disk
    } finally {
      this.#given.store.close();
    }
  }

  scrub(request: ScrubRequest): Promise<ScrubReport> {
    if (request.start) this.#use("a command");
    return this.#parts.maintenance.scrub(request);
  }

  repair(request: RepairRequest): Promise<RepairReply> {
    this.#use("a command");
    return this.#parts.maintenance.repair(request);
  }

  confirmRestore(_request: ConfirmRestoreRequest, caller?: Caller): Promise<ConfirmRestoreReply> {
    if (caller?.grant?.prefixes.includes("/") === false)
      return Promise.reject(new QdfsError("ACCESS_DENIED", "only an admin of all directories may confirm a restore"));
    this.#use("a command");
    return this.#parts.unconfirmedRestore.confirm();
  }

  async giveUp({ path }: GiveUpRequest, caller?: Caller): Promise<GiveUpReply> {
    this.#requireCoordinator(path, caller);
    return await this.#parts.coordinator.giveUp(path, this.#given.store);
  }

  async reinstate(request: ReinstateRequest, caller?: Caller): Promise<ReinstateReply> {
    this.#requireCoordinator(request.path, caller);
    checkReinstate(request, this.#parts.maps.map);
    await this.#parts.coordinator.reinstate(request, this.repairs.reconciler);
    return {};
  }

  #requireCoordinator(path: string, caller?: Caller): void {
    if (caller?.grant?.prefixes.includes("/") === false)
      throw new QdfsError("ACCESS_DENIED", "only an admin of all directories may replace what is damaged");
    if (this.#parts.maps.numberOf(checkedName(path)) === undefined)
      throw new QdfsError("CONFIGURATION_STALE", `this DataNode is not a replica of ${JSON.stringify(path)}`);
  }

  bucketNames({ after, cacheGroup }: BucketNamesRequest, caller?: Caller): Promise<BucketNamesReply> {
    const { coordinator, maps, replica } = this.#parts;
    coordinator.buckets.readers.note(cacheGroup);
    return bucketNames({ store: this.#given.store, replica, maps }, after, caller);
  }

  nameBelow({ marker }: NameBelowRequest, caller?: Caller): Promise<NameBelowReply> {
    return nameBelow({ store: this.#given.store, replica: this.#parts.replica }, marker, caller);
  }

  purge(request: PurgeRequest): Promise<PurgeReply> {
    this.#use("a command");
    return this.#parts.garbage.purges.answer(request);
  }

  confirmClock({ timeMs }: ConfirmClockRequest, caller?: Caller): Promise<ConfirmClockReply> {
    if (caller?.grant?.prefixes.includes("/") === false)
      return Promise.reject(new QdfsError("ACCESS_DENIED", "only an admin of all directories may confirm the clock"));
    this.#use("a command");
    return this.#parts.clockCheck.confirm(timeMs);
  }

  isPurging(request: PurgeRequest): boolean {
    return this.#parts.garbage.purges.isPastBegin(request);
  }

  metrics(): string {
    return this.#parts.metrics.metrics(this.#parts.housekeeping);
  }

  // ------------------------------------------------------------------------------------------------ SessionHandler

  hello(hello: Hello): void {
    const { clusterId } = this.#parts.maps.map;
    if (hello.clusterId !== "" && hello.clusterId !== clusterId) {
      throw new QdfsError("WRONG_CLUSTER", `this DataNode belongs to cluster ${clusterId}, not ${hello.clusterId}`);
    }
  }

  request(request: Request, answer: Reply, caller: Caller): void {
    this.#parts.dispatcher.request(request, answer, caller);
  }

  chosen(hint: Chosen): void {
    this.#parts.replica.chosen(hint);
  }
}
