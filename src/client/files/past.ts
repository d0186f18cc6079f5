/**
 * Files as they were at a time. The time of a version is stamped by its coordinator, and is never earlier than that of the
 * version before (mutations.ts). So the newest version that is not later than the requested time was current then.
 */

import { QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { isMarker, markerOf } from "../../core/base/register-name.ts";
import { FILES_IN_FLIGHT } from "../../core/limits.ts";
import { lastNumber } from "../../core/register/archived.ts";
import {
  type Head,
  Kind,
  type ListEntry,
  type NameEntry,
  type NamePage,
  type Version,
} from "../../core/wire/generated/messages.ts";
import type { DoubtOptions, NamesOptions } from "../objects.ts";
import type { ListOptions } from "../types.ts";
import { refuseIncomplete } from "./incomplete.ts";
import { type ReadPorts, readStrong } from "./read.ts";
import { archivedAt, versionsOf } from "./versions.ts";

export interface VersionAtTime {
  /** Undefined: the file did not exist then, or its version of that time is no longer kept. */
  readonly version: Version | undefined;
  /** The file's history does not reach back to that time. */
  readonly isDropped: boolean;
  /** The version after the one that was found is no longer kept, and may have been current at that time. */
  readonly isUncertain?: true;
}

/** A name that is a file now, or has been one. */
export interface PastFile extends Omit<VersionAtTime, "version"> {
  readonly path: Path;
  /** The file at the requested time. Undefined if it did not exist, or that version is no longer kept. */
  readonly past: ListEntry | undefined;
  /** The file now. Undefined if it is deleted. */
  readonly now: ListEntry | undefined;
  /** Undefined if the file was not written since. `current` may be a tombstone. */
  readonly changed?: { readonly earlier: Version | undefined; readonly current: Version };
}

interface Lister {
  names(prefix: string, options: NamesOptions): Promise<NamePage>;
  list(prefix: string, options: ListOptions): AsyncIterable<ListEntry>;
}

/**
 * The marker of a directory and all names below it, in byte order. They come from one listing of both existing and deleted
 * names, so a concurrent deletion hides none. If the path is or was a file instead of a directory, that file is the last entry.
 * After its last entry, an incomplete listing throws LISTING_INCOMPLETE.
 */
export class PastListing implements AsyncIterable<PastFile> {
  /** Says which names may be missing, or is empty. It is valid once the iteration has ended. */
  incomplete = "";
  readonly #ports: ReadPorts;
  readonly #lister: Lister;
  readonly #directory: Path;
  readonly #atMs: number;
  readonly #allowsIncomplete: boolean;

  constructor(ports: ReadPorts, lister: Lister, directory: Path, atMs: number, allowsIncomplete: boolean) {
    this.#allowsIncomplete = allowsIncomplete;
    this.#ports = ports;
    this.#lister = lister;
    this.#directory = directory;
    this.#atMs = atMs;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<PastFile, undefined> {
    let [wasDirectory, isDirectory] = [false, false];
    for await (const file of this.#below()) {
      wasDirectory ||= file.past !== undefined;
      isDirectory ||= file.now !== undefined;
      yield file;
    }
    if (!(wasDirectory && isDirectory) && this.#directory !== markerOf(this.#directory)) {
      const file = await pastFile(this.#ports, this.#directory, this.#atMs);
      if (file.past !== undefined || file.isDropped ? !wasDirectory : file.now !== undefined && !isDirectory) yield file;
    }
    if (!this.#allowsIncomplete) refuseIncomplete(this.#directory, this);
  }

  async *#below(): AsyncGenerator<PastFile, undefined> {
    // The first page is small, because some callers only ask whether there was anything.
    for (let [after, limit, more] = ["", FILES_IN_FLIGHT, true]; more; limit = 0) {
      const page = await this.#lister.names(markerOf(this.#directory), { after, limit, deleted: true });
      this.incomplete ||= page.incomplete;
      const details = await this.#details(page.entries, after);
      const lookUp = (from: number): Promise<PastFile[]> =>
        Promise.all(page.entries.slice(from, from + FILES_IN_FLIGHT).map((entry) => this.#file(entry, details.get(entry.name))));
      for (let [from, next] = [0, lookUp(0)]; from < page.entries.length; from += FILES_IN_FLIGHT) {
        const files = await next;
        next = lookUp(from + FILES_IN_FLIGHT); // This runs while the caller is busy with the previous files.
        next.catch(() => {}); // A failure is thrown when its turn comes.
        yield* files;
      }
      after = page.entries.at(-1)?.name ?? after;
      more = page.more && page.entries.length > 0;
    }
  }

  /** A page of names lacks the kinds and authors of files. A listing has them, which saves a read for each unchanged file. */
  async #details(names: readonly NameEntry[], after: string): Promise<ReadonlyMap<Path, ListEntry>> {
    const limit = names.filter(({ deleted }) => !deleted).length;
    const details = new Map<Path, ListEntry>();
    const options = { recursive: true, eventual: true, allowIncomplete: true, after, limit };
    for await (const entry of this.#lister.list(this.#directory, options)) details.set(entry.path, entry);
    return details;
  }

  async #file({ name: path, deleted, version, writtenAtMs }: NameEntry, listed: ListEntry | undefined): Promise<PastFile> {
    const isKnown = deleted || (listed?.version === version && listed.writtenAtMs === writtenAtMs);
    if (writtenAtMs > this.#atMs || !isKnown) return await pastFile(this.#ports, path, this.#atMs, { acceptsDoubt: true });
    const now = deleted ? undefined : listed;
    return { path, past: now, isDropped: false, now };
  }
}

/** Reads what one file is now, and what it was at a time. */
export async function pastFile(ports: ReadPorts, path: Path, atMs: number, doubt: DoubtOptions = {}): Promise<PastFile> {
  const head = await headOf(ports, path, doubt);
  const { version: earlier, ...doubts } = await versionIn(ports, path, head, atMs);
  const current = head?.current.version ? head.current : undefined;
  return {
    ...doubts,
    path,
    past: earlier && entryOf(path, earlier),
    now: current === undefined || current.tombstone ? undefined : entryOf(path, current),
    ...(current !== undefined && current.writtenAtMs > atMs && { changed: { earlier, current } }),
  };
}

function entryOf(path: Path, version: Version): ListEntry {
  const { sizeBytes, modifiedAtMs, writtenAtMs, by, checksum, kind } = version;
  const fields = { sizeBytes, modifiedAtMs, writtenAtMs, by, checksum, version: version.version };
  return { path, directory: isMarker(path), link: kind === Kind.LINK, ...fields };
}

export async function versionAtTime(
  ports: ReadPorts,
  path: Path,
  atMs: number,
  doubt: DoubtOptions = {},
): Promise<VersionAtTime> {
  return await versionIn(ports, path, await headOf(ports, path, doubt), atMs);
}

async function headOf(ports: ReadPorts, path: Path, doubt: DoubtOptions): Promise<Head | undefined> {
  return (await readStrong(ports, { ...doubt, path, version: 0, want: "head", budgetMs: ports.holder.budgetMs })).head;
}

async function versionIn(ports: ReadPorts, path: Path, head: Head | undefined, atMs: number): Promise<VersionAtTime> {
  if (head === undefined || head.current.version === 0) return { version: undefined, isDropped: false };
  const inHead = [head.current, ...head.history].find(({ writtenAtMs }) => writtenAtMs <= atMs);
  const found = inHead ?? (await archivedAt(ports, path, head, atMs));
  const hasGap = await hasGapAfter(ports, path, head, found?.version ?? 0);
  if (found === undefined) return { version: undefined, isDropped: hasGap };
  return { version: found.tombstone ? undefined : found, isDropped: false, ...(hasGap && { isUncertain: true }) };
}

/** Whether the version after this number is no longer kept. The earlier parts of one save (P49) do not count. */
async function hasGapAfter(ports: ReadPorts, path: Path, head: Head, number: number): Promise<boolean> {
  const inHead = [head.current, ...head.history].findLast(({ version }) => version > number);
  if (inHead === undefined) return lastNumber(head) > number;
  const ranges = head.older?.archived ?? [];
  const archived = ranges.find((_, at) => at % 2 === 0 && (ranges[at + 1] ?? 0) > number);
  if (archived !== undefined && archived <= number + 1) return false;
  const [next] = archived === undefined ? [inHead] : await versionsOf(ports, path, { below: archived + 1, limit: 1 });
  return next === undefined || next.version <= number || next.version - (next.replaced ?? 0) > number + 1;
}

/** The error for a file that did not exist at a time, or whose version of that time is no longer kept. */
export function missingThen(path: Path, isDropped: boolean): QdfsError {
  const why = isDropped ? "the version of that time is no longer kept" : "no version of that time is known";
  return new QdfsError("NOT_FOUND", `${path}: ${why}`, { path });
}

/** The version of a file that was current then. @throws QdfsError NOT_FOUND: there was none, or it is no longer kept */
export async function versionAt(ports: ReadPorts, path: Path, atMs: number): Promise<Version> {
  const { version, isDropped } = await versionAtTime(ports, path, atMs);
  if (version === undefined) throw missingThen(path, isDropped);
  return version;
}
