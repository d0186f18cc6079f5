/**
 * A listing of the whole store, taken just before the moment that a run saves. It proves two things that dates cannot: that a
 * version with a future date was written before the run, and that a file has since been erased without a trace.
 */
import type { NameEntry } from "../../../core/wire/messages.ts";
import { topDirectoryOf } from "./losses.ts";

/** A file takes 64 bits: a hash of its path, and then its version number, which is capped at this mask. */
const VERSION_MASK = 2n ** 20n - 1n;
const HASH_MASK = 2n ** 64n - 1n - VERSION_MASK;

/** The files of one top-level directory. */
export class Census {
  fileCount = 0;
  /** The latest date of any file or deletion. */
  latestMs = 0;
  #files = new BigUint64Array(16);
  /** The version numbers that exceed the mask. Each of these files has been written a million times, so they are few. */
  readonly #highVersions = new Map<string, number>();

  /** Returns the census of each top-level directory. */
  static async take(pages: AsyncIterable<readonly NameEntry[]>): Promise<ReadonlyMap<string, Census>> {
    const directories = new Map<string, Census>();
    for await (const page of pages) {
      for (const entry of page) {
        const directory = topDirectoryOf(entry.name);
        const census = directories.get(directory) ?? new Census();
        directories.set(directory, census);
        census.#add(entry);
      }
    }
    for (const census of directories.values()) census.#files = census.#files.slice(0, census.fileCount).sort();
    return directories;
  }

  #add({ name, version, deleted, writtenAtMs }: NameEntry): void {
    this.latestMs = Math.max(this.latestMs, writtenAtMs);
    if (deleted) return;
    if (version > VERSION_MASK) this.#highVersions.set(name, version);
    if (this.fileCount === this.#files.length) {
      const grown = new BigUint64Array(2 * this.fileCount);
      grown.set(this.#files);
      this.#files = grown;
    }
    this.#files[this.fileCount++] = hashOf(name) | (version < VERSION_MASK ? BigInt(version) : VERSION_MASK);
  }

  /** The number of the file's version, or 0 if the file did not exist. */
  versionOf(path: string): number {
    const hash = hashOf(path);
    let [from, to] = [0, this.fileCount];
    while (from < to) {
      const middle = (from + to) >>> 1;
      if ((this.#files[middle] ?? 0n) < hash) from = middle + 1;
      else to = middle;
    }
    const found = this.#files[from] ?? 0n;
    return (found & HASH_MASK) === hash ? (this.#highVersions.get(path) ?? Number(found & VERSION_MASK)) : 0;
  }
}

function hashOf(path: string): bigint {
  return Bun.hash.wyhash(path) & HASH_MASK;
}
