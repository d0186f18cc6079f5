/**
 * Lets new files on a slow disk share their flushes. A file system serves all fsync calls that begin together with one commit of
 * its journal. So files are flushed in rounds, one round at a time. The callers of a round also continue together, and so their
 * index rows share a commit of the database.
 *
 * Rounds only decide when a flush begins. Each file still gets its own fsync calls, and its caller gets their errors.
 *
 * A round waits briefly for as many files as the previous one had, so a lone writer does not wait. If files came too late for
 * the previous round, the number of writers is unknown, and the round waits until no more files come.
 */
import type { Cancel, Runtime } from "../../../core/ports.ts";

/** A disk that flushes in less time gains nothing from rounds. */
export const SLOW_FLUSH_MS = 3;
/** A round waits for the next file as long as this many flushes take, which is about what that file would cost alone. */
const PAUSE_FLUSHES = 5;
const PAUSE_MS_MAX = 100;
/** In all, it waits for one such pause, plus the time in which a hard disk writes the files that have joined. */
const DISK_BYTES_PER_MS = 100_000;
const WAIT_MS_MAX = 500;

interface Member {
  readonly sizeBytes: number;
  readonly flush: () => Promise<void>;
  readonly settle: (outcome: Promise<void>) => void;
}

export class GroupFlush {
  readonly #runtime: Runtime;
  readonly #flushMs: () => number;
  readonly #waiting: Member[] = [];
  #isFlushing = false;
  #expectedCount = 1;
  #gatheringSinceMs: number | undefined;
  #cancelTimer: Cancel | undefined;

  /** `flushMs` returns how long the disk needs for one flush of its cache. */
  constructor(runtime: Runtime, flushMs: () => number) {
    this.#flushMs = flushMs;
    this.#runtime = runtime;
  }

  get isDiskSlow(): boolean {
    return this.#flushMs() >= SLOW_FLUSH_MS;
  }

  /** Calls `flush` in the next round, or at once if the disk is fast. @throws what this `flush` throws */
  run(sizeBytes: number, flush: () => Promise<void>): Promise<void> {
    if (!this.isDiskSlow) return flush();
    return new Promise((settle) => {
      this.#waiting.push({ sizeBytes, flush, settle });
      this.#schedule();
    });
  }

  #schedule(): void {
    if (this.#isFlushing || this.#waiting.length === 0) return;
    this.#cancelTimer?.();
    const nowMs = this.#runtime.clock.monotonicMs();
    this.#gatheringSinceMs ??= nowMs;
    const pauseMs = Math.min(PAUSE_FLUSHES * this.#flushMs(), PAUSE_MS_MAX);
    const writingMs = this.#waiting.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) / DISK_BYTES_PER_MS;
    const leftMs = this.#gatheringSinceMs + Math.min(pauseMs + writingMs, WAIT_MS_MAX) - nowMs;
    if (this.#waiting.length >= this.#expectedCount || leftMs <= 0) void this.#flushRound();
    else this.#cancelTimer = this.#runtime.timers.after(Math.min(pauseMs, leftMs), () => void this.#flushRound());
  }

  async #flushRound(): Promise<void> {
    this.#isFlushing = true;
    this.#gatheringSinceMs = undefined;
    const round = this.#waiting.splice(0).map(({ flush, settle }) => ({ settle, outcome: flush() }));
    await Promise.allSettled(round.map(({ outcome }) => outcome));
    this.#isFlushing = false;
    this.#expectedCount = this.#waiting.length === 0 ? round.length : Number.POSITIVE_INFINITY;
    for (const { settle, outcome } of round) settle(outcome);
    this.#schedule();
  }
}
