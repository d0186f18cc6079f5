/**
 * Remembers how the DataNodes have answered this client's writes, so that a direct put (P57) can tell a busy holder from one that
 * is frozen. Slow reads do not count here: a reader turns to another shard after a moment, but a writer that gives up has to send
 * the chunk again, in a form that takes more space.
 */
import type { NodeNumber } from "../../core/base/ids.ts";
import type { Clock } from "../../core/ports.ts";

/** After a holder has refused or failed a shard, chunks are written without it for this long. */
const FAILED_MS = 10_000;
/**
 * A holder that was given up is avoided until it has stored a copy or a probe, for which no put waits. In case it gets none,
 * it is tried again after this long.
 */
const SILENT_MS_MAX = 600_000;
/** The time between two shards that such a holder gets as a probe. */
const PROBE_MS = 10_000;
/** A busy node answers roughly in order. A request is stuck if one that was sent this much later has been answered. */
const OVERTAKEN_MS = 1_000;

/** Bytes and stripes wait in different queues of a DataNode, so the answers of one say nothing about the order of the other. */
export type WriteKind = "bytes" | "stripe";

type Answers = Map<NodeNumber, { readonly sentAtMs: number; readonly atMs: number }>;

export class HolderHistory {
  readonly #clock: Clock;
  /** All times are monotonic. */
  readonly #answers: Readonly<Record<WriteKind, Answers>> = { bytes: new Map(), stripe: new Map() };
  readonly #failedUntilMs = new Map<NodeNumber, number>();
  readonly #silentUntilMs = new Map<NodeNumber, number>();
  readonly #probedAtMs = new Map<NodeNumber, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The node has stored a copy, a shard or a stripe. */
  noteAnswer(node: NodeNumber, kind: WriteKind, sentAtMs: number): void {
    this.#answers[kind].set(node, { sentAtMs, atMs: this.#clock.monotonicMs() });
    if (kind === "bytes") this.#silentUntilMs.delete(node);
  }

  noteFailure(node: NodeNumber): void {
    this.#failedUntilMs.set(node, this.#clock.monotonicMs() + FAILED_MS);
  }

  noteSilence(node: NodeNumber): void {
    this.#silentUntilMs.set(node, this.#clock.monotonicMs() + SILENT_MS_MAX);
  }

  /** When the node last showed that it is working its way towards a request that was sent at this time. */
  progressAtMs(node: NodeNumber, kind: WriteKind, sentAtMs: number): number {
    const answer = this.#answers[kind].get(node);
    return answer !== undefined && answer.sentAtMs <= sentAtMs + OVERTAKEN_MS ? answer.atMs : Number.NEGATIVE_INFINITY;
  }

  /** Whether the node was silent, and should get a probe now. */
  takeProbe(node: NodeNumber): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (!this.#silentUntilMs.has(node) || nowMs - (this.#probedAtMs.get(node) ?? -PROBE_MS) < PROBE_MS) return false;
    this.#probedAtMs.set(node, nowMs);
    return true;
  }

  isAvoided(node: NodeNumber): boolean {
    const nowMs = this.#clock.monotonicMs();
    return [this.#failedUntilMs, this.#silentUntilMs].some((until) => nowMs < (until.get(node) ?? nowMs));
  }
}
