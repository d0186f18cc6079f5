/**
 * The spool of a mount. Its files are in memory. When that is full, those that were written least recently move to the disk.
 *
 *   qdfs-spool-N/         of one running mount (private-directory.ts)
 *     lock.db
 *     <16 hex digits>.spool   removed by the next mount that starts, once this one has ended
 *     kept/               what could not be stored in the cluster. Only people remove it
 */
import { randomBytes } from "node:crypto";
import {
  closeSync,
  constants,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  lstatSync,
  mkdirSync,
  openSync,
  readSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { BufferPool } from "../base/buffer-pool.ts";
import { sha256 } from "../base/checksum.ts";
import { assert, messageOf, QdfsError } from "../base/errors.ts";
import { formatSize } from "../base/units.ts";
import { CHUNK_BYTES_DEFAULT, KIB, MIB } from "../limits.ts";
import type { Log, Spool, SpoolFile } from "../ports.ts";
import { syncDirectoryNow } from "./files/directory-sync.ts";
import { isOutOfSpace, systemCode } from "./files/file-failure.ts";
import { namesIn, PRIVATE_DIRECTORY, PRIVATE_FILE, PrivateDirectory, removeFile } from "./private-directory.ts";

const PREFIX = "qdfs-spool";
const SPOOL_FILE = /^[0-9a-f]{16}\.spool$/;
const KEPT = "kept";
const MEMORY_BYTES = 64 * MIB;
/** A file that outgrows the last of these gets a whole chunk. */
const SMALL_BUFFERS = [4 * KIB, 32 * KIB, 256 * KIB];
const KEPT_FILES_MAX = 1_000;

export interface OpenSpool extends Spool {
  /** Removes all files but the kept ones. */
  close(): void;
}

/** @throws QdfsError LOCAL_FILE: the directory cannot be used */
export function openSpool(parent: string, sizeBytesMax: number, log: Log, memoryBytes = MEMORY_BYTES): OpenSpool {
  const directory = new PrivateDirectory(parent, PREFIX);
  const cleanUp = (left: string): void => {
    const files = removeSpoolFiles(left);
    if (files > 0) log.info("removed what a killed mount had not stored", { directory: left, files });
    const kept = namesIn(join(left, KEPT), /./).length;
    if (kept > 0) log.warn("files that could not be stored are still kept", { directory: join(left, KEPT), files: kept });
  };
  cleanUp(directory.path);
  directory.forEachAbandoned(cleanUp);
  const shared = { directory, memory: new SpoolMemory(memoryBytes), kept: new KeptFiles(directory, sizeBytesMax) };
  return {
    sizeBytesMax,
    create: (capacityBytes) => new SpillingFile(shared, capacityBytes),
    close: () => {
      removeSpoolFiles(directory.path);
      directory.release();
    },
  };
}

function removeSpoolFiles(directory: string): number {
  return namesIn(directory, SPOOL_FILE).filter((name) => removeFile(join(directory, name))).length;
}

interface Spillable {
  /** Moves to the disk, and gives its buffer back. */
  spill(): void;
}

class SpoolMemory {
  readonly #bytesMax: number;
  readonly #pool: BufferPool;
  /** The one that was written least recently is first. */
  readonly #files = new Set<Spillable>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#pool = new BufferPool((bytesMax * 3) / 4);
  }

  /** Makes room at the cost of other files. Undefined: there cannot be enough. */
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
    if (buffer.length > 0) this.#pool.give(buffer);
  }
}

interface Shared {
  readonly directory: PrivateDirectory;
  readonly memory: SpoolMemory;
  readonly kept: KeptFiles;
}

const NO_BYTES = new Uint8Array(0);

/** It holds no descriptor between calls, so a mount can have any number of them. */
class SpillingFile implements SpoolFile, Spillable {
  readonly #shared: Shared;
  readonly #capacityBytes: number;
  #buffer: Uint8Array = NO_BYTES;
  /** Undefined: it is in memory. */
  #path: string | undefined;
  /** What follows counts as zeros, whatever the buffer holds there. */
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

  keep(name: string, offset: number, sizeBytes: number): string {
    const bytes = new Uint8Array(sizeBytes);
    this.read(0, bytes);
    return this.#shared.kept.write(name, offset, bytes);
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

/** Nothing here is ever removed to make room. When it is full, nothing more is kept. */
class KeptFiles {
  readonly #parent: PrivateDirectory;
  readonly #bytesMax: number;
  /** Makes the names differ from those of earlier mounts. */
  readonly #salt = randomBytes(8).toString("hex");

  constructor(parent: PrivateDirectory, bytesMax: number) {
    this.#parent = parent;
    this.#bytesMax = bytesMax;
  }

  get #directory(): string {
    return join(this.#parent.path, KEPT);
  }

  write(name: string, offset: number, bytes: Uint8Array): string {
    this.#parent.renew();
    // It ends as the name does, so that programs recognise the type of the file.
    const readable = name.replace(/[^\p{L}\p{N}._-]+/gu, "_").replace(/^.*(.{50})$/u, "$1");
    const fileName = `${sha256(Buffer.from(this.#salt + name)).slice(0, 12)}-${readable}`;
    const path = join(this.#directory, fileName);
    try {
      mkdirSync(this.#directory, { recursive: true, mode: PRIVATE_DIRECTORY });
      this.#requireRoom(fileName, bytes.length);
      withFile(path, constants.O_WRONLY | constants.O_CREAT, (file) => {
        writeAll(file, bytes, offset);
        fsyncSync(file);
      });
      syncDirectoryNow(this.#directory);
    } catch (error) {
      throw spoolFailure(error, path);
    }
    return path;
  }

  /** Looks each time, because people take files away. Holes do not count. */
  #requireRoom(fileName: string, sizeBytes: number): void {
    const names = namesIn(this.#directory, /./);
    const sizes = names.map((name) => lstatSync(join(this.#directory, name), { throwIfNoEntry: false }));
    const usedBytes = sizes.reduce((sum, stats) => sum + Math.min(stats?.size ?? 0, 512 * (stats?.blocks ?? 0)), 0);
    if (usedBytes + sizeBytes <= this.#bytesMax && (names.length < KEPT_FILES_MAX || names.includes(fileName))) return;
    const bounds = `at most ${KEPT_FILES_MAX} files and ${formatSize(this.#bytesMax)}`;
    throw new QdfsError("STORAGE_FULL", `${this.#directory} holds ${bounds}; move its files elsewhere`, {
      path: this.#directory,
    });
  }
}

function withFile(path: string, flags: number | string, use: (file: number) => void): void {
  try {
    const file = openSync(path, flags, PRIVATE_FILE);
    try {
      use(file);
    } finally {
      closeSync(file);
    }
  } catch (error) {
    throw spoolFailure(error, path);
  }
}

function spoolFailure(error: unknown, path: string): unknown {
  if (error instanceof QdfsError || systemCode(error) === "") return error;
  return new QdfsError(isOutOfSpace(error) ? "STORAGE_FULL" : "LOCAL_FILE", `the spool failed: ${messageOf(error)}`, { path });
}

function writeAll(file: number, bytes: Uint8Array, offset: number): void {
  for (let done = 0; done < bytes.length; ) done += writeSync(file, bytes, done, bytes.length - done, offset + done);
}

function readAll(file: number, target: Uint8Array, offset: number): void {
  for (let done = 0; done < target.length; ) {
    const count = readSync(file, target, done, target.length - done, offset + done);
    if (count === 0) throw shortened();
    done += count;
  }
}

function shortened(): QdfsError {
  return new QdfsError("LOCAL_FILE", "the spool failed: another program has shortened one of its files");
}
