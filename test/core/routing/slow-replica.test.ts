/** How a slow DataNode affects strong reads. In virtual time, so the figures are the same in every run. */
import { beforeAll, describe, expect, test } from "bun:test";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { HEDGE_RESERVE, HEDGE_SHARE } from "../../../src/core/routing/hedge-budget.ts";
import { MEASURE_AGAIN_READS } from "../../../src/core/routing/replica-choice.ts";
import { LONG } from "../../support/long.ts";
import { SlowedCluster } from "./slowed-cluster.ts";

const SEEDS = LONG ? [1, 2, 3, 4] : [1];
const QUORUMS = [{ n: 3, w: 2, r: 2 }, { n: 3, w: 3, r: 1 }, ...(LONG ? [{ n: 5, w: 3, r: 3 }] : [])];
/** Operations in flight, and every how many of them is a put. */
const LOADS: readonly (readonly [number, number?])[] = LONG ? [[1], [16], [16, 4]] : [[16]];
const SLOW_NODE = 2;
const TENFOLD = 10;
const READS = LONG ? 2_000 : 1_000;

beforeAll(async () => warmUpChecksums(64));

describe("with one DataNode slowed tenfold", () => {
  test.if(LONG).each(QUORUMS)(
    "p99 of strong reads stays within twice the healthy cluster's, from the first moment on (n=$n w=$w r=$r)",
    async (quorum) => {
      for (const seed of SEEDS) {
        for (const [inFlight, putEvery] of LOADS) {
          const slowed = await SlowedCluster.start(quorum, seed);
          const healthy = await slowed.read(READS, inFlight, putEvery);
          slowed.slow(SLOW_NODE, TENFOLD);
          // These reads include the moment at which the node becomes slow. Some dozen reads meet it before that is noticed.
          const slow = await slowed.read(3 * READS, inFlight, putEvery);
          expect(slow.p99Ms).toBeLessThan(2 * healthy.p99Ms);
          expect((await slowed.read(READS, inFlight, putEvery)).p99Ms).toBeLessThan(1.3 * healthy.p99Ms);
        }
      }
    },
  );

  test.if(LONG)("if every read needs every replica nothing helps, so the slowness is real", async () => {
    const slowed = await SlowedCluster.start({ n: 3, w: 1, r: 3 }, 1);
    const healthy = await slowed.read(READS, 16);
    slowed.slow(SLOW_NODE, TENFOLD);
    expect((await slowed.read(READS, 16)).p99Ms).toBeGreaterThan(5 * healthy.p99Ms);
  });

  test.if(LONG)("a node is asked again soon after it has recovered", async () => {
    const slowed = await SlowedCluster.start({ n: 3, w: 2, r: 2 }, 1);
    slowed.slow(SLOW_NODE, TENFOLD);
    await slowed.read(READS, 1);
    expect(slowed.askedLately(SLOW_NODE)).toBeLessThan(0.01);
    slowed.slow(SLOW_NODE, 1);
    await slowed.read(10 * READS, 1);
    slowed.askedLately(SLOW_NODE);
    await slowed.read(READS, 1);
    expect(slowed.askedLately(SLOW_NODE)).toBeGreaterThan(0.2);
  });
});

test.if(LONG)("when all DataNodes become slow at once, hedges stay within their share of the reads", async () => {
  const slowed = await SlowedCluster.start({ n: 3, w: 2, r: 2 }, 1);
  await slowed.read(READS, 16);
  slowed.askedLately(0);
  for (const node of [1, 2, 3]) slowed.slow(node, TENFOLD);
  await slowed.read(READS, 16);
  const beyondR = slowed.requests - 2 * READS;
  // One read in MEASURE_AGAIN_READS also asks the replica that is otherwise avoided, to measure it again.
  expect(beyondR).toBeLessThanOrEqual(HEDGE_RESERVE + READS * HEDGE_SHARE + READS / MEASURE_AGAIN_READS);
  expect(beyondR).toBeGreaterThan(0);
});
