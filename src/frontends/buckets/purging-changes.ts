/** Finds out whether a change of a bucket's settings would purge something at once. Such a change needs `--yes`. */
import type { Client } from "../../client/client.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { markerOf } from "../../core/base/register-name.ts";
import type { BucketSettings } from "../../core/bucket-settings/settings.ts";
import { isKeeping, type Keep } from "../../core/cluster/retention/mirror-keep.ts";
import { tombstoneGraceMs } from "../../core/cluster/retention/retention.ts";
import { requireComplete } from "./buckets.ts";

type Retaining = Pick<BucketSettings, "hasNoTrash" | "keep" | "versioned">;

export interface PurgingChange {
  readonly hasNoTrash?: boolean | undefined;
  /** The fields of `keep` that change. */
  readonly keep?: Keep | undefined;
}

/** The settings that would purge something, each with what that is. @throws QdfsError: the bucket cannot be listed */
export async function findPurges(
  client: Client,
  name: string,
  before: Retaining | undefined,
  change: PurgingChange,
): Promise<readonly (readonly [setting: "trash" | "keep", why: string])[]> {
  const bucket = `/${name}`;
  const endsTrash = change.hasNoTrash && !before?.hasNoTrash && (await hasPast(client, bucket));
  const cutsHistory = before && change.keep && (await losesHistory(client, bucket, before, { ...before.keep, ...change.keep }));
  return [
    ...(endsTrash ? [["trash", "this deletes the trash and the old versions"] as const] : []),
    ...(cutsHistory ? [["keep", "this deletes a part of the bucket's history"] as const] : []),
  ];
}

async function hasPast(client: Client, bucket: Path): Promise<boolean> {
  const { reclaimable = [], incomplete } = await client.usage(bucket, { reclaimable: true });
  if (reclaimable.some(({ why, count, sizeBytes }) => sizeBytes > 0 || (why === "old-versions" && count > 0))) return true;
  requireComplete(incomplete);
  // Empty files take no space.
  for await (const _ of client.trash(bucket, { limit: 1 })) return true;
  return false;
}

/** It follows the rules of datanode/garbage/expiry/lifecycle-collector.ts, and says yes where it cannot be sure. */
async function losesHistory(client: Client, bucket: Path, { keep, versioned }: Retaining, after: Keep): Promise<boolean> {
  const nowMs = client.timeMs();
  if (!isKeeping(keep, nowMs) || after.forMs >= (keep?.forMs ?? 0)) return false;
  // Versions count as superseded no earlier than the guarantee began.
  if (after.forMs > 0 && (after.beganAtMs ?? 0) > nowMs - after.forMs) return false;
  const untilMs = versioned.find(({ toMs }) => toMs === undefined)?.fromMs;
  const scope = { trash: true, versions: true, versioned: [bucket], olderMs: after.forMs, untilMs, dryRun: true };
  // Only an administrator may ask this, and only while all DataNodes answer.
  const old = await client.purge(markerOf(bucket), scope).catch(ignoreFailure);
  const isCounted = old !== undefined && old.absent.length === 0 && old.failures === 0;
  if (!(isCounted ? old.trashFiles + old.oldVersions + old.movedBytes > 0 : await hasPast(client, bucket))) return false;
  return (after.isOwn === true && after.forMs > 0) || (await exceedsUsualRetention(client, bucket));
}

/** Without a period of its own, a bucket still has the cluster's trash and old versions. */
async function exceedsUsualRetention(client: Client, bucket: Path): Promise<boolean> {
  const { policy } = client.map;
  if (policy.keepForMs) return true;
  const expiredMs = client.timeMs() - tombstoneGraceMs(policy);
  for await (const { version, modifiedAtMs } of client.trash(bucket, { withMoved: true }))
    if (version > policy.keepVersions + 1 || modifiedAtMs <= expiredMs) return true;
  for await (const { version } of client.list(bucket, { recursive: true })) if (version > policy.keepVersions + 1) return true;
  return false;
}
