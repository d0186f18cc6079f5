/**
 * Finds the work of the stripe keeper. A commit makes it look only at the chunks that have changed. It surveys the whole index
 * at the start, once a day, and when the map or the state of a node has changed. If it finds more tasks than the queue keeps, it
 * reads the others from the index again later. All scans run in slices, so the work begins before they end.
 *
 * No rule of the protocol relies on these tasks, because each step decides anew what it may do.
 */

import { isOperatingFailure } from "../../core/base/errors.ts";
import type { ChunkId } from "../../core/base/ids.ts";
import { DROP_COPIES_AFTER_MS, dropsCopiesForSpace, roomToKeepBytes } from "../../core/cluster/capacity/storage.ts";
import { chunkPartitionOf, configurationOf, replicasOf } from "../../core/cluster/map/map.ts";
import { standingOf } from "../../core/cluster/map/standing.ts";
import type { ChunkFiles, ChunkRow, NodeStore, NodeWrites } from "../../core/datanode-ports.ts";
import { SCAN_PAGE_MAX } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { type ClusterMap, NodeState } from "../../core/wire/generated/messages.ts";
import { rowName } from "../../core/wire/owned-chunk.ts";
import type { ChunkStore } from "../chunks/chunk-store.ts";
import type { StripeRecords } from "../chunks/stripe-records.ts";
import { diskUsageOf } from "../health/disk-usage.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Replica } from "../replica/replica.ts";
import { isDelayed, STEPS, type Step } from "./next-step.ts";
import type { StripeSteps } from "./stripe-steps.ts";
import {
  type Assessment,
  assess,
  type Conditions,
  type IndexedChunk,
  StripeSurvey,
  type SurveyFigures,
} from "./stripe-survey.ts";
import { StripeTasks, TASKS_MAX } from "./stripe-tasks.ts";
import type { StripeTiming } from "./stripe-timing.ts";

/** A scan that is not urgent waits this many times as long as the last one took, so that scans cost little. */
const SCAN_PAUSE_RATIO = 10;
/** A commit that changes more rows than this causes a survey, because looking them up would delay it. */
const CHANGED_ROWS_MAX = 10_000;

export interface StripePlannerParts {
  readonly runtime: Runtime;
  readonly store: NodeStore;
  readonly replica: Replica;
  readonly files: ChunkFiles;
  readonly maps: AdoptedMap;
  readonly chunks: ChunkStore;
  readonly stripeRecords: StripeRecords;
  readonly stripeSteps: StripeSteps;
  readonly stripeTiming: StripeTiming;
}

/** The position of a scan of the index, and the time that it has spent reading. */
interface Scan {
  last?: ChunkRow | undefined;
  isComplete?: boolean;
  tookMs: number;
}

/** The search for the tasks that the queue has left out. */
interface Backlog extends Scan {
  /** The ranks that are left, the most urgent first. Each gets a scan of its own. */
  readonly ranks: number[];
  readonly firstRank: number;
}

export class StripePlanner {
  readonly #parts: StripePlannerParts;
  readonly tasks = new StripeTasks();
  #conditions: Conditions;
  #finished: StripeSurvey | undefined;
  #running: (Scan & { readonly survey: StripeSurvey }) | undefined;
  #backlog: Backlog | undefined;
  /** When the next survey is due in any case, and the earliest times for scans that are not urgent. Monotonic. */
  #surveyDueMs = 0;
  #surveyNotBeforeMs = 0;
  #backlogNotBeforeMs = 0;

  constructor(parts: StripePlannerParts) {
    this.#parts = parts;
    this.#conditions = this.#currentConditions();
  }

  /** Undefined until the first survey has finished. */
  get figures(): SurveyFigures | undefined {
    return this.#finished?.figures;
  }

  /** Whether copies have to give way now, because the disk was low when the last round began (P41). */
  get isHurrying(): boolean {
    return this.#conditions.isLow && dropsCopiesForSpace(this.#conditions.map.storage);
  }

  /** Whether the figures were counted under conditions that no longer hold. */
  get isStale(): boolean {
    const survey = this.#finished;
    return survey !== undefined && (survey.isOutdated || survey.conditions.fingerprint !== this.#currentConditions().fingerprint);
  }

  /** Reads the index until `shouldPause`, if a scan is due. Returns true if it has more to read at once. */
  async advance(shouldPause: () => boolean): Promise<boolean> {
    this.#conditions = this.#currentConditions();
    for (const survey of this.#surveys()) survey.isOutdated ||= survey.conditions.fingerprint !== this.#conditions.fingerprint;
    const skippedMs = this.isHurrying ? DROP_COPIES_AFTER_MS : 0;
    for (const chunk of this.tasks.takeDueDrops(this.#nowMs + skippedMs)) this.lookAt(chunk);
    if (this.#running === undefined && this.#isSurveyDue()) {
      this.#running = { survey: new StripeSurvey(this.#conditions), tookMs: 0 };
      this.#backlog = undefined;
      this.tasks.leftOut.clear();
    }
    return await (this.#running === undefined ? this.#refill(shouldPause) : this.#survey(this.#running, shouldPause));
  }

  get #nowMs(): number {
    return this.#parts.runtime.clock.monotonicMs();
  }

  #currentConditions(): Conditions {
    const { situation } = this.#parts.stripeSteps;
    const { generation, version, nodes } = situation.map;
    const up = new Set(nodes.map(({ number }) => number).filter(situation.isUp));
    const hasRoom = hasRoomForCopies(this.#parts);
    const fingerprint = `${generation} ${version} ${this.#parts.chunks.bad.changes} ${hasRoom} ${[...up]}`;
    return { ...situation, isUp: (node) => up.has(node), hasRoomForCopies: hasRoom, fingerprint };
  }

  // --------------------------------------------------------------------------------------------------- single chunks

  /** Call this before a commit, and call its result when the commit has succeeded. */
  beforeCommit({ chunks, droppedChunks, stripes = [], droppedStripes = [] }: NodeWrites): (() => void) | undefined {
    const rowCount = chunks.length + droppedChunks.length + stripes.length + droppedStripes.length;
    if (rowCount === 0) return undefined;
    if (rowCount > CHANGED_ROWS_MAX) return () => this.#outdate();
    const changed = new Set([...[...chunks, ...droppedChunks, ...stripes].map(({ chunk }) => chunk), ...droppedStripes]);
    const before = Array.from(changed, (chunk) => ({ chunk, old: this.#lookUp(chunk) }));
    return () => {
      for (const { chunk, old } of before) {
        const indexed = this.#lookUp(chunk);
        for (const survey of this.#surveys(chunk)) {
          if (old !== undefined) survey.count(old, -1);
          if (indexed !== undefined) survey.count(indexed, 1);
        }
        this.#replan(chunk, indexed);
      }
    };
  }

  /** Brings the task of one chunk up to date. */
  lookAt(chunk: ChunkId): void {
    this.#replan(chunk, this.#lookUp(chunk));
  }

  #replan(chunk: ChunkId, indexed: IndexedChunk | undefined): void {
    if (indexed === undefined) this.tasks.delete(chunk);
    else this.#plan(indexed, assess({ ...this.#conditions, wallMs: this.#parts.runtime.clock.wallMs() }, indexed));
  }

  /** A damaged index must not fail the commit that is being watched, so the chunk is then left to the next survey. */
  #lookUp(chunk: ChunkId): IndexedChunk | undefined {
    try {
      const [row] = this.#parts.store.rowsOfChunk(chunk, 1);
      return row && this.#withStripe(row);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      this.#outdate();
      return undefined;
    }
  }

  #withStripe({ chunk, sizeBytes }: ChunkRow): IndexedChunk | undefined {
    const recorded = this.#parts.stripeRecords.of(chunk);
    // A copy that was given up is never encoded, so `storage set` must not wait for it.
    return recorded === undefined && this.#parts.chunks.bad.isGivenUp(chunk) ? undefined : { chunk, sizeBytes, recorded };
  }

  /** Adds, updates or removes the chunk's task. The search for a backlog adds only the tasks of `backlogRank`. */
  #plan({ chunk, recorded }: IndexedChunk, assessment: Assessment | undefined, backlogRank?: number): void {
    const { chunks, stripeTiming } = this.#parts;
    const { next, spare, waitsFor = [] } = assessment ?? {};
    if (next === undefined || waitsFor.length > 0 || chunks.bad.has(chunk)) this.tasks.delete(chunk);
    else if (next.waitMs > 0) this.tasks.postponeDrop(chunk, this.#nowMs + next.waitMs);
    else {
      const isUrgent = spare !== undefined && spare !== recorded?.stripe.m && next.step !== "move";
      const rank = isUrgent ? spare - 100 : STEPS.indexOf(next.step);
      // A task from the backlog has waited already, so its delay does not begin anew.
      const waitedMs = backlogRank !== undefined && isDelayed(next.step) ? stripeTiming.busyEncodeDelayMs : 0;
      if (rank === (backlogRank ?? rank)) this.#addTask(chunk, next.step, rank, this.#nowMs - waitedMs);
    }
  }

  #addTask(chunk: ChunkId, step: Step, rank: number, sinceMs: number): void {
    const { map, self, isUp } = this.#conditions;
    const isFirst = replicasOf(configurationOf(map, chunkPartitionOf(map, chunk))).find(isUp) === self;
    const priority = { rank, isFirst, order: isFirst ? 0 : 1 + this.#parts.runtime.random.unit() };
    const known = this.tasks.get(chunk);
    if (known?.step === step) Object.assign(known, priority);
    else this.tasks.add({ chunk, step, ...priority, hasShards: false, sinceMs, failures: 0, retryAtMs: 0 });
  }

  // ----------------------------------------------------------------------------------------------------------- scans

  /** The finished survey and the running one. With a chunk, only those that have counted it. */
  #surveys(chunk: ChunkId = ""): readonly StripeSurvey[] {
    const running = this.#running;
    const hasCounted = running !== undefined && (running.isComplete || chunk <= (running.last?.chunk ?? ""));
    return [...(this.#finished ? [this.#finished] : []), ...(hasCounted ? [running.survey] : [])];
  }

  #outdate(): void {
    for (const survey of this.#surveys()) survey.isOutdated = true;
  }

  #isSurveyDue(): boolean {
    const last = this.#finished;
    if (last === undefined || this.#nowMs >= this.#surveyDueMs) return true;
    if (!last.isOutdated) return false;
    return this.#nowMs >= this.#surveyNotBeforeMs || placementOf(last.conditions.map) !== placementOf(this.#conditions.map);
  }

  async #survey(scan: Scan & { readonly survey: StripeSurvey }, shouldPause: () => boolean): Promise<boolean> {
    const { survey } = scan;
    await this.#read(scan, shouldPause, (indexed, assessment) => {
      // Tasks follow the newest conditions, so a disk that is lost during a survey does not wait for the next one.
      this.#plan(indexed, assessment);
      survey.count(indexed, 1, survey.isOutdated ? assess(survey.conditions, indexed) : assessment);
    });
    if (!scan.isComplete) return true;
    this.#finished = survey;
    this.#running = undefined;
    this.#surveyDueMs = this.#nowMs + this.#parts.stripeTiming.surveyIntervalMs;
    this.#surveyNotBeforeMs = this.#nowMs + SCAN_PAUSE_RATIO * scan.tookMs;
    this.#backlogNotBeforeMs = 0;
    return false;
  }

  /** Reads the next portion of the backlog once nearly all tasks that are as urgent have been tried. */
  async #refill(shouldPause: () => boolean): Promise<boolean> {
    const { tasks } = this;
    const backlog = this.#currentBacklog();
    const rank = backlog?.ranks[0];
    if (backlog === undefined || rank === undefined || tasks.untried(rank) > TASKS_MAX / 10) return false;
    tasks.keepMostUrgent();
    if (backlog.last === undefined) tasks.leftOut.delete(rank);
    const sizeMax = tasks.size + TASKS_MAX;
    const hasEnough = (): boolean => tasks.size >= sizeMax || shouldPause();
    await this.#read(backlog, hasEnough, (indexed, assessment) => this.#plan(indexed, assessment, rank));
    if (backlog.isComplete) {
      this.#backlog = { ranks: backlog.ranks.slice(1), firstRank: backlog.firstRank, tookMs: 0 };
      this.#backlogNotBeforeMs = this.#nowMs + SCAN_PAUSE_RATIO * backlog.tookMs + this.#parts.stripeTiming.retryMsMin;
    }
    return true;
  }

  /** Every rank gets its turn before any is read again, so that tasks that always fail cannot hold up the others. */
  #currentBacklog(): Backlog | undefined {
    const ranks = [...new Set([...this.tasks.leftOut, ...(this.#backlog?.ranks ?? [])])].sort((a, b) => a - b);
    const [firstRank] = ranks;
    if (firstRank === undefined) return undefined;
    const isMoreUrgent = firstRank < (this.#backlog?.firstRank ?? Number.POSITIVE_INFINITY);
    if (isMoreUrgent || (this.#backlog?.ranks.length === 0 && this.#nowMs >= this.#backlogNotBeforeMs))
      this.#backlog = { ranks, firstRank, tookMs: 0 };
    return this.#backlog;
  }

  /** Visits each chunk once, even if it has several owners. A page is visited between two commits, so none is counted twice. */
  async #read(
    scan: Scan,
    shouldPause: () => boolean,
    visit: (indexed: IndexedChunk, assessment: Assessment | undefined) => void,
  ): Promise<void> {
    const { replica, store } = this.#parts;
    const beganMs = this.#nowMs;
    do {
      await replica.readBetweenCommits(() => {
        const rows = store.chunksAfter(scan.last === undefined ? "" : rowName(scan.last), SCAN_PAGE_MAX);
        const conditions = { ...this.#conditions, wallMs: this.#parts.runtime.clock.wallMs() };
        scan.isComplete = rows.length === 0;
        for (const row of rows) {
          const indexed = row.chunk === scan.last?.chunk ? undefined : this.#withStripe(row);
          if (indexed !== undefined) visit(indexed, assess(conditions, indexed));
          scan.last = row;
        }
      });
    } while (!scan.isComplete && !shouldPause());
    scan.tookMs += this.#nowMs - beganMs;
  }
}

/** Whether the disk has enough free space to turn stripes back into whole copies. */
export function hasRoomForCopies(parts: StripePlannerParts): boolean {
  const { freeBytes, usedBytes } = diskUsageOf(parts);
  return freeBytes > roomToKeepBytes(usedBytes);
}

/** The parts of a map whose change starts a survey at once: the code, the holders, and the nodes that are down or gone. */
function placementOf({ storage, nodes }: ClusterMap): string {
  return JSON.stringify([storage, nodes.map((node) => [node.number, standingOf(node), node.state === NodeState.DOWN])]);
}
