/** Replica sets with dead replicas (P18), changes that are taken back or redirected, and placement by weights and zones. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import { checkedMap } from "../../../src/core/cluster/levels/check-map.ts";
import { begun, finished, joiningIn, movesOf, redirectsOf, takenBack } from "../../../src/core/cluster/map/rebalance-plan.ts";
import { losesWrites, survivorsOf } from "../../../src/core/cluster/map/standing.ts";
import { leavePlan, withStanding } from "../../../src/core/cluster/membership/leave.ts";
import { barrierNeed } from "../../../src/core/register/quorum.ts";
import { type ClusterMap, LeaveStep, NodeState, type ReplicaSet, Standing } from "../../../src/core/wire/generated/messages.ts";
import { mapOf, POLICY } from "./maps.ts";

const PARTITIONS = 256;

/** The map after every move has begun. */
function underWay(map: ClusterMap): ClusterMap {
  const moves = new Map(movesOf(map).map(({ partition, to }) => [partition, to]));
  const partitions = map.partitions.map((configuration, partition) => {
    const to = moves.get(partition);
    return to === undefined ? configuration : begun(configuration, to);
  });
  return { ...map, partitions };
}

/** The map after all redirects. `end` also completes the changes that are still under way. */
function redirected(map: ClusterMap, end: boolean): ClusterMap {
  const redirects = new Map(redirectsOf(map).map(({ partition, next }) => [partition, next]));
  const partitions = map.partitions.map((configuration, partition) => {
    const next = redirects.get(partition) ?? configuration;
    return end && next.sets.length > 1 ? finished(next) : next;
  });
  return { ...map, partitions };
}

const someSet = fc
  .integer({ min: 2, max: 7 })
  .chain((n) => fc.tuple(fc.constant(n), fc.integer({ min: 1, max: n }), fc.integer({ min: 1, max: n })))
  .filter(([n, w, r]) => r + w > n)
  .map(([n, w, r]): ReplicaSet => ({ nodes: Array.from({ length: n }, (_, i) => i + 1), w, r, since: [] }));

describe("the survivors of a replica set", () => {
  test("meet every earlier quorum, exclude those that could still form, and scan and wait for enough (P18)", async () => {
    await fc.assert(
      fc.property(someSet, fc.integer({ min: 1, max: 6 }), (set, count) => {
        const n = set.nodes.length;
        fc.pre(count < Math.min(set.w, n - set.r + 1));
        const dead = new Set(set.nodes.slice(n - count));
        const { nodes, w, r } = survivorsOf(set, dead);
        const kept = nodes.length;
        expect(kept).toBe(n - count);
        expect(w >= 1 && r >= 1 && r <= kept && r <= set.r).toBe(true);
        expect(r + w).toBeGreaterThan(kept);
        expect(r + (set.w - count)).toBeGreaterThan(kept); // an earlier write is on at least this many survivors
        expect(set.r + w).toBeGreaterThan(kept); // an earlier read may have asked survivors only
        expect(r + (n - set.r + 1 - count)).toBeGreaterThan(kept); // an earlier read relied on at least this many survivors
        expect(barrierNeed({ nodes, w, r })).toBeGreaterThanOrEqual(barrierNeed(set) - count); // the dead ones count as adopted
        expect(losesWrites(set, dead)).toBe(false);
      }),
    );
  });

  test("must all answer if as many are dead as a write waited for, and a set without dead nodes stays the same", () => {
    const set = { nodes: [1, 2, 3], w: 1, r: 3, since: [0, 4, 0] };
    expect(survivorsOf(set, new Set([1]))).toEqual({ nodes: [2, 3], w: 1, r: 2, since: [4, 0] });
    expect(losesWrites(set, new Set([1]))).toBe(true);
    expect(survivorsOf(set, new Set([9]))).toBe(set);
  });
});

describe("a change under way", () => {
  test("is taken back when its drain is cancelled, and the partition is as before", () => {
    const map = mapOf(4, PARTITIONS);
    const draining = underWay(withStanding(map, 2, Standing.DRAINING));
    expect(redirectsOf(draining)).toEqual([]);
    const cancelled = redirected(withStanding(draining, 2, Standing.MEMBER), false);
    expect(checkedMap(cancelled)).toBe(cancelled);
    cancelled.partitions.forEach(({ sets }, partition) => {
      expect(sets.map(({ nodes }) => nodes)).toEqual([map.partitions[partition]?.sets[0]?.nodes ?? []]);
    });
    expect(movesOf(cancelled)).toEqual([]);
  });

  test("to a node that is gone for good is redirected to others, and nothing names that node in the end", () => {
    for (const standing of [Standing.DEAD, Standing.DRAINING, Standing.REPLACED]) {
      const map = mapOf(5, PARTITIONS);
      const joining = underWay(withStanding(map, 1, Standing.DRAINING));
      const after = redirected(withStanding(joining, 5, standing), false);
      expect(checkedMap(after)).toBe(after);
      for (const { sets } of after.partitions) expect(sets[1]?.nodes.includes(5) ?? false).toBe(false);
      for (const configuration of after.partitions)
        expect(joiningIn(configuration).every((node) => node !== 1 && node !== 5)).toBe(true);
      const dead = standing === Standing.DEAD;
      if (dead) for (const { sets } of after.partitions) if (sets.length > 1) expect(sets[0]?.nodes.includes(5)).toBe(false);
    }
  });

  test("keeps its old set, apart from the dead replicas, and changes only its new one", () => {
    const joint = begun({ number: 7, sets: [{ nodes: [1, 2, 3], w: 3, r: 1, since: [] }] }, { nodes: [1, 2, 4], w: 3, r: 1 });
    const next = begun(joint, { nodes: [1, 2, 5], w: 3, r: 1 }, new Set([3]));
    expect(next).toEqual({
      number: 10, // one number is skipped if a replica is dead, so no earlier ballot counts
      sets: [
        { nodes: [1, 2], w: 2, r: 1, since: [] },
        { nodes: [1, 2, 5], w: 3, r: 1, since: [0, 0, 10] },
      ],
    });
    expect(begun(joint, { nodes: [1, 2, 4], w: 3, r: 1 }, new Set([3])).sets[1]?.since).toEqual([0, 0, 8]);
    expect(takenBack(joint)).toEqual({ number: 9, sets: [{ nodes: [1, 2, 3], w: 3, r: 1, since: [] }] });
  });
});

describe("a change that a recovery found", () => {
  const sets = [
    { nodes: [1, 2, 3], w: 2, r: 2, since: [] },
    { nodes: [1, 2, 4], w: 2, r: 2, since: [0, 0, 8] },
  ];
  const found = { number: 65_537, sets, recovered: true };
  const map = { ...mapOf(5, PARTITIONS), partitions: [found] };

  test("is neither taken back nor redirected to others, wherever the partition belongs now (P17)", () => {
    for (const gone of [1, 2, 3, 4, 5])
      for (const standing of [Standing.DRAINING, Standing.REPLACED])
        expect(redirectsOf(withStanding(map, gone, standing))).toEqual([]);
    expect(redirectsOf({ ...map, policy: { ...POLICY, w: 3, r: 1 } })).toEqual([]);
    expect(() => takenBack(found)).toThrow("never taken back");
    expect(finished(found)).toEqual({ number: 65_538, sets: sets.slice(1) });
  });

  test("continues with the survivors of both sets, and still ends in the second", () => {
    const [redirect] = redirectsOf(withStanding(map, 4, Standing.DEAD));
    const survivors = { nodes: [1, 2], w: 1, r: 2, since: [0, 0] };
    expect(redirect?.next).toEqual({ number: 65_539, sets: [sets[0] ?? survivors, survivors], recovered: true });
    const both = redirectsOf(withStanding(map, 1, Standing.DEAD))[0]?.next;
    expect(both?.sets.map(({ nodes }) => nodes)).toEqual([
      [2, 3],
      [2, 4],
    ]);
    const after = { ...withStanding(map, 4, Standing.DEAD), partitions: redirect === undefined ? [] : [redirect.next] };
    expect(redirectsOf(after)).toEqual([]);
  });
});

describe("placement", () => {
  test("follows a change of weight by moving partitions to or from that node only, and more for a larger change", () => {
    const map = mapOf(5, PARTITIONS);
    const weighted = (weight: number): ClusterMap => ({
      ...map,
      nodes: map.nodes.map((node) => (node.number === 4 ? { ...node, weight } : node)),
    });
    const counts = [2, 4].map((weight) => {
      const moves = movesOf(weighted(weight));
      for (const { partition, to } of moves) {
        const before = map.partitions[partition]?.sets[0]?.nodes ?? [];
        expect(to.nodes.filter((node) => !before.includes(node))).toEqual([4]);
      }
      return moves.length;
    });
    expect(counts[0]).toBeGreaterThan(10);
    expect(counts[1]).toBeGreaterThan(counts[0] ?? 0);
  });

  test("spreads replicas over distinct zones after a drain, too, while there are enough zones", () => {
    const map = mapOf(7, PARTITIONS, (number) => `z${number % 3}`);
    const zones = new Map(map.nodes.map(({ number, zone }) => [number, zone]));
    for (const { partition, to } of movesOf(withStanding(map, 4, Standing.DRAINING))) {
      expect(new Set(to.nodes.map((node) => zones.get(node))).size).toBe(3);
      const before = map.partitions[partition]?.sets[0]?.nodes ?? [];
      expect(before).toContain(4); // minimal: no other partition moves
      expect(to.nodes.filter((node) => !before.includes(node))).toHaveLength(1);
    }
  });
});

describe("the plan of a removal", () => {
  test("is refused if no replica of a partition would be left", () => {
    const map = mapOf(4, PARTITIONS);
    const one = { number: 1, sets: [{ nodes: [2], w: 1, r: 1 }] };
    const down = map.nodes.map((node) => (node.number === 2 ? { ...node, state: NodeState.DOWN } : node));
    expect(() => leavePlan({ ...map, nodes: down, partitions: [one] }, 2, LeaveStep.REMOVE_DEAD)).toThrow(
      "dn-2 is the last replica of partition 0",
    );
  });
});
