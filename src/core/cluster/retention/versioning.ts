/**
 * Periods in which a bucket has versioning. A version that was written or replaced in one of them is kept until somebody deletes
 * it, whoever wrote it. The bucket's settings hold the periods as JSON.
 */

export interface Period {
  readonly fromMs: number;
  /** Undefined while versioning is on. */
  readonly toMs?: number;
}

export type Periods = readonly Period[];

/** Whether a version that was written then is kept until somebody deletes it. */
export function isKept(periods: Periods, writtenAtMs: number): boolean {
  return periods.some(({ fromMs, toMs = Number.POSITIVE_INFINITY }) => fromMs <= writtenAtMs && writtenAtMs < toMs);
}

/**
 * The date for a version that is written at `nowMs`. If the clock has stepped back since versioning was turned on, that is the
 * start of the period, so that the version is kept.
 */
export function keptFromMs(periods: Periods, nowMs: number): number {
  const last = periods.at(-1);
  return last === undefined || last.toMs !== undefined || isKept(periods, nowMs) ? nowMs : last.fromMs;
}
