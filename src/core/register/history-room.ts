/** How the versions of a file share the bytes of its head. Coordinators enforce it, and mounts cut their files to fit. Pure. */
import { HEAD_BYTES_MAX, KEEP_VERSIONS_DEFAULT, KIB } from "../limits.ts";
import { extentsBytes } from "../wire/extents.ts";
import type { Version } from "../wire/messages.ts";

/** Size of the history in a head, bytes. The oldest versions are dropped first. */
export const HISTORY_BYTES_MAX = 512 * KIB;
/** The ten newest versions of the history may be larger, as long as they and the current one stay within this. */
const RECENT_BYTES_MAX = HEAD_BYTES_MAX - 112 * KIB;
/** The encoded size in bytes of a version without metadata, not counting its extents. */
const PLAIN_VERSION_BYTES = 400;

/** An upper estimate of a version's encoded size. */
export function historyBytes(version: Version): number {
  let texts = 3 * (version.by.length + version.contentType.length);
  for (const [key, value] of [...Object.entries(version.metadata), ...Object.entries(version.headers)])
    texts += 3 * (key.length + value.length) + 8;
  return 200 + extentsBytes(version.extents) + texts;
}

export function bytesOfAll(versions: readonly Version[]): number {
  return versions.reduce((sum, version) => sum + historyBytes(version), 0);
}

/** Whether a history of `count` versions and `sizeBytes` may stay beside the current version. */
export function fitsHistory(count: number, sizeBytes: number, current: Version): boolean {
  if (sizeBytes <= HISTORY_BYTES_MAX) return true;
  return count <= KEEP_VERSIONS_DEFAULT && sizeBytes + historyBytes(current) <= RECENT_BYTES_MAX;
}

/** The bytes that a version's extents may take without evicting others from the history. `like` is a version of the same file. */
export function extentsBytesMax(keepVersions: number, like: Version | undefined): number {
  const shareBytes =
    keepVersions <= KEEP_VERSIONS_DEFAULT ? RECENT_BYTES_MAX / (KEEP_VERSIONS_DEFAULT + 1) : HISTORY_BYTES_MAX / keepVersions;
  const otherBytes = like === undefined ? PLAIN_VERSION_BYTES : historyBytes({ ...like, extents: [] });
  // The margin is for attributes that are added later, and for a few extents more than the writer has estimated.
  return Math.max(0, Math.floor(0.98 * shareBytes) - otherBytes);
}
