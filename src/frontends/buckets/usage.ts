/** Splits the bytes of a directory into current data, old versions and the trash. */

import type { Client } from "../../client/client.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { ROOT } from "../../core/base/path.ts";
import type { BucketSettings } from "../../core/bucket-settings/settings.ts";
import { isKeeping, keptPeriods } from "../../core/cluster/retention/mirror-keep.ts";
import type { Periods } from "../../core/cluster/retention/versioning.ts";
import { FILES_IN_FLIGHT } from "../../core/limits.ts";
import type { UsageReply } from "../../core/wire/messages.ts";

/** Sizes of one copy. */
export interface SizesByKind {
  readonly currentBytes: number;
  /** Earlier versions of existing files, and the versions behind delete markers. */
  readonly oldVersionBytes: number;
  /** Deleted files with all their versions, unless versioning or `--keep` keeps them. */
  readonly trashBytes: number;
}

export interface SplitUsage {
  readonly reply: UsageReply;
  readonly sizes: SizesByKind;
  /** The part of the old versions that lies behind delete markers. */
  readonly behindMarkersBytes: number;
  /** The part of the old versions that lies in buckets with `--keep`. Only `usageOf` counts it. */
  readonly keptBytes?: number;
}

/**
 * Counts a directory in a bucket that had versioning in these periods. An older SuperNode cannot tell what was deleted before
 * the first period, so that counts as versions until it leaves the trash.
 */
export async function usageInBucket(client: Client, path: Path, [first]: Periods): Promise<SplitUsage> {
  const reply = await client.usage(path, { reclaimable: true, versionedSinceMs: first && Math.ceil(first.fromMs) });
  return split(client, reply, (deletedBytes) => (first ? deletedBytes - (reply.earlierTrashBytes ?? 0) : 0));
}

/** Counts any directory. If the settings of a bucket cannot be read, all of its deleted files count as trash. */
export async function usageOf(
  client: Client,
  buckets: { settings(name: string): Promise<BucketSettings | undefined> },
  path: Path,
): Promise<SplitUsage> {
  const plain = await usageInBucket(client, path, []);
  // During an outage, reading the settings would only wait for timeouts.
  if (plain.sizes.trashBytes + plain.sizes.oldVersionBytes === 0 || plain.reply.incomplete !== "") return plain;
  const top = path === ROOT ? await Array.fromAsync(client.list(ROOT)) : [{ path, directory: true }];
  let [behindMarkersBytes, keptBytes] = [0, 0];
  await forEachConcurrently(
    top.filter(({ directory }) => directory),
    FILES_IN_FLIGHT,
    async (entry) => {
      const { versioned = [], keep } = (await buckets.settings(entry.path.split("/")[1] ?? "").catch(ignoreFailure)) ?? {};
      const periods = keptPeriods(versioned, keep, client.timeMs());
      if (periods.length === 0) return;
      const usage = await usageInBucket(client, entry.path, periods);
      behindMarkersBytes += usage.behindMarkersBytes;
      if (isKeeping(keep, client.timeMs())) keptBytes += usage.sizes.oldVersionBytes;
    },
  );
  return { ...split(client, plain.reply, (deletedBytes) => Math.min(deletedBytes, behindMarkersBytes)), keptBytes };
}

function split(client: Client, reply: UsageReply, behindMarkers: (deletedBytes: number) => number): SplitUsage {
  const bytesOf = (kind: string): number =>
    Math.round((reply.reclaimable?.find(({ why }) => why === kind)?.sizeBytes ?? 0) / client.map.policy.n);
  const behindMarkersBytes = behindMarkers(bytesOf("trash"));
  const sizes = {
    currentBytes: reply.sizeBytes,
    oldVersionBytes: bytesOf("old-versions") + behindMarkersBytes,
    trashBytes: bytesOf("trash") - behindMarkersBytes,
  };
  return { reply, sizes, behindMarkersBytes };
}
