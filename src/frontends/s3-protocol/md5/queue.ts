/**
 * Gathers the pieces of concurrent bodies, so that their MD5 is computed together (lanes.ts). A piece waits only if other bodies
 * have been open at the same time recently, so a lone writer never waits.
 */
import type { Cancel, Runtime } from "../../../core/ports.ts";
import { LANES_MAX, type Md5, type Md5Lanes, type Piece } from "./lanes.ts";

/** Large uploads take turns, a chunk at a time. Nobody needs the hash before the body ends, so its pieces may wait for a turn. */
const WAIT_MS_MAX = 50;
/** The wait after a body has ended, which delays its response. */
const ENDED_WAIT_MS_MAX = 3;
/** The number of concurrent bodies is remembered for this long. */
const RECENT_MS = 250;

interface Queued extends Piece {
  readonly onHashed: () => void;
}

export class Md5Queue {
  readonly #lanes: Md5Lanes;
  readonly #runtime: Pick<Runtime, "clock" | "timers">;
  readonly #piecesMax: number;
  /** The waiting pieces of each message that has some, in order. */
  readonly #queues = new Map<Md5, Queued[]>();
  #pieces = 0;
  /** The most bodies that were open at once recently, and when that was (monotonic). */
  #peak = 0;
  #peakAtMs = 0;
  #cancelWait: Cancel | undefined;
  /** When all waiting pieces are hashed at the latest (monotonic). */
  #dueMs = Number.POSITIVE_INFINITY;

  /** No more than `piecesMax` pieces wait, because their memory is needed for the next ones. */
  constructor(lanes: Md5Lanes, runtime: Pick<Runtime, "clock" | "timers">, piecesMax: number) {
    this.#lanes = lanes;
    this.#runtime = runtime;
    this.#piecesMax = piecesMax;
  }

  /**
   * Calls `onHashed` when this piece and all earlier ones of its message are hashed. An empty piece marks the end of its body.
   * `openBodies` includes that body.
   */
  add(piece: Piece, openBodies: number, onHashed: () => void): void {
    const { clock, timers } = this.#runtime;
    const nowMs = clock.monotonicMs();
    if (openBodies >= this.#peak || nowMs - this.#peakAtMs > RECENT_MS) [this.#peak, this.#peakAtMs] = [openBodies, nowMs];
    this.#queues.set(piece.message, [...(this.#queues.get(piece.message) ?? []), { ...piece, onHashed }]);
    this.#pieces += 1;
    const isEnd = piece.start === piece.end;
    if (isEnd && this.#queues.get(piece.message)?.length === 1) this.#finish(piece.message);
    while (this.#queues.size >= Math.min(this.#peak, LANES_MAX) || this.#pieces > this.#piecesMax) this.#advance();
    const waitMs = isEnd ? ENDED_WAIT_MS_MAX : WAIT_MS_MAX;
    if (!this.#queues.has(piece.message) || this.#dueMs <= nowMs + waitMs) return;
    this.#dueMs = nowMs + waitMs;
    this.#cancelWait?.();
    this.#cancelWait = timers.after(waitMs, () => this.drain());
  }

  /** Hashes all waiting pieces now. */
  drain(): void {
    while (this.#queues.size > 0) this.#advance();
  }

  #advance(): void {
    const pieces = [...this.#queues.values()].slice(0, LANES_MAX).flatMap(([first]) => first ?? []);
    this.#lanes.advance(pieces);
    for (const { message } of pieces) this.#finish(message);
  }

  /** Removes the hashed pieces of a message. */
  #finish(message: Md5): void {
    const queue = this.#queues.get(message) ?? [];
    while (queue[0] !== undefined && queue[0].start === queue[0].end) {
      this.#pieces -= 1;
      queue.shift()?.onHashed();
    }
    if (queue.length === 0) this.#queues.delete(message);
    if (this.#queues.size > 0) return;
    this.#cancelWait?.();
    this.#dueMs = Number.POSITIVE_INFINITY;
  }
}
