/** What counts against the quota of a bucket, for gateways, the web console and mounts. The SuperNode counts the bytes. */

import type { Client } from "../../client/client.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import type { BucketSettings } from "../../core/bucket-settings/settings.ts";
import { ownKeepMs } from "../../core/cluster/retention/mirror-keep.ts";
import type { Runtime } from "../../core/ports.ts";
import { BestEffortRequests } from "./best-effort.ts";
import { versionedUsage } from "./usage.ts";

const BUCKETS_MAX = 10_000;
/** How long a write waits for the size of its bucket. */
export const SIZE_TIMEOUT_MS = 1_000;

export type QuotaSettings = Pick<BucketSettings, "versioned" | "keep">;

/** What counts against a quota: the bytes of the objects, and those of their versions if the bucket keeps them. */
export async function countedBytes(client: Client, bucket: string, settings: QuotaSettings): Promise<number> {
  const path = `/${bucket}`;
  const periods = ownKeepMs(settings.keep) === undefined ? settings.versioned : [{ fromMs: 0 }];
  if (periods.length === 0) return (await client.usage(path, { forQuota: true })).sizeBytes;
  const { currentBytes, noncurrentBytes } = await versionedUsage(client, path, periods, true);
  return currentBytes + noncurrentBytes;
}

interface Counts {
  lastBytes?: number | undefined;
  running?: Promise<unknown>;
  /** The count that begins when the running one has ended. */
  next?: Promise<number | undefined> | undefined;
}

/**
 * A cached size would miss what other gateways have stored. So each caller gets a count that began after its call, which includes
 * every write that was acknowledged before (P20). Callers that arrive during a count share the next one.
 */
export class BucketSizes {
  readonly #client: Client;
  readonly #requests: BestEffortRequests;
  readonly #counts = new BoundedCache<string, Counts>(BUCKETS_MAX);

  constructor(client: Client, { timers }: Pick<Runtime, "timers">) {
    this.#client = client;
    this.#requests = new BestEffortRequests(timers, SIZE_TIMEOUT_MS);
  }

  /** Returns `countedBytes`. If no SuperNode answers in time, it returns the last count, or undefined if there is none. */
  async of(bucket: string, settings: QuotaSettings = { versioned: [] }): Promise<number | undefined> {
    // A change of the rules takes effect at once.
    const key = `${bucket}/${settings.versioned.length}/${ownKeepMs(settings.keep)}`;
    const counts = this.#counts.get(key) ?? {};
    this.#counts.set(key, counts);
    counts.next ??= Promise.allSettled([counts.running]).then(async () => {
      counts.next = undefined;
      counts.running = this.#requests.ask(async () => {
        counts.lastBytes = await countedBytes(this.#client, bucket, settings);
      });
      await counts.running;
      return counts.lastBytes;
    });
    return await counts.next;
  }
}
