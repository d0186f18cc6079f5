/** The choice of holders, the limit for domains, and what a code survives. */

import { describe, expect, test } from "bun:test";
import { parseCode } from "../../../src/cli/flags/storage-flags.ts";
import { withHolders } from "../../../src/core/cluster/capacity/holders.ts";
import { shardHoldersOf } from "../../../src/core/cluster/capacity/storage.ts";
import { riskOf, schemeOf, withStorage } from "../../../src/core/cluster/capacity/storage-plan.ts";
import { openGeneration } from "../../../src/core/cluster/map/generation.ts";
import { openSnapshot } from "../../../src/core/cluster/map/snapshot.ts";
import { leavePlan, withStanding } from "../../../src/core/cluster/membership/leave.ts";
import { type ClusterMap, LeaveStep, type Node, NodeState, Standing } from "../../../src/core/wire/generated/messages.ts";
import { mapOf, nodeOf } from "./maps.ts";

const onHost = (number: number, hostId: string): Node => ({ ...nodeOf(number), hostId });

/** One letter for each disk: its host. */
function clusterOf(hosts: string, policy = {}): ClusterMap {
  const map = mapOf(hosts.length, 1024);
  return { ...map, policy: { ...map.policy, ...policy }, nodes: [...hosts].map((host, at) => onHost(at + 1, host)) };
}

const coded = (hosts: string, k = 4, m = 2, policy = {}) => withStorage(clusterOf(hosts, policy), { k, m });
const holdersOf = (map: ClusterMap) => map.storage?.holders ?? [];
const placesOf = (map: ClusterMap, node: number) => holdersOf(map).filter((holder) => holder === node).length;
const changed = (map: ClusterMap, next: Partial<ClusterMap>) => withHolders({ ...map, ...next }, map);
const withNode = (map: ClusterMap, number: number, change: Partial<Node>) =>
  changed(map, { nodes: map.nodes.map((node) => (node.number === number ? { ...node, ...change } : node)) });
/** The pairs of old and new holder, for each place that differs. */
const movesOf = (from: ClusterMap, to: ClusterMap) =>
  holdersOf(from).flatMap((holder, at) => (holder === holdersOf(to)[at] ? [] : [[holder, holdersOf(to)[at]]]));

describe("holders", () => {
  test("are distinct, and no host has more than m of a stripe", () => {
    const map = coded("aaaaaabbcc");
    for (const partition of map.partitions.keys()) {
      const holders = shardHoldersOf(map, partition);
      expect(new Set(holders).size).toBe(6);
      expect(holders.filter((node) => node <= 6)).toHaveLength(2);
    }
  });

  test.each([
    ["aabbcc", "a", 1 / 9],
    ["aaaaaa", "a", 1 / 7],
    ["abcdefghijkl", "m", 1 / 13],
  ])("of %s give one more disk on %s its share, and nothing else moves", (hosts, host, share) => {
    const map = coded(hosts);
    const added = hosts.length + 1;
    const moves = movesOf(map, changed(map, { nodes: [...map.nodes, onHost(added, host)] }));
    expect(new Set(moves.map(([, to]) => to))).toEqual(new Set([added]));
    expect(moves.length / (6 * 1024) / share).toBeCloseTo(1, 0.7);
  });

  test("have shares that follow the weights", () => {
    const map = withNode(coded("a".repeat(60)), 1, { weight: 3 });
    const others = (6 * 1024 - placesOf(map, 1)) / 59;
    expect(placesOf(map, 1) / others).toBeWithin(2.3, 3.3);
  });

  test("keep their places while they are down, and get no new ones", () => {
    const map = coded("aaaaaaaa");
    const down = withNode(map, 1, { state: NodeState.DOWN });
    expect(holdersOf(down)).toEqual(holdersOf(map));
    expect(placesOf(withNode(down, 2, { standing: Standing.DEAD }), 1)).toBe(placesOf(map, 1));
  });

  test.each(["aaaaaa", "aabbcc"])("of %s keep their shards when a failed disk is replaced", (hosts) => {
    const map = coded(hosts);
    const vacated = withNode(map, 1, { state: NodeState.DOWN, vacated: nodeOf(1).grpc });
    expect(movesOf(map, vacated)).toEqual([]);
    const joined = changed(vacated, { nodes: [...vacated.nodes, onHost(7, "a")] });
    expect(movesOf(map, withNode(joined, 1, { standing: Standing.DEAD }))).toEqual(Array(1024).fill([1, 7]));
  });

  test.each([Standing.DRAINING, Standing.REPLACED, Standing.DEAD])(
    "lose their places with standing %d, and get them back",
    (standing) => {
      const map = coded("aaaaaaa");
      const without = withNode(map, 1, { standing });
      expect([placesOf(without, 1), placesOf(without, 0)]).toEqual([0, 0]);
      expect(movesOf(map, without)).toHaveLength(placesOf(map, 1));
      expect(holdersOf(withNode(without, 1, { standing: Standing.MEMBER }))).toEqual(holdersOf(map));
    },
  );

  test("leave a place waiting that no host may take, until a disk joins there", () => {
    const map = coded("aaabbcc");
    const without = withNode(map, 7, { standing: Standing.DEAD });
    expect(movesOf(map, without)).toEqual(Array(1024).fill([7, 0]));
    expect(movesOf(map, changed(without, { nodes: [...without.nodes, onHost(8, "c")] }))).toEqual(Array(1024).fill([7, 8]));
  });

  test("that were replaced keep the places that no other can take", () => {
    const map = coded("aabbcc");
    const away = { standing: Standing.REPLACED, state: NodeState.DOWN };
    expect(holdersOf(withNode(withNode(map, 1, away), 2, away))).toEqual(holdersOf(map));
  });

  test("wait when a second host breaks the limit, and that host can be drained", () => {
    const map = coded("aaaaaa");
    const grown = changed(map, { nodes: [...map.nodes, onHost(7, "b")] });
    expect(placesOf(grown, 0)).toBe(3 * 1024);
    expect(leavePlan(grown, 7, LeaveStep.DRAIN).standing).toBe(Standing.DRAINING);
    expect(placesOf(withHolders(withStanding(grown, 7, Standing.DRAINING), grown), 0)).toBe(0);
  });

  test("stay in a recovery, and in a restored snapshot, where all nodes are down at first", () => {
    const map = coded("aaabbbccc");
    for (const next of [openGeneration(map, 2, "life", "s:1", 10), openSnapshot(map, "life", "s:1")])
      expect(withHolders(next).storage).toEqual(map.storage);
  });

  test("are not chosen again for a map that differs in something else", () => {
    const map = coded("aabbcc");
    const next = { ...map, version: 2, nodes: map.nodes.map((node) => ({ ...node, full: true })) };
    expect(withHolders(next, map)).toBe(next);
  });
});

describe("a code", () => {
  test.each([
    ["aabbc", 4, 2, {}, "4+2 needs 6 DataNodes, and there are only 5"],
    ["aaabbb", 4, 2, {}, "only 4 find a DataNode: to survive what copies survive, there may be at most 2 in each of the 2 hosts"],
    ["aaabbb", 4, 2, { w: 1, r: 3 }, "at most 2 in each of the 2 hosts"],
    ["aabbcc", 4, 2, { w: 3, r: 1 }, "at most 1 in each of the 3 hosts"],
    ["abc", 2, 1, { w: 3, r: 1 }, "with w=3, a put survives the loss of 2 disks, and 2+1 survives only 1"],
    ["abc", 1, 2, {}, "1+2 is not an erasure code"],
    ["abc", 2, 0, {}, "2+0 is not an erasure code"],
  ])("is refused on %s: %d+%d with %j", (hosts, k, m, policy, why) => {
    expect(() => coded(hosts, k, m, policy)).toThrow(why);
  });

  test("is refused on two zones that would have three shards each", () => {
    const map = clusterOf("abcdef");
    const nodes = map.nodes.map((node) => ({ ...node, zone: `z${node.number % 2}` }));
    expect(() => withStorage({ ...map, nodes }, { k: 4, m: 2 })).toThrow("at most 2 in each of the 2 zones");
  });

  test("follows the copies that an adaptive quorum promises, not its W of the moment", () => {
    expect(placesOf(coded("aabbcc", 4, 2, { w: 3, r: 1, name: "adaptive" }), 0)).toBe(0);
  });

  test("rules out a drain after which a place would wait", () => {
    const map = coded("aaabbcc");
    expect(() => leavePlan(map, 7, LeaveStep.DRAIN)).toThrow("without dn-7, the erasure code does not fit");
    expect(leavePlan(map, 1, LeaveStep.DRAIN).standing).toBe(Standing.DRAINING);
    const down = withNode(map, 2, { state: NodeState.DOWN });
    expect(() => leavePlan(down, 1, LeaveStep.DRAIN)).toThrow("without dn-1 and dn-2 (down), the erasure code does not fit");
  });

  test.each([
    ["aaaaaa", 4, 6, "3+2"],
    ["aabbcc", 4, 6, "3+2"],
    ["aaaa", 2, 4, "copies"],
    ["aaabb", 2, 5, "copies"],
  ])("on the hosts %s with %d+2, a refused drain names a storage that allows it", (hosts, k, node, way) => {
    const map = coded(hosts, k, 2);
    const hint = expect.stringContaining(`first run: qdfs storage set ${way}`);
    expect(() => leavePlan(map, node, LeaveStep.DRAIN)).toThrow(
      expect.objectContaining({ details: expect.objectContaining({ hint }) }),
    );
    expect(leavePlan(withStorage(map, parseCode(way)), node, LeaveStep.DRAIN).standing).toBe(Standing.DRAINING);
  });

  test.each([
    ["abc", 0, 0, 3, 2, "host", 2, ""],
    ["abc", 2, 1, 1.5, 1, "host", 1, "2+1 survives the loss of 1 disk, and copies survive 2"],
    ["aabc", 2, 2, 2, 2, "host", 1, ""],
    ["abcd", 2, 2, 2, 2, "host", 2, ""],
    ["aabbcc", 4, 2, 1.5, 2, "host", 1, ""],
    ["aaaaaa", 4, 2, 1.5, 2, "disk", 2, ""],
    ["aabbccddeeff", 4, 2, 1.5, 2, "host", 2, ""],
    ["abcdefghijkl", 8, 4, 1.5, 2, "host", 2, "8+4 survives the loss of 2 disks, not of 4"],
  ])("on %s, %d+%d takes %d times the space and survives %d disks", (hosts, k, m, space, disks, domain, domains, risk) => {
    const map = coded(hosts, k, m);
    expect(schemeOf(map)).toMatchObject({ space, survivesDisks: disks, domain, survivesDomains: domains });
    expect(riskOf(map).split(/[.:] /)[0]).toBe(risk);
  });
});
