/**
 * Decides when a source has lost so many objects that its mirror stops. A loss is a deletion, or a return to an older version.
 * The mirror counts its objects from time to time, and then how many of those very objects are lost. So new objects cannot hide
 * a loss, and temporary files do not add up to one. Pure.
 */
import { formatCount, formatDuration, formatMany } from "../../../core/base/units.ts";
import type { Baseline } from "../../buckets/mirrors.ts";

/** The window has this many intervals, each of five minutes or one pass. Each interval with changes gets a baseline. */
const INTERVALS = 12;
const INTERVAL_MS_MIN = 5 * 60_000;
/** A target that has grown by this factor gets a further baseline before its next loss. */
const GROWTH_MAX = 1.1;
const BASELINES_MAX = 100;
/** The share and the number of objects that may always be lost within the window. */
const WINDOW_SHARE_MIN = 0.5;
const WINDOW_LOSSES_MIN = 20;
/** A pass may always lose this many objects, or a small bucket would stop its mirror with each deletion. */
export const PASS_LOSSES_MIN = 2;

/** Whether losses were found by a pass over all objects, or by updating some keys. */
export type LossScope = "pass" | "keys";

export class LossWindow {
  readonly #intervalMs: number;
  readonly #nowMs: number;
  /** Oldest first. */
  readonly #baselines: readonly Baseline[];
  /** The number of objects before the work whose losses are judged. Undefined: they were not counted. */
  count: number | undefined;

  /** `everyMs` is the interval of passes, if the source has no change feed. */
  constructor(stored: readonly Baseline[], everyMs: number | undefined, nowMs: number) {
    this.#intervalMs = Math.max(INTERVAL_MS_MIN, everyMs ?? 0);
    this.#nowMs = nowMs;
    this.#baselines = stored.filter(({ atMs }) => Math.abs(nowMs - atMs) <= INTERVALS * this.#intervalMs);
  }

  get beganAtMs(): number {
    return this.#baselines[0]?.atMs ?? this.#nowMs;
  }

  get isBaselineDue(): boolean {
    const last = this.#baselines.at(-1);
    return last === undefined || Math.abs(this.#nowMs - last.atMs) >= this.#intervalMs;
  }

  /** The baselines after some losses. `arrivalsMs` says for each lost object since when the target had it. */
  after(arrivalsMs: readonly number[]): Baseline[] {
    const { count } = this;
    const hasGrown = arrivalsMs.length > 0 && (count ?? 0) > GROWTH_MAX * (this.#baselines.at(-1)?.count ?? 0);
    const added = count !== undefined && (this.isBaselineDue || hasGrown) ? [{ atMs: this.#nowMs, count, lost: 0 }] : [];
    return [...this.#baselines, ...added].slice(-BASELINES_MAX).map((baseline) => {
      const counted = baseline.lost + arrivalsMs.filter((atMs) => atMs <= baseline.atMs).length;
      // This bound depends on no clock, and includes the losses that a mirror applied just before it crashed.
      const shrunk = count === undefined ? 0 : baseline.count - count + arrivalsMs.length;
      return { ...baseline, lost: Math.min(baseline.count, Math.max(counted, shrunk)) };
    });
  }

  /** Says why these losses must not be applied. `lossMax` is `--max-delete` from 0 to 1, which also limits a single pass. */
  whyStop(arrivalsMs: readonly number[], lossMax: number, scope: LossScope): string | undefined {
    if (lossMax >= 1 || arrivalsMs.length === 0) return undefined;
    const { count = 0 } = this;
    if (scope === "pass" && arrivalsMs.length > Math.max(PASS_LOSSES_MIN, lossMax * count))
      return `${formatCount(arrivalsMs.length)} of ${formatMany(count, "object")} are gone or older at the source`;
    const share = Math.max(WINDOW_SHARE_MIN, lossMax);
    const found = this.after(arrivalsMs).find((one) => one.lost > Math.max(WINDOW_LOSSES_MIN, share * one.count));
    if (found === undefined) return undefined;
    const within = formatDuration(INTERVALS * this.#intervalMs);
    return `${formatCount(found.lost)} of ${formatMany(found.count, "object")} were deleted or set back at the source within ${within}`;
  }
}
