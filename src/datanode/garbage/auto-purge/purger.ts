/** Frees the space that automatic purging has chosen (P60): it asks coordinators to purge, and shrinks the database. */
import { inParallel } from "../../../core/base/concurrency/parallel.ts";
import { assert, ignoreFailure } from "../../../core/base/errors.ts";
import { configurationOf, partitionOf, replicasOf } from "../../../core/cluster/map/map.ts";
import { CONTROL_CALL_MS, QUORUM_TIMEOUT_MS } from "../../../core/limits.ts";
import type { Reclaimed } from "../../../core/wire/generated/messages.ts";
import type { Worker } from "../../../core/workers/worker.ts";
import { FILES_AT_ONCE } from "../chunks/file-window.ts";
import { BATCH_MAX } from "./batch-choice.ts";
import type { CandidateSearch } from "./candidate-search.ts";
import { type Candidate, isStored, type Target } from "./file-candidates.ts";
import type { Obstacles } from "./obstacles.ts";
import { COLLECT_MS, type PurgedSpace } from "./purged-space.ts";
import type { AutoPurgeParts } from "./shortage.ts";
import { UndeliveredChanges } from "./undelivered.ts";

const PAUSE_AFTER_FAILURE_MS = 1_000;
/** The pause between two steps in which the database shrinks, and the number of steps after which a round does its other work. */
const SHRINK = { pauseMs: 10, stepsMax: 500 };

export class Purger {
  readonly #parts: AutoPurgeParts;
  readonly #worker: Worker;
  readonly #search: CandidateSearch;
  readonly #purged: PurgedSpace;
  readonly #obstacles: Obstacles;
  /** Whether a batch is being purged, or the database is shrinking. */
  isPurging = false;

  constructor(parts: AutoPurgeParts, worker: Worker, search: CandidateSearch, purged: PurgedSpace, obstacles: Obstacles) {
    this.#parts = parts;
    this.#worker = worker;
    this.#search = search;
    this.#purged = purged;
    this.#obstacles = obstacles;
  }

  async purge(batch: readonly Candidate[]): Promise<void> {
    assert(!this.isPurging, "one batch is purged at a time");
    assert(batch.length > 0 && batch.length <= BATCH_MAX, "a batch is neither empty nor too large");
    this.isPurging = true;
    try {
      await this.#purgeBatch(batch);
    } finally {
      this.isPurging = false;
    }
  }

  /** Returns the database's free pages to the disk. True if that is making progress, and has not ended yet. */
  async shrink(): Promise<boolean> {
    const { files, replica, store } = this.#parts;
    const beforeBytes = store.reusableBytes();
    try {
      for (let step = 0; step < SHRINK.stepsMax && !this.#worker.isStopped; step += 1) {
        if (!(await replica.readBetweenCommits(() => store.shrink(files.freeBytes(), true)))) return false;
        this.isPurging = true;
        await this.#worker.pause(SHRINK.pauseMs);
      }
      return store.reusableBytes() < beforeBytes;
    } finally {
      this.isPurging = false;
    }
  }

  /** Has all coordinators release the versions that retention has dropped. True if that has freed something at once. */
  async releaseDropped(): Promise<boolean> {
    const { maps, peers, release } = this.#parts;
    const reclaim = { droppedAt: maps.self };
    const nodes = maps.map.nodes.filter(({ number }) => !peers.doubtful(number));
    const answers = await Promise.all(
      nodes.map(({ number }) => peers.call(number, 0, { reclaim }, QUORUM_TIMEOUT_MS).catch(ignoreFailure)),
    );
    await release.estimate();
    if (!answers.some((answer) => answer?.reclaimed?.count) && release.sizesFreedBy(this.#nowMs + COLLECT_MS / 4).next().done)
      return false;
    await this.#worker.pause(maps.map.storage ? COLLECT_MS : COLLECT_MS / 3);
    return answers.some((answer) => answer?.reclaimed?.count);
  }

  /** A purge that fails may still take effect. So its candidate keeps its place, and no newer one is taken instead. */
  async #purgeBatch(batch: readonly Candidate[]): Promise<void> {
    const { replica, runtime, store } = this.#parts;
    const undelivered = new UndeliveredChanges(this.#parts);
    const finished = new Set<Candidate>();
    let purgedThroughMs = 0;
    await inParallel(
      batch,
      FILES_AT_ONCE,
      ({ headBytes }) => headBytes,
      async (candidate) => {
        await this.#worker.yieldIfDue();
        if (this.#worker.isStopped || this.#obstacles.blocks(candidate)) return;
        const isPurged = await this.#purgeCandidate(candidate, undelivered).catch(ignoreFailure);
        if (isPurged === undefined) return this.#obstacles.noteFailure(candidate);
        finished.add(candidate);
        if (isPurged) purgedThroughMs = Math.max(purgedThroughMs, Math.min(candidate.replacedAtMs, runtime.clock.wallMs()));
      },
    );
    this.#search.remove(finished, { hasPurged: purgedThroughMs > 0 });
    if (finished.size < batch.length) await this.#worker.pause(PAUSE_AFTER_FAILURE_MS);
    if (purgedThroughMs === 0) return;
    this.#search.hasPurged = true;
    // This commit also deletes the bytes of the small files (P23).
    await replica.write({ purgedThroughMs: Math.max(Math.floor(purgedThroughMs), store.diskState.purgedThroughMs ?? 0) });
    if (batch.some(({ sample }) => sample === undefined)) await this.shrink();
  }

  /** Whether a version was dropped. Undefined if a coordinator has failed. @throws as UndeliveredChanges.has */
  async #purgeCandidate(candidate: Candidate, undelivered: UndeliveredChanges): Promise<boolean | undefined> {
    if (!isStored(this.#parts, candidate)) return false;
    for (const { path, successor } of candidate.targets) if (await undelivered.has(path, successor)) return false;
    let [isPurged, afterMs] = [false, 0];
    for (const target of candidate.targets) {
      const purged = this.#worker.isStopped ? undefined : await this.#purgeTarget(target);
      if (purged === undefined) return undefined;
      this.#worker.advance(purged.count);
      isPurged ||= purged.count > 0;
      afterMs = Math.max(afterMs, purged.afterMs);
    }
    if (candidate.sample !== undefined) this.#purged.add(candidate, isPurged ? "purged" : "unsure", afterMs);
    return isPurged;
  }

  /** Asks the file's replicas in turn, its home first. Undefined if none of them could coordinate the purge. */
  async #purgeTarget({ path, version, random }: Target): Promise<Reclaimed | undefined> {
    const { maps, peers } = this.#parts;
    const configuration = configurationOf(maps.map, partitionOf(maps.map, path));
    const reclaim = { purge: { path, version, random } };
    for (const node of replicasOf(configuration).filter((one) => !peers.doubtful(one))) {
      const answer = await peers.call(node, configuration.number, { reclaim }, 2 * CONTROL_CALL_MS).catch(ignoreFailure);
      if (answer?.reclaimed) return answer.reclaimed;
    }
    return undefined;
  }

  get #nowMs(): number {
    return this.#parts.runtime.clock.monotonicMs();
  }
}
