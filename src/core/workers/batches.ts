/**
 * Runs a worker's changes in batches. The items of a batch start together, so that they share their commits: on a hard disk, one
 * flush takes longer than the rest of the work on a hundred small files.
 */
import { MIB } from "../limits.ts";
import type { Worker } from "./worker.ts";

/** The bytes bound the memory of a batch and the size of its commits. A larger item runs alone. */
export const BATCH = { itemsMax: 128, bytesMax: MIB } as const;
/** A batch that has waited for a timeout has not loaded the server meanwhile, so the rest after it is limited. */
const REST_MS_MAX = 1_000;

/**
 * Calls `work` for each item, until the worker is stopped. There is no rate limit, but the worker rests after each batch
 * according to its `busyShare`. `bytesOf` estimates the data that an item reads or writes, such as the size of its head.
 * @throws the first rejection of `work`, after the other items of its batch have ended
 */
export async function forEachInBatches<Item>(
  worker: Worker,
  items: Iterable<Item> | AsyncIterable<Item>,
  bytesOf: (item: Item) => number,
  work: (item: Item) => Promise<void>,
): Promise<void> {
  let batch: Item[] = [];
  let batchBytes = 0;
  for await (const item of items) {
    if (worker.isStopped) return;
    const sizeBytes = await worker.slice.run(() => bytesOf(item));
    if (batch.length >= BATCH.itemsMax || batchBytes + sizeBytes > BATCH.bytesMax) {
      await runBatch(worker, batch, work);
      [batch, batchBytes] = [[], 0];
    }
    batch.push(item);
    batchBytes += sizeBytes;
  }
  await runBatch(worker, batch, work);
}

async function runBatch<Item>(worker: Worker, batch: readonly Item[], work: (item: Item) => Promise<void>): Promise<void> {
  if (batch.length === 0 || worker.isStopped) return;
  const { clock } = worker.runtime;
  const beganMs = clock.monotonicMs();
  const results = await Promise.allSettled(batch.map((item) => worker.slice.run(() => work(item))));
  for (const result of results) if (result.status === "rejected") throw result.reason;
  await worker.pause(Math.min(REST_MS_MAX, worker.restMs(clock.monotonicMs() - beganMs)));
}
