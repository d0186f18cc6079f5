/**
 * Files and directories in memory. Each has two states: what programs see, and what is on stable storage. Only a flush makes them
 * equal. An fsync or fdatasync of a file saves its bytes and size, and an fsync of a directory saves the names in it. POSIX
 * promises no more; real file systems often keep more.
 */
import type { Random } from "../../src/core/ports.ts";

export const PAGE_BYTES = 4096;
/** A disk writes a whole sector or nothing of it. Of a page it may write only some sectors. */
const SECTOR_BYTES = 512;

export type Entry = StoredFile | Directory;

let numbers = 0;

abstract class Stored {
  /** The inode number. The first entry gets 1, and must be the root. */
  readonly number = ++numbers;
  /** From the root. It changes whenever the entry gets a new name. */
  path = "";
  mode: number;
  modifiedMs = Date.now();

  constructor(mode: number) {
    this.mode = mode;
  }
}

export class StoredFile extends Stored {
  sizeBytes = 0;
  readonly #pages = new Map<number, Uint8Array>();
  #safeSizeBytes = 0;
  /** The pages on stable storage. They are never changed in place: a write copies the page first. */
  readonly #safe = new Map<number, Uint8Array>();
  readonly #unflushed = new Set<number>();

  /** Fills `into`, with zeros where nothing was written. @returns how many bytes were read */
  read(into: Uint8Array, offset: number): number {
    const length = Math.max(0, Math.min(into.length, this.sizeBytes - offset));
    for (let done = 0; done < length;) {
      const [page, from] = [Math.floor((offset + done) / PAGE_BYTES), (offset + done) % PAGE_BYTES];
      const count = Math.min(PAGE_BYTES - from, length - done);
      const bytes = this.#pages.get(page);
      if (bytes === undefined) into.fill(0, done, done + count);
      else into.set(bytes.subarray(from, from + count), done);
      done += count;
    }
    return length;
  }

  write(bytes: Uint8Array, offset: number): void {
    for (let done = 0; done < bytes.length;) {
      const [page, from] = [Math.floor((offset + done) / PAGE_BYTES), (offset + done) % PAGE_BYTES];
      const piece = bytes.subarray(done, done + PAGE_BYTES - from);
      this.#writable(page).set(piece, from);
      done += piece.length;
    }
    this.sizeBytes = Math.max(this.sizeBytes, offset + bytes.length);
    this.modifiedMs = Date.now();
  }

  resize(sizeBytes: number): void {
    for (const page of this.#pages.keys()) {
      if (page * PAGE_BYTES < sizeBytes) continue;
      this.#pages.delete(page);
      this.#unflushed.add(page);
    }
    const last = Math.floor(sizeBytes / PAGE_BYTES);
    if (sizeBytes < this.sizeBytes && this.#pages.has(last)) this.#writable(last).fill(0, sizeBytes % PAGE_BYTES);
    this.sizeBytes = sizeBytes;
  }

  flush(): void {
    for (const page of this.#unflushed) {
      const bytes = this.#pages.get(page);
      if (bytes === undefined) this.#safe.delete(page);
      else this.#safe.set(page, bytes);
    }
    this.#unflushed.clear();
    this.#safeSizeBytes = this.sizeBytes;
  }

  /** Like Linux after an error: the pages count as written, so a second flush succeeds without saving them. */
  failToFlush(): void {
    this.#unflushed.clear();
  }

  /** What a power loss leaves: everything that was flushed and, with `luck`, a random part of the rest. */
  afterPowerLoss(luck: Random | undefined): StoredFile {
    const left = new StoredFile(this.mode);
    left.path = this.path;
    left.sizeBytes = luck !== undefined && luck.unit() < 0.5 ? this.sizeBytes : this.#safeSizeBytes;
    for (const [page, bytes] of this.#safe) left.#pages.set(page, bytes);
    if (luck !== undefined)
      for (const page of this.#unflushed) if (luck.unit() < 0.5) left.#keep(page, this.#pages.get(page), luck);
    for (const page of left.#pages.keys()) if (page * PAGE_BYTES >= left.sizeBytes) left.#pages.delete(page);
    for (const [page, bytes] of left.#pages) left.#safe.set(page, bytes);
    left.#safeSizeBytes = left.sizeBytes;
    return left;
  }

  /** Keeps an unflushed page that reached the disk. One in eight reached it only in part. */
  #keep(page: number, bytes: Uint8Array | undefined, luck: Random): void {
    if (bytes === undefined) return;
    const written = luck.unit() < 1 / 8 ? SECTOR_BYTES * Math.floor((luck.unit() * PAGE_BYTES) / SECTOR_BYTES) : PAGE_BYTES;
    const mixed = copyOf(this.#pages.get(page));
    mixed.set(bytes.subarray(0, written));
    this.#pages.set(page, mixed);
  }

  #writable(page: number): Uint8Array {
    const there = this.#pages.get(page);
    if (there !== undefined && this.#unflushed.has(page)) return there;
    const fresh = copyOf(there);
    this.#pages.set(page, fresh);
    this.#unflushed.add(page);
    return fresh;
  }
}

function copyOf(page: Uint8Array | undefined): Uint8Array {
  return page === undefined ? new Uint8Array(PAGE_BYTES) : page.slice();
}

export class Directory extends Stored {
  readonly #names = new Map<string, Entry>();
  #safe: ReadonlyMap<string, Entry> = new Map();

  get names(): ReadonlyMap<string, Entry> {
    return this.#names;
  }

  set(name: string, entry: Entry): void {
    this.#names.set(name, entry);
    entry.path = this.path === "" ? name : `${this.path}/${name}`;
    this.modifiedMs = Date.now();
  }

  delete(name: string): void {
    this.#names.delete(name);
    this.modifiedMs = Date.now();
  }

  flush(): void {
    this.#safe = new Map(this.#names);
  }

  /** The names stay unflushed, and a later flush saves them, because the journal still holds them. */
  failToFlush(): void {}

  /** As for a file. A directory keeps all names that were not flushed, or none of them. */
  afterPowerLoss(luck: Random | undefined): Directory {
    const left = new Directory(this.mode);
    left.path = this.path;
    const names = luck !== undefined && luck.unit() < 0.5 ? this.#names : this.#safe;
    for (const [name, entry] of names) left.set(name, entry.afterPowerLoss(luck));
    left.flush();
    return left;
  }
}
