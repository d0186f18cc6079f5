/** How a call of Files waits for a limited resource. */

import type { Semaphore } from "../../core/base/concurrency/semaphore.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { CHUNK_MEMORY_WAIT_MS } from "../../core/limits.ts";
import type { Timers } from "../../core/ports.ts";

/** The caller must give the slot back. @throws QdfsError OVERLOADED with the message `refusal`, or the signal's reason */
export async function takeSlot(slots: Semaphore, timers: Timers, signal: AbortSignal, refusal: string): Promise<void> {
  signal.throwIfAborted();
  const { granted, cancel } = slots.request(1, timers, CHUNK_MEMORY_WAIT_MS);
  signal.addEventListener("abort", cancel);
  const isGranted = await granted;
  signal.removeEventListener("abort", cancel);
  if (!isGranted) throw signal.reason ?? new QdfsError("OVERLOADED", refusal);
}
