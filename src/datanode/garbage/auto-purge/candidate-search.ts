/** Keeps the oldest candidates of automatic purging at hand, large and small files together, and scans for more (P60). */
import { withTimeout } from "../../../core/base/concurrency/timeout.ts";
import type { NodeNumber } from "../../../core/base/ids.ts";
import { FREE_BYTES_MIN, MIB } from "../../../core/limits.ts";
import type { Worker } from "../../../core/workers/worker.ts";
import { fileSystemSpaceOf } from "../../health/disk-usage.ts";
import { oldestFirst, sizeOf } from "./batch-choice.ts";
import { ALL_BUCKETS, selectionsOf } from "./bucket-order.ts";
import { CandidateList } from "./candidate-list.ts";
import { DroppedChunks } from "./dropped-chunks.ts";
import type { Candidate } from "./file-candidates.ts";
import { databaseBytesOf } from "./low-space.ts";
import type { Obstacles } from "./obstacles.ts";
import { NEVER, REST, REST_WHILE_WRITES_WAIT, type ScanSchedule } from "./scan-schedule.ts";
import type { AutoPurgeParts, Shortage } from "./shortage.ts";

/** How long a round waits for the search for dropped chunks. In a large store, that search goes on in the background. */
const DROPPED_WAIT_MS = 500;
/** If the trash is large, that search begins this much later, and leaves the disk to the first purges. */
const DROPPED_DELAY_MS = 5_000;
/** Deleted small files that take less than this together are never purged, because that would free next to nothing. */
const SMALL_FILES_BYTES_MIN = 2 * MIB;

export class CandidateSearch {
  readonly #parts: AutoPurgeParts;
  readonly #worker: Worker;
  readonly #shortage: Shortage;
  readonly #schedule: ScanSchedule;
  readonly #obstacles: Obstacles;
  readonly dropped: DroppedChunks;
  /** The last search for dropped chunks. */
  #droppedScan = NEVER;
  readonly large: CandidateList;
  readonly small: CandidateList;
  /** Both lists together, oldest first. */
  candidates: readonly Candidate[] = [];
  buckets = ALL_BUCKETS;
  /** If the last scan was incomplete: the DataNodes that did not answer at its start or its end. */
  #missedNodes: readonly NodeNumber[] | undefined;
  /** Whether something was purged since the last scan. */
  hasPurged = false;
  /** Whether the database would be nearly empty without the small files that were found. */
  canShrink = false;

  constructor(parts: AutoPurgeParts, worker: Worker, shortage: Shortage, schedule: ScanSchedule, obstacles: Obstacles) {
    this.#parts = parts;
    this.#worker = worker;
    this.#shortage = shortage;
    this.#schedule = schedule;
    this.#obstacles = obstacles;
    this.dropped = new DroppedChunks(parts);
    this.large = new CandidateList(parts, worker, obstacles, "chunked");
    this.small = new CandidateList(parts, worker, obstacles, "inline");
  }

  get isDue(): boolean {
    const isUsedUp = this.hasPurged && this.candidates.length === 0;
    return isUsedUp || this.#drainedLists.length > 0 || this.isOutdated || this.#schedule.isRestOver;
  }

  /** Whether the last scan may have missed older candidates. */
  get isIncomplete(): boolean {
    return this.#missedNodes !== undefined;
  }

  /** Takes candidates off the lists, because they are purged or need no purge. */
  remove(finished: ReadonlySet<Candidate>, outcome: { readonly hasPurged: boolean }): void {
    for (const list of [this.large, this.small]) list.remove(finished, outcome);
    this.#mergeLists();
  }

  /** Whether a DataNode is back without which the last scan may have missed the oldest candidates. */
  get isOutdated(): boolean {
    return this.#missedNodes?.some((node) => !this.#doubtfulNodes().includes(node)) ?? false;
  }

  get #drainedLists(): CandidateList[] {
    return [this.large, this.small].filter((list) => list.isDrained);
  }

  #doubtfulNodes(): NodeNumber[] {
    const { maps, peers } = this.#parts;
    return maps.map.nodes.map(({ number }) => number).filter((node) => peers.doubtful(node));
  }

  /** Extends the lists that are drained. Now and then it begins again, because an older version may have become purgeable. */
  async scan({ withDropped } = { withDropped: true }): Promise<void> {
    const beganMs = this.#nowMs;
    this.#schedule.noteBegin();
    const doubtful = this.#doubtfulNodes();
    const drained = this.isOutdated || this.#schedule.isRestartDue ? [] : this.#drainedLists;
    try {
      let isComplete = drained.length === 0 ? await this.#restartLists() : this.#missedNodes === undefined;
      for (const list of drained) isComplete = (await list.extend()).isComplete && isComplete;
      this.#missedNodes = isComplete ? undefined : [...doubtful, ...this.#doubtfulNodes()];
      if (withDropped) await this.#scanDropped();
      await this.#worker.pause(1); // a waiting chunk tells by the clock that a scan has ended since it arrived
    } finally {
      this.#mergeLists();
      this.#schedule.noteEnd(beganMs, { isRestart: drained.length === 0 });
      this.hasPurged = false;
      this.#shortage.hasWaitingWriter = false;
    }
  }

  /** Returns false if older candidates may be missing. */
  async #restartLists(): Promise<boolean> {
    const { store, trashIndex } = this.#parts;
    const sizes = (await trashIndex.oldSizes()) ?? new Map();
    let isComplete = true;
    for (const buckets of selectionsOf(sizes, fileSystemSpaceOf(this.#parts).sizeBytes, this.#shortage.space().usableBytes)) {
      this.buckets = buckets;
      isComplete = await this.#listSelected();
      const lists = store.needsRewrite() ? [this.large] : [this.large, this.small];
      const isTight = this.#shortage.isTight;
      const usable = lists.flatMap((list) => list.candidates).filter((one) => !(isTight && this.#obstacles.blocks(one)));
      const hasEnough = sizeOf(usable) >= buckets.littleBytes || (usable.length > 0 && lists.some((list) => list.hasMore));
      if (hasEnough || !(this.large.hasSpared || this.small.hasSpared)) break;
    }
    return isComplete;
  }

  /** Fills the lists from the selected buckets. Returns false if older candidates may be missing. */
  async #listSelected(): Promise<boolean> {
    const { store, trashIndex } = this.#parts;
    const databaseBytes = databaseBytesOf(store);
    const smallBytesMin = this.#shortage.isTight && !store.needsRewrite() ? SMALL_FILES_BYTES_MIN : this.#shortage.poolBytes;
    const large = await this.large.restart(this.buckets);
    const lacksOnlyInodes = this.#shortage.isLowOnInodes && !this.#shortage.isLowOnBytes;
    const small = !lacksOnlyInodes && databaseBytes >= smallBytesMin ? await this.small.restart(this.buckets) : undefined;
    const smallBytes = small === undefined ? 0 : Math.max(small.foundBytes, this.small.hasMore ? trashIndex.inlineBytes : 0);
    if (smallBytes < smallBytesMin) this.small.clear();
    this.canShrink = databaseBytes - smallBytes < FREE_BYTES_MIN / 2;
    return large.isComplete && small?.isComplete !== false;
  }

  #mergeLists(): void {
    this.candidates = [...this.large.candidates, ...this.small.candidates].sort(oldestFirst);
  }

  /** This search reads the whole chunk index, so purging does not wait for its end. */
  async #scanDropped(): Promise<void> {
    const { hasMore } = this.large;
    const rest = this.#shortage.hasWaitingWriter && !hasMore ? REST_WHILE_WRITES_WAIT : REST;
    if (!this.#schedule.hasRested(rest, this.#droppedScan)) return;
    const delayMs = hasMore ? DROPPED_DELAY_MS : 0;
    const beganMs = this.#nowMs + delayMs;
    this.#droppedScan = { endedMs: Number.POSITIVE_INFINITY, tookMs: 0 };
    // Silent puts are given up only while the disk is full, which may end long before the search does.
    const hadWaitingWriter = this.#shortage.hasWaitingWriter;
    const isFull = (): boolean =>
      this.#shortage.wasFull || (hadWaitingWriter && (this.#nowMs - beganMs < DROPPED_WAIT_MS || this.#shortage.isTight));
    const scan = this.#worker
      .pause(delayMs)
      .then(() => this.dropped.scan(this.#worker, isFull))
      .catch((error) => this.#worker.recordOrThrow(error))
      .finally(() => {
        this.#droppedScan = { endedMs: this.#nowMs, tookMs: this.#nowMs - beganMs };
      });
    this.#worker.track(scan);
    if (!hasMore) await withTimeout(this.#parts.runtime.timers, DROPPED_WAIT_MS, scan);
  }

  get #nowMs(): number {
    return this.#parts.runtime.clock.monotonicMs();
  }
}
