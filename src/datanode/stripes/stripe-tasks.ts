/** The stripe keeper's queue. It is bounded, and remembers what kind of work it has left out, so that the index can supply it. */

import type { ChunkId } from "../../core/base/ids.ts";
import { STEPS, type Step } from "./next-step.ts";

/** A queue that grows beyond three times this many tasks keeps only this many, the most urgent ones. */
export const TASKS_MAX = 10_000;
/** The maximum number of copies whose drop times are kept in memory. That is an hour of writes at 110 MiB/s on one disk. */
export const DROP_TIMES_MAX = 100_000;
const DROP_RANK = STEPS.indexOf("drop-copy");

export interface Task {
  readonly chunk: ChunkId;
  readonly step: Step;
  /** The task's priority. A lower rank is more urgent. */
  rank: number;
  /** Whether this node is the one that sends the shards. */
  isFirst: boolean;
  /** Whether another replica has encoded the chunk, so that its shards exist already. */
  hasShards: boolean;
  /** Orders the tasks of the same rank. The first replica takes them by name, which is close to their order on disk. */
  order: number;
  /** When this step was first found, monotonic. */
  readonly sinceMs: number;
  failures: number;
  /** It is 0 until the step has been tried. */
  retryAtMs: number;
}

export class StripeTasks {
  readonly #tasks = new Map<ChunkId, Task>();
  /** When the waiting period of each copy ends (P41), the earliest of these times, and the earliest that was left out. */
  readonly #dropTimes = new Map<ChunkId, number>();
  #nextDropMs = Number.POSITIVE_INFINITY;
  #leftOutDropMs = Number.POSITIVE_INFINITY;
  /** The ranks of the tasks that did not fit. */
  readonly leftOut = new Set<number>();
  /** Counts the tasks that were added, so that the keeper notices new work. */
  additions = 0;

  get size(): number {
    return this.#tasks.size;
  }

  get(chunk: ChunkId): Task | undefined {
    return this.#tasks.get(chunk);
  }

  values(): MapIterator<Task> {
    return this.#tasks.values();
  }

  add(task: Task): void {
    this.#dropTimes.delete(task.chunk);
    this.#tasks.set(task.chunk, task);
    this.additions += 1;
    if (this.#tasks.size > 3 * TASKS_MAX) this.keepMostUrgent();
  }

  delete(chunk: ChunkId): void {
    this.#tasks.delete(chunk);
    this.#dropTimes.delete(chunk);
  }

  keepMostUrgent(): void {
    for (const { chunk, rank } of inOrder(this.values()).slice(TASKS_MAX)) {
      this.#tasks.delete(chunk);
      this.leftOut.add(rank);
    }
  }

  /** The number of tasks of this rank or a more urgent one that have not been tried yet. */
  untried(rankMax: number): number {
    return this.values().reduce((sum, { rank, retryAtMs }) => sum + Number(rank <= rankMax && retryAtMs === 0), 0);
  }

  /** Replaces the chunk's task by the time at which its copy may be dropped, monotonic. */
  postponeDrop(chunk: ChunkId, dueMs: number): void {
    this.delete(chunk);
    if (this.#dropTimes.size < DROP_TIMES_MAX) this.#dropTimes.set(chunk, dueMs);
    else this.#leftOutDropMs = Math.min(this.#leftOutDropMs, dueMs);
    this.#nextDropMs = Math.min(this.#nextDropMs, dueMs);
  }

  /** Removes and returns chunks whose waiting period has ended, as many as the queue has room for. */
  takeDueDrops(nowMs: number): readonly ChunkId[] {
    if (nowMs >= this.#leftOutDropMs) {
      this.leftOut.add(DROP_RANK);
      this.#leftOutDropMs = Number.POSITIVE_INFINITY;
    }
    if (nowMs < this.#nextDropMs) return [];
    const room = TASKS_MAX / 10 - this.untried(DROP_RANK);
    const due: ChunkId[] = [];
    this.#nextDropMs = Number.POSITIVE_INFINITY;
    for (const [chunk, dueMs] of this.#dropTimes) {
      if (dueMs <= nowMs && due.length < room) due.push(chunk);
      else this.#nextDropMs = Math.min(this.#nextDropMs, dueMs);
    }
    for (const chunk of due) this.#dropTimes.delete(chunk);
    return due;
  }
}

/** Sorts tasks by urgency. Chunks whose shards exist come before others of their rank, because they only free space. */
export function inOrder(tasks: Iterable<Task>): readonly Task[] {
  return [...tasks].sort(
    (a, b) => a.rank - b.rank || Number(b.hasShards) - Number(a.hasShards) || a.order - b.order || (a.chunk < b.chunk ? -1 : 1),
  );
}
