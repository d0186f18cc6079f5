import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { addCounts, BUCKETS, floorOf, Histogram, quantileOf, totalOf } from "../../../src/core/base/metrics/histogram.ts";

test("a value is in the bucket that begins below it, and ends at it or above", async () => {
  const check = (value: number) => {
    const histogram = new Histogram();
    histogram.observe(value);
    const bucket = histogram.counts.findIndex((count) => count > 0);
    expect(bucket === 0 || floorOf(bucket) < value).toBe(true);
    expect(bucket === BUCKETS - 1 || value <= floorOf(bucket + 1)).toBe(true);
  };
  for (let bucket = 1; bucket < BUCKETS; bucket += 1) check(floorOf(bucket));
  await fc.assert(fc.property(fc.double({ min: 0, max: 100_000, noNaN: true }), check));
});

test("quantiles are wrong by less than a quarter, also those of several histograms together", async () => {
  await fc.assert(
    fc.property(fc.array(fc.double({ min: 0.1, max: 30_000, noNaN: true }), { minLength: 1, maxLength: 200 }), (values) => {
      const [one, other] = [new Histogram(), new Histogram()];
      for (const [index, value] of values.entries()) (index % 3 === 0 ? one : other).observe(value);
      addCounts(one.counts, other.counts);
      expect(totalOf(one.counts)).toBe(values.length);
      const sorted = values.toSorted((a, b) => a - b);
      for (const share of [0.5, 0.99]) {
        const exact = sorted[Math.ceil(share * values.length) - 1] ?? 0;
        expect(quantileOf(one.counts, share) / exact).toBeWithin(0.79, 1.26);
      }
    }),
  );
  expect(quantileOf(new Histogram().counts, 0.5)).toBe(0);
});
