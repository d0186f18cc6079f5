/** How the versions of a file share the bytes of its head. Coordinators enforce it, and mounts cut their files to fit. Pure. */

import { sumBy } from "../base/arithmetic.ts";
import { HEAD_BYTES_MAX, KEEP_VERSIONS_DEFAULT, KIB } from "../limits.ts";
import { headCodec } from "../wire/codec.ts";
import { extentsBytes } from "../wire/extents.ts";
import type { Head, Version } from "../wire/generated/messages.ts";
import { envelopeBytes } from "./customer-key.ts";
import { headAlone } from "./head.ts";

/** Size of the history in a head, bytes. The oldest versions are dropped first. */
export const HISTORY_BYTES_MAX = 512 * KIB;
/** The ten newest versions of the history may be larger, as long as they and the current one stay within this. */
const RECENT_BYTES_MAX = HEAD_BYTES_MAX - 112 * KIB;
/** The previous version stays if it and the current one are within this. Any two objects that were uploaded in parts are. */
const WITH_PREVIOUS_BYTES_MAX = HEAD_BYTES_MAX - 48 * KIB;
/** The encoded size in bytes of a version without metadata, not counting its extents. */
const PLAIN_VERSION_BYTES = 400;
/** The tag and the length of a short field. */
const FIELD_BYTES = 2;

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

/**
 * Whether this history may stay although `fitsHistory` refuses it, because it ends with the file's previous content. The size is
 * measured, because the estimate for two versions of 10,000 parts is too high.
 */
export function fitsAsPrevious(history: readonly Version[], current: Version): boolean {
  if (history.slice(0, -1).some(({ tombstone }) => !tombstone)) return false;
  const head = { ...headAlone(current), history };
  return headCodec.encode(head).length <= WITH_PREVIOUS_BYTES_MAX + extraHeadBytes(head);
}

/** Whether replicas can be given this head. `sizeBytes` is its encoded size. */
export function fitsHead(head: Head, sizeBytes: number = headCodec.encode(head).length): boolean {
  return sizeBytes <= HEAD_BYTES_MAX + extraHeadBytes(head);
}

/**
 * A head may exceed HEAD_BYTES_MAX by the envelopes and the compressed sizes of its two newest contents, so that any two objects
 * still fit.
 */
function extraHeadBytes({ current, history }: Pick<Head, "current" | "history">): number {
  const previous = history.find(({ tombstone }) => !tombstone);
  return extraBytesOf(current) + (previous === undefined ? 0 : extraBytesOf(previous));
}

function extraBytesOf(version: Version): number {
  const sizesBytes = sumBy(version.extents, ({ compressedSizes }) =>
    compressedSizes ? FIELD_BYTES + compressedSizes.length : 0,
  );
  return envelopeBytes(version) + sizesBytes;
}

/**
 * How many old versions a file keeps if all are like this one. Undefined unless its chunks make that fewer than `keepVersions`.
 */
export function reducedVersionCount(like: Version, keepVersions: number): number | undefined {
  const sizeBytes = historyBytes(like);
  if (like.extents.length === 0 || fitsHistory(keepVersions, keepVersions * sizeBytes, like)) return undefined;
  let count = 0;
  while (fitsHistory(count + 1, (count + 1) * sizeBytes, like)) count += 1;
  if (count === 0 && fitsAsPrevious([like], like)) count = 1;
  return count < keepVersions ? count : undefined;
}

/** The bytes that a version's extents may take without evicting others from the history. `like` is a version of the same file. */
export function extentsBytesMax(keepVersions: number, like: Version | undefined): number {
  const shareBytes =
    keepVersions <= KEEP_VERSIONS_DEFAULT ? RECENT_BYTES_MAX / (KEEP_VERSIONS_DEFAULT + 1) : HISTORY_BYTES_MAX / keepVersions;
  const otherBytes = like === undefined ? PLAIN_VERSION_BYTES : historyBytes({ ...like, extents: [] });
  // The margin is for attributes that are added later, and for a few extents more than the writer has estimated.
  return Math.max(0, Math.floor(0.98 * shareBytes) - otherBytes);
}
