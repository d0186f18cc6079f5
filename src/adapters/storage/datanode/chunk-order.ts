/**
 * On a hard disk, the chunks of one upload are written and read one at a time, in the order of their indexes. Then they lie next
 * to each other, and a download hardly seeks. Chunks of other uploads do not wait for them, and on a fast disk nothing waits.
 */
import { readFileSync } from "node:fs";
import { cpus } from "node:os";
import type { ChunkId } from "../../../core/base/ids.ts";
import { MIB } from "../../../core/limits.ts";
import { partsOfId } from "../../../core/wire/extents.ts";
import { DiskLatency } from "../files/disk-latency.ts";

/** No single hard disk transfers a MiB in less time. */
const HARD_DISK_MS_PER_MIB = 3;
/** After this many chunks in a row, the oldest request goes first, so that no reader of another part starves. */
const RUN_CHUNKS = 8;
/** With more runnable threads for each core, transfers wait for a CPU so long that any disk looks like a hard disk. */
const RUNNABLE_PER_CORE_MAX = 4;

let coreCount: number | undefined;

/** The machine's runnable threads for each core, or 0 if unknown. The load average also counts those that wait for a disk. */
export function runnablePerCore(): number {
  try {
    coreCount ??= Math.max(1, cpus().length);
    return Number(/(\d+)\//.exec(readFileSync("/proc/loadavg", "utf8"))?.[1] ?? 0) / coreCount;
  } catch {
    return 0;
  }
}

interface Waiting {
  readonly index: number;
  readonly begin: () => void;
}

/** Resolves when the chunk's turn has come. If `signal` aborts before that, it leaves the queue and rejects. */
function waitIn(queue: Waiting[], index: number, signal: AbortSignal | undefined): Promise<void> {
  return new Promise((resolve, reject) => {
    const leave = (): void => {
      queue.splice(queue.indexOf(waiting), 1);
      reject(signal?.reason);
    };
    const begin = (): void => {
      signal?.removeEventListener("abort", leave);
      resolve();
    };
    const waiting: Waiting = { index, begin };
    queue.push(waiting);
    signal?.addEventListener("abort", leave, { once: true });
  });
}

export class ChunkOrder {
  readonly #cpuLoad: () => number;
  /** How many chunks in a row have found the CPUs overloaded. */
  #overloadedCount = 0;
  readonly #nowMs: () => number;
  readonly #latency = new DiskLatency(HARD_DISK_MS_PER_MIB);
  /** The waiting chunks of each upload of which a chunk is being transferred. */
  readonly #queues = new Map<string, Waiting[]>();

  /** While `cpuLoad` keeps returning more than RUNNABLE_PER_CORE_MAX, chunks do not take turns. */
  constructor(nowMs: () => number = () => performance.now(), cpuLoad: () => number = () => 0) {
    this.#cpuLoad = cpuLoad;
    this.#nowMs = nowMs;
  }

  /** `transfer` should bypass the page cache, because its duration is taken for the speed of the disk. */
  async run<T>(chunk: ChunkId, sizeBytes: number, transfer: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    signal?.throwIfAborted();
    if (sizeBytes < MIB) return await transfer();
    if (this.#latency.shortestMs < HARD_DISK_MS_PER_MIB) return await this.#timed(sizeBytes, transfer);
    this.#overloadedCount = this.#cpuLoad() > RUNNABLE_PER_CORE_MAX ? this.#overloadedCount + 1 : 0;
    if (this.#overloadedCount > RUN_CHUNKS) return await transfer();
    const { upload, index } = partsOfId(chunk);
    const queue = this.#queues.get(upload) ?? [];
    if (this.#queues.has(upload)) await waitIn(queue, index, signal);
    else this.#queues.set(upload, queue);
    try {
      return await this.#timed(sizeBytes, transfer);
    } finally {
      // The next index goes first, except at the end of a run.
      const following = queue.findIndex((waiting) => waiting.index === index + 1);
      const [next] = queue.splice((index + 1) % RUN_CHUNKS === 0 ? 0 : Math.max(0, following), 1);
      if (next === undefined) this.#queues.delete(upload);
      else next.begin();
    }
  }

  async #timed<T>(sizeBytes: number, transfer: () => Promise<T>): Promise<T> {
    const startMs = this.#nowMs();
    const result = await transfer();
    this.#latency.observe(((this.#nowMs() - startMs) * MIB) / sizeBytes);
    return result;
  }
}
