/** What counts against the quota of a bucket, for gateways, the web console and mounts. The SuperNode counts the bytes. */

import type { Client } from "../../client/client.ts";
import { QdfsError } from "../../core/base/errors.ts";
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

/** A bucket that has never been counted may be full, so a write cannot go on without this count. @throws QdfsError */
export async function firstCount<Result>(bucket: string, counting: Promise<Result>): Promise<Result> {
  try {
    return await counting;
  } catch (error) {
    if (!(error instanceof QdfsError)) throw error;
    // The usual message about a missing SuperNode says that writes need none.
    const why = error.code === "CLUSTER_UNREACHABLE" ? "no SuperNode can be asked for it" : error.message;
    const message = `the bucket ${bucket} has a quota, but its size is unknown, so nothing was done: ${why}`;
    throw new QdfsError(error.code, message, { bucket, rule: "quota" });
  }
}

interface Counts {
  lastBytes?: number | undefined;
  running?: Promise<unknown>;
  /** The count that begins when the running one has ended. */
  next?: Promise<number | undefined> | undefined;
  /** The count without a time limit, for callers that have no earlier one to go by. */
  first?: Promise<number> | undefined;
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
    const counts = this.#countsOf(bucket, settings);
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

  /** Like `of`, but waits for a count if there is no earlier one. @throws QdfsError as `firstCount` */
  async require(bucket: string, settings: QuotaSettings): Promise<number> {
    const known = await this.of(bucket, settings);
    if (known !== undefined) return known;
    const counts = this.#countsOf(bucket, settings);
    counts.first ??= firstCount(bucket, countedBytes(this.#client, bucket, settings)).finally(() => {
      counts.first = undefined;
    });
    counts.lastBytes = await counts.first;
    return counts.lastBytes;
  }

  #countsOf(bucket: string, settings: QuotaSettings): Counts {
    // A change of the rules takes effect at once.
    const key = `${bucket}/${settings.versioned.length}/${ownKeepMs(settings.keep)}`;
    const counts = this.#counts.get(key) ?? {};
    this.#counts.set(key, counts);
    return counts;
  }
}
