/**
 * One queue per file at the coordinator. Writers of one file wait here instead of competing with ballots. Each file runs one task
 * at a time, in order of arrival. The queues are bounded, individually and in total.
 */
import { assert, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { FILE_QUEUE_MAX } from "../../core/limits.ts";

/** The maximum number of queued and running operations at one coordinator. */
const COORDINATOR_OPERATIONS_MAX = 16_384;

interface Task<Change> {
  readonly start: () => Promise<void>;
  /** The change that this task will make, so that an earlier task can batch it. Undefined if it cannot be batched. */
  readonly change: Change | undefined;
}

/** The queues of all files. `Handed` is the type of a value that a task can pass to the next task of the same file. */
export class FileQueues<Handed, Change> {
  readonly #queues = new Map<Path, Task<Change>[]>();
  readonly #handed = new Map<Path, Handed>();
  #size = 0;
  readonly #idle: (() => void)[] = [];

  /** The number of tasks that are queued or running. */
  get size(): number {
    return this.#size;
  }

  /** The tasks that wait for the running task of the file, in order. */
  behind(path: Path): readonly Pick<Task<Change>, "change">[] {
    return this.#queues.get(path) ?? [];
  }

  /** Called by the running task: passes a value to the next task in the queue, and to no other. */
  hand(path: Path, handed: Handed): void {
    if (this.behind(path).length > 0) this.#handed.set(path, handed);
  }

  /**
   * Runs `task` after all earlier tasks of the file, with the value that the last one passed on.
   * @throws QdfsError OVERLOADED if the file's queue or the coordinator is full; nothing was done
   */
  run<T>(path: Path, task: (handed: Handed | undefined) => Promise<T>, change?: Change): Promise<T> {
    const queue = this.#queues.get(path);
    if (this.#size >= COORDINATOR_OPERATIONS_MAX || (queue !== undefined && queue.length >= FILE_QUEUE_MAX)) {
      return Promise.reject(new QdfsError("OVERLOADED", `too many operations wait for ${path} on this DataNode`));
    }
    this.#size += 1;
    return new Promise<T>((resolve, reject) => {
      const start = (): Promise<void> => {
        const handed = this.#handed.get(path);
        this.#handed.delete(path);
        return task(handed).then(resolve, reject);
      };
      if (queue === undefined) {
        this.#queues.set(path, []);
        void this.#drain(path, { start, change });
      } else queue.push({ start, change });
    });
  }

  async #drain(path: Path, first: Task<Change>): Promise<void> {
    for (let task: Task<Change> | undefined = first; task !== undefined; task = this.#queues.get(path)?.shift()) {
      await task.start();
      this.#size -= 1;
    }
    this.#queues.delete(path);
    assert(this.#size >= this.#queues.size, "every file with a queue has a running operation");
    if (this.#size === 0) for (const wake of this.#idle.splice(0)) wake();
  }

  /** Resolves when nothing is queued or running. */
  idle(): Promise<void> {
    return this.#size === 0 ? Promise.resolve() : new Promise((resolve) => this.#idle.push(resolve));
  }
}
