/**
 * The spool of a mount. Its files are in memory. When that is full, those that were written least recently move to the disk.
 *
 *   qdfs-spool-N/         of one running mount (private-directory.ts)
 *     lock.db
 *     <16 hex digits>.spool   removed by the next mount that starts, once this one has ended
 *     <16 hex digits>.journal the unsaved changes of one file (base/journal.ts). The next mount makes a rescue file of it
 *     kept/                   rescue files: what could not be stored in the cluster. Only people remove it
 */
import { randomBytes } from "node:crypto";
import { constants, fstatSync, ftruncateSync } from "node:fs";
import { join } from "node:path";
import { assert } from "../../core/base/errors.ts";
import { BufferPool } from "../../core/base/memory/buffer-pool.ts";
import { CHUNK_BYTES_DEFAULT, KIB, MIB } from "../../core/limits.ts";
import type { Log, Spool, SpoolFile } from "../../core/ports.ts";
import { namesIn, PrivateDirectory, removeFile } from "./private-directory.ts";
import { createRescue, Journals, rescueAbandoned } from "./rescue-files.ts";
import { readAll, shortened, withFile, writeAll } from "./spool-io.ts";

const PREFIX = "qdfs-spool";
const SPOOL_FILE = /^[0-9a-f]{16}\.spool$/;
const MEMORY_BYTES = 64 * MIB;
/** The sizes of memory buffers for small files. A file that outgrows the last size gets a buffer for a whole chunk. */
const SMALL_BUFFERS = [4 * KIB, 32 * KIB, 256 * KIB];

export interface OpenSpool extends Spool {
  /** Removes all files but journals and rescue files. */
  close(): void;
}

/** @throws QdfsError LOCAL_FILE: the directory cannot be used */
export function openSpool(parent: string, sizeBytesMax: number, log: Log, memoryBytes = MEMORY_BYTES): OpenSpool {
  const directory = new PrivateDirectory(parent, PREFIX);
  const cleanUp = (left: string): void => {
    removeSpoolFiles(left);
    rescueAbandoned(left, sizeBytesMax, log);
  };
  cleanUp(directory.path);
  directory.forEachAbandoned(cleanUp);
  const shared = { directory, memory: new SpoolMemory(memoryBytes) };
  const journals = new Journals(directory, sizeBytesMax, log);
  return {
    sizeBytesMax,
    create: (capacityBytes) => new SpillingFile(shared, capacityBytes),
    createJournal: () => journals.create(),
    createRescue: (name) => {
      directory.renew();
      return createRescue(directory.path, name, sizeBytesMax);
    },
    close: () => {
      removeSpoolFiles(directory.path);
      directory.release();
    },
  };
}

function removeSpoolFiles(directory: string): void {
  for (const name of namesIn(directory, SPOOL_FILE)) removeFile(join(directory, name));
}

interface Spillable {
  /** Moves the file's content to disk, and releases its memory buffer. */
  spill(): void;
}

class SpoolMemory {
  readonly #bytesMax: number;
  readonly #pool: BufferPool;
  /** The files that are in memory, least recently written first. */
  readonly #files = new Set<Spillable>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#pool = new BufferPool((bytesMax * 3) / 4);
  }

  /** Allocates a buffer, spilling other files to disk to make room. Returns undefined if there cannot be enough room. */
  take(sizeBytes: number, taker: Spillable): Uint8Array | undefined {
    if (sizeBytes > this.#bytesMax / 2) return undefined;
    for (const file of this.#files) {
      if (this.#bytes + sizeBytes <= this.#bytesMax) break;
      if (file !== taker) file.spill();
    }
    this.#bytes += sizeBytes;
    return this.#pool.take(sizeBytes);
  }

  noteWrite(file: Spillable): void {
    this.#files.delete(file);
    this.#files.add(file);
  }

  give(buffer: Uint8Array, file: Spillable): void {
    this.#files.delete(file);
    this.#bytes -= buffer.length;
    assert(this.#bytes >= 0, "a spool buffer is given back only once");
    if (buffer.length > 0) this.#pool.give(buffer);
  }
}

interface Shared {
  readonly directory: PrivateDirectory;
  readonly memory: SpoolMemory;
}

const NO_BYTES = new Uint8Array(0);

/** A spool file in memory or on disk. It keeps no file descriptor between calls, so a mount can have any number of them. */
class SpillingFile implements SpoolFile, Spillable {
  readonly #shared: Shared;
  readonly #capacityBytes: number;
  #buffer: Uint8Array = NO_BYTES;
  /** The path of the file on disk; undefined while the file is in memory. */
  #path: string | undefined;
  /** The file's size. Bytes beyond it read as zeros, whatever the buffer holds there. */
  #sizeBytes = 0;
  #isRemoved = false;

  constructor(shared: Shared, capacityBytes: number) {
    this.#shared = shared;
    this.#capacityBytes = capacityBytes;
  }

  write(offset: number, bytes: Uint8Array): void {
    const end = offset + bytes.length;
    assert(!this.#isRemoved && end <= this.#capacityBytes, "a spool file is written within its life and capacity");
    if (bytes.length === 0) return;
    if (this.#path === undefined && end > this.#buffer.length) this.#grow(end);
    if (this.#path === undefined) {
      this.#buffer.fill(0, this.#sizeBytes, offset).set(bytes, offset);
      this.#shared.memory.noteWrite(this);
    } else {
      this.#change(this.#path, (file) => {
        // A write that has failed may have left bytes behind the end.
        if (offset > this.#sizeBytes) ftruncateSync(file, this.#sizeBytes);
        writeAll(file, bytes, offset);
      });
    }
    this.#sizeBytes = Math.max(this.#sizeBytes, end);
  }

  read(offset: number, target: Uint8Array): void {
    assert(!this.#isRemoved, "a removed spool file is not read");
    const written = target.subarray(0, Math.max(0, this.#sizeBytes - offset));
    target.fill(0, written.length);
    if (this.#path === undefined) written.set(this.#buffer.subarray(offset, offset + written.length));
    else withFile(this.#path, constants.O_RDONLY, (file) => readAll(file, written, offset));
  }

  truncate(sizeBytes: number): void {
    if (sizeBytes >= this.#sizeBytes) return;
    if (this.#path !== undefined) this.#change(this.#path, (file) => ftruncateSync(file, sizeBytes));
    this.#sizeBytes = sizeBytes;
  }

  remove(): void {
    this.#isRemoved = true;
    this.#replaceBuffer(NO_BYTES);
    if (this.#path !== undefined) removeFile(this.#path);
  }

  spill(): void {
    const { directory } = this.#shared;
    directory.renew();
    const path = join(directory.path, `${randomBytes(8).toString("hex")}.spool`);
    try {
      withFile(path, "wx", (file) => writeAll(file, this.#buffer.subarray(0, this.#sizeBytes), 0));
    } catch (error) {
      removeFile(path);
      throw error;
    }
    this.#path = path;
    this.#replaceBuffer(NO_BYTES);
  }

  #change(path: string, change: (file: number) => void): void {
    withFile(path, constants.O_WRONLY, (file) => {
      if (fstatSync(file).size < this.#sizeBytes) throw shortened();
      change(file);
    });
  }

  #grow(neededBytes: number): void {
    const step = SMALL_BUFFERS.find((sizeBytes) => sizeBytes >= neededBytes);
    const large = Math.max(CHUNK_BYTES_DEFAULT, 2 ** Math.ceil(Math.log2(neededBytes)));
    const larger = this.#shared.memory.take(Math.min(step ?? large, this.#capacityBytes), this);
    if (larger === undefined) {
      this.spill();
      return;
    }
    larger.set(this.#buffer.subarray(0, this.#sizeBytes));
    this.#replaceBuffer(larger);
  }

  #replaceBuffer(buffer: Uint8Array): void {
    this.#shared.memory.give(this.#buffer, this);
    this.#buffer = buffer;
  }
}
