/**
 * Reads from the page cache in the calling thread, and gives up instead of waiting for the disk (Linux's RWF_NOWAIT). Compared
 * with the thread pool, that saves four thread switches, and leaves the bytes in the cache of the CPU core that uses them next.
 */

import { closeSync, constants, openSync } from "node:fs";
import { systemCode } from "../../../core/base/errors.ts";
import { loadLibc, tryLoadLibc } from "../../runtime/libc.ts";
import { MAP_FAILED, MAP_SHARED, PROT_NONE, RWF_NOWAIT } from "../../runtime/linux.ts";

/** A read at this offset needs no page, so it fails only if the kernel or the file system does not support RWF_NOWAIT. */
const BEYOND_ANY_FILE = 2 ** 40;

/** Returns the number of bytes that were read, or -1. */
type ReadNoWait = (file: number, target: Uint8Array, start: number) => number;

export function loadReadNoWait(): ReadNoWait | undefined {
  const preadv2 = tryLoadLibc(["preadv2"])?.preadv2;
  if (preadv2 === undefined) return undefined;
  const { ptr }: typeof import("bun:ffi") = require("bun:ffi");
  const iovec = new BigUint64Array(2);
  return (file, target, start) => {
    // The engine may move a small array until its `buffer` has been asked for.
    iovec[0] = BigInt(ptr(target.buffer) + target.byteOffset);
    iovec[1] = BigInt(target.length);
    return preadv2(file, iovec, 1, start, RWF_NOWAIT);
  };
}

/** Whether the bytes from `start` up to `end` are in the page cache. */
type IsResident = (file: number, start: number, end: number) => boolean;

/**
 * RWF_NOWAIT alone requests missing pages from the disk, which costs a seek, and blocks while the disk's queue is full. Call this
 * function only if `loadReadNoWait` has succeeded.
 */
export function loadIsResident(): IsResident {
  const libc = loadLibc(["getpagesize", "mmap", "mincore", "munmap"]);
  const pageBytes = libc.getpagesize();
  return (file, start, end) => {
    const first = start - (start % pageBytes);
    const pages = new Uint8Array(Math.ceil((end - first) / pageBytes));
    const mapping = libc.mmap(0, end - first, PROT_NONE, MAP_SHARED, file, first);
    if (mapping === MAP_FAILED) return false;
    const isKnown = libc.mincore(mapping, end - first, pages) === 0;
    libc.munmap(mapping, end - first);
    return isKnown && !pages.includes(0);
  };
}

/** Reads files of one file system. */
export class CachedReader {
  /** Undefined: such reads are not supported here. */
  #read: ReadNoWait | "not loaded" | undefined = "not loaded";
  #isResident: IsResident | undefined;
  /** An update of the access time can wait for the journal. Only a file's owner may turn that off. */
  #noAtime: number = constants.O_NOATIME;

  /** It turns false at the first read on a system that cannot tell what is cached. */
  get isSupported(): boolean {
    return this.#read !== undefined;
  }

  /**
   * Fills `target` with the bytes from `start` on. If it returns false, the caller must read in the usual way, which also reports
   * any error. The path must have been looked up recently, so that opening it does not wait for the disk either.
   */
  read(path: string, start: number, target: Uint8Array): boolean {
    if (this.#read === "not loaded") this.#read = loadReadNoWait();
    if (this.#read === undefined || target.length === 0) return false;
    try {
      const file = openSync(path, constants.O_RDONLY | constants.O_NONBLOCK | this.#noAtime);
      try {
        // A single byte is a probe for the bytes around it. It must not move the disk's head away from a sequential read.
        this.#isResident ??= loadIsResident();
        const isMissing = target.length === 1 && !this.#isResident(file, start, start + 1);
        const readBytes = isMissing ? -1 : this.#read(file, target, start);
        if (readBytes < 0 && this.#read(file, target, BEYOND_ANY_FILE) < 0) this.#read = undefined;
        return readBytes === target.length;
      } finally {
        closeSync(file);
      }
    } catch (error) {
      if (systemCode(error) === "") throw error;
      if (systemCode(error) === "EPERM") this.#noAtime = 0;
      return false;
    }
  }
}
