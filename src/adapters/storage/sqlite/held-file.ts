/**
 * Tells whether a path still leads to a file that is open. On a local disk, the inode number says so. Other volumes may change
 * the number of the same file, or give a copy the same number, and their `fstat` may follow the path. There, a doubt is tested
 * by a write through the descriptor, which must change the modification time at the path.
 */
import { closeSync, fstatSync, openSync, readSync, rmSync, type Stats, statSync, utimesSync, writeSync } from "node:fs";
import { dirname } from "node:path";
import { systemCode } from "../../../core/base/errors.ts";
import { copyDurably, copyOpenFile } from "../files/file-copy.ts";
import { isOutOfSpace } from "../files/file-failure.ts";
import { requireClaim } from "../files/held-claims.ts";
import type { Volume } from "../files/volume.ts";

/** The coarsest modification times, those of FAT, advance within this time. */
const TICK_MS_MAX = 2_100;
/** The kernel's clock for file times advances within this time. */
const FINE_TICK_MS = 15;
const POLL_MS = 100;

export class HeldFile {
  readonly path: string;
  readonly #file: number;
  readonly #kind: Volume["kind"];
  readonly #firstByte: number | undefined;
  #seen: Stats;
  /** When the modification time in `#seen` was first seen. */
  #seenAtMs = performance.now();
  /** Whether the file was written since then. */
  #isWritten = false;
  #hasUnstableInode = false;
  #showsWrites: boolean;

  /** Unless the volume is local, `file` must be open for writing. A file that can be empty needs its constant `firstByte`. */
  constructor(path: string, file: number, kind: Volume["kind"], firstByte?: number) {
    this.path = path;
    this.#file = file;
    this.#kind = kind;
    this.#firstByte = firstByte;
    this.#seen = statSync(path);
    this.#showsWrites = this.#seen.mtimeMs !== 0;
  }

  get isLocal(): boolean {
    return this.#kind === "local";
  }

  noteWrite(): void {
    this.#isWritten = true;
  }

  /** With `isLast`, no later call can make up for a doubt. */
  isReplaced(isLast: boolean): boolean {
    const now = statSync(this.path, { throwIfNoEntry: false });
    if (now === undefined) return true;
    if (this.isLocal) return now.ino !== this.#seen.ino && now.ino !== fstatSync(this.#file).ino;
    if (this.#showsWrites && this.#isSuspect(now, isLast)) {
      if (this.#failsProbe()) return true;
      this.#hasUnstableInode ||= now.ino !== this.#seen.ino;
      this.#see(statSync(this.path));
    } else if (now.mtimeMs !== this.#seen.mtimeMs) this.#see(now);
    return false;
  }

  #see(stats: Stats): void {
    this.#seen = stats;
    this.#seenAtMs = performance.now();
    this.#isWritten = false;
  }

  #isSuspect(now: Stats, isLast: boolean): boolean {
    // File servers may update the times of an open file late, so the times alone are no reason for a probe.
    if (this.#kind === "network") return now.ino !== this.#seen.ino;
    if (isLast || (now.ino !== this.#seen.ino && !this.#hasUnstableInode)) return true;
    // A write sets both times alike. A copy that preserves the modification time does not.
    if (now.ctimeMs !== this.#seen.ctimeMs && now.ctimeMs > now.mtimeMs + 1) return true;
    if (now.mtimeMs !== this.#seen.mtimeMs) return !this.#isWritten;
    return this.#isWritten && performance.now() - this.#seenAtMs > TICK_MS_MAX;
  }

  #failsProbe(): boolean {
    requireClaim(dirname(this.path));
    try {
      if (showsWrite(this.#file, this.path, this.#kind, this.#firstByte)) return false;
    } catch (error) {
      if (["ESTALE", "ENOENT"].includes(systemCode(error))) return true;
      if (!isOutOfSpace(error)) throw error;
      return false; // a full copy-on-write volume takes no other write either
    }
    this.#showsWrites = newFileShowsWrite(`${this.path}-probe`, this.#kind);
    return this.#showsWrites;
  }

  /** Copies the open file to `target`, and returns its size. */
  saveAs(target: string): number {
    if (!this.isLocal) rewriteFirstByte(this.#file, this.#firstByte); // FUSE then forgets the size of the file at the path
    return copyOpenFile(this.#file, target, this.#seen.mode);
  }

  /** Copies the file that is at the path now to `target`. */
  saveReplacementAs(target: string): void {
    if (!this.isLocal) rewriteFirstByte(this.#file, this.#firstByte); // FUSE then forgets the size of the open file
    copyDurably(this.path, target);
  }
}

function rewriteFirstByte(file: number, known: number | undefined): void {
  const byte = Buffer.of(known ?? 0);
  if (known !== undefined || readSync(file, byte, 0, 1, 0) === 1) writeSync(file, byte, 0, 1, 0);
}

function showsWrite(file: number, path: string, kind: Volume["kind"], firstByte: number | undefined): boolean {
  const timeAfterWrite = (pauseMs = 0): number => {
    Bun.sleepSync(pauseMs);
    rewriteFirstByte(file, firstByte); // after a write, the times do not come from a cache
    return statSync(path).mtimeMs;
  };
  const firstMs = timeAfterWrite();
  if (timeAfterWrite() !== firstMs || timeAfterWrite(FINE_TICK_MS) !== firstMs) return true;
  // Waiting for the next second would block the server. But an SMB server no longer updates a time that was set.
  const beforeMs = kind === "fuse" ? backdate(path, firstMs) : firstMs;
  if (timeAfterWrite() !== beforeMs) return true;
  for (let waitedMs = 0; waitedMs < TICK_MS_MAX; waitedMs += POLL_MS) if (timeAfterWrite(POLL_MS) !== beforeMs) return true;
  return false;
}

/** Sets the modification time back to an even second, which every volume can store. Returns the time that the file has then. */
function backdate(path: string, modifiedMs: number): number {
  const seconds = 2 * Math.floor((modifiedMs - TICK_MS_MAX) / 2_000);
  try {
    utimesSync(path, seconds, seconds);
  } catch (error) {
    if (systemCode(error) === "") throw error;
  }
  return statSync(path).mtimeMs;
}

/** Some volumes update the times of an open file only once, or never. A failed probe means nothing there. */
function newFileShowsWrite(path: string, kind: Volume["kind"]): boolean {
  const file = openSync(path, "w+");
  try {
    return showsWrite(file, path, kind, 0) && showsWrite(file, path, kind, 0);
  } finally {
    closeSync(file);
    rmSync(path, { force: true });
  }
}
