/** The run over time: one row per interval. */

import { type LoadCounts, type NodeCounts, perSecOf } from "./load-counts.ts";
import { KINDS, type OperationKind } from "./mix.ts";

/** One interval of the run, merged from all processes. */
export interface Interval {
  /** Start of the interval, in seconds since measuring began. */
  readonly fromSec: number;
  readonly durationSec: number;
  readonly counts: LoadCounts;
}

export interface SeriesKind {
  readonly count: number;
  readonly errors: number;
  readonly perSec: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
}

export interface SeriesRow {
  readonly fromSec: number;
  /** Duration of the interval. The last one may be shorter or longer than the others. */
  readonly durationSec: number;
  /** Operations per second, summed over all kinds. */
  readonly perSec: number;
  readonly errors: number;
  /** Only kinds with operations that were done or failed. */
  readonly operations: Readonly<Partial<Record<OperationKind, SeriesKind>>>;
  readonly perNode: Readonly<Record<string, NodeCounts>>;
}

export function seriesRow({ fromSec, durationSec, counts }: Interval): SeriesRow {
  const operations: Partial<Record<OperationKind, SeriesKind>> = {};
  let errors = 0;
  for (const kind of KINDS) {
    const counted = counts.kinds[kind];
    errors += counted.errors;
    if (counted.count + counted.errors === 0) continue;
    const { latencies } = counted;
    operations[kind] = {
      count: counted.count,
      errors: counted.errors,
      perSec: perSecOf(counted.count, durationSec),
      p50Ms: latencies?.percentileMs(50) ?? 0,
      p99Ms: latencies?.percentileMs(99) ?? 0,
      maxMs: counted.maxUs / 1000,
    };
  }
  return { fromSec, durationSec, perSec: perSecOf(counts.count, durationSec), errors, operations, perNode: counts.perNode() };
}
