/**
 * The part of a cache that is on disk. No failure of the disk reaches its caller: the cache only gets smaller.
 *
 *   qdfs-cache-N/         of one running process (private-directory.ts)
 *     lock.db
 *     <32 hex digits>.chunk   cache-entry.ts. Other files are left alone
 */
import { randomBytes } from "node:crypto";
import { lstatSync } from "node:fs";
import { unlink } from "node:fs/promises";
import { join } from "node:path";
import { sha256 } from "../../../core/base/checksum.ts";
import { messageOf, systemCode } from "../../../core/base/errors.ts";
import { MIB } from "../../../core/limits.ts";
import type { Log } from "../../../core/ports.ts";
import { diskSpace } from "../files/disk-space.ts";
import { isOutOfSpace } from "../files/file-failure.ts";
import { KEY_BYTES, SealingKey } from "../files/sealing-key.ts";
import { namesIn, PrivateDirectory, removeFile } from "../private-directory.ts";
import { BLOCK_BYTES, type CacheEntry, CLEAR_BLOCKS, readEntry, sealedBlocks, storedBytes, writeEntry } from "./cache-entry.ts";

const PREFIX = "qdfs-cache";
const ENTRY = /^[0-9a-f]{32}\.chunk$/;
/** The cache leaves this share of its disk free for others, such as the spool, but no more than RESERVE_BYTES_MAX. */
const RESERVE_SHARE = 1 / 10;
const RESERVE_BYTES_MAX = 4096 * MIB;
/** After a failed write, the cache attempts no writes for this long. */
const PAUSE_MS = 10_000;

export class DiskCache {
  readonly #directory: PrivateDirectory;
  readonly #bytesMax: number;
  readonly #log: Log;
  /** The disk space of each cache file, keyed by file name, least recently used first. */
  readonly #entries = new Map<string, number>();
  #bytes = 0;
  #format = CLEAR_BLOCKS;
  /** A salt for the file names of encrypted entries, so that the names do not reveal which chunks are cached. */
  #salt = "";
  #pausedUntilMs = 0;
  #isFailing = false;

  /** @throws QdfsError LOCAL_FILE: the directory cannot be used */
  constructor(parent: string, bytesMax: number, log: Log) {
    this.#directory = new PrivateDirectory(parent, PREFIX);
    this.#bytesMax = bytesMax;
    this.#log = log;
    this.#load();
  }

  get sizeBytes(): number {
    return this.#bytes;
  }

  /** Whether the chunk is in the disk cache. If so, it is marked as recently used. */
  use(key: string): boolean {
    const name = this.#nameOf(key);
    const room = this.#entries.get(name);
    if (room !== undefined) this.#add(name, room);
    return room !== undefined;
  }

  /** Fills `target` with the chunk's bytes from `start` on. Returns false if the cache file is damaged or missing. */
  async read(key: string, sizeBytes: number, start: number, target: Uint8Array): Promise<boolean> {
    const entry = this.#entryOf(key, sizeBytes);
    try {
      if (await readEntry(entry, start, target)) return true;
      this.#log.debug("a cached chunk is damaged", { file: entry.path });
    } catch (error) {
      if (systemCode(error) === "") throw error;
      if (systemCode(error) !== "ENOENT") this.#noteFailure(error);
    }
    this.#forget(entry.name);
    removeFile(entry.path);
    return false;
  }

  /** Writes a chunk to the disk cache. Calls must not overlap, and `chunk` must not change until the call has ended. */
  async write(key: string, chunk: Uint8Array): Promise<void> {
    let entry = this.#entryOf(key, chunk.length);
    const room = roomFor(storedBytes(entry));
    if (room > this.#bytesMax || performance.now() < this.#pausedUntilMs) return;
    try {
      if (this.#directory.renew()) {
        this.#load();
        entry = this.#entryOf(key, chunk.length);
      }
      const { sizeBytes, freeBytes } = diskSpace(this.#directory.path);
      const spareBytes = freeBytes - Math.min(sizeBytes * RESERVE_SHARE, RESERVE_BYTES_MAX);
      const allowedBytes = Math.min(this.#bytesMax, this.#bytes + spareBytes);
      await this.#shrink(allowedBytes - room);
      if (room > allowedBytes || entry.format !== this.#format) return;
      await writeEntry(entry, chunk);
      this.#isFailing = false;
      if (entry.format === this.#format) this.#add(entry.name, room);
      else removeFile(entry.path);
    } catch (error) {
      if (systemCode(error) === "") throw error;
      removeFile(entry.path);
      this.#noteFailure(error);
      this.#pausedUntilMs = performance.now() + PAUSE_MS;
      // An exhausted quota does not show in the free space, so shrink the cache when a write runs out of space.
      if (isOutOfSpace(error)) await this.#shrink(this.#bytes * (1 - RESERVE_SHARE));
    }
  }

  /** Removes the unencrypted entries, and encrypts all further ones with a random key that exists only in memory. */
  encrypt(): void {
    if (this.#format !== CLEAR_BLOCKS) return;
    this.#format = sealedBlocks(new SealingKey(randomBytes(KEY_BYTES)));
    this.#salt = randomBytes(16).toString("hex");
    this.#evict(0);
    const clear = (directory: string): void => {
      const left = namesIn(directory, ENTRY).filter((name) => !removeFile(join(directory, name)));
      if (left.length > 0) this.#log.warn("cached chunks cannot be removed, and may be unencrypted", { directory });
    };
    clear(this.#directory.path);
    this.#directory.forEachAbandoned(clear);
  }

  close(): void {
    this.#directory.release();
  }

  /** Loads the cache files already in the directory, as far as they are readable and fit the size limit. */
  #load(): void {
    this.#evict(0);
    const found = namesIn(this.#directory.path, ENTRY).flatMap((name) => this.#inspect(name) ?? []);
    for (const { name, size } of found.sort((a, b) => a.mtimeMs - b.mtimeMs)) this.#add(name, roomFor(size));
    for (const name of this.#evict(this.#format === CLEAR_BLOCKS ? this.#bytesMax : 0)) removeFile(this.#pathOf(name));
  }

  #inspect(name: string): { readonly name: string; readonly size: number; readonly mtimeMs: number } | undefined {
    try {
      const stats = lstatSync(this.#pathOf(name));
      return stats.isFile() ? { name, size: stats.size, mtimeMs: stats.mtimeMs } : undefined;
    } catch {
      return undefined;
    }
  }

  async #shrink(bytes: number): Promise<void> {
    for (const name of this.#evict(bytes)) {
      await unlink(this.#pathOf(name)).catch((error: unknown) => systemCode(error) === "ENOENT" || this.#noteFailure(error));
    }
  }

  /** Forgets entries until at most `bytes` are left, and returns their names. */
  #evict(bytes: number): readonly string[] {
    const names = [];
    for (const name of this.#entries.keys()) {
      if (this.#bytes <= bytes) break;
      this.#forget(name);
      names.push(name);
    }
    return names;
  }

  #add(name: string, room: number): void {
    this.#forget(name);
    this.#entries.set(name, room);
    this.#bytes += room;
  }

  #forget(name: string): void {
    this.#bytes -= this.#entries.get(name) ?? 0;
    this.#entries.delete(name);
  }

  #noteFailure(error: unknown): void {
    if (!this.#isFailing)
      this.#log.warn("the disk of the cache fails", { directory: this.#directory.path, why: messageOf(error) });
    this.#isFailing = true;
  }

  #entryOf(key: string, sizeBytes: number): CacheEntry {
    const name = this.#nameOf(key);
    return { name, path: this.#pathOf(name), format: this.#format, sizeBytes };
  }

  #nameOf(key: string): string {
    return `${sha256(Buffer.from(this.#salt + key)).slice(0, 32)}.chunk`;
  }

  #pathOf(name: string): string {
    return join(this.#directory.path, name);
  }
}

/** The disk space accounted for a file, in whole disk blocks. Small files count for more, which bounds their number. */
function roomFor(fileBytes: number): number {
  return Math.max(BLOCK_BYTES, Math.ceil(fileBytes / 4096) * 4096);
}
