/** Splits the bytes of a directory into current data, old versions, the trash, and what moves have left behind. */

import type { Client } from "../../client/client.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { ROOT } from "../../core/base/path.ts";
import type { BucketSettings } from "../../core/bucket-settings/settings.ts";
import { isKeeping } from "../../core/cluster/retention/mirror-keep.ts";
import type { Periods } from "../../core/cluster/retention/versioning.ts";
import { FILES_IN_FLIGHT } from "../../core/limits.ts";
import type { Reclaimable, UsageReply } from "../../core/wire/generated/messages.ts";

/** Sizes of the content, in one copy. Every stored version is in exactly one of them. */
export interface SizesByKind {
  readonly currentBytes: number;
  /** Earlier versions of files that exist or were moved. */
  readonly oldVersionBytes: number;
  /** Deleted files with all their versions, whatever keeps them: what `qdfs trash` lists, and `qdfs purge --trash` deletes. */
  readonly trashBytes: number;
  /** The versions that were moved, at their old names. They share their chunks with the files at the new names. */
  readonly movedBytes: number;
}

export interface SplitUsage {
  readonly reply: UsageReply;
  readonly sizes: SizesByKind;
}

/** The SuperNode's row "trash" has all tombstones. This takes the moves out. */
export async function usageOf(client: Client, path: Path): Promise<SplitUsage> {
  const whole = await client.usage(path, { reclaimable: true });
  const { n } = client.map.policy;
  const { files = 0, sizeBytes: movedBytes = 0, storedBytes = 0, savedBytes = 0, allSavedBytes = 0 } = whole.oldNames ?? {};
  const plus = (row: Reclaimable, contentBytes: number, moreSavedBytes: number): Reclaimable => ({
    ...row,
    sizeBytes: row.sizeBytes + n * (contentBytes - moreSavedBytes),
    ...(moreSavedBytes !== 0 && { savedBytes: (row.savedBytes ?? 0) + n * moreSavedBytes }),
  });
  const reclaimable = whole.reclaimable?.flatMap((row): Reclaimable[] => {
    if (row.why === "old-versions") return [plus(row, storedBytes - movedBytes, allSavedBytes - savedBytes)];
    if (row.why !== "trash" || files === 0) return [row];
    const when = "like the trash, but for large files the new names share these bytes";
    return [
      plus({ ...row, count: row.count - files }, -storedBytes, -allSavedBytes),
      plus({ why: "moved", count: files, sizeBytes: 0, when }, movedBytes, savedBytes),
    ];
  });
  const reply = { ...whole, reclaimable };
  const [oldVersionBytes, trashBytes] = [bytesOf(client, reply, "old-versions"), bytesOf(client, reply, "trash")];
  return { reply, sizes: { currentBytes: reply.sizeBytes, oldVersionBytes, trashBytes, movedBytes } };
}

export interface VersionedUsage {
  readonly currentBytes: number;
  readonly noncurrentBytes: number;
}

/** Counts the versions of a directory in a bucket that had versioning in these periods, as a quota does. */
export async function versionedUsage(client: Client, path: Path, [first]: Periods, forQuota?: boolean): Promise<VersionedUsage> {
  const reply = await client.usage(path, { reclaimable: true, versionedSinceMs: first && Math.ceil(first.fromMs), forQuota });
  const behindMarkersBytes = first ? bytesOf(client, reply, "trash") - (reply.earlierTrashBytes ?? 0) : 0;
  const noncurrentBytes = bytesOf(client, reply, "old-versions") + behindMarkersBytes;
  return { currentBytes: reply.sizeBytes, noncurrentBytes };
}

/** The bytes of a directory that are not current, and lie in buckets with `--keep` whose settings the client can read. */
export async function bytesUnderKeep(
  client: Client,
  buckets: { settings(name: string): Promise<BucketSettings | undefined> },
  path: Path,
): Promise<number> {
  const top = path === ROOT ? await Array.fromAsync(client.list(ROOT)) : [{ path, directory: true }];
  let keptBytes = 0;
  await forEachConcurrently(
    top.filter(({ directory }) => directory),
    FILES_IN_FLIGHT,
    async (entry) => {
      const { keep } = (await buckets.settings(entry.path.split("/")[1] ?? "").catch(ignoreFailure)) ?? {};
      if (!isKeeping(keep, client.timeMs())) return;
      const { noncurrentBytes } = await versionedUsage(client, entry.path, [{ fromMs: 0 }]);
      keptBytes += noncurrentBytes;
    },
  );
  return keptBytes;
}

/**
 * One copy of what `qdfs purge --uploads` would free below a directory: puts that were interrupted or are running, and the parts
 * of multipart uploads. Null if a DataNode cannot tell. @throws QdfsError ACCESS_DENIED: only admins may ask
 */
export async function unfinishedUploadBytes(client: Client, directory: Path): Promise<number | null> {
  const { unfinishedBytes, absent, failures } = await client.purge(directory, { dryRun: true });
  return absent.length + failures > 0 ? null : Math.round(unfinishedBytes / client.map.policy.n);
}

/** What one copy of a kind of old data takes, after compression. */
export function spaceOfKind(client: Client, { reclaimable }: UsageReply, kind: "trash" | "old-versions"): number {
  return Math.round((reclaimable?.find(({ why }) => why === kind)?.sizeBytes ?? 0) / client.map.policy.n);
}

/** The size of the content, however it is stored. */
function bytesOf(client: Client, { reclaimable }: UsageReply, kind: string): number {
  const { sizeBytes = 0, savedBytes = 0 } = reclaimable?.find(({ why }) => why === kind) ?? {};
  return Math.round((sizeBytes + savedBytes) / client.map.policy.n);
}
