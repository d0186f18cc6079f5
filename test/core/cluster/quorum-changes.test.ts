/** Changes of N, R and W: what must be copied, what is taken back, and which quorum is in force. */
import { describe, expect, test } from "bun:test";
import { mustCopy } from "../../../src/core/cluster/map/must-copy.ts";
import { begun, finished, movesOf, redirectsOf, takenBack } from "../../../src/core/cluster/map/rebalance-plan.ts";
import { isInForce, quorumShares, withQuorumSince } from "../../../src/core/cluster/quorum/quorum-in-force.ts";
import type { ClusterMap, ReplicaSet } from "../../../src/core/wire/generated/messages.ts";
import { testMap } from "../../client/fakes.ts";

const subsets = (nodes: readonly number[], size: number): number[][] => {
  const [first, ...rest] = nodes;
  if (size === 0) return [[]];
  if (first === undefined) return [];
  return [...subsets(rest, size - 1).map((some) => [first, ...some]), ...subsets(rest, size)];
};
const meets = (a: readonly number[], b: readonly number[]): boolean => a.some((node) => b.includes(node));

function wanting(w: number, r: number): ClusterMap {
  const map = testMap();
  return { ...map, policy: { ...map.policy, w, r, name: "custom" } };
}

/** The map after every partition has gone as far as `step` takes it. */
function stepped(map: ClusterMap, step: typeof begun): ClusterMap {
  const partitions = [...map.partitions];
  for (const { partition, to } of movesOf(map)) {
    const configuration = partitions[partition];
    if (configuration !== undefined) partitions[partition] = step(configuration, to);
  }
  return { ...map, partitions };
}

describe("the answer to whether a change must copy anything", () => {
  test("is no only if every new R meets all that was chosen or read, and every new W holds what was chosen", () => {
    const quorums = [1, 2, 3, 4].flatMap((n) =>
      Array.from({ length: n * n }, (_, i) => ({ n, w: 1 + (i % n), r: 1 + Math.floor(i / n) })).filter(({ w, r }) => w + r > n),
    );
    let free = 0;
    for (const a of quorums) {
      for (const b of quorums.filter(({ n }) => n <= a.n)) {
        const from: ReplicaSet = { nodes: [1, 2, 3, 4].slice(0, a.n), w: a.w, r: a.r };
        const to: ReplicaSet = { nodes: from.nodes.slice(0, b.n), w: b.w, r: b.r };
        if (mustCopy(from, to)) continue;
        free += 1;
        const left = subsets(to.nodes, to.r);
        for (const holders of subsets(from.nodes, from.w)) {
          expect(left.every((some) => meets(some, holders))).toBe(true);
          expect(holders.filter((node) => to.nodes.includes(node)).length).toBeGreaterThanOrEqual(to.w);
        }
        for (const holders of subsets(from.nodes, a.n - a.r + 1)) expect(left.every((some) => meets(some, holders))).toBe(true);
      }
    }
    expect(free).toBeGreaterThan(quorums.length);
  });

  test("is yes if a replica joins, R shrinks or W grows", () => {
    const from: ReplicaSet = { nodes: [1, 2, 3], w: 2, r: 2 };
    expect(mustCopy(from, { nodes: [1, 2, 4], w: 2, r: 2 })).toBe(true);
    expect(mustCopy(from, { nodes: [1, 2, 3], w: 3, r: 1 })).toBe(true);
    expect(mustCopy(from, { nodes: [1, 2, 3], w: 3, r: 2 })).toBe(true);
    expect(mustCopy({ ...from, w: 3, r: 1 }, from)).toBe(false);
    expect(mustCopy({ ...from, w: 3, r: 3 }, from)).toBe(true);
  });
});

describe("a change of the policy", () => {
  test("takes every partition through a joint configuration of the same replicas, and is in force once all are done", () => {
    const map = wanting(3, 1);
    const joint = stepped(map, begun);
    expect(joint.partitions[0]?.sets).toMatchObject([
      { nodes: [1, 2, 3], w: 2, r: 2 },
      { nodes: [1, 2, 3], w: 3, r: 1 },
    ]);
    expect([isInForce(map), isInForce(joint)]).toEqual([false, false]);
    expect(quorumShares(joint)).toEqual([{ n: 3, w: 2, r: 2, partitions: map.partitions.length, changing: true }]);
    const done = stepped(map, (configuration, to) => finished(begun(configuration, to)));
    expect(isInForce(done)).toBe(true);
    expect(movesOf(done)).toEqual([]);
    expect(withQuorumSince(joint, 5).policy.sinceMs ?? 0).toBe(0);
    const since = withQuorumSince(done, 5);
    expect(since.policy.sinceMs).toBe(5);
    expect(withQuorumSince(since, 9)).toBe(since);
  });

  test("that is taken back ends joint configurations at once, and changes completed ones back in the same way", () => {
    const joint = stepped(wanting(3, 1), begun);
    expect(redirectsOf(joint)).toEqual([]);
    const back = { ...joint, policy: testMap().policy };
    expect(redirectsOf(back)).toHaveLength(joint.partitions.length);
    const [configuration] = joint.partitions;
    if (configuration === undefined) throw new Error("the map has no partitions");
    expect(takenBack(configuration)).toEqual({ number: 3, sets: [{ nodes: [1, 2, 3], w: 2, r: 2, since: [] }] });
    // a third quorum: the change under way is completed first
    expect(redirectsOf({ ...joint, policy: { ...joint.policy, w: 2, r: 3 } })).toEqual([]);
  });
});
