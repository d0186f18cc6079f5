/**
 * Keeps the chunks of this replica stored as the map wants. It surveys all of them, takes the next step with those that have one
 * (next-step.ts), and surveys again. So new puts, old data, lost disks and another code are all the same work, and nothing of it
 * has to survive a restart. The stripes with the fewest shards come first. If a survey finds more tasks than it can keep, the
 * others are read from the index in portions, from a cursor, so that the work never waits for the next survey.
 *
 * Every replica has to record a stripe, but one is enough to send its shards. So the first replica that is up begins at once, and
 * the others a little later, each in a random order. In the same order, two of them would rebuild every shard together.
 */

import { exponentialMs } from "../../core/base/concurrency/backoff.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { messageOf } from "../../core/base/errors.ts";
import { type ChunkId, type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { roomToKeepBytes } from "../../core/cluster/capacity/storage.ts";
import { chunkPartitionOf, configurationOf, replicasOf } from "../../core/cluster/map/map.ts";
import type { ChunkFiles, ChunkRow, NodeStore, StripeRow } from "../../core/datanode-ports.ts";
import { MIGRATION_BYTES_PER_SEC } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { NodeState, type StorageReport } from "../../core/wire/messages.ts";
import { NO_HOLDER } from "../../core/wire/stripe.ts";
import { RateLimit } from "../../core/workers/rate-limit.ts";
import type { Worker } from "../../core/workers/worker.ts";
import type { Workers } from "../../core/workers/workers.ts";
import type { ChunkStore } from "../chunks/chunk-store.ts";
import type { StripeRecords } from "../chunks/stripe-records.ts";
import { diskUsageOf } from "../health/disk-usage.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Replica } from "../replica/replica.ts";
import { chunkPages } from "../replica/store-pages.ts";
import { type ChunkState, type NextStep, nextStep, STEPS, type Step } from "./next-step.ts";
import type { StripeSteps } from "./stripe-steps.ts";
import type { StripeTiming } from "./stripe-timing.ts";

/** Chunks that are worked on at a time. Each is in memory with its shards. */
const STEPS_IN_FLIGHT = 4;
/** The maximum number of tasks that a survey (a scan of all chunks) keeps. The most urgent ones are kept. */
export const TASKS_MAX = 10_000;
/** A survey is followed by work or a pause that take this many times as long, so that surveys cost little. */
const SURVEY_RATIO = 10;
/** While clients are active, steps that only save space take this share of the time. */
const BUSY_SHARE = 0.1;

/** A replica that waits for the check of another one asks again after this fraction of the time that it has waited. */
const CHECK_PATIENCE_RATIO = 4;

export interface StripeKeeperParts {
  readonly runtime: Runtime;
  readonly store: NodeStore;
  readonly replica: Replica;
  readonly files: ChunkFiles;
  readonly maps: AdoptedMap;
  readonly chunks: ChunkStore;
  readonly stripeRecords: StripeRecords;
  readonly stripeSteps: StripeSteps;
  /** Whether chunks were uploaded or downloaded recently. Large transfers load a node with only a few requests per second. */
  readonly hasTransfers: () => boolean;
  readonly workers: Workers;
  readonly stripeTiming: StripeTiming;
  /** The operator's limit for moved and rebuilt shards. Without it, only moves are limited, to MIGRATION_BYTES_PER_SEC. */
  readonly rebalanceBytesPerSec?: number | undefined;
}

interface Task {
  readonly chunk: ChunkId;
  readonly step: Step;
  /** The task's priority. A lower rank is more urgent. */
  readonly rank: number;
  /** Whether this node is the one that sends the shards. */
  readonly isFirst: boolean;
  /** Orders the tasks of the same rank. The first replica takes them by name, which is close to their order on disk. */
  readonly order: number;
  /** When a survey first found this step, monotonic. */
  readonly sinceMs: number;
  failures: number;
  retryAtMs: number;
}

/** The statistics from one scan of all chunks of this replica. */
export type Survey = Omit<
  StorageReport,
  "shards" | "shardBytes" | "rebuiltBytes" | "collectedBytes" | "collectingWaitsFor" | "stale" | "collecting"
>;
type Counts = { -readonly [Field in Exclude<keyof Survey, "spares" | "waitsFor">]-?: number };

const NOTHING_COUNTED: Counts = {
  copyBytes: 0,
  waitingBytes: 0,
  codedBytes: 0,
  restoringBytes: 0,
  uncheckedBytes: 0,
  moving: 0,
  unreadable: 0,
  unanswered: 0,
  mapVersion: 0,
};

/** What a running survey has found so far. */
interface Findings {
  readonly counts: Counts;
  /** How many stripes can still lose 0, 1, 2, … shards. */
  readonly spares: number[];
  readonly waitsFor: Set<string>;
  tasks: Task[];
  /** The ranks of the tasks that were not kept. */
  readonly leftOut: Set<number>;
}

/** The work that the last survey could not keep. */
interface Backlog {
  /** The ranks that are left, the most urgent first, and how far the index was read for the first of them. */
  readonly ranks: number[];
  after: ChunkId;
  /** Since when every survey has left a backlog, monotonic. */
  readonly sinceMs: number;
}

export class StripeKeeper {
  readonly #parts: StripeKeeperParts;
  readonly worker: Worker;
  #tasks = new Map<ChunkId, Task>();
  #backlog: Backlog | undefined;
  /**
   * A fingerprint of the last survey's inputs: map version, chunk changes and node states. If it changes, another survey is due.
   */
  #fingerprint = "";
  /** The fingerprint of the inputs of the last survey that has finished. */
  #surveyedFingerprint = "";
  /** When another survey is due in any case, and when the next may begin. Monotonic. */
  #dueMs = 0;
  #notBeforeMs = 0;
  #workMs = 0;
  #failure = "";
  readonly #moveRate: RateLimit;
  /** How many bytes of shards have been counted against that rate. */
  #limitedBytes = 0;
  /** The result of the last survey. Undefined if erasure coding is not in use on this node, or no survey has finished yet. */
  survey: Survey | undefined;

  constructor(parts: StripeKeeperParts) {
    this.#parts = parts;
    this.worker = parts.workers.add({
      name: "stripe-keeper",
      unit: "chunks",
      step: () => this.#round(),
      // Encoding frees space, so it does not yield to clients when the disk is nearly full.
      busyShare: () => (parts.files.freeBytes() > diskUsageOf(parts).usedBytes / 4 ? BUSY_SHARE : 1),
      hasClients: parts.hasTransfers,
      remaining: () => this.#tasks.size,
    });
    this.#moveRate = new RateLimit(this.worker, parts.rebalanceBytesPerSec ?? MIGRATION_BYTES_PER_SEC, () => 1);
  }

  /** Surveys the chunks if that is due, and then runs the tasks that are due. Returns false if there were none. */
  async #round(): Promise<boolean> {
    const { maps, runtime, stripeRecords } = this.#parts;
    if (!maps.map.storage && stripeRecords.isEmpty) {
      this.survey = undefined;
      this.#tasks.clear();
      this.#backlog = undefined;
      return false;
    }
    const beganMs = runtime.clock.monotonicMs();
    const fingerprint = this.#currentFingerprint();
    if (beganMs >= this.#notBeforeMs && (fingerprint !== this.#fingerprint || beganMs >= this.#dueMs)) {
      this.#fingerprint = fingerprint;
      await this.#survey();
      this.#surveyedFingerprint = fingerprint;
      const pauseMs = SURVEY_RATIO * (runtime.clock.monotonicMs() - beganMs);
      this.#notBeforeMs = beganMs + pauseMs;
      this.#workMs = Math.max(this.#parts.stripeTiming.workMsMin, pauseMs);
    }
    await this.#refill();
    return await this.#work();
  }

  #currentFingerprint(): string {
    const { chunks, maps, stripeRecords, stripeSteps } = this.#parts;
    const { generation, version, nodes } = maps.map;
    const { isUp } = stripeSteps.situation;
    const away = nodes.map(({ number }) => number).filter((node) => !isUp(node));
    return `${generation} ${version} ${chunks.changes} ${chunks.bad.changes} ${stripeRecords.writes} ${this.#hasRoomForCopies()} ${away}`;
  }

  /** Whether the disk has enough free space to turn stripes back into whole copies. */
  #hasRoomForCopies(): boolean {
    const { freeBytes, usedBytes } = diskUsageOf(this.#parts);
    return freeBytes > roomToKeepBytes(usedBytes);
  }

  // ---------------------------------------------------------------------------------------------------------- survey

  async #survey(): Promise<void> {
    const situation = withCachedStates(this.#parts.stripeSteps.situation);
    const hasRoom = this.#hasRoomForCopies();
    const found = nothingFound(situation);
    this.#dueMs = Number.POSITIVE_INFINITY;
    for await (const page of this.#pages()) {
      for (const row of page) this.#surveyChunk(row, situation, hasRoom, found);
      if (found.tasks.length > 2 * TASKS_MAX) keepMostUrgent(found);
    }
    if (this.worker.isStopped) return;
    keepMostUrgent(found);
    const { counts, spares, tasks, waitsFor, leftOut } = found;
    const sinceMs = this.#backlog?.sinceMs ?? this.#parts.runtime.clock.monotonicMs();
    this.#backlog = leftOut.size === 0 ? undefined : { ranks: [...leftOut].sort((a, b) => a - b), after: "", sinceMs };
    this.#tasks = new Map(tasks.map((task) => [task.chunk, task]));
    if (!tasks.some(({ failures }) => failures > 0)) this.#failure = "";
    this.survey = { ...counts, spares: Array.from(spares, (stripes = 0) => stripes), waitsFor: [...waitsFor].sort().join(", ") };
  }

  /**
   * Reads the next portion of the backlog once all tasks have been tried. The most urgent of the unfinished ones stay, and the
   * next survey finds the others again.
   */
  async #refill(): Promise<void> {
    const backlog = this.#backlog;
    if (!backlog?.ranks.length || this.#tasks.values().some(({ retryAtMs }) => retryAtMs === 0)) return;
    const situation = withCachedStates(this.#parts.stripeSteps.situation);
    const hasRoom = this.#hasRoomForCopies();
    const fresh: Task[] = [];
    for await (const page of this.#pages(backlog.after)) {
      const found = nothingFound(situation);
      for (const row of page) this.#surveyChunk(row, situation, hasRoom, found);
      fresh.push(...found.tasks.filter(({ rank }) => rank === backlog.ranks[0]));
      backlog.after = page.at(-1)?.chunk ?? backlog.after;
      if (fresh.length >= TASKS_MAX) break;
    }
    if (fresh.length < TASKS_MAX) {
      backlog.ranks.shift();
      backlog.after = "";
    }
    const tasks = inOrder([...this.#tasks.values().take(TASKS_MAX), ...fresh]);
    this.#tasks = new Map(tasks.map((task) => [task.chunk, task]));
  }

  /** Counts one chunk. If it has a next step, adds a task for that step, or records what the step waits for. */
  #surveyChunk({ chunk, sizeBytes }: ChunkRow, situation: ChunkState, hasRoom: boolean, found: Findings): void {
    const { chunks, maps, runtime, stripeRecords } = this.#parts;
    const { counts, spares, tasks, waitsFor } = found;
    if (maps.numberOfPartition(chunkPartitionOf(maps.map, chunk)) === undefined) return;
    const recorded = stripeRecords.of(chunk);
    // Such a copy is never encoded, so `storage set` must not wait for it.
    if (recorded === undefined && chunks.bad.isGivenUp(chunk)) return;

    const next = nextStep(situation, chunk, sizeBytes, recorded);
    const spare = recorded === undefined || recorded.hasCopy ? undefined : spareOf(recorded, situation);
    count(counts, spares, sizeBytes, spare, next);
    if (recorded !== undefined && (spare ?? 0) < 0 && isReadableByMap(recorded, situation)) counts.unanswered += 1;
    if (recorded?.stripe.unchecked) counts.uncheckedBytes += sizeBytes;
    if (next === undefined || chunks.bad.has(chunk)) return;

    for (const node of next.waitsFor) waitsFor.add(node === NO_HOLDER ? "a DataNode for an empty place" : nodeName(node));
    const isWhole = spare !== undefined && spare === recorded?.stripe.m;
    if (next.step === "restore-copy" && isWhole && !hasRoom) waitsFor.add("room for copies");
    else if (next.waitMs > 0) this.#dueMs = Math.min(this.#dueMs, runtime.clock.monotonicMs() + next.waitMs);
    else if (next.waitsFor.length === 0) tasks.push(this.#taskFor(chunk, next.step, isWhole ? undefined : spare, situation));
  }

  /** Whether something has changed since the last survey began. */
  get isStale(): boolean {
    return this.survey !== undefined && this.#surveyedFingerprint !== this.#currentFingerprint();
  }

  /** Why erasure coding makes no progress on this node. Empty if nothing blocks it. */
  get waitsFor(): string {
    return this.survey?.waitsFor || this.#failure;
  }

  /** Pages of the chunk index, with one row for each chunk even if it has several owners. */
  async *#pages(after = ""): AsyncGenerator<readonly ChunkRow[], undefined> {
    let before: ChunkRow | undefined;
    for await (const rows of chunkPages(this.#parts, { after, isStopped: () => this.worker.isStopped })) {
      yield rows.filter(({ chunk }, at) => chunk !== (rows[at - 1] ?? before)?.chunk);
      before = rows.at(-1);
    }
  }

  /** `spare` is the number of shards that the stripe can still lose. It is set only if shards are missing and no copy is here. */
  #taskFor(chunk: ChunkId, step: Step, spare: number | undefined, { map, isUp }: ChunkState): Task {
    const { maps, runtime } = this.#parts;
    const isFirst = replicasOf(configurationOf(map, chunkPartitionOf(map, chunk))).find(isUp) === maps.self;
    const known = this.#tasks.get(chunk);
    // A task from the backlog has waited already. Otherwise each survey would begin its delay anew.
    const foundMs = (isDelayed(step) ? this.#backlog?.sinceMs : undefined) ?? runtime.clock.monotonicMs();
    const { sinceMs = foundMs, failures = 0, retryAtMs = 0 } = known?.step === step ? known : {};
    const isUrgent = spare !== undefined && step !== "move";
    const order = isFirst ? 0 : 1 + runtime.random.unit();
    return { chunk, step, rank: isUrgent ? spare - 100 : STEPS.indexOf(step), isFirst, order, sinceMs, failures, retryAtMs };
  }

  // ------------------------------------------------------------------------------------------------------------ work

  /** Takes the steps that are due, until it is time for another survey. False if there were none. */
  async #work(): Promise<boolean> {
    const { clock } = this.#parts.runtime;
    const endMs = clock.monotonicMs() + this.#workMs;
    const isYielding = this.worker.share < 1;
    const due = this.#tasks
      .values()
      .filter((task) => this.#isDue(task, isYielding))
      .toArray();
    await forEachConcurrently(due, STEPS_IN_FLIGHT, async (task) => {
      await this.worker.yieldIfDue();
      // Clients may have become active since the tasks were chosen.
      const isStillDue = clock.monotonicMs() < endMs && this.#isDue(task, this.worker.share < 1);
      if (isStillDue && !this.worker.isStopped) await this.#run(task);
    });
    return due.length > 0;
  }

  #isDue({ step, isFirst, sinceMs, retryAtMs }: Task, isYielding: boolean): boolean {
    const { busyEncodeDelayMs, encodeDelayMs, headStartMs } = this.#parts.stripeTiming;
    const delayMs = !isDelayed(step) ? 0 : isYielding ? busyEncodeDelayMs : encodeDelayMs;
    const lagMs = isFirst || step === "drop-copy" || step === "restore-copy" ? 0 : headStartMs;
    return this.#parts.runtime.clock.monotonicMs() >= Math.max(retryAtMs, sinceMs + delayMs + lagMs);
  }

  async #run(task: Task): Promise<void> {
    const { runtime, stripeSteps, stripeTiming } = this.#parts;
    const { chunk, step, rank } = task;
    const beganMs = runtime.clock.monotonicMs();
    // The disk may have filled up since the survey. A stripe that lacks shards gets its copy anyway.
    const mayRun = step !== "restore-copy" || rank < 0 || this.#hasRoomForCopies();
    try {
      if (mayRun) await stripeSteps.take(chunk);
      this.worker.advance();
      if (this.#isFinished(chunk)) this.#tasks.delete(chunk);
      // The step may have done nothing. If the next survey still finds it, it is tried again.
      task.retryAtMs = runtime.clock.monotonicMs() + stripeTiming.retryMsMin;
      // A check waits for the first replica, which may have a long backlog. So the pauses grow with the time that has passed.
      if (step === "check") task.retryAtMs += Math.min(stripeTiming.retryMsMax, (beganMs - task.sinceMs) / CHECK_PATIENCE_RATIO);
    } catch (error) {
      this.worker.recordOrThrow(error);
      this.#failure = messageOf(error);
      runtime.log.debug("a chunk is not stored as it should be yet", { chunk, step, why: this.#failure });
      task.retryAtMs =
        runtime.clock.monotonicMs() + exponentialMs(stripeTiming.retryMsMin, task.failures, stripeTiming.retryMsMax);
      task.failures += 1;
    }
    this.#dueMs = Math.min(this.#dueMs, task.retryAtMs);
    if (rank >= 0 && step !== "rebuild" && !this.worker.isStopped) {
      // Encoding takes much CPU time and is not urgent, so its concurrent steps divide one share of the time between them.
      const workedMs = (runtime.clock.monotonicMs() - beganMs) * (step === "code" ? STEPS_IN_FLIGHT : 1);
      await this.worker.pause(Math.min(stripeTiming.workMsMin, this.worker.restMs(workedMs)));
    }
    await this.#keepToRate(step);
  }

  /** Whether the chunk has no step left that could be taken now. */
  #isFinished(chunk: ChunkId): boolean {
    const { chunks, stripeRecords, stripeSteps } = this.#parts;
    const [row] = chunks.held(chunk);
    const next = row && nextStep(stripeSteps.situation, chunk, row.sizeBytes, stripeRecords.of(chunk));
    return next === undefined || next.waitMs > 0;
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

  /** A DataNode is back, so failed steps are tried again now. */
  retryNow(): void {
    for (const task of this.#tasks.values()) if (task.failures > 0) task.retryAtMs = 0;
  }
}

/** Caches which nodes are up, because a survey asks that millions of times. */
function withCachedStates(situation: ChunkState): ChunkState {
  const up = new Set<NodeNumber>(situation.map.nodes.map(({ number }) => number).filter(situation.isUp));
  return { ...situation, isUp: (node) => up.has(node) };
}

/** How many more shards the stripe can lose. Negative: it cannot be read now. */
function spareOf({ stripe }: StripeRow, { isUp }: ChunkState): number {
  return stripe.holders.filter(isUp).length - stripe.k;
}

/** Whether k holders still send heartbeats. Under load, a holder may be slow to answer although nothing is wrong with it. */
function isReadableByMap({ stripe }: StripeRow, { map, isUp }: ChunkState): boolean {
  const isHeard = (node: NodeNumber): boolean =>
    map.nodes.some(({ number, state }) => number === node && state !== NodeState.DOWN);
  return stripe.holders.filter((node) => isUp(node) || isHeard(node)).length >= stripe.k;
}

/** Adds one chunk to a survey's statistics. `spare` is how many shards it can still lose, or undefined if it has a copy here. */
function count(counts: Counts, spares: number[], sizeBytes: number, spare: number | undefined, next: NextStep | undefined): void {
  if (next?.step === "move" || next?.step === "rebuild") counts.moving += 1;
  if (spare === undefined) {
    counts.copyBytes += sizeBytes;
    if (next !== undefined) counts.waitingBytes += sizeBytes;
    return;
  }
  counts.codedBytes += sizeBytes;
  if (next?.step === "restore-copy") counts.restoringBytes += sizeBytes;
  if (spare < 0) counts.unreadable += 1;
  else spares[spare] = (spares[spare] ?? 0) + 1;
}

function nothingFound({ map }: ChunkState): Findings {
  return {
    counts: { ...NOTHING_COUNTED, mapVersion: map.version },
    spares: [],
    waitsFor: new Set(),
    tasks: [],
    leftOut: new Set(),
  };
}

/** Whether the step waits for a while, because a new chunk may soon be deleted. */
function isDelayed(step: Step): boolean {
  return step === "code" || step === "check";
}

function keepMostUrgent(found: Findings): void {
  found.tasks = inOrder(found.tasks);
  for (const { rank } of found.tasks.splice(TASKS_MAX)) found.leftOut.add(rank);
}

function inOrder(tasks: readonly Task[]): Task[] {
  return tasks.toSorted((a, b) => a.rank - b.rank || a.order - b.order || (a.chunk < b.chunk ? -1 : 1));
}
