/**
 * How strongly a silent DataNode is suspected: an accrual failure detector (Hayashibara, Défago, Yared and Katayama, "The
 * phi accrual failure detector", 2004). Its result is a level, not a verdict. Phi is minus the decimal logarithm of the
 * probability that a heartbeat which is this late still arrives. Each user chooses the level at which a mistake is cheap
 * enough: a suspect node is only asked later than others (SUSPECT_PHI), and a node that is down counts as missing (DOWN_PHI).
 *
 * The probability comes from the node's own recent heartbeats. Lateness beyond the mean interval is assumed to be
 * exponentially distributed, with the standard deviation of the intervals as its mean. The normal distribution of the
 * paper does not fit real processes, which pause for garbage collection, a busy CPU or a slow flush: it makes a
 * single late heartbeat look impossible. Mean and deviation are bounded. So even the most regular node is not suspected
 * after one lost heartbeat, and the most irregular one is down after DOWN_AFTER_MS_MAX at the latest.
 */
import { HEARTBEAT_MS } from "../../limits.ts";

/** The phi thresholds for "suspect" and "down": a false alarm has a probability of 1 in 100, and of 1 in 100 million. */
export const SUSPECT_PHI = 2;
export const DOWN_PHI = 8;
/** Heartbeat intervals that phi is computed from. With fewer than the minimum, HEARTBEAT_MS is taken instead. */
const PHI_INTERVALS = 100;
const PHI_INTERVALS_MIN = 10;
/** The mean interval is taken to be between HEARTBEAT_MS and this. */
const PHI_MEAN_MS_MAX = 1_000;
/** Bounds of the mean lateness. With them, a node is suspect after 1.7 to 3.3 s of silence, and down after 5.1 to 10.2 s. */
export const PHI_LATENESS_MS_MIN = 250;
const PHI_LATENESS_MS_MAX = 500;
/** After this much silence, every node is down. */
export const DOWN_AFTER_MS_MAX = PHI_MEAN_MS_MAX + DOWN_PHI * Math.LN10 * PHI_LATENESS_MS_MAX;

/** Statistics of the intervals between a node's heartbeats. */
interface HeartbeatStats {
  readonly meanMs: number;
  readonly latenessMs: number;
}

/** The default statistics, used until enough heartbeats have arrived. */
const DEFAULT_STATS: HeartbeatStats = { meanMs: HEARTBEAT_MS, latenessMs: PHI_LATENESS_MS_MIN };

export class PhiDetector {
  #heardMs: number;
  /** The latest intervals, oldest first. */
  readonly #intervalsMs: number[] = [];
  #stats: HeartbeatStats = DEFAULT_STATS;

  /** Starts as if a heartbeat had arrived now. All times here are monotonic. */
  constructor(nowMs: number) {
    this.#heardMs = nowMs;
  }

  get heardMs(): number {
    return this.#heardMs;
  }

  /** Records a heartbeat. The silence of a node that was down or resting does not count as an interval. */
  heard(nowMs: number, hasRested = false): void {
    const intervalMs = Math.max(0, nowMs - this.#heardMs);
    if (!hasRested && this.phi(nowMs) < DOWN_PHI) this.#learn(intervalMs);
    this.#heardMs = nowMs;
  }

  /** Subtracts `ms` from the time that the node has been silent, because the observing process was itself stalled. */
  excuse(ms: number): void {
    this.#heardMs += ms;
  }

  /** The suspicion level; 0: the node is not late. At level p, a heartbeat that is this late still arrives in 1 of 10^p cases. */
  phi(nowMs: number): number {
    const { meanMs, latenessMs } = this.#stats;
    const lateMs = nowMs - this.#heardMs - meanMs;
    return lateMs <= 0 ? 0 : lateMs / (latenessMs * Math.LN10);
  }

  #learn(intervalMs: number): void {
    this.#intervalsMs.push(intervalMs);
    if (this.#intervalsMs.length > PHI_INTERVALS) this.#intervalsMs.shift();
    const count = this.#intervalsMs.length;
    if (count < PHI_INTERVALS_MIN) return;
    const mean = this.#intervalsMs.reduce((sum, ms) => sum + ms, 0) / count;
    const variance = this.#intervalsMs.reduce((sum, ms) => sum + (ms - mean) ** 2, 0) / count;
    this.#stats = {
      meanMs: Math.min(PHI_MEAN_MS_MAX, Math.max(HEARTBEAT_MS, mean)),
      latenessMs: Math.min(PHI_LATENESS_MS_MAX, Math.max(PHI_LATENESS_MS_MIN, Math.sqrt(variance))),
    };
  }
}
