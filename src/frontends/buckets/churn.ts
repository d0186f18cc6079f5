/**
 * Tells churn from a mass deletion. Both leave much old data, but what one accident has deleted or overwritten was all there at
 * the same moment, however long the accident took. A program that keeps replacing its data had only a small part of it at any
 * moment. The answer is estimated from a sample of files, and is "no churn" when in doubt.
 */

import type { Client } from "../../client/client.ts";
import { sumBy } from "../../core/base/arithmetic.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { codeOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import type { ListEntry, Version } from "../../core/wire/generated/messages.ts";
import { oldBytesOf } from "./old-data.ts";
import { usageOf } from "./usage.ts";

/** Data counts as churn if it was replaced at least this many times over. */
export const TURNOVERS_MIN = 3;
const LISTED_MAX = 10_000;
const SAMPLES = 48;
const FILES_AT_ONCE = 8;
/** The share of the old data that a piece of evidence must cover. */
const COVERED_SHARE = 0.75;
/** Deletions are steady if no quarter of their period has more than this share of the bytes. */
const QUARTER_SHARE_MAX = 0.4;

interface Lifetime {
  readonly fromMs: number;
  readonly untilMs: number;
  readonly sizeBytes: number;
  /** Copies of a version have the same value: its chunks, or the checksum of a file that has none. */
  readonly content: string;
}

export async function hasChurn(client: Client, path: Path, listedMax: number = LISTED_MAX): Promise<boolean> {
  const lifetimes = [
    ...(await sampleOf(client, client.trash(path), listedMax, ({ moved }) => !moved)),
    ...(await sampleOf(client, client.list(path, { recursive: true }), listedMax, ({ version }) => version > 1)),
  ];
  const seenBytes = sumBy(lifetimes, ({ sizeBytes }) => sizeBytes);
  if (seenBytes === 0 || peakBytes(lifetimes) * TURNOVERS_MIN > seenBytes) return false;
  const { reply, sizes } = await usageOf(client, path);
  const neededBytes = COVERED_SHARE * oldBytesOf(sizes);
  if (seenBytes >= neededBytes) return true;
  // The listings have shown only the beginning of a large bucket, so its totals must confirm the sample.
  const oldVersions = reply.reclaimable?.find(({ why }) => why === "old-versions")?.count ?? 0;
  const replacedBytes = oldVersions >= TURNOVERS_MIN * reply.files ? sizes.oldVersionBytes : 0;
  if (replacedBytes >= neededBytes) return true;
  const sinceMs = lifetimes.reduce((first, { untilMs }) => Math.min(first, untilMs), client.timeMs());
  return replacedBytes + sizes.trashBytes >= neededBytes && (await deletesSteadily(client, path, sinceMs));
}

/** Picks files in proportion to their sizes. Each is scaled up to stand for the files that were skipped. */
async function sampleOf(
  client: Client,
  listing: AsyncIterable<ListEntry>,
  listedMax: number,
  hasOldData: (entry: ListEntry) => boolean,
): Promise<readonly Lifetime[]> {
  const files: (ListEntry & { weight: number })[] = [];
  let listed = 0;
  for await (const entry of listing) {
    if (!entry.directory && hasOldData(entry)) files.push({ ...entry, weight: entry.sizeBytes + 1 });
    if (++listed === listedMax) break;
  }
  const step = sumBy(files, ({ weight }) => weight) / SAMPLES;
  let position = step / 2;
  const picked = files.filter(({ weight }) => {
    const before = Math.floor(position / step);
    position += weight;
    return Math.floor(position / step) > before;
  });
  const found: Lifetime[] = [];
  const byTime = files.toSorted((a, b) => a.writtenAtMs - b.writtenAtMs);
  await forEachConcurrently(picked, FILES_AT_ONCE, async ({ path, weight, sizeBytes, checksum }) => {
    const own = await lifetimesAt(client, path);
    const alike = byTime.filter((other) => other.sizeBytes === sizeBytes && other.checksum === checksum && other.path !== path);
    const known = [...own];
    for (const other of new Set([...alike.slice(0, 1), ...alike.slice(-1)]))
      known.push(...(await lifetimesAt(client, other.path)));
    found.push(...own.map((one) => ({ ...withCopies(one, known), sizeBytes: one.sizeBytes * Math.max(1, step / weight) })));
  });
  return found;
}

/** A rename over S3 and a restore both make a copy. They replace no data, so content lasts from its first copy to its last. */
function withCopies(lifetime: Lifetime, known: readonly Lifetime[]): Lifetime {
  const copies = known.filter(({ content }) => content === lifetime.content);
  const fromMs = Math.min(...copies.map((copy) => copy.fromMs));
  return { ...lifetime, fromMs, untilMs: Math.max(...copies.map((copy) => copy.untilMs)) };
}

async function lifetimesAt(client: Client, path: Path): Promise<readonly Lifetime[]> {
  try {
    return lifetimesOf(await client.versions(path));
  } catch (error) {
    if (codeOf(error) !== "NOT_FOUND") throw error;
    return [];
  }
}

/** A deletion takes a file with all its versions, so these last until the deletion. Others last until they were replaced. */
function lifetimesOf(versions: readonly Version[]): readonly Lifetime[] {
  const found: Lifetime[] = [];
  let deletedMs: number | undefined;
  let replacedMs: number | undefined;
  for (const { tombstone, writtenAtMs, sizeBytes, extents, checksum } of versions.toSorted((a, b) => b.version - a.version)) {
    const untilMs = deletedMs ?? replacedMs;
    const content = extents.map(({ upload }) => upload).join() || checksum;
    if (tombstone) deletedMs = writtenAtMs;
    else if (untilMs !== undefined) found.push({ fromMs: writtenAtMs, untilMs, sizeBytes, content });
    replacedMs = writtenAtMs;
  }
  return found;
}

/** The most bytes that were there at one moment. */
function peakBytes(lifetimes: readonly Lifetime[]): number {
  const changes = lifetimes.flatMap(({ fromMs, untilMs, sizeBytes }) => [
    { atMs: fromMs, bytes: sizeBytes },
    { atMs: Math.max(untilMs, fromMs + 1), bytes: -sizeBytes },
  ]);
  let [sum, peak] = [0, 0];
  for (const { bytes } of changes.toSorted((a, b) => a.atMs - b.atMs || a.bytes - b.bytes)) {
    sum += bytes;
    peak = Math.max(peak, sum);
  }
  return peak;
}

async function deletesSteadily(client: Client, path: Path, sinceMs: number): Promise<boolean> {
  const quarterMs = Math.max(4, (client.timeMs() - sinceMs) / 4);
  // The SuperNode scans the trash for each time that is new to it. Rounded times repeat, and are answered from its cache.
  const gridMs = 2 ** Math.floor(Math.log2(quarterMs / 4));
  const ends = [1, 2, 3].map((count) => gridMs * Math.round((sinceMs + count * quarterMs) / gridMs));
  let [beforeBytes, mostBytes] = [0, 0];
  for (const versionedSinceMs of [...ends, Number.MAX_SAFE_INTEGER]) {
    const { earlierTrashBytes = 0 } = await client.usage(path, { reclaimable: true, versionedSinceMs });
    mostBytes = Math.max(mostBytes, earlierTrashBytes - beforeBytes);
    beforeBytes = earlierTrashBytes;
  }
  return mostBytes < QUARTER_SHARE_MAX * beforeBytes;
}
