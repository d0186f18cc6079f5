/**
 * Overwrites the unused bytes of a closed, unencrypted database with zeros, so that no deleted row can be read from its file
 * (www.sqlite.org/fileformat2.html). This needs no free space. It changes no byte that SQLite reads, so it may be interrupted.
 *
 * `PRAGMA secure_delete` would write every deleted row a second time. It also misses the old places of rows that SQLite has moved
 * within their page, and whatever was deleted before it was turned on.
 */
import { closeSync, existsSync, fdatasyncSync, openSync, readSync, rmSync, writeFileSync, writeSync } from "node:fs";
import { dirname } from "node:path";
import { assert } from "../../../core/base/errors.ts";
import { MIB } from "../../../core/limits.ts";
import { fileFailure, systemCode } from "../files/file-failure.ts";
import { requireClaim } from "../files/held-claims.ts";
import { withReadOnly } from "./read-only.ts";
import { damaged, inspectDatabase, storageFailure } from "./sqlite.ts";

/** A wipe reads the whole database, and a stopping server has only about ten seconds. */
export const WIPE_BYTES_MAX = 1024 * MIB;

const FILE_HEADER = { bytes: 100, firstTrunkOffset: 32 } as const;
const PAGE_HEADER_BYTES = { leaf: 8, internal: 12 } as const;
/** An overflow page begins with the number of the next one. A free block begins with the next one's offset, and its size. */
const LINK_BYTES = 4;
const TRUNK_HEADER_BYTES = 8;

type UsedPage = [number: number, kind: "leaf" | "internal" | "overflow", payloadBytes: number];

/** This file exists while a wipe is due, so that a crash does not cancel it. */
const noteOf = (path: string): string => `${path}-purged`;

export function isWipeNoted(path: string): boolean {
  return existsSync(noteOf(path));
}

/** A disk without room for the note only makes the wipe depend on a regular stop of this process. */
export function noteWipe(path: string): void {
  try {
    if (!isWipeNoted(path)) writeFileSync(noteOf(path), "");
  } catch (error) {
    if (systemCode(error) === "") throw error;
  }
}

export function forgetWipe(path: string): void {
  rmSync(noteOf(path), { force: true });
}

/** @throws QdfsError DATA_DIR_UNUSABLE, STORAGE_FULL. A damaged database is not changed. */
export function wipeDatabase(path: string): void {
  assert(!existsSync(`${path}-wal`), "the file has all pages of the database");
  try {
    // This proves that no page and no byte in a page is both used and free.
    inspectDatabase(path, true);
    const { pageBytes, pages } = withReadOnly(path, undefined, (connection) => ({
      pageBytes: Number(connection.pragma("page_size", { simple: true })),
      pages: connection.prepare("SELECT pageno, pagetype, payload FROM dbstat WHERE unused > 0").raw().all() as UsedPage[],
    }));
    using file = new PageWiper(path, pageBytes);
    for (const page of pages.sort(([a], [b]) => a - b)) file.wipeUsedPage(page);
    file.wipeFreePages();
    file.flush();
    forgetWipe(path);
  } catch (error) {
    throw fileFailure(storageFailure(error, path), path);
  }
}

class PageWiper implements Disposable {
  readonly #path: string;
  readonly #file: number;
  readonly #page: Buffer;
  readonly #zeros: Buffer;
  /** The page that is in `#page`. */
  #number = 0;

  constructor(path: string, pageBytes: number) {
    this.#path = path;
    this.#page = Buffer.alloc(pageBytes);
    this.#zeros = Buffer.alloc(pageBytes);
    this.#file = openSync(path, "r+");
  }

  wipeUsedPage([number, kind, payloadBytes]: UsedPage): void {
    const page = this.#read(number);
    if (kind === "overflow") {
      this.#zero(LINK_BYTES + payloadBytes, page.length);
      return;
    }
    const header = number === 1 ? FILE_HEADER.bytes : 0;
    const pointersEnd = header + PAGE_HEADER_BYTES[kind] + 2 * page.readUInt16BE(header + 3);
    this.#zero(pointersEnd, page.readUInt16BE(header + 5));
    for (let block = page.readUInt16BE(header + 1); block !== 0; block = page.readUInt16BE(block))
      this.#zero(block + LINK_BYTES, block + page.readUInt16BE(block + 2));
  }

  /** The list of free pages is a chain of trunks, each of which names some leaves. */
  wipeFreePages(): void {
    const leaves: number[] = [];
    for (let trunk = this.#read(1).readUInt32BE(FILE_HEADER.firstTrunkOffset); trunk !== 0; trunk = this.#page.readUInt32BE(0)) {
      const page = this.#read(trunk);
      const end = TRUNK_HEADER_BYTES + 4 * page.readUInt32BE(4);
      for (let at = TRUNK_HEADER_BYTES; at < end; at += 4) leaves.push(page.readUInt32BE(at));
      this.#zero(end, page.length);
    }
    for (const leaf of leaves.sort((a, b) => a - b)) this.#zero(0, this.#read(leaf).length);
  }

  flush(): void {
    fdatasyncSync(this.#file);
  }

  [Symbol.dispose](): void {
    closeSync(this.#file);
  }

  #read(number: number): Buffer {
    const { length } = this.#page;
    if (readSync(this.#file, this.#page, 0, length, (number - 1) * length) !== length)
      throw damaged(this.#path, `page ${number} is cut off`);
    this.#number = number;
    return this.#page;
  }

  #zero(start: number, end: number): void {
    if (start >= end || this.#zeros.compare(this.#page, start, end, start, end) === 0) return;
    requireClaim(dirname(this.#path));
    const offset = (this.#number - 1) * this.#page.length;
    for (let at = start; at < end; ) at += writeSync(this.#file, this.#zeros, at, end - at, offset + at);
  }
}
