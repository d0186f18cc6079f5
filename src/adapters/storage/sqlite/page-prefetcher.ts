/**
 * SQLite reads in the main thread, so on a hard disk every request would wait for the seeks of all others. The prefetcher loads
 * the pages of a look-up into the system's page cache beforehand, in the thread pool. It is only a hint: its bytes never reach an
 * answer, and any failure turns it off until the next start.
 *
 * Finding out whether pages are cached costs more than a cached look-up. So the prefetcher is active only for a minute after slow
 * look-ups have taken more than half of the thread's time.
 */

import { read, readSync } from "node:fs";
import { promisify } from "node:util";
import { messageOf } from "../../../core/base/errors.ts";
import type { Log } from "../../../core/ports.ts";
import { loadLibc } from "../../runtime/libc.ts";
import { POSIX_FADV_RANDOM } from "../../runtime/linux.ts";
import { loadIsResident } from "../files/cached-read.ts";
import type { Walk } from "./btree-walk.ts";

/** A look-up counts as slow from the first duration on. It counts with at most the second, so that one pause is not enough. */
const [SEEK_MS_MIN, SEEK_MS_MAX] = [4, 15];
/** The prefetcher becomes active when slow look-ups have taken this much more time than everything else. */
const BLOCKED_MS_MAX = 100;
export const ACTIVE_MS = 60_000;
/** Beyond these limits, the oldest look-up goes ahead without its pages. */
export const QUEUE_LENGTH_MAX = 256;
export const WAIT_MS_MAX = 2_000;
/** A second load keeps the disk busy while this thread works. More would take threads of the pool from flushes. */
const LOADS_MAX = 2;
/** A row's overflow pages are near its leaf, so one request to the disk fetches the bytes around a missing page, too. */
const WINDOW_BYTES = 384 * 1024;
const WINDOW_BEFORE_BYTES = 48 * 1024;
/** If this many pages in a row are not cached right after they were read, the file system has a cache of its own. */
const USELESS_LOADS_MAX = 8;

const readInPool = promisify(read);

/** A database file. Both reads return the number of bytes that they have read. */
export interface PageFile {
  isCached(start: number, end: number): boolean;
  readNow(target: Buffer, start: number): number;
  read(target: Buffer, start: number): Promise<number>;
}

/** The descriptor stays the caller's. @throws Error outside Linux */
export function pageFileOf(descriptor: number): PageFile {
  const isResident = loadIsResident();
  loadLibc(["posix_fadvise"]).posix_fadvise(descriptor, 0, 0, POSIX_FADV_RANDOM); // the kernel must not enlarge the window
  return {
    isCached: (start, end) => isResident(descriptor, start, end),
    readNow: (target, start) => readSync(descriptor, target, 0, target.length, start),
    read: async (target, start) => (await readInPool(descriptor, target, 0, target.length, start)).bytesRead,
  };
}

export interface PagePrefetcherOptions {
  /** It is called at the first prefetch. */
  readonly open: () => PageFile;
  readonly pageBytes: number;
  readonly nowMs?: (() => number) | undefined;
  readonly log?: Pick<Log, "info"> | undefined;
}

interface Waiting {
  readonly walk: Walk;
  /** The first page of the walk that was not cached. */
  readonly step: IteratorResult<number, void>;
  readonly sinceMs: number;
  readonly release: () => void;
}

export class PagePrefetcher {
  readonly #options: PagePrefetcherOptions;
  readonly #nowMs: () => number;
  readonly #page: Buffer;
  /** All look-ups that wait, the oldest first. */
  readonly #queue = new Set<Waiting>();
  readonly #loading = new Set<Waiting>();
  #file: PageFile | undefined;
  /** All loads share this buffer, because nobody looks at its bytes. */
  #window: Buffer | undefined;
  #isStopped = false;
  #uselessLoads = 0;
  #blockedMs = 0;
  #blockedAtMs = 0;
  #activeUntilMs: number | undefined;

  constructor(options: PagePrefetcherOptions) {
    this.#options = options;
    this.#nowMs = options.nowMs ?? (() => performance.now());
    this.#page = Buffer.alloc(options.pageBytes);
  }

  /** Runs a look-up, and notes whether it has waited for a seek. */
  timed<T>(lookUp: () => T): T {
    const startMs = this.#nowMs();
    const result = lookUp();
    const endMs = this.#nowMs();
    if (endMs - startMs < SEEK_MS_MIN) return result;
    const unblockedMs = startMs - this.#blockedAtMs;
    this.#blockedMs = Math.max(0, this.#blockedMs - unblockedMs) + Math.min(SEEK_MS_MAX, endMs - startMs);
    this.#blockedAtMs = endMs;
    if (this.#blockedMs > BLOCKED_MS_MAX) {
      this.#blockedMs = 0;
      this.#activeUntilMs = endMs + ACTIVE_MS;
    }
    return result;
  }

  get isActive(): boolean {
    return this.#activeUntilMs !== undefined && !this.#isStopped && this.#nowMs() < this.#activeUntilMs;
  }

  /** Resolves when the walk's pages are probably cached. Returns undefined if there is nothing to wait for. Never fails. */
  prefetch(walk: Walk): Promise<void> | undefined {
    if (this.#isStopped) return undefined;
    try {
      this.#file ??= this.#options.open();
      const step = this.#skipCached(this.#file, walk, walk.next());
      if (step.done) return undefined;
      const loaded = new Promise<void>((release) => this.#queue.add({ walk, step, sinceMs: this.#nowMs(), release }));
      this.#advance(this.#file);
      return loaded;
    } catch (error) {
      this.#fail(error);
      return undefined;
    }
  }

  /** Releases all who wait. Afterwards, no walk is continued and no read is begun. */
  stop(): void {
    this.#isStopped = true;
    for (const waiting of this.#queue) this.#release(waiting);
  }

  /** Even a bug only ends the prefetching. If the disk is at fault, the look-up meets the same error and reports it. */
  #fail(error: unknown): void {
    if (this.#isStopped) return;
    this.#options.log?.info("database pages are not prefetched until the next start", { why: messageOf(error) });
    this.stop();
  }

  /** Continues a walk up to its first page that is not cached. */
  #skipCached(file: PageFile, walk: Walk, from: Waiting["step"]): Waiting["step"] {
    const page = this.#page;
    let step = from;
    while (!step.done) {
      const start = (step.value - 1) * page.length;
      if (!file.isCached(start, start + page.length)) break;
      step = file.readNow(page, start) === page.length ? walk.next(page) : walk.return();
    }
    return step;
  }

  /** Releases overdue look-ups, and begins to load the oldest ones that are left. */
  #advance(file: PageFile): void {
    const nowMs = this.#nowMs();
    for (const waiting of this.#queue) {
      if (this.#queue.size > QUEUE_LENGTH_MAX || nowMs - waiting.sinceMs > WAIT_MS_MAX) this.#release(waiting);
      else if (this.#loading.size === LOADS_MAX) return;
      else if (!this.#loading.has(waiting)) {
        this.#loading.add(waiting);
        this.#loadWalk(file, waiting).then(
          () => {
            this.#loading.delete(waiting);
            this.#advance(file);
          },
          (error) => this.#fail(error),
        );
      }
    }
  }

  async #loadWalk(file: PageFile, waiting: Waiting): Promise<void> {
    let { step } = waiting;
    do {
      step = this.#skipCached(file, waiting.walk, step);
    } while (!step.done && (await this.#load(file, step.value)) && this.#queue.has(waiting));
    this.#release(waiting);
  }

  /** Returns whether the page is cached now. A page that is only in the write-ahead log may lie beyond the end of the file. */
  async #load(file: PageFile, pageNumber: number): Promise<boolean> {
    const end = pageNumber * this.#page.length;
    const start = end - this.#page.length;
    const windowStart = Math.max(0, start - WINDOW_BEFORE_BYTES);
    this.#window ??= Buffer.alloc(WINDOW_BYTES);
    const readBytes = await file.read(this.#window, windowStart);
    if (this.#isStopped || windowStart + readBytes < end) return false;
    const isCached = file.isCached(start, end);
    this.#uselessLoads = isCached ? 0 : this.#uselessLoads + 1;
    if (this.#uselessLoads === USELESS_LOADS_MAX) throw new Error("the file system does not show which pages are cached");
    return isCached;
  }

  #release(waiting: Waiting): void {
    this.#queue.delete(waiting);
    waiting.release();
  }
}
