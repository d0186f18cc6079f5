/**
 * Decides which replicas to ask, and when to ask one more. Each process that reads has one.
 *
 * **Choice.** For each position in the order, the better of two randomly drawn replicas is taken: the power of two
 * choices (Mitzenmacher 2001). If everyone took the best replica, all clients would turn to the same one as soon as it
 * looks best. Still, the worst of three or more is never asked first. The better replica is the one that is expected to
 * answer sooner: its peak EWMA latency (peak-ewma.ts) times its waiting requests. These are either ours or those that it
 * reported to the SuperNode, whichever are more, because its report includes ours.
 *
 * This score overrates waiting requests, because a DataNode works on many at once. So a replica loses in any case if its last
 * answer took far longer than the peak latency of the other one.
 *
 * **Hedging.** A request that takes longer than nearly all others (HEDGE_QUANTILE of the recent ones) is repeated at the
 * next replica, within a budget (hedge-budget.ts). Beyond the budget, only a replica that gives no sign of life is
 * replaced, because a busy one must not get even more load.
 *
 * **Measuring again.** The measurement of a replica that is never asked would never change. `claimProbe` names replicas that
 * should be asked for this purpose alone.
 */
import type { NodeNumber } from "../base/ids.ts";

import type { Clock, Random } from "../ports.ts";
import { HedgeBudget } from "./hedge-budget.ts";
import { LatencyQuantile } from "./latency-quantile.ts";
import { PeakEwma } from "./peak-ewma.ts";

/** A replica that reads avoid is measured again after this long or this many reads, but no sooner than the minimum. */
export const MEASURE_AGAIN_MS = 1_000;
export const MEASURE_AGAIN_READS = 100;
export const MEASURE_AGAIN_MS_MIN = 20;
/** A request is hedged if it takes longer than this share of the recent ones. */
export const HEDGE_QUANTILE = 0.98;
/** How many latency samples are needed before the hedge delay is derived from them. */
export const HEDGE_SAMPLES_MIN = 50;
/** Bounds of the hedge delay: no shorter than timers can measure, and no longer than a person would notice. */
const HEDGE_MS_MIN = 1;
export const HEDGE_MS_MAX = 500;
/** Shorter than any real answer. It keeps the score above 0, so that waiting requests always count. */
const LATENCY_MS_MIN = 0.01;
/** A replica loses a comparison if its last answer took this many times the other replica's expected latency. */
const FAR_SLOWER = 3;
/** Number of observations between two updates of the hedge delay. */
const REVIEW_EVERY = 64;

export interface Candidate {
  readonly node: NodeNumber;
  /** 0 for a healthy replica. Replicas with a higher rank come after all those with a lower one. */
  readonly rank: number;
  /** The replica's queue length: our unanswered requests, or the requests in progress that it reported, whichever are more. */
  readonly waiting: number;
}

interface Scored {
  readonly node: NodeNumber;
  readonly rank: number;
  /** The latency that is expected without waiting requests. */
  readonly expectedMs: number;
  /** The latency of the replica's last answer, or 0 if it has not answered yet. */
  readonly lastMs: number;
  readonly score: number;
}

function isBetter(a: Scored, b: Scored): boolean {
  if (b.lastMs > FAR_SLOWER * a.expectedMs) return true;
  return a.score < b.score && a.lastMs <= FAR_SLOWER * b.expectedMs;
}

interface Measured {
  readonly latency: PeakEwma;
  lastMs: number;
  /** When the replica was last measured or probed, and how many reads had begun by then. */
  askedAtMs: number;
  askedAtRead: number;
}

export class ReplicaChoice {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #measured = new Map<NodeNumber, Measured>();
  readonly #latencies = new LatencyQuantile();
  readonly #budget = new HedgeBudget();
  #untilReview = 0;
  #reads = 0;
  #hedgeMs: number;

  /** `hedgeMs`: the hedge delay until enough latencies are known. */
  constructor(clock: Clock, random: Random, hedgeMs: number) {
    this.#clock = clock;
    this.#random = random;
    this.#hedgeMs = hedgeMs;
  }

  /** All candidates in the order in which to ask them. */
  order(candidates: readonly Candidate[]): NodeNumber[] {
    // Treat an unmeasured node as better than the best of the others, so that it gets its chance.
    let bestMs = Number.POSITIVE_INFINITY;
    let inOrder = true;
    let lastRank = Number.NEGATIVE_INFINITY;
    for (const { node, rank } of candidates) {
      bestMs = Math.min(bestMs, this.latencyMs(node) ?? bestMs);
      inOrder &&= rank >= lastRank;
      lastRank = rank;
    }
    const unmeasuredMs = Number.isFinite(bestMs) ? bestMs / 2 : LATENCY_MS_MIN;
    const left = candidates.map(({ node, rank, waiting }): Scored => {
      const expectedMs = Math.max(LATENCY_MS_MIN, this.latencyMs(node) ?? unmeasuredMs);
      return { node, rank, expectedMs, lastMs: this.#measured.get(node)?.lastMs ?? 0, score: expectedMs * (1 + waiting) };
    });
    if (!inOrder) left.sort((a, b) => a.rank - b.rank);
    const ordered: NodeNumber[] = [];
    for (let first = left[0]; first !== undefined; first = left[0]) {
      let alike = 1;
      while (left[alike]?.rank === first.rank) alike += 1;
      const drawn = this.#draw(left, alike);
      ordered.push(left[drawn]?.node ?? first.node);
      left.copyWithin(drawn, drawn + 1);
      left.pop();
    }
    return ordered;
  }

  /** The better of two random ones among the first `count`. */
  #draw(scored: readonly Scored[], count: number): number {
    if (count < 2) return 0;
    const pair = count === 2 ? 0 : Math.floor(this.#random.unit() * count * (count - 1));
    const a = Math.floor(pair / (count - 1));
    const drawn = pair % (count - 1);
    const b = drawn < a ? drawn : drawn + 1;
    return isBetter(scored[b] as Scored, scored[a] as Scored) ? b : a;
  }

  /** The recent peak latency of a node, ms; undefined: it was not asked yet. */
  latencyMs(node: NodeNumber): number | undefined {
    return this.#measured.get(node)?.latency.valueMs;
  }

  // ---------------------------------------------------------------------------------------------------- observations

  /** Call this when a read, or another request that may be hedged, begins. */
  began(): void {
    this.#reads += 1;
    this.#budget.earn();
  }

  /** Call this when a node has answered or timed out. */
  answered(node: NodeNumber, tookMs: number): void {
    this.measured(node, tookMs);
    this.#latencies.observe(tookMs);
    this.#untilReview -= 1;
    if (this.#untilReview > 0 || this.#latencies.count < HEDGE_SAMPLES_MIN) return;
    this.#untilReview = REVIEW_EVERY;
    this.#hedgeMs = Math.min(HEDGE_MS_MAX, Math.max(HEDGE_MS_MIN, this.#latencies.atMs(HEDGE_QUANTILE)));
  }

  /** Like `answered`, for a request that no caller waited for. It does not influence the hedge delay. */
  measured(node: NodeNumber, tookMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    const measured = this.#of(node, nowMs);
    measured.latency.observe(tookMs, nowMs);
    measured.lastMs = tookMs;
    measured.askedAtMs = nowMs;
    measured.askedAtRead = this.#reads;
  }

  /** Call this while a node has not answered for this long. */
  overdue(node: NodeNumber, tookMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    this.#of(node, nowMs).latency.atLeast(tookMs, nowMs);
  }

  /**
   * True if the node has not been measured for a while and should be asked for this purpose. Returns true once per period. New
   * nodes get some time first.
   */
  claimProbe(node: NodeNumber): boolean {
    const nowMs = this.#clock.monotonicMs();
    const measured = this.#of(node, nowMs);
    const isBusy = this.#reads - measured.askedAtRead >= MEASURE_AGAIN_READS;
    if (nowMs - measured.askedAtMs < (isBusy ? MEASURE_AGAIN_MS_MIN : MEASURE_AGAIN_MS)) return false;
    measured.askedAtMs = nowMs;
    measured.askedAtRead = this.#reads;
    return true;
  }

  #of(node: NodeNumber, nowMs: number): Measured {
    let measured = this.#measured.get(node);
    if (measured === undefined) {
      measured = { latency: new PeakEwma(), lastMs: 0, askedAtMs: nowMs, askedAtRead: this.#reads };
      this.#measured.set(node, measured);
    }
    return measured;
  }

  // --------------------------------------------------------------------------------------------------------- hedging

  /** A request that has taken this long may be sent to one more node. */
  get hedgeMs(): number {
    return this.#hedgeMs;
  }

  /** Takes one hedged request from the budget. Returns false if the budget is exhausted. */
  mayHedge(): boolean {
    return this.#budget.spend();
  }
}
