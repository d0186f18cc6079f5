/**
 * A listing of the whole store, taken just before the moment that a run saves. It proves two things that dates cannot: that a
 * version with a future date was written before the run, and that a file has since been erased without a trace. It also
 * recognises the content of an erased file under another name.
 */
import { countWhile } from "../../../core/base/count-while.ts";
import type { NameEntry } from "../../../core/wire/generated/messages.ts";
import { topDirectoryOf } from "./losses.ts";

/** A file takes 64 bits: a hash of its path, and then its version number, which is capped at this mask. */
const VERSION_MASK = 2n ** 20n - 1n;
const HASH_MASK = 2n ** 64n - 1n - VERSION_MASK;

type Content = Pick<NameEntry, "sizeBytes" | "checksum">;

const [UNLISTED, LISTED, ERASED] = [0, 1, 2];

/** The files of one top-level directory. */
export class Census {
  fileCount = 0;
  /** The latest date of any file or deletion. */
  latestMs = 0;
  #files = new BigUint64Array(16);
  /** The fingerprint and the state of each file, in the order of `#files`. */
  #contents = new Uint32Array(16);
  #states = new Uint8Array();
  /** The sorted fingerprints of the files that earlier passes have found erased. */
  #erased = new Uint32Array();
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
    for (const census of directories.values()) census.#sort();
    return directories;
  }

  #add(entry: NameEntry): void {
    const { name, version, deleted, writtenAtMs } = entry;
    this.latestMs = Math.max(this.latestMs, writtenAtMs);
    if (deleted) return;
    if (version > VERSION_MASK) this.#highVersions.set(name, version);
    if (this.fileCount === this.#files.length) {
      const grown = new BigUint64Array(2 * this.fileCount);
      grown.set(this.#files);
      this.#files = grown;
      this.#contents = new Uint32Array(this.#contents.buffer.transfer(2 * this.#contents.byteLength));
    }
    this.#contents[this.fileCount] = fingerprintOf(entry);
    this.#files[this.fileCount++] = hashOf(name) | (version < VERSION_MASK ? BigInt(version) : VERSION_MASK);
  }

  #sort(): void {
    const sorted = this.#files.slice(0, this.fileCount).sort();
    const contents = new Uint32Array(this.fileCount);
    for (let at = 0; at < this.fileCount; at++) {
      const file = this.#files[at] ?? 0n;
      contents[countWhile(sorted, (other) => other < file)] = this.#contents[at] ?? 0;
    }
    [this.#files, this.#contents, this.#states] = [sorted, contents, new Uint8Array(this.fileCount)];
  }

  /** Notes that this pass has listed the name. Returns the number of the file's version, or 0 if the file did not exist. */
  visit(path: string): number {
    const at = this.#indexOf(path);
    if (at === undefined) return 0;
    if (this.#states[at] === UNLISTED) this.#states[at] = LISTED;
    return this.#highVersions.get(path) ?? Number((this.#files[at] ?? 0n) & VERSION_MASK);
  }

  noteErased(path: string): void {
    const at = this.#indexOf(path);
    if (at !== undefined) this.#states[at] = ERASED;
  }

  /** The files that the pass has not listed are erased, too. Returns how many are erased in all. */
  endPass(): number {
    this.#states = this.#states.map((state) => (state === LISTED ? UNLISTED : ERASED));
    this.#erased = this.#contents.filter((_, at) => this.#states[at] === ERASED).sort();
    return this.#erased.length;
  }

  /** Whether an erased file had this content. Empty files are all alike, so they match nothing. */
  hasErased(content: Content): boolean {
    const fingerprint = fingerprintOf(content);
    return content.sizeBytes > 0 && this.#erased[countWhile(this.#erased, (other) => other < fingerprint)] === fingerprint;
  }

  #indexOf(path: string): number | undefined {
    const hash = hashOf(path);
    const at = countWhile(this.#files, (file) => file < hash);
    return ((this.#files[at] ?? 0n) & HASH_MASK) === hash ? at : undefined;
  }
}

function fingerprintOf({ sizeBytes, checksum }: Content): number {
  return Bun.hash.xxHash32(`${sizeBytes} ${checksum}`);
}

function hashOf(path: string): bigint {
  return Bun.hash.wyhash(path) & HASH_MASK;
}
