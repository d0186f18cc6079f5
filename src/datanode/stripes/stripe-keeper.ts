/**
 * Keeps the chunks of this replica stored as the map wants. It takes the next step (next-step.ts) with each chunk for which
 * stripe-planner.ts has found one. So new puts, old data, lost disks and another code are all the same work, and nothing of it
 * has to survive a restart. The stripes with the fewest shards come first.
 *
 * Every replica has to record a stripe, but one is enough to send its shards. So the first replica that is up begins at once, and
 * the others a little later, each in a random order. In the same order, two of them would rebuild every shard together. A replica
 * that has encoded a chunk tells the others, because the shards take more space than its own copy frees.
 */

import { exponentialMs } from "../../core/base/concurrency/backoff.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { codeOf, messageOf } from "../../core/base/errors.ts";
import type { ChunkId } from "../../core/base/ids.ts";
import { isSameCode } from "../../core/cluster/capacity/storage.ts";
import { chunkPartitionOf, configurationOf, replicasOf } from "../../core/cluster/map/map.ts";
import { isKnownDamage } from "../../core/datanode-ports.ts";
import { FREE_BYTES_MIN, MIGRATION_BYTES_PER_SEC } from "../../core/limits.ts";
import { RateLimit } from "../../core/workers/rate-limit.ts";
import type { Worker } from "../../core/workers/worker.ts";
import type { Workers } from "../../core/workers/workers.ts";
import type { Holders } from "../chunks/shard-holders.ts";
import { diskUsageOf } from "../health/disk-usage.ts";
import { encodes, isDelayed, type Step } from "./next-step.ts";
import { hasRoomForCopies, StripePlanner, type StripePlannerParts } from "./stripe-planner.ts";
import type { SurveyFigures } from "./stripe-survey.ts";
import { inOrder, type Task } from "./stripe-tasks.ts";

/** Chunks that are worked on at a time. Each is in memory with its shards. */
const STEPS_IN_FLIGHT = 4;
/** While clients are active, steps that only save space take this share of the time. */
const BUSY_SHARE = 0.1;
/** A replica that waits for the check of another one asks again after this fraction of the time that it has waited. */
const CHECK_PATIENCE_RATIO = 4;
/** After holders have had no room for this many chunks in a row, all encoding backs off, because each try reads a chunk. */
const REFUSALS_MAX = 8;
/** A scrub stops waiting for a rebuild that has failed this often. */
const REBUILD_TRIES = 3;

export interface StripeKeeperParts extends StripePlannerParts {
  readonly holders: Holders;
  /** Whether chunks were uploaded or downloaded recently. Large transfers load a node with only a few requests per second. */
  readonly hasTransfers: () => boolean;
  readonly workers: Workers;
  /** The operator's limit for moved and rebuilt shards. Without it, only moves are limited, to MIGRATION_BYTES_PER_SEC. */
  readonly rebalanceBytesPerSec?: number | undefined;
}

export class StripeKeeper {
  readonly #parts: StripeKeeperParts;
  readonly worker: Worker;
  /** Undefined while erasure coding is not in use on this node. */
  #planner: StripePlanner | undefined;
  #failure = "";
  /** When the first step failed after which no chunk has been encoded, monotonic. */
  #failingSinceMs = Number.POSITIVE_INFINITY;
  /** For how many chunks in a row the holders had no room, and when encoding may go on (monotonic). */
  #refusals = 0;
  #encodeAtMs = 0;
  readonly #moveRate: RateLimit;
  /** How many bytes of shards have been counted against that rate. */
  #limitedBytes = 0;
  /** When this node last dropped a copy, monotonic. */
  droppedAtMs = Number.NEGATIVE_INFINITY;

  constructor(parts: StripeKeeperParts) {
    this.#parts = parts;
    this.worker = parts.workers.add({
      name: "stripe-keeper",
      unit: "chunks",
      step: () => this.#round(),
      // Encoding frees space, so it does not yield to clients when the disk is nearly full.
      busyShare: () =>
        this.#planner?.isHurrying || parts.files.freeBytes() - FREE_BYTES_MIN <= diskUsageOf(parts).usedBytes / 4
          ? 1
          : BUSY_SHARE,
      hasClients: parts.hasTransfers,
      remaining: () => this.#planner?.tasks.size ?? 0,
    });
    this.#moveRate = new RateLimit(this.worker, parts.rebalanceBytesPerSec ?? MIGRATION_BYTES_PER_SEC, () => 1);
    parts.replica.aroundCommits((writes) => this.#planner?.beforeCommit(writes));
    parts.chunks.bad.onReplaced((chunk) => this.#planner?.lookAt(chunk));
  }

  /** How the chunks are stored. Undefined if erasure coding is not in use on this node, or no survey has finished yet. */
  get survey(): SurveyFigures | undefined {
    return this.#planner?.figures;
  }

  /** Whether the map or the state of a node has changed since the last survey began. */
  get isStale(): boolean {
    return this.#planner?.isStale ?? false;
  }

  /** Why erasure coding makes no progress on this node. Empty if nothing blocks it. */
  get waitsFor(): string {
    return this.survey?.waitsFor || this.#failure;
  }

  /** Since when erasure coding has made no progress for that reason, monotonic. Infinity if it is not blocked. */
  get blockedSinceMs(): number {
    return this.survey?.waitsFor ? Number.NEGATIVE_INFINITY : this.#failingSinceMs;
  }

  /** How many rebuilds may still succeed soon. A survey that is due counts as one, because it may find some. */
  get untried(): number {
    const isCounting = this.#planner ? this.survey === undefined || this.isStale : !this.#parts.stripeRecords.isEmpty;
    const tasks = [...(this.#planner?.tasks.values() ?? [])];
    const isHopeful = ({ step, failures, retryAtMs }: Task): boolean =>
      step === "rebuild" && (failures < REBUILD_TRIES || retryAtMs === 0);
    return Number(isCounting) + tasks.filter(isHopeful).length;
  }

  /** A DataNode is back or has more room, so failed steps are tried again now. */
  retryNow(): void {
    this.#encodeAtMs = 0;
    for (const task of this.#planner?.tasks.values() ?? []) if (task.failures > 0) task.retryAtMs = 0;
  }

  /** Another replica has encoded these chunks, so this one encodes them before any others. */
  follow(chunks: readonly ChunkId[]): void {
    for (const chunk of chunks) {
      this.#planner?.lookAt(chunk);
      const task = this.#planner?.tasks.get(chunk);
      if (task !== undefined && encodes(task.step)) Object.assign(task, { hasShards: true, retryAtMs: 0 });
    }
  }

  /** Reads a slice of the index if a scan is due, and then runs the tasks that are due. Returns false if nothing is left. */
  async #round(): Promise<boolean> {
    const { maps, runtime, stripeRecords, stripeTiming } = this.#parts;
    if (!this.#planner?.tasks.values().some(({ failures }) => failures > 0)) {
      this.#failure = "";
      this.#failingSinceMs = Number.POSITIVE_INFINITY;
    }
    if (!maps.map.storage && stripeRecords.isEmpty) {
      this.#planner = undefined;
      return false;
    }
    this.#planner ??= new StripePlanner(this.#parts);
    const endMs = runtime.clock.monotonicMs() + stripeTiming.sliceMs;
    const isScanning = await this.#planner
      .advance(() => this.worker.isStopped || runtime.clock.monotonicMs() >= endMs)
      .catch((error: unknown) => {
        // A damaged page of the index stops the scan, but not the tasks that are known.
        if (!isKnownDamage(error)) throw error;
        this.worker.recordOrThrow(error);
        return false;
      });
    return (await this.#work(this.#planner, isScanning)) || isScanning;
  }

  /** Takes the steps that are due. It stops after a slice if more urgent ones may have come up. False if there were none. */
  async #work(planner: StripePlanner, isScanning: boolean): Promise<boolean> {
    const { maps, runtime, stripeTiming } = this.#parts;
    const { tasks } = planner;
    const [beganMs, { map }, { additions }] = [runtime.clock.monotonicMs(), maps, tasks];
    const hasTime = (): boolean => {
      const hasNews = isScanning || maps.map !== map || tasks.additions !== additions;
      return runtime.clock.monotonicMs() - beganMs < (hasNews ? stripeTiming.sliceMs : stripeTiming.workMsMax);
    };
    const isYielding = this.worker.share < 1;
    const due = inOrder(tasks.values().filter((task) => this.#isDue(task, isYielding)));
    await forEachConcurrently(due, STEPS_IN_FLIGHT, async (task) => {
      await this.worker.yieldIfDue();
      // Clients may have become active since the tasks were chosen.
      const isStillDue = hasTime() && tasks.get(task.chunk) === task && this.#isDue(task, this.worker.share < 1);
      if (isStillDue && !this.worker.isStopped) await this.#run(planner, task);
    });
    return due.length > 0;
  }

  #isDue({ step, isFirst, hasShards, sinceMs, retryAtMs }: Task, isYielding: boolean): boolean {
    const { busyEncodeDelayMs, encodeDelayMs, headStartMs } = this.#parts.stripeTiming;
    const delayMs = !isDelayed(step) || this.#planner?.isHurrying ? 0 : isYielding ? busyEncodeDelayMs : encodeDelayMs;
    const lagMs = isFirst || hasShards || step === "drop-copy" || step === "restore-copy" ? 0 : headStartMs;
    const roomAtMs = encodes(step) && !hasShards ? this.#encodeAtMs : 0;
    return this.#parts.runtime.clock.monotonicMs() >= Math.max(retryAtMs, roomAtMs, sinceMs + delayMs + lagMs);
  }

  async #run(planner: StripePlanner, task: Task): Promise<void> {
    const { runtime, stripeSteps, stripeTiming } = this.#parts;
    const { chunk, step, rank } = task;
    const beganMs = runtime.clock.monotonicMs();
    // The disk may have filled up since the survey. A stripe that lacks shards gets its copy anyway.
    const mayRun = step !== "restore-copy" || rank < 0 || hasRoomForCopies(this.#parts);
    try {
      if (mayRun) await stripeSteps.take(chunk);
      this.worker.advance();
      this.#noteProgress(task);
      // The step may have done nothing. If it is still needed, it is tried again.
      if (planner.tasks.get(chunk) === task) planner.lookAt(chunk);
      task.retryAtMs = runtime.clock.monotonicMs() + stripeTiming.retryMsMin;
      // A check waits for the first replica, which may have a long backlog. So the pauses grow with the time that has passed.
      if (step === "check") task.retryAtMs += Math.min(stripeTiming.retryMsMax, (beganMs - task.sinceMs) / CHECK_PATIENCE_RATIO);
    } catch (error) {
      this.worker.recordOrThrow(error);
      this.#noteFailure(task, error);
    }
    if (rank >= 0 && step !== "rebuild" && !this.worker.isStopped) {
      // Encoding takes much CPU time and is not urgent, so its concurrent steps divide one share of the time between them.
      const workedMs = (runtime.clock.monotonicMs() - beganMs) * (encodes(step) ? STEPS_IN_FLIGHT : 1);
      await this.worker.pause(Math.min(stripeTiming.workMsMax, this.worker.restMs(workedMs)));
    }
    await this.#keepToRate(step);
  }

  #noteProgress({ chunk, step, hasShards }: Task): void {
    const { holders, maps, runtime, stripeRecords } = this.#parts;
    if (step === "drop-copy" && stripeRecords.of(chunk)?.hasCopy === false) {
      this.droppedAtMs = runtime.clock.monotonicMs();
      if (this.#refusals > 0) this.retryNow();
      this.#refusals = 0;
    }
    const stripe = stripeRecords.of(chunk)?.stripe;
    if (!encodes(step) || stripe === undefined || !isSameCode(stripe, maps.map.storage)) return;
    this.#failingSinceMs = Number.POSITIVE_INFINITY;
    if (hasShards) return;
    this.#refusals = 0;
    for (const node of replicasOf(configurationOf(maps.map, chunkPartitionOf(maps.map, chunk))))
      if (node !== maps.self) holders.hint(node, { chunks: [], shards: [], encoded: [chunk] });
  }

  #noteFailure(task: Task, error: unknown): void {
    const { clock, log } = this.#parts.runtime;
    const { retryMsMin, retryMsMax, recheckMs } = this.#parts.stripeTiming;
    const { chunk, step } = task;
    this.#failure = messageOf(error);
    this.#failingSinceMs = Math.min(this.#failingSinceMs, clock.monotonicMs());
    log.debug("a chunk is not stored as it should be yet", { chunk, step, why: this.#failure });
    task.retryAtMs = clock.monotonicMs() + exponentialMs(retryMsMin, task.failures, retryMsMax);
    task.failures += 1;
    if (!encodes(step) || codeOf(error) !== "STORAGE_FULL") return;
    // The chunk goes to the end of the queue, because others may have holders with room.
    Object.assign(task, { hasShards: false, order: task.order + 2 });
    this.#refusals += 1;
    const pauses = Math.floor((this.#refusals - REFUSALS_MAX) / STEPS_IN_FLIGHT);
    if (pauses >= 0) this.#encodeAtMs = clock.monotonicMs() + exponentialMs(retryMsMin, pauses, recheckMs);
  }

  /** Pauses for the shards that were sent since the last pause. Only the operator's limit slows down a rebuild. */
  async #keepToRate(step: Step): Promise<void> {
    const { rebalanceBytesPerSec, stripeSteps } = this.#parts;
    const limitsRebuilds = rebalanceBytesPerSec !== undefined;
    if (step !== "move" && !(step === "rebuild" && limitsRebuilds)) return;
    const sizeBytes = stripeSteps.movedBytes + (limitsRebuilds ? stripeSteps.rebuiltBytes : 0) - this.#limitedBytes;
    this.#limitedBytes += sizeBytes;
    // A concurrent step may have counted this step's bytes, so it waits even if there are no new ones.
    await this.#moveRate.spend(sizeBytes);
  }
}
