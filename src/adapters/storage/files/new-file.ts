/**
 * A file that is written once, from start to end. Large pieces bypass the page cache (O_DIRECT) if the file system and the
 * alignment of the memory allow it. A cached copy would be flushed at once and rarely read soon. It would also cost more CPU time
 * than everything else about a chunk, and evict the pages of the registers. Btrfs is the exception, because it compresses only
 * what goes through the cache.
 */
import { closeSync, constants, fstatSync, ftruncate, open, openSync, read, statfsSync, write } from "node:fs";
import { promisify } from "node:util";
import { systemCode } from "../../../core/base/errors.ts";
import { flushFile } from "../../runtime/flush.ts";

/** Direct writes begin and end at a multiple of this, in the file and in memory. No disk has larger blocks. */
const BLOCK_BYTES = 4096;
/** The minimum size of a direct read or write. Smaller pieces go through the page cache. */
export const DIRECT_BYTES_MIN = 2 ** 18;
const ZEROS = Buffer.alloc(16 * BLOCK_BYTES);

// Each call in the thread pool costs two switches of threads. So only calls that may wait for the disk go there.
const openInPool = promisify(open);
const writeInPool = promisify(write);
const resizeInPool = promisify(ftruncate);
const readInPool = promisify(read);

/** `writeOut` covers this much of a file's end. That is a whole chunk of the default size. */
const WRITE_OUT_BYTES_MAX = 2 ** 22;
/** All calls of `writeOut` share this buffer, because nobody looks at its bytes. */
let scratch: Uint8Array | undefined;

/** The type that `statfs` reports for Btrfs. */
const BTRFS_TYPE = 0x9123683e;
/** A process usually writes to one file system, and `statfs` may be a call over the network. */
let lastDevice: { readonly dev: number; readonly isBtrfs: boolean } | undefined;

export class NewFile {
  readonly #path: string;
  readonly #file: number;
  readonly #isSparse: boolean;
  /** The same file, opened for direct writes. */
  #direct: number | undefined;
  #sizeBytes = 0;

  /** `isSparse`: pieces that are all zeros become holes, and take no space. @throws what `open` throws: EEXIST, ENOSPC … */
  static async create(path: string, { isSparse = false } = {}): Promise<NewFile> {
    return new NewFile(path, await openInPool(path, "wx"), isSparse);
  }

  /** Opens a file that another process has written, in order to flush it. @throws what `open` throws: ENOENT … */
  static takeOver(path: string): NewFile {
    const file = new NewFile(path, openSync(path, constants.O_WRONLY | constants.O_NOFOLLOW), false);
    try {
      file.#sizeBytes = fstatSync(file.#file).size;
    } catch (error) {
      file.close();
      throw error;
    }
    return file;
  }

  private constructor(path: string, file: number, isSparse: boolean) {
    this.#path = path;
    this.#isSparse = isSparse;
    this.#file = file;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /**
   * Appends a piece. Calls must not overlap, and must come before the file is renamed.
   * @throws what `write` throws: ENOSPC, EIO …
   */
  async append(piece: Uint8Array): Promise<void> {
    if (this.#isSparse && isAllZeros(piece)) {
      await resizeInPool(this.#file, this.#sizeBytes + piece.length);
      this.#sizeBytes += piece.length;
      return;
    }
    let written = await this.#appendDirectly(piece);
    while (written < piece.length) {
      const { bytesWritten } = await writeInPool(this.#file, piece, written, piece.length - written, this.#sizeBytes + written);
      written += bytesWritten;
    }
    this.#sizeBytes += written;
  }

  /**
   * Sends cached bytes to the disk without flushing its cache, so that a later `flush` can share its commit with other files.
   * This makes nothing durable. It returns false if the file system does not support it, and undefined if the file is too small
   * or sparse. Call it before the file is renamed.
   *
   * The thread pool has no `sync_file_range`. A misaligned direct read has the same effect on Linux, which writes the range out
   * before it refuses the read.
   * @throws what `read` throws: EIO …
   */
  async writeOut(): Promise<boolean | undefined> {
    if (this.#isSparse || this.#sizeBytes < BLOCK_BYTES) return undefined;
    if (!constants.O_DIRECT) return false;
    scratch ??= new Uint8Array(WRITE_OUT_BYTES_MAX);
    const start = wholeBlocks(Math.max(0, this.#sizeBytes - scratch.length + BLOCK_BYTES - 1)) + 1;
    let direct: number | undefined;
    try {
      direct = openSync(this.#path, constants.O_RDONLY | constants.O_DIRECT);
      await readInPool(direct, scratch, 0, scratch.length, start);
      return false;
    } catch (error) {
      if (systemCode(error) === "EINVAL") return direct !== undefined;
      throw error;
    } finally {
      if (direct !== undefined) closeSync(direct);
    }
  }

  /** When it resolves, the bytes and the metadata to find them are on stable storage. The file's name is not. */
  async flush(): Promise<void> {
    // A new file's metadata must be flushed in any case. With fsync, files that were renamed together wait for the same commit of
    // ext4's journal. With fdatasync, each would flush the disk's cache by itself if its bytes were in an earlier commit.
    await flushFile(this.#file);
  }

  /** Closes the file. Call this only once, and only when no other call is in progress. */
  close(): void {
    try {
      if (this.#direct !== undefined) closeSync(this.#direct);
    } finally {
      closeSync(this.#file);
    }
  }

  #isOnBtrfs(): boolean {
    const { dev } = fstatSync(this.#file);
    if (lastDevice?.dev !== dev) lastDevice = { dev, isBtrfs: statfsSync(this.#path).type >>> 0 === BTRFS_TYPE };
    return lastDevice.isBtrfs;
  }

  /** Returns how many bytes were written, counted from the start of the piece. */
  async #appendDirectly(piece: Uint8Array): Promise<number> {
    const length = wholeBlocks(piece.length);
    if (length < DIRECT_BYTES_MIN || wholeBlocks(piece.byteOffset) !== piece.byteOffset) return 0;
    if (wholeBlocks(this.#sizeBytes) !== this.#sizeBytes || this.#isOnBtrfs()) return 0;
    try {
      this.#direct ??= openSync(this.#path, constants.O_WRONLY | (constants.O_DIRECT ?? 0));
      const { bytesWritten } = await writeInPool(this.#direct, piece, 0, length, this.#sizeBytes);
      return wholeBlocks(bytesWritten);
    } catch (error) {
      if (systemCode(error) === "EINVAL") return 0; // not supported by this file system or for this memory
      throw error;
    }
  }
}

function isAllZeros(bytes: Uint8Array): boolean {
  for (let at = 0; at < bytes.length; at += ZEROS.length) {
    const part = bytes.subarray(at, at + ZEROS.length);
    if (!ZEROS.subarray(0, part.length).equals(part)) return false;
  }
  return true;
}

/** Rounds down to the alignment of direct reads and writes. */
export function wholeBlocks(bytes: number): number {
  return bytes - (bytes % BLOCK_BYTES);
}
