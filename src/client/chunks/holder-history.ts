/**
 * Remembers how the holders have answered this client's direct writes (P57), to tell a busy holder from one that is frozen. Slow
 * reads do not count here: a reader turns to another shard after a moment, but a writer that gives up has to send full copies.
 */
import type { NodeNumber } from "../../core/base/ids.ts";
import type { Clock } from "../../core/ports.ts";

/** After a holder has refused or failed a shard, chunks are written as copies for this long. */
const AVOID_MS = 10_000;

export class HolderHistory {
  readonly #clock: Clock;
  /** The times are monotonic. */
  readonly #answeredAtMs = new Map<NodeNumber, number>();
  readonly #failedAtMs = new Map<NodeNumber, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The node has stored a shard or a stripe. */
  noteAnswer(node: NodeNumber): void {
    this.#answeredAtMs.set(node, this.#clock.monotonicMs());
  }

  noteFailure(node: NodeNumber): void {
    this.#failedAtMs.set(node, this.#clock.monotonicMs());
  }

  /** When the node last stored something for this client. */
  answeredAtMs(node: NodeNumber): number {
    return this.#answeredAtMs.get(node) ?? Number.NEGATIVE_INFINITY;
  }

  hasFailed(node: NodeNumber): boolean {
    return this.#clock.monotonicMs() < (this.#failedAtMs.get(node) ?? Number.NEGATIVE_INFINITY) + AVOID_MS;
  }
}
