/**
 * Compares an adaptive quorum with every fixed one, in virtual time. The mix changes from 95 % reads to 95 % writes and back.
 *
 * The cost of an operation with a fixed quorum is measured: it is the latency that clients see on a simulated cluster with this
 * quorum. The controller decides by what the DataNodes of a simulated cluster report about each other under that load. A change
 * takes CHANGE_MS. Meanwhile every operation costs as much as with the more expensive of the two settings, because a joint
 * configuration needs the quorums of both.
 */

import { beforeAll, describe, expect, test } from "bun:test";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import type { QuorumSize } from "../../src/core/cluster/quorum/adaptive-quorum.ts";
import { ADAPTIVE_CALM_MS } from "../../src/core/cluster/quorum/adaptive-quorum.ts";
import { ADAPTIVE, formatQuorum } from "../../src/core/cluster/quorum/quorum-spec.ts";
import type { HeartbeatRequest } from "../../src/core/wire/generated/messages.ts";
import { Workers } from "../../src/core/workers/workers.ts";
import { QuorumController } from "../../src/supernode/rebalancing/quorum-controller.ts";
import { SlowedCluster } from "../core/routing/slowed-cluster.ts";
import { LONG } from "../support/long.ts";

beforeAll(async () => warmUpChecksums(64));

const N = 3;
const SEED = 7;
const CHANGE_MS = 10_000;
const PHASE_MS = 300_000;
/** Length of a phase for tests in which the quorum must not change. */
const STILL_PHASE_MS = 60_000;
/** Time between two operations, so there are about ten per second. */
const PAUSE_MS = 100;
/** The share of reads in each phase. */
const PHASES = [0.95, 0.05, 0.95];
/** Includes W = 1, which the controller never chooses, because it wants more than one copy. */
const FIXED: readonly QuorumSize[] = [
  { w: 3, r: 1 },
  { w: 2, r: 2 },
  { w: 1, r: 3 },
];

interface Setting {
  readonly name: string;
  readonly arrange: (cluster: SlowedCluster) => void;
}

const NEAR: Setting = { name: "all near", arrange: () => {} };
const FAR: Setting = {
  name: "all far: links of 0.5 to 3.5 ms",
  arrange: (slowed) => {
    for (const node of [1, 2, 3]) {
      slowed.slow(node, 10);
      slowed.cluster.disk(node).slowness = 1;
    }
  },
};
const ONE_SLOW_DISK: Setting = {
  name: "one disk of three twenty times slower",
  arrange: (slowed) => {
    slowed.cluster.disk(2).slowness = 20;
  },
};
const SLOW_DISKS: Setting = {
  name: "all disks ten times slower",
  arrange: (slowed) => {
    for (const node of [1, 2, 3]) slowed.cluster.disk(node).slowness = 10;
  },
};

const keyOf = ({ w, r }: QuorumSize, readsShare: number): string => `${w} ${r} ${readsShare}`;

/** The mean time of an operation in ms, by quorum and mix. */
async function measuredCosts({ arrange }: Setting): Promise<ReadonlyMap<string, number>> {
  const costs = new Map<string, number>();
  for (const quorum of FIXED) {
    for (const share of new Set(PHASES)) {
      const slowed = await SlowedCluster.start({ n: N, ...quorum }, SEED);
      arrange(slowed);
      await slowed.mixed(100, 4, share);
      costs.set(keyOf(quorum, share), (await slowed.mixed(500, 4, share)).allMs);
    }
  }
  return costs;
}

interface Outcome {
  /** The mean time of an operation over the whole run, ms. */
  readonly adaptiveMs: number;
  readonly fixedMs: ReadonlyMap<string, number>;
  readonly moves: readonly string[];
}

async function compare(setting: Setting, phaseMs = PHASE_MS): Promise<Outcome> {
  const costs = await measuredCosts(setting);
  const costOf = (quorum: QuorumSize, share: number) => costs.get(keyOf(quorum, share)) ?? Number.NaN;
  const slowed = await SlowedCluster.start({ n: N, w: 2, r: 2, quorumName: ADAPTIVE }, SEED);
  setting.arrange(slowed);
  const { runtime, superNode } = slowed.cluster;
  const beats = new Map<number, HeartbeatRequest>();
  const heard = superNode.heartbeat.bind(superNode);
  superNode.heartbeat = (request) => {
    beats.set(request.load.number, request);
    return heard(request);
  };
  let current: QuorumSize = { w: 2, r: 2 };
  let target = current;
  const moves: string[] = [];
  const map = () => {
    const { policy, partitions, ...others } = slowed.cluster.map;
    const moved = partitions.map(({ number, sets }) => ({ number, sets: sets.map((set) => ({ ...set, ...current })) }));
    return { ...others, policy: { ...policy, ...current }, partitions: moved };
  };
  const workers = new Workers({
    runtime,
    onFatal: (error) => {
      throw error;
    },
  });
  const controller = new QuorumController(
    workers,
    { map, heartbeat: (number) => beats.get(number) },
    {
      change: async (to) => {
        moves.push(`w=${to.w},r=${to.r}`);
        target = to;
        await new Promise<void>((resolve) => void runtime.timers.after(CHANGE_MS, resolve));
        current = to;
        return { kind: "done" };
      },
    },
  );
  controller.start();
  runtime.advance(ADAPTIVE_CALM_MS); // before that the controller chooses no setting that needs every replica
  let adaptiveMs = 0;
  let operations = 0;
  const fixed = new Map<string, number>();
  for (const share of PHASES) {
    const endMs = runtime.clock.monotonicMs() + phaseMs;
    while (runtime.clock.monotonicMs() < endMs) {
      await slowed.mixed(1, 1, share);
      runtime.advance(PAUSE_MS);
      operations += 1;
      adaptiveMs += Math.max(costOf(current, share), costOf(target, share));
      for (const quorum of FIXED) {
        const name = formatQuorum({ n: N, ...quorum, name: "custom" });
        fixed.set(name, (fixed.get(name) ?? 0) + costOf(quorum, share));
      }
    }
  }
  workers.stop();
  const fixedMs = new Map([...fixed].map(([name, sum]) => [name, sum / operations]));
  return { adaptiveMs: adaptiveMs / operations, fixedMs, moves };
}

function shown({ name }: Setting, { adaptiveMs, fixedMs, moves }: Outcome): string {
  const fixed = [...fixedMs].map(([quorum, ms]) => `${quorum}: ${ms.toFixed(3)}`).join("  ");
  return `${name}: adaptive ${adaptiveMs.toFixed(3)} ms an operation (${moves.join(" then ") || "stays"})  ${fixed}`;
}

/** SHOW=1 prints the figures for docs/internals/membership.md, including those for distant replicas. */
const SHOWS = process.env.SHOW === "1";

function show(words: string): void {
  if (SHOWS) process.stdout.write(`${words}\n`);
}

const bestOf = ({ fixedMs }: Outcome, ...names: readonly string[]): number =>
  Math.min(...[...fixedMs].filter(([name]) => names.length === 0 || names.includes(name)).map(([, ms]) => ms));

describe("with a mix that changes from reads to writes and back, an adaptive quorum", () => {
  test.if(LONG || SHOWS)("is slightly faster than every fixed one if the replicas are alike", async () => {
    for (const setting of SHOWS ? [NEAR, FAR] : [NEAR]) {
      const outcome = await compare(setting);
      show(shown(setting, outcome));
      expect(outcome.moves).toEqual(["w=3,r=1", "w=2,r=2", "w=3,r=1"]);
      expect(outcome.adaptiveMs).toBeLessThan(bestOf(outcome));
    }
  });

  // The tests of the costs (cluster/adaptive-quorum.test.ts) cover slow disks, too.
  test.if(LONG || SHOWS)("is the majority if one disk is slow", async () => {
    const outcome = await compare(ONE_SLOW_DISK, STILL_PHASE_MS);
    show(shown(ONE_SLOW_DISK, outcome));
    expect(outcome.moves).toEqual([]);
    expect(outcome.adaptiveMs).toBeCloseTo(bestOf(outcome), 9);
  });

  test.if(LONG || SHOWS)(
    "is slower than W = 1 if all disks are slow, because it keeps two copies, but not slower than any W >= 2",
    async () => {
      const outcome = await compare(SLOW_DISKS, STILL_PHASE_MS);
      show(shown(SLOW_DISKS, outcome));
      expect(outcome.adaptiveMs).toBeGreaterThan(bestOf(outcome, "n=3,w=1,r=3"));
      expect(outcome.adaptiveMs).toBeLessThanOrEqual(bestOf(outcome, "n=3,w=2,r=2", "n=3,w=3,r=1"));
    },
  );
});
