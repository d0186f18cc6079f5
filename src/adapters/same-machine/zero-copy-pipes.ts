/**
 * Verifies a chunk in the page cache, and lets the kernel send it from there, so that its bytes are never copied. Linux only.
 *
 * The pages are first spliced into pipes. The kernel cannot evict a page that a pipe refers to, so a mapping of the file then
 * shows exactly the pages that will be sent, and its checksum covers them. `sendfile` could send a page that was reloaded from
 * the disk after its verification.
 *
 * The files are mapped only during that synchronous call, and must be in memory, as in page-cache-read.ts. They stay open until
 * their pages have been sent, because a path does not find a file that was damaged and then quarantined, replaced or deleted.
 */

import { close, closeSync, constants, fstatSync, openSync, readSync, type Stats } from "node:fs";
import { constants as osConstants } from "node:os";
import { assert, systemCode } from "../../core/base/errors.ts";
import { MIB, TRANSFER_BUFFER_BYTES_MAX } from "../../core/limits.ts";
import type { CachedChunk, ZeroCopyBytes, ZeroCopyFiles, ZeroCopySource } from "../../core/ports.ts";
import { type LibcCalls, tryLoadLibc } from "../runtime/libc.ts";
import {
  F_RDLCK,
  F_SETLEASE,
  F_SETPIPE_SZ,
  F_SETSIG,
  F_UNLCK,
  MADV_POPULATE_READ,
  MAP_FIXED,
  MAP_PRIVATE_ANONYMOUS,
  MAP_SHARED,
  O_CLOEXEC,
  PROT_NONE,
  PROT_READ,
  SPLICE_F_NONBLOCK,
} from "../runtime/linux.ts";
import { HUGE_PAGE_BYTES } from "../storage/files/huge-pages.ts";
import { loadOpenResident, type OpenResident } from "./page-cache-read.ts";

/** By default, Linux lets an ordinary user enlarge a pipe up to this size. */
const PIPE_BYTES = MIB;
/** Each pipe takes one descriptor. Those of all gateways together take half of what Linux allows one user by default. */
export const PIPES_MAX = 32;
/** A stalled reader keeps a few files open, so their number is limited, too. */
export const FILES_MAX = 128;

const CALLS = ["fcntl", "getpagesize", "madvise", "mincore", "mmap", "pipe2", "splice"] as const;
type Libc = LibcCalls<(typeof CALLS)[number]>;

/** Returns undefined unless this is Linux 5.14 or later. `gatewayCount` processes share the limit on pipes. */
export function zeroCopySource(gatewayCount = 1): ZeroCopySource | undefined {
  const libc = tryLoadLibc(CALLS);
  if (libc === undefined || libc.madvise(0, 0, MADV_POPULATE_READ) !== 0) return undefined;
  // Without `openat2`, only the gateway of a sole DataNode learns of cached files, and that may wait for its disk.
  const open = loadOpenResident() ?? openPlainly;
  const reserved = Number(libc.mmap(0, TRANSFER_BUFFER_BYTES_MAX + HUGE_PAGE_BYTES, PROT_NONE, MAP_PRIVATE_ANONYMOUS, -1, 0));
  if (reserved === -1) return undefined;
  // Huge pages can be mapped only at a multiple of their size.
  const filler = new PipeFiller(libc, open, Math.ceil(reserved / HUGE_PAGE_BYTES) * HUGE_PAGE_BYTES, PIPES_MAX / gatewayCount);
  return (chunk, start, end) => filler.fill(chunk, start, end + 1);
}

function openPlainly(path: string, flags: number): number {
  try {
    return openSync(path, constants.O_RDONLY | constants.O_NONBLOCK | flags);
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return -1;
  }
}

class PipeFiller {
  readonly #libc: Libc;
  readonly #open: OpenResident;
  readonly #pageBytes: number;
  /** The reserved addresses at which the files of a chunk are mapped side by side. */
  readonly #address: number;
  readonly #mapped: ArrayBuffer;
  readonly #pages: Uint8Array;
  readonly #pipes = { count: 0 };
  readonly #files = { count: 0 };
  readonly #pipesMax: number;

  constructor(libc: Libc, open: OpenResident, address: number, pipesMax: number) {
    const { toArrayBuffer }: typeof import("bun:ffi") = require("bun:ffi");
    this.#libc = libc;
    this.#open = open;
    this.#pipesMax = pipesMax;
    this.#pageBytes = libc.getpagesize();
    this.#address = address;
    this.#mapped = toArrayBuffer(address as import("bun:ffi").Pointer, 0, TRANSFER_BUFFER_BYTES_MAX);
    this.#pages = new Uint8Array(TRANSFER_BUFFER_BYTES_MAX / this.#pageBytes);
  }

  /** Fills pipes with the bytes from `start` up to `end`. */
  fill(cached: CachedChunk, start: number, end: number): ZeroCopyBytes | undefined {
    const { files, fileStart, sizeBytes } = cached;
    const fileBytes = Math.ceil(sizeBytes / files.length);
    const isMappable = sizeBytes <= TRANSFER_BUFFER_BYTES_MAX && (files.length === 1 || fileBytes % this.#pageBytes === 0);
    if (!isMappable || this.#pipes.count + files.length * Math.ceil(fileBytes / PIPE_BYTES) > this.#pipesMax) return undefined;
    if (this.#files.count + files.length > FILES_MAX) return undefined;
    const opened = new OpenFiles(this.#files);
    const piped = new PipedBytes(this.#libc, this.#pipes, opened);
    // The checksum also reads the bytes around a range. If they were evicted meanwhile, this thread would wait for the disk.
    const around = new PipedBytes(this.#libc, this.#pipes);
    let isIntact = false;
    try {
      isIntact =
        files.every(({ path }, place) => {
          const at = place * fileBytes;
          const mappedBytes = Math.min(fileBytes, sizeBytes - at);
          const inFile = (offset: number): number => fileStart + Math.min(mappedBytes, Math.max(0, offset - at));
          const [from, to] = [inFile(start), inFile(end)];
          const file = path === undefined ? -1 : this.#open(path, constants.O_NOATIME);
          if (file < 0) return false;
          opened.add(file);
          if (!this.#map(file, fileStart, at, mappedBytes)) return false;
          return (
            around.fill(file, fileStart, from) && piped.fill(file, from, to) && around.fill(file, to, fileStart + mappedBytes)
          );
        }) &&
        // This fails where reading the mapping would raise SIGBUS, and it is faster than page faults.
        this.#libc.madvise(this.#address, sizeBytes, MADV_POPULATE_READ) === 0 &&
        cached.isIntact(new Uint8Array(this.#mapped, 0, sizeBytes));
    } finally {
      const address = this.#libc.mmap(this.#address, sizeBytes, PROT_NONE, MAP_PRIVATE_ANONYMOUS | MAP_FIXED, -1, 0);
      assert(Number(address) === this.#address, "a mapping can be replaced by an empty one");
      for (const file of opened.descriptors) this.#libc.fcntl(file, F_SETLEASE, F_UNLCK);
      around.release();
      if (!isIntact) piped.release();
    }
    return isIntact ? piped : undefined;
  }

  /** Maps a file from `fileStart` on at offset `at`. Returns whether that worked, and those bytes are in the page cache. */
  #map(file: number, fileStart: number, at: number, sizeBytes: number): boolean {
    const { fcntl, mmap, mincore } = this.#libc;
    const address = this.#address + at;
    // With a lease, a program that truncates the file waits until it is unmapped. Otherwise this process would get SIGBUS. The
    // kernel announces such a program with a signal, so one is chosen that is ignored.
    return (
      fcntl(file, F_SETSIG, osConstants.signals.SIGURG) === 0 &&
      fcntl(file, F_SETLEASE, F_RDLCK) === 0 &&
      Number(mmap(address, sizeBytes, PROT_READ, MAP_SHARED | MAP_FIXED, file, fileStart)) === address &&
      mincore(address, sizeBytes, this.#pages) === 0 &&
      !this.#pages.subarray(0, Math.ceil(sizeBytes / this.#pageBytes)).includes(0)
    );
  }
}

class OpenFiles implements ZeroCopyFiles {
  /** Counts the open files of all downloads. */
  readonly #all: { count: number };
  /** The state of each file before its verification, by descriptor. */
  readonly #states = new Map<number, Stats>();

  constructor(all: { count: number }) {
    this.#all = all;
  }

  get descriptors(): Iterable<number> {
    return this.#states.keys();
  }

  add(file: number): void {
    this.#states.set(file, fstatSync(file));
    this.#all.count += 1;
  }

  /** A deletion leaves the pages as they are, but sets the change time. So a deleted file is judged by its modification time. */
  haveChanged(): boolean {
    return this.#states.entries().some(([file, then]) => {
      const now = fstatSync(file);
      return now.size !== then.size || now.mtimeMs !== then.mtimeMs || (now.nlink >= then.nlink && now.ctimeMs !== then.ctimeMs);
    });
  }

  close(): void {
    for (const file of this.descriptors) {
      // Closing a deleted file frees its blocks, which can wait for the disk.
      if (fstatSync(file).nlink === 0) close(file, () => {});
      else closeSync(file);
    }
    this.#all.count -= this.#states.size;
    this.#states.clear();
  }
}

interface Pipe {
  /** The end for reading. The other one is closed. */
  readonly descriptor: number;
  leftBytes: number;
}

/** Pipes are not reused, so that no download can get what another one has left behind. */
class PipedBytes implements ZeroCopyBytes {
  readonly #libc: Libc;
  /** Counts the open pipes of all downloads. */
  readonly #all: { count: number };
  readonly #pipes: Pipe[] = [];
  #files: ZeroCopyFiles | undefined;

  constructor(libc: Libc, all: { count: number }, files?: ZeroCopyFiles) {
    this.#files = files;
    this.#libc = libc;
    this.#all = all;
  }

  get leftBytes(): number {
    return this.#pipes.reduce((sum, { leftBytes }) => sum + leftBytes, 0);
  }

  /** Appends the bytes of a file from `start` up to `end`. Returns false if the file is too short, or there are no pipes. */
  fill(file: number, start: number, end: number): boolean {
    const { pipe2, fcntl, splice } = this.#libc;
    const ends = new Int32Array(2);
    for (let at = start; at < end;) {
      // A pipe holds a number of pages, so only its first may begin in the middle of one.
      const sizeBytes = Math.min(end - at, PIPE_BYTES - (at % PIPE_BYTES));
      if (pipe2(ends, constants.O_NONBLOCK | O_CLOEXEC) !== 0) return false;
      const [descriptor = -1, inlet = -1] = ends;
      this.#pipes.push({ descriptor, leftBytes: sizeBytes });
      this.#all.count += 1;
      const isFilled =
        fcntl(inlet, F_SETPIPE_SZ, PIPE_BYTES) >= 0 &&
        splice(file, BigInt64Array.of(BigInt(at)), inlet, null, sizeBytes, SPLICE_F_NONBLOCK) === sizeBytes;
      closeSync(inlet);
      if (!isFilled) return false;
      at += sizeBytes;
    }
    return true;
  }

  sendTo(socket: number, bytesMax: number): number {
    const { splice } = this.#libc;
    return this.#take(({ descriptor, leftBytes }, at) =>
      splice(descriptor, null, socket, null, Math.min(leftBytes, bytesMax - at), SPLICE_F_NONBLOCK),
    );
  }

  copyTo(target: Uint8Array): Uint8Array {
    const copiedBytes = this.#take(({ descriptor }, at) => readSync(descriptor, target, at, target.length - at, null));
    return target.subarray(0, copiedBytes);
  }

  takeFiles(): ZeroCopyFiles {
    const files = this.#files;
    assert(files !== undefined, "the files are taken once, and before the release");
    this.#files = undefined;
    return files;
  }

  release(): void {
    while (this.#pipes.length > 0) this.#closeFirst();
    this.#files?.close();
    this.#files = undefined;
  }

  /** Empties the pipes in order, until `move` leaves something in one. It returns the number of bytes, or -1 for none. */
  #take(move: (pipe: Pipe, takenBytes: number) => number): number {
    let takenBytes = 0;
    for (let [pipe] = this.#pipes; pipe !== undefined; [pipe] = this.#pipes) {
      const movedBytes = Math.max(0, move(pipe, takenBytes));
      takenBytes += movedBytes;
      pipe.leftBytes -= movedBytes;
      if (pipe.leftBytes > 0) break;
      this.#closeFirst();
    }
    return takenBytes;
  }

  #closeFirst(): void {
    const pipe = this.#pipes.shift();
    if (pipe === undefined) return;
    this.#all.count -= 1;
    closeSync(pipe.descriptor);
  }
}
