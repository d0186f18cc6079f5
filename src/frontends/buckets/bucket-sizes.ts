/** What counts against the quota of a bucket, for gateways, the web console and mounts. The SuperNode counts the bytes. */

import type { Client } from "../../client/client.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import type { BucketSettings } from "../../core/bucket-settings/settings.ts";
import { ownKeepMs } from "../../core/cluster/retention/mirror-keep.ts";
import type { Runtime } from "../../core/ports.ts";
import { Recent } from "./recent.ts";
import { versionedUsage } from "./usage.ts";

/** How long a bucket's size is cached. Counting involves all servers, so it is not done for each write. */
export const SIZE_KNOWN_MS = 5_000;
/** How long a write waits for the size of its bucket. */
export const SIZE_TIMEOUT_MS = 1_000;

export type QuotaSettings = Pick<BucketSettings, "versioned" | "keep" | "quotaBytes" | "quotaCountsDeleted">;

/** The change of settings that sets or removes a quota. */
export function withQuota(quotaBytes: number | undefined): Partial<BucketSettings> {
  return { quotaBytes, quotaCountsDeleted: quotaBytes === undefined ? undefined : true };
}

/** Whether an older release has set the quota, so that it leaves out the versions behind delete markers. */
export function hasPartialQuota({ versioned, keep, quotaBytes, quotaCountsDeleted }: QuotaSettings): boolean {
  return versioned.length > 0 && quotaBytes !== undefined && !quotaCountsDeleted && ownKeepMs(keep) === undefined;
}

/** What counts against a quota: the bytes of the objects, and those of their versions if the bucket keeps them. */
export async function countedBytes(client: Client, bucket: string, settings: QuotaSettings): Promise<number> {
  const path = `/${bucket}`;
  const periods = ownKeepMs(settings.keep) === undefined ? settings.versioned : [{ fromMs: 0 }];
  if (periods.length === 0) return (await client.usage(path)).sizeBytes;
  if (hasPartialQuota(settings)) return (await client.usage(path)).storedBytes / client.map.policy.n;
  const { currentBytes, noncurrentBytes } = await versionedUsage(client, path, periods);
  return currentBytes + noncurrentBytes;
}

export class BucketSizes {
  readonly #client: Client;
  readonly #timers: Runtime["timers"];
  readonly #known: Recent<number | undefined>;

  constructor(client: Client, { clock, timers }: Pick<Runtime, "clock" | "timers">) {
    this.#client = client;
    this.#timers = timers;
    this.#known = new Recent(clock, SIZE_KNOWN_MS);
  }

  /** `countedBytes` as of a few seconds ago. Undefined: no SuperNode answered in time. */
  async of(bucket: string, settings: QuotaSettings = { versioned: [] }): Promise<number | undefined> {
    // A change of the rules takes effect at once.
    const key = `${bucket}/${settings.versioned.length}/${hasPartialQuota(settings)}/${ownKeepMs(settings.keep)}`;
    return await this.#known.get(key, () => {
      const tooLate = sleep(this.#timers, SIZE_TIMEOUT_MS).then(() => undefined);
      return Promise.race([countedBytes(this.#client, bucket, settings), tooLate]).catch(ignoreFailure);
    });
  }
}
