/**
 * The memory in which a DataNode encodes and verifies chunks. It is reused, because the page faults of new memory cost more CPU
 * time than the encoding.
 */
import { type AllocateBytes, BufferPool } from "../../base/buffer-pool.ts";
import { MIB } from "../../limits.ts";
import type { Clock } from "../../ports.ts";

/** The limit for idle buffers. It fits the four chunks that are encoded at a time, with their parity, at the default size. */
const KEPT_BYTES_MAX = 32 * MIB;
/** Idle buffers are freed at this interval. A busy DataNode allocates them again, which costs little at this rate. */
const FREE_EVERY_MS = 10_000;

export class ChunkBuffers {
  readonly #pool = new BufferPool(KEPT_BYTES_MAX);
  readonly #clock: Clock;
  #freeAtMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Runs `work`, and reuses the buffers that it has allocated once it has resolved. Nothing may refer to them by then. If `work`
   * rejects, they are left to the garbage collector, because a send or a write that failed or timed out may still read them. So
   * `work` must reject after such a failure.
   */
  async lend<T>(work: (allocate: AllocateBytes) => Promise<T>): Promise<T> {
    const lent: Uint8Array[] = [];
    const result = await work((sizeBytes) => {
      const buffer = this.#pool.take(sizeBytes);
      lent.push(buffer);
      return buffer;
    });
    for (const buffer of lent) this.#pool.give(buffer);
    return result;
  }

  /** Frees the idle buffers from time to time. Call this regularly. */
  tick(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#freeAtMs) return;
    this.#freeAtMs = nowMs + FREE_EVERY_MS;
    this.#pool.clear();
  }
}
