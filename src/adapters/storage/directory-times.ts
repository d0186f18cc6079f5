/**
 * Works out when the entries of each directory last changed, which a mount shows as the directory's mtime. Both catalogue stores
 * share this code.
 *
 * A directory changes when a name in it appears, disappears, or stands for another file. New content of a file does not change
 * it, and neither does anything deeper in the tree. The times are those that the DataNodes wrote on the versions.
 */
import type { Path } from "../../core/base/ids.ts";
import { isInternalName, isMarker } from "../../core/base/register-name.ts";
import { US_PER_MS } from "../../core/limits.ts";
import type { CatalogueFile, ErasedFile, ListedFile } from "../../core/supernode-ports.ts";

/** A damaged head can have any time. This limit, in the year 2223, keeps microseconds within the safe integers. */
const TIME_MS_MAX = 8e12;

/** Collects the changes of one transaction. Directories are named by their markers. */
export class DirectoryChanges {
  /** For each directory, the time of the latest change of its own entries. */
  readonly #entries = new Map<Path, number>();
  /** For each directory, the time of the latest such change at any depth. */
  readonly #below = new Map<Path, number>();

  /** Notes that `file` replaces `before` in the catalogue. */
  listed(before: CatalogueFile | undefined, file: ListedFile): void {
    const atMs = entryChangeMs(before, file);
    if (atMs !== undefined) this.#note(file.path, atMs, file.tombstone);
  }

  /** Notes that an entry is erased. That only changes its directory if the catalogue has not seen the deletion. */
  erased(before: CatalogueFile, { atMs = before.writtenAtMs }: ErasedFile): void {
    if (!before.tombstone) this.#note(before.path, atMs, true);
  }

  /** Notes that a directory has got its first name, or has lost its last one. */
  appearedOrVanished(directory: Path): void {
    const atMs = this.#below.get(directory);
    if (atMs !== undefined && directory !== "/") raise(this.#entries, parentOf(directory), atMs);
  }

  /** The directories that may have appeared or vanished. */
  get affected(): Iterable<Path> {
    return this.#below.keys();
  }

  /**
   * The new time of each changed directory, in microseconds. Change logs are read in any order, so a change may be older than the
   * stored time. The time then still goes up by one microsecond, because programs only compare it with the one that they saw.
   */
  times(storedUs: (directory: Path) => number): readonly (readonly [directory: Path, atUs: number])[] {
    return [...this.#entries].map(([directory, atMs]) => [
      directory,
      Math.max(storedUs(directory) + 1, Math.min(atMs, TIME_MS_MAX) * US_PER_MS),
    ]);
  }

  #note(name: Path, atMs: number, isRemoved: boolean): void {
    if (isInternalName(name)) return;
    // A new marker may belong to a directory that existed without one.
    if (!isMarker(name) || isRemoved) raise(this.#entries, parentOf(name), atMs);
    for (let end = name.indexOf("/"); end !== -1; end = name.indexOf("/", end + 1))
      raise(this.#below, name.slice(0, end + 1), atMs);
  }
}

/** When the name was created, removed or given to another file. Undefined: none of that has happened since `before`. */
function entryChangeMs(before: CatalogueFile | undefined, file: ListedFile): number | undefined {
  if (file.tombstone) return before?.tombstone && before.version === file.version ? undefined : file.writtenAtMs;
  if (before === undefined || before.tombstone) return (file.replacing ?? file.kept?.at(-1) ?? file).writtenAtMs;
  return file.replacing !== undefined && file.replacing.version > before.version ? file.replacing.writtenAtMs : undefined;
}

function parentOf(name: Path): Path {
  return name.slice(0, name.lastIndexOf("/", name.length - 2) + 1);
}

function raise(times: Map<Path, number>, directory: Path, atMs: number): void {
  times.set(directory, Math.max(atMs, times.get(directory) ?? atMs));
}
