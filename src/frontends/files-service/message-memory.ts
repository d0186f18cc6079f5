/** Limits the memory for the messages of Files. The client limits that for chunks. */

import { Semaphore } from "../../core/base/concurrency/semaphore.ts";
import { limitToBudget } from "../../core/base/memory/memory-budget.ts";
import { MESSAGE_BYTES_MAX, MIB } from "../../core/limits.ts";
import type { Timers } from "../../core/ports.ts";
import { takeSlot } from "./take-slot.ts";

/** gRPC copies a message once, and its size is not known before it has arrived. */
const SLOT_BYTES = 2 * MESSAGE_BYTES_MAX;
const POOL_BYTES = 512 * MIB;
/** One slow client alone must not stop the others. */
const SLOTS_MIN = 2;

export class MessageMemory {
  readonly #slots = new Semaphore(Math.max(SLOTS_MIN, Math.floor(limitToBudget("fileMessages", POOL_BYTES) / SLOT_BYTES)));
  readonly #timers: Timers;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Whether `hold` would have to wait. */
  get isFull(): boolean {
    return this.#slots.free === 0;
  }

  /** Runs `work` with room for one message, which it may release early. @throws QdfsError OVERLOADED, or the signal's reason */
  async hold<T>(signal: AbortSignal, work: (release: () => void) => Promise<T>): Promise<T> {
    await takeSlot(this.#slots, this.#timers, signal, "this server has no free memory for another transfer");
    let isHeld = true;
    const release = (): void => {
      if (isHeld) this.#slots.give();
      isHeld = false;
    };
    try {
      return await work(release);
    } finally {
      release();
    }
  }
}
