/**
 * On a hard disk, the chunks of one upload are written and read one at a time, in the order of their indexes. Then they lie next
 * to each other, and a download hardly seeks. Chunks of other uploads do not wait for them, and on a fast disk nothing waits.
 */
import type { ChunkId } from "../../../core/base/ids.ts";
import { MIB } from "../../../core/limits.ts";
import { partsOfId } from "../../../core/wire/extents.ts";
import { DiskPace } from "../files/disk-pace.ts";

/** No single hard disk transfers a MiB in less time. */
const HARD_DISK_MS_PER_MIB = 3;
/** After this many chunks in a row, the oldest request goes first, so that no reader of another part starves. */
const RUN_CHUNKS = 8;

export class ChunkOrder {
  readonly #nowMs: () => number;
  readonly #pace = new DiskPace(HARD_DISK_MS_PER_MIB);
  /** The waiting chunks of each upload of which a chunk is being transferred. */
  readonly #queues = new Map<string, { readonly index: number; readonly begin: () => void }[]>();

  constructor(nowMs: () => number = () => performance.now()) {
    this.#nowMs = nowMs;
  }

  /** `transfer` should bypass the page cache, because its duration is taken for the speed of the disk. */
  async run<T>(chunk: ChunkId, sizeBytes: number, transfer: () => Promise<T>): Promise<T> {
    if (sizeBytes < MIB) return await transfer();
    if (this.#pace.shortestMs < HARD_DISK_MS_PER_MIB) return await this.#timed(sizeBytes, transfer);
    const { upload, index } = partsOfId(chunk);
    const queue = this.#queues.get(upload) ?? [];
    if (this.#queues.has(upload)) await new Promise<void>((begin) => queue.push({ index, begin }));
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
    this.#pace.observe(((this.#nowMs() - startMs) * MIB) / sizeBytes);
    return result;
  }
}
