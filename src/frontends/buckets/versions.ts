/**
 * Versioning of buckets, and the ids by which S3 clients know versions. A version that was written while versioning was on has
 * an id of its own. Of the others, S3 clients see only the newest one, as "null". qdfs keeps the rest for a while.
 */

import type { Client } from "../../client/client.ts";
import type { DoubtOptions, NamesOptions, VersionId } from "../../client/objects.ts";
import type { FileVersion, VersionsOptions } from "../../client/types.ts";
import { codeOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { isKept, type Periods } from "../../core/cluster/retention/versioning.ts";
import { CLOCK_AGREEMENT_MS } from "../../core/limits.ts";
import { COVERING_VERSIONS_MAX, type DeletedFile, deletedBeforeMove } from "../../core/register/deleted-file.ts";
import type { TimeSpan, Version } from "../../core/wire/generated/messages.ts";
import { moveOf } from "../../core/wire/rename-record.ts";

export const NULL = "null";

/** Undefined: versioning was never on. */
export function statusOf(periods: Periods): "Enabled" | "Suspended" | undefined {
  const last = periods.at(-1);
  if (last === undefined) return undefined;
  return last.toMs === undefined ? "Enabled" : "Suspended";
}

/**
 * The periods after versioning was turned on or off. No version that was kept loses that status. `ahead`: the future dates that
 * versions may have, because the clock has stepped back (P59).
 */
export function switched(periods: Periods, isOn: boolean, nowMs: number, ahead: readonly TimeSpan[] = []): Periods {
  if (isOn) {
    // A period that begins in the future is left from a clock that was ahead. The new period covers it.
    const begun = periods.filter(({ fromMs }) => fromMs <= nowMs + CLOCK_AGREEMENT_MS);
    if (statusOf(begun) === "Enabled") return periods;
    return [...begun, { fromMs: Math.max(nowMs, begun.at(-1)?.toMs ?? 0) }];
  }
  const last = periods.at(-1);
  // S3 suspends versioning even in a bucket that never had it.
  if (last === undefined) return [{ fromMs: nowMs, toMs: nowMs }];
  if (last.toMs !== undefined) return periods;
  const endMs = Math.max(nowMs, last.fromMs + 1);
  const later = ahead.filter(({ toMs }) => toMs > endMs).map(({ fromMs, toMs }) => ({ fromMs: Math.max(fromMs, endMs), toMs }));
  return [...periods.slice(0, -1), { fromMs: last.fromMs, toMs: endMs }, ...later];
}

export function idOf(periods: Periods, version: FileVersion): string {
  return isKept(periods, version.writtenAtMs) ? ownId(storedId(version)) : NULL;
}

/** The id by which the store knows a version. */
export function storedId({ version, operation }: FileVersion): VersionId {
  return { version, random: operation.random };
}

export function ownId({ version, random }: VersionId): string {
  return `${version}-${random}`;
}

/** Whether versioning had ever been on by then. Before that, a deletion leaves no delete marker, and hides all versions. */
export function hasBegun(periods: Periods, atMs: number): boolean {
  return atMs >= (periods[0]?.fromMs ?? Number.POSITIVE_INFINITY);
}

/** The options for listing delete markers, too. The listing may still have a few files that were deleted before versioning. */
export function withDeleteMarkers(periods: Periods): Pick<NamesOptions, "deleted" | "deletedSinceMs"> {
  return { deleted: true, deletedSinceMs: Math.max(0, Math.floor(periods[0]?.fromMs ?? 0)) };
}

/** How many versions are read at a time. Most objects have few. */
const PAGE_MIN = 10;
const PAGE_MAX = 1_000;

export interface WithClient extends DoubtOptions {
  readonly client: Client;
}

/** For the heads that a listing reads. One object in doubt must not fail the whole listing (P73). */
export function forListing({ client }: WithClient): WithClient {
  return { client, acceptsDoubt: true };
}

/** The stored versions, newest first, with deletions. */
export async function keptVersions(
  { client, acceptsDoubt }: WithClient,
  path: Path,
  options: VersionsOptions,
): Promise<readonly Version[]> {
  try {
    return await client.versions(path, { ...options, acceptsDoubt });
  } catch (error) {
    if (codeOf(error) === "NOT_FOUND") return [];
    throw error;
  }
}

/** The newest versions. If an earlier attempt of a request has made one, it is among them. */
export async function recentVersions(store: WithClient, path: Path): Promise<readonly Version[]> {
  return await keptVersions(store, path, { limit: PAGE_MIN });
}

/** Undefined if the file does not exist or is deleted. */
export async function currentVersion(store: WithClient, path: Path): Promise<FileVersion | undefined> {
  const [current] = await keptVersions(store, path, { limit: 1 });
  return current?.tombstone ? undefined : current;
}

/** Whether a newer version or a deletion had taken this version's place by then. */
export async function isSupersededAt({ client }: WithClient, path: Path, version: FileVersion, atMs: number): Promise<boolean> {
  if (version.writtenAtMs > atMs) return false;
  const [current] = await keptVersions({ client }, path, { limit: 1 });
  // This bisects the numbers, because the times of a file's versions never go back.
  for (let [from, to] = [version.version + 1, current?.version ?? 0]; from <= to;) {
    const middle = Math.floor((from + to) / 2);
    const [found] = await keptVersions({ client }, path, { below: middle + 1, limit: 1 });
    if (found === undefined || found.version < from) from = middle + 1;
    else if (found.writtenAtMs <= atMs) return true;
    else to = found.version - 1;
  }
  return false;
}

/** The newest stored version that is not a deletion. */
export async function lastContent(store: WithClient, path: Path): Promise<Version | undefined> {
  for await (const version of storedVersions(store, path)) if (!version.tombstone) return version;
  return undefined;
}

/** The deleted file that a name keeps from before a later file was moved away from it, if there is one. */
export async function earlierDeleted(
  store: WithClient,
  path: Path,
  recent: readonly Version[],
): Promise<DeletedFile | undefined> {
  // Most names have had no move, and their older versions need not be read.
  if (!recent.some(moveOf)) return undefined;
  return deletedBeforeMove(recent.length < PAGE_MIN ? recent : await keptVersions(store, path, { limit: COVERING_VERSIONS_MAX }));
}

/** What a restore from the trash brings back: the last version of the deleted file, or else of the moved one. */
export async function deletedContent(store: WithClient, path: Path): Promise<Version | undefined> {
  const recent = await recentVersions(store, path);
  return (
    (await earlierDeleted(store, path, recent))?.content ??
    recent.find(({ tombstone }) => !tombstone) ??
    (await lastContent(store, path))
  );
}

/** All stored versions, newest first, with deletions. `below`: only those with a lower number. */
export async function* storedVersions(store: WithClient, path: Path, below?: number): AsyncGenerator<Version, undefined> {
  let from = below;
  for (let limit = PAGE_MIN; ; limit = Math.min(10 * limit, PAGE_MAX)) {
    const page = await keptVersions(store, path, { below: from, limit });
    yield* page;
    if (page.length < limit) return;
    from = page.at(-1)?.version;
  }
}
