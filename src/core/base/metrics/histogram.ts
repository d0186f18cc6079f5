/**
 * How often values of each size occur. `observe` is for hot paths: it finds the bucket by arithmetic and adds to two numbers, so
 * it costs some nanoseconds and allocates nothing.
 *
 * All histograms have the same buckets, so those of other servers and times can be added, whatever the unit. They begin at 1/64
 * and end at 32,768, with four buckets for each doubling. So a quantile is wrong by less than a quarter. Values outside are
 * counted in the first or last bucket.
 */

const PER_UNIT = 64;
/** 32,768 in steps of 1/64. */
const STEPS_MAX = 2 ** 21;
export const BUCKETS = bucketOf(STEPS_MAX) + 1;

/** The bucket for a value given in steps of 1/64. The first four steps have a bucket each. */
function bucketOf(steps: number): number {
  if (steps < 4) return steps;
  const doubling = 31 - Math.clz32(steps);
  return ((doubling - 1) << 2) + ((steps >> (doubling - 2)) & 3);
}

/** The lower bound of a bucket, which is exclusive. */
export function floorOf(bucket: number): number {
  return (bucket < 4 ? bucket : (4 + (bucket & 3)) * 2 ** ((bucket >> 2) - 1)) / PER_UNIT;
}

export class Histogram {
  /** The number of values in each bucket. */
  readonly counts = new Float64Array(BUCKETS);
  sum = 0;

  observe(value: number): void {
    const bucket = bucketOf(Math.min(STEPS_MAX, Math.max(0, Math.ceil(value * PER_UNIT) - 1)));
    this.counts[bucket] = (this.counts[bucket] ?? 0) + 1;
    this.sum += value;
  }
}

/** Adds to the counts of buckets. `others` may be shorter. */
export function addCounts(counts: Float64Array, others: ArrayLike<number>): void {
  const length = Math.min(counts.length, others.length);
  for (let bucket = 0; bucket < length; bucket += 1) counts[bucket] = (counts[bucket] ?? 0) + (others[bucket] ?? 0);
}

export function totalOf(counts: ArrayLike<number>): number {
  let total = 0;
  for (let bucket = 0; bucket < counts.length; bucket += 1) total += counts[bucket] ?? 0;
  return total;
}

/** The quantile for `share` (0.99 for p99), interpolated within its bucket. Returns 0 if there are no values. */
export function quantileOf(counts: ArrayLike<number>, share: number): number {
  const rank = share * totalOf(counts);
  let below = 0;
  for (let bucket = 0; bucket < counts.length; bucket += 1) {
    const here = counts[bucket] ?? 0;
    if (here > 0 && below + here >= rank) {
      const floor = floorOf(bucket);
      return floor + ((rank - below) / here) * (floorOf(bucket + 1) - floor);
    }
    below += here;
  }
  return 0;
}
