/** A DataNode's periodic checks: of its disk, of the connections to its peers, and of whether it may have missed writes. */

import type { AuditLog } from "../core/access/audit-log.ts";
import { codeOf, ignoreFailure } from "../core/base/errors.ts";
import type { NodeNumber, Path } from "../core/base/ids.ts";
import { FREE_INODES_MIN } from "../core/base/inodes.ts";
import { hasOnlyCopies } from "../core/cluster/map/standing.ts";
import { ADAPTIVE } from "../core/cluster/quorum/quorum-spec.ts";
import type { ChunkFiles, NodeStore } from "../core/datanode-ports.ts";
import { FREE_BYTES_MIN, LOW_SPACE_BYTES, QUIET_OPERATIONS_PER_SEC, REUSABLE_BYTES_MIN } from "../core/limits.ts";
import type { Runtime, SessionState } from "../core/ports.ts";
import type { FileSystemUse } from "../core/wire/generated/messages.ts";
import type { Worker } from "../core/workers/worker.ts";
import type { Workers } from "../core/workers/workers.ts";
import type { ChunkStore } from "./chunks/chunk-store.ts";
import type { GarbageCollector } from "./garbage/garbage-collector.ts";
import type { Alarms } from "./health/alarms.ts";
import { updateDamageAlarm } from "./health/database-damage.ts";
import type { LoadMeter } from "./health/load-meter.ts";
import type { OwnHealth } from "./health/own-health.ts";
import type { RepairSpace } from "./health/repair-space.ts";
import { SpaceForecast } from "./health/space-forecast.ts";
import { LostMarks, type LostMarksParts } from "./lost-marks.ts";
import type { AdoptedMap } from "./membership/adopted-map.ts";
import type { Peers } from "./membership/peers.ts";
import type { Repairs } from "./repair/repairs.ts";
import type { Replica } from "./replica/replica.ts";
import type { Witness } from "./replica/witness.ts";
import type { Stripes } from "./stripes/stripes.ts";

/** How often an idle DataNode checks its peers' change logs for writes that it has missed. */
export const CATCH_UP_EVERY_MS = 60_000;
/** The same for a busy or a resting DataNode. After an outage, it re-examines at most the changes of this period. */
const CATCH_UP_RARELY_MS = 300_000;
/** How often a DataNode does its housekeeping: free space, checkpoints, peers that returned. */
export const HOUSEKEEPING_MS = 500;

export interface HousekeepingParts extends LostMarksParts {
  readonly repairSpace: RepairSpace;
  readonly runtime: Runtime;
  readonly store: NodeStore;
  readonly files: ChunkFiles;
  readonly chunks: ChunkStore;
  readonly replica: Replica;
  readonly witness: Witness;
  readonly maps: AdoptedMap;
  readonly peers: Peers;
  readonly repairs: Repairs;
  readonly stripes: Stripes;
  readonly garbage: GarbageCollector;
  readonly alarms: Alarms;
  readonly load: LoadMeter;
  readonly ownHealth: OwnHealth;
  readonly audit?: AuditLog | undefined;
  readonly missingLogNotes?: (() => readonly string[]) | undefined;
  readonly replacementNotes?: (() => readonly string[]) | undefined;
  readonly refusesFiles?: ((writeCount: number) => boolean) | undefined;
  readonly workers: Workers;
  readonly onFatal: (error: unknown) => void;
}

export class Housekeeping {
  readonly #parts: HousekeepingParts;
  readonly #peerStates = new Map<NodeNumber, SessionState>();
  readonly #worker: Worker;
  readonly #forecast: SpaceForecast;
  readonly #lostMarks: LostMarks;
  /** The files with damaged heads that have been queued for repair. */
  #queuedHeads: ReadonlySet<Path> = new Set();
  #isStoringHeard = false;
  #wasShrinking = false;
  #lastMs = 0;
  #lastCatchUpMs = 0;
  #freeBytes: number;
  /** The use of the file system at the last check. */
  fileSystem: FileSystemUse | undefined;

  constructor(parts: HousekeepingParts) {
    this.#parts = parts;
    this.#worker = parts.workers.add({
      name: "housekeeping",
      unit: "rounds",
      step: () => this.#round(),
      intervalMs: () => HOUSEKEEPING_MS,
    });
    this.#lostMarks = new LostMarks(parts);
    this.#forecast = new SpaceForecast(parts);
    this.#freeBytes = parts.files.freeBytes();
    this.fileSystem = parts.files.fileSystem?.();
  }

  /** The free space of the disk at the last check. */
  get freeBytes(): number {
    return this.#freeBytes;
  }

  start(): void {
    this.#lastMs = this.#parts.runtime.clock.monotonicMs();
    this.#worker.wake();
    if (this.#parts.store.continueOpening) this.#worker.track(this.#finishOpening());
  }

  /** Scans the indexes of a large store, for which a start does not wait. Clients keep at least half of the time. */
  async #finishOpening(): Promise<void> {
    const { replica, runtime, store } = this.#parts;
    const worker = this.#worker;
    for (let hasMore: boolean | undefined = true; hasMore;) {
      const beganMs = runtime.clock.monotonicMs();
      hasMore = await replica.readBetweenCommits(() => !worker.isStopped && store.continueOpening?.());
      if (worker.hasClients) await worker.pause(Math.min(HOUSEKEEPING_MS, runtime.clock.monotonicMs() - beganMs));
    }
  }

  /** Resolves when this node has caught up with every peer that answers. */
  catchUp(): Promise<void> {
    const { runtime, repairs, onFatal } = this.#parts;
    this.#lastCatchUpMs = runtime.clock.monotonicMs();
    return repairs.catchUp.all().catch(onFatal);
  }

  /** Stores what this node has heard of other disks (P34). If its disk is full, a later round tries again. */
  async storeHeard(): Promise<void> {
    const { replica, witness, onFatal } = this.#parts;
    if (witness.unstored() === undefined) return;
    this.#isStoringHeard = true;
    await replica
      .write(() => witness.unstored() ?? {})
      .catch(ignoreFailure)
      .catch(onFatal);
    this.#isStoringHeard = false;
  }

  #round(): void {
    const { runtime, store, chunks, maps, workers } = this.#parts;
    // A change at another DataNode, such as a new lifecycle rule, can turn data here into garbage.
    const followed = this.#parts.repairs.catchUp.followedCount;
    workers.maintenance.observe(`${store.sequence} ${followed} ${chunks.changes} ${chunks.transfers} ${maps.map.version}`);
    const nowMs = runtime.clock.monotonicMs();
    // A long gap means that the process was suspended or starved of CPU, so it may have missed accepts.
    const wasStalled = runtime.rest.silenceSince(this.#lastMs, HOUSEKEEPING_MS) > 4 * HOUSEKEEPING_MS;
    this.#lastMs = nowMs;
    this.#checkDisk();
    this.#repairDamagedHeads();
    if (this.#parts.witness.isStoreDue && !this.#isStoringHeard) void this.storeHeard();
    this.#watchPeers(wasStalled, nowMs);
    this.#parts.repairs.scrub.tick();
    this.#parts.repairs.thinner.tick();
    this.#parts.stripes.tick();
    this.#lostMarks.tick(nowMs);
    this.#parts.garbage.autoPurge.tick({ isFull: this.#freeBytes < FREE_BYTES_MIN || this.#parts.alarms.lacksInodes });
    this.#parts.garbage.reclaims.tick();
    this.#worker.advance();
  }

  #checkDisk(): void {
    const { store, files, replica, repairs, alarms, audit } = this.#parts;
    this.#freeBytes = files.freeBytes();
    this.fileSystem = files.fileSystem?.();
    const isShrinking = store.shrink(this.#freeBytes, this.#freeBytes < LOW_SPACE_BYTES);
    // This work advances by one step in each round, so a rest would slow it down.
    if ((isShrinking && this.#wasShrinking) || store.hasWorkLeft) this.#parts.runtime.rest.use("the database needs work");
    this.#wasShrinking = isShrinking;
    const isFull = this.#freeBytes < FREE_BYTES_MIN || replica.full;
    // Small files do not wait for space that is being freed. They borrow from the part of the disk that is kept free.
    const mayBorrow = isFull && this.#freeBytes > FREE_BYTES_MIN / 4 && this.#parts.garbage.autoPurge.admission.isFreeing;
    const hasRoomInDatabase = isFull && !replica.full && (mayBorrow || store.reusableBytes() >= REUSABLE_BYTES_MIN);
    const refusesFiles = !isFull && this.#parts.refusesFiles?.(this.#parts.chunks.changes);
    alarms.setDiskFull(isFull, hasRoomInDatabase, files.inodes().free < FREE_INODES_MIN, refusesFiles);
    this.#forecast.measured(this.#freeBytes, this.#parts.workers.maintenance.isAwake);
    if (this.#parts.repairSpace.refresh()) {
      repairs.chunks.retryNow();
      repairs.files.retryNow();
      repairs.missedChunks.roomIsBack();
      repairs.thinner.resume();
    }
    updateDamageAlarm(store, alarms, this.#parts.maps.map, this.#parts.maps.self);
    alarms.set("audit", audit?.trouble ?? "");
    alarms.set("missing-log", this.#parts.missingLogNotes?.().join(". ") ?? "");
    alarms.set("database-replaced", this.#parts.replacementNotes?.().join(". ") ?? "");
    const lapse = store.fileCopyLapse?.() ?? "";
    alarms.set("file-copy", this.#parts.maps.map.nodes.length === 1 ? lapse : ""); // only a single server can be copied that way
    repairs.scrub.checkDeadline();
    replica.full = false; // the next commit shows whether there is room again
    try {
      store.maintain();
    } catch (error) {
      if (codeOf(error) !== "STORAGE_FULL") throw error;
      replica.full = true;
    }
  }

  /** Any read of the database can meet a damaged head. Its repair does not wait for the scrub, which may be weeks away. */
  #repairDamagedHeads(): void {
    const { store, maps, repairs } = this.#parts;
    const heads = new Set(store.damage().flatMap(({ heads = [] }) => heads));
    if (heads.size > 0 && (!repairs.files.hasRoom || hasOnlyCopies(maps.map, maps.self))) return;
    for (const path of heads.difference(this.#queuedHeads)) if (maps.numberOf(path) !== undefined) repairs.files.suspect(path);
    this.#queuedHeads = heads;
  }

  /** Fetches missed writes periodically from all peers, and at once from each peer that has become reachable again. */
  #watchPeers(wasStalled: boolean, nowMs: number): void {
    const { maps, peers, repairs, load, runtime } = this.#parts;
    // Changes of files end a rest, so one catch-up during it finds all that were missed.
    const isRare = load.perSec() >= QUIET_OPERATIONS_PER_SEC || runtime.rest.hasRestedSince(this.#lastCatchUpMs);
    const everyMs = isRare ? CATCH_UP_RARELY_MS : CATCH_UP_EVERY_MS;
    if (wasStalled || nowMs - this.#lastCatchUpMs > everyMs) void this.catchUp();
    const isAdaptive = maps.map.policy.name === ADAPTIVE;
    for (const { number } of maps.map.nodes) {
      if (number === maps.self) continue;
      const { state } = peers.session(number);
      const before = this.#peerStates.get(number);
      const connects = state !== "ready" && state !== "silent";
      if (state !== "ready") runtime.rest.use("a peer does not answer");
      if (connects || isAdaptive) void peers.probe(number, HOUSEKEEPING_MS); // reconnects, and measures
      const isBack = before !== undefined && before !== "ready";
      if (state === "ready" && isBack) {
        repairs.chunks.retryNow();
        repairs.files.retryNow();
        repairs.missedChunks.peerIsBack();
        this.#parts.stripes.peerIsBack();
      }
      if (state === "ready" && (isBack || repairs.catchUp.hasFailed(number))) void repairs.catchUp.with(number);
      this.#peerStates.set(number, state);
    }
    const others = maps.map.nodes.map(({ number }) => number).filter((number) => number !== maps.self);
    this.#parts.ownHealth.noteNotReady(others.filter((number) => this.#peerStates.get(number) !== "ready"));
  }
}
