/**
 * Files as they were at a time. The time of a version is stamped by its coordinator, and is never earlier than that of the
 * version before (mutations.ts). So the newest version that is not later than the requested time was current then.
 */
import { QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { isMarker } from "../../core/base/register-name.ts";
import { compareUtf8 } from "../../core/base/utf8-order.ts";
import { FILES_IN_FLIGHT, OPERATION_BUDGET_MS } from "../../core/limits.ts";
import { isArchived } from "../../core/register/archived.ts";
import { Kind, type ListEntry, type Version } from "../../core/wire/messages.ts";
import type { Listing } from "./listing.ts";
import { type ReadPorts, readStrong } from "./read.ts";
import { archivedAt } from "./versions.ts";

/** A file that exists now, or existed at the requested time. */
export interface PastFile {
  readonly path: Path;
  /** The file at the requested time. Undefined if it did not exist, or that version is no longer kept. */
  readonly past: ListEntry | undefined;
  readonly isDropped: boolean;
  /** The file now. Undefined if it is deleted. */
  readonly now: ListEntry | undefined;
}

interface Known {
  readonly entry: ListEntry;
  readonly deleted: boolean;
}

/** All files of both listings, in byte order. Only those that have changed since are looked up, many at a time. */
export async function* pastFiles(ports: ReadPorts, live: Listing, trash: Listing, atMs: number): AsyncGenerator<PastFile> {
  const batch: Known[] = [];
  const lookUp = () => Promise.all(batch.splice(0).map((known) => pastFile(ports, known, atMs)));
  let before = lookUp();
  for await (const known of merged(live, trash)) {
    batch.push(known);
    if (batch.length < FILES_IN_FLIGHT) continue;
    const next = lookUp(); // while the caller is busy with the previous files
    next.catch(() => {}); // thrown when its turn comes
    yield* await before;
    before = next;
  }
  yield* await before;
  yield* await lookUp();
}

async function* merged(live: Listing, trash: Listing): AsyncGenerator<Known> {
  const deleted = trash[Symbol.asyncIterator]();
  let next = await deleted.next();
  for await (const entry of live) {
    for (; !next.done && compareUtf8(next.value.path, entry.path) < 0; next = await deleted.next())
      yield { entry: next.value, deleted: true };
    // A file that was deleted between the two listings is in both.
    if (!next.done && next.value.path === entry.path) next = await deleted.next();
    yield { entry, deleted: false };
  }
  for (; !next.done; next = await deleted.next()) yield { entry: next.value, deleted: true };
}

async function pastFile(ports: ReadPorts, { entry, deleted }: Known, atMs: number): Promise<PastFile> {
  const { path } = entry;
  const now = deleted ? undefined : entry;
  if (entry.writtenAtMs <= atMs) return { path, past: now, isDropped: false, now };
  const { version, isDropped } = await versionAtTime(ports, path, atMs);
  return { path, past: version === undefined ? undefined : entryOf(path, version), isDropped, now };
}

function entryOf(path: Path, version: Version): ListEntry {
  const { sizeBytes, modifiedAtMs, writtenAtMs, by, checksum, kind } = version;
  const fields = { sizeBytes, modifiedAtMs, writtenAtMs, by, checksum, version: version.version };
  return { path, directory: isMarker(path), link: kind === Kind.LINK, ...fields };
}

export interface VersionAtTime {
  /** Undefined: the file did not exist then, or its version of that time is no longer kept. */
  readonly version: Version | undefined;
  readonly isDropped: boolean;
}

export async function versionAtTime(ports: ReadPorts, path: Path, atMs: number): Promise<VersionAtTime> {
  const { head } = await readStrong(ports, { path, version: 0, want: "head", budgetMs: OPERATION_BUDGET_MS });
  const versions = head === undefined || head.current.version === 0 ? [] : [head.current, ...head.history];
  const inHead = versions.find(({ writtenAtMs }) => writtenAtMs <= atMs);
  const found = inHead ?? (head && (await archivedAt(ports, path, head, atMs)));
  const { version: oldest = 0, replaced = 0 } = versions.at(-1) ?? {};
  const isDropped = found === undefined && oldest - replaced > 1 && !(head && isArchived(head, 1));
  return { version: found === undefined || found.tombstone ? undefined : found, isDropped };
}

/** The version of a file that was current then. @throws QdfsError NOT_FOUND: there was none, or it is no longer kept */
export async function versionAt(ports: ReadPorts, path: Path, atMs: number): Promise<Version> {
  const { version, isDropped } = await versionAtTime(ports, path, atMs);
  if (version !== undefined) return version;
  const why = isDropped ? "the version of that time is no longer kept" : "it did not exist at that time";
  throw new QdfsError("NOT_FOUND", `${path}: ${why}`, { path });
}
