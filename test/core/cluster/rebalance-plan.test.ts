/** The plan of a rebalance depends on the map alone. It is minimal, and every step goes through a joint configuration. */
import { describe, expect, test } from "bun:test";
import { checkedMap } from "../../../src/core/cluster/levels/check-map.ts";
import { isReplica, joinedWith } from "../../../src/core/cluster/map/map.ts";
import { begun, finished, joiningIn, movesOf, redirectsOf } from "../../../src/core/cluster/map/rebalance-plan.ts";
import { withStanding } from "../../../src/core/cluster/membership/leave.ts";
import { type ClusterMap, type Configuration, NodeState, Standing } from "../../../src/core/wire/generated/messages.ts";
import { mapOf, nodeOf } from "./maps.ts";

const PARTITIONS = 1024;

/** The map after all its moves, each through its joint configuration. */
function moved(map: ClusterMap): ClusterMap {
  const partitions = [...map.partitions];
  for (const { partition, to } of movesOf(map)) {
    const configuration = partitions[partition];
    if (configuration !== undefined) partitions[partition] = finished(begun(configuration, to));
  }
  return { ...map, partitions };
}

describe("the plan of a rebalance", () => {
  test("is empty if everything is where it belongs", () => {
    expect(movesOf(mapOf(4, PARTITIONS))).toEqual([]);
  });

  test("gives a new node its share, moves nothing else, and is complete after it was carried out", () => {
    const map = mapOf(3, PARTITIONS);
    const grown = { ...map, nodes: [...map.nodes, nodeOf(4)] };
    const moves = movesOf(grown);
    expect(moves.length).toBeGreaterThan((PARTITIONS * 3) / 4 - 60);
    expect(moves.length).toBeLessThan((PARTITIONS * 3) / 4 + 60);
    for (const { partition, to } of moves) {
      const before = map.partitions[partition]?.sets[0]?.nodes ?? [];
      expect(to.nodes.filter((node) => !before.includes(node))).toEqual([4]);
    }
    const after = moved(grown);
    expect(movesOf(after)).toEqual([]);
    expect(checkedMap(after)).toBe(after);
  });

  test("separates copies that share a host, once the nodes have reported their hosts, and moves nothing else", () => {
    const map = mapOf(12, PARTITIONS);
    const told = { ...map, nodes: map.nodes.map((node) => ({ ...node, hostId: `host${node.number % 3}` })) };
    const hostsOf = ({ sets }: Configuration) => new Set(sets[0]?.nodes.map((number) => number % 3)).size;
    const crowded = map.partitions.flatMap((configuration, partition) => (hostsOf(configuration) < 3 ? [partition] : []));
    expect(crowded.length).toBeGreaterThan(0);
    expect(movesOf(told).map(({ partition }) => partition)).toEqual(crowded);
    const after = moved(told);
    expect(after.partitions.every((configuration) => hostsOf(configuration) === 3)).toBe(true);
    expect(movesOf(after)).toEqual([]);
  });

  test("moves a draining node's partitions to the others, and leaves those of a node that is down in place", () => {
    const map = mapOf(4, PARTITIONS);
    const down = map.nodes.map((node) => (node.number === 2 ? { ...node, state: NodeState.DOWN } : node));
    expect(movesOf({ ...map, nodes: down })).toEqual([]);
    const drained = moved(withStanding(map, 2, Standing.DRAINING));
    expect(drained.partitions.some((configuration) => isReplica(configuration, 2))).toBe(false);
  });

  test("gives a dead node's share to steady nodes if there are enough, and to a held-back node once it is steady", () => {
    const held = (map: ClusterMap, number: number, is: boolean): ClusterMap => ({
      ...map,
      nodes: map.nodes.map((node) => (node.number === number ? { ...node, held: is } : node)),
    });
    const settled = mapOf(4, PARTITIONS);
    const bereft = withStanding({ ...settled, nodes: [...settled.nodes, nodeOf(5)] }, 1, Standing.DEAD);
    const lost = settled.partitions.flatMap((configuration, partition) => (isReplica(configuration, 1) ? [partition] : []));
    const flapping = held(bereft, 5, true);
    const toFlapping = movesOf(flapping).filter(({ to }) => to.nodes.includes(5));
    expect(toFlapping.length).toBeGreaterThan(0); // partitions that lost no replica wait for node 5
    expect(toFlapping.filter(({ partition }) => lost.includes(partition))).toEqual([]);
    expect(moved(flapping).partitions.some((configuration) => isReplica(configuration, 1))).toBe(false);

    const begins = { ...flapping, partitions: flapping.partitions.map((one) => begun(one, { nodes: [1, 2, 5], w: 2, r: 2 })) };
    const redirected = redirectsOf(begins).filter(({ partition }) => lost.includes(partition));
    expect(redirected.map(({ partition }) => partition)).toEqual(lost);
    expect(redirected.filter(({ next }) => joiningIn(next).includes(5))).toEqual([]);

    const afterwards = moved(held(moved(flapping), 5, false));
    expect(afterwards.partitions.map(({ sets }) => sets[0]?.nodes.toSorted())).toEqual(
      moved(bereft).partitions.map(({ sets }) => sets[0]?.nodes.toSorted()),
    );

    const three = withStanding(held({ ...settled, nodes: settled.nodes.slice(0, 4) }, 4, true), 1, Standing.DEAD);
    expect(movesOf(three).some(({ to }) => to.nodes.includes(4))).toBe(true); // the other nodes are too few
  });

  test("is empty if there are fewer nodes than replicas, and does not touch changes under way", () => {
    const map = mapOf(3, PARTITIONS);
    expect(movesOf(withStanding(map, 1, Standing.DRAINING))).toEqual([]);
    const grown = { ...map, nodes: [...map.nodes, nodeOf(4)] };
    const [move] = movesOf(grown);
    const first = map.partitions[move?.partition ?? 0];
    if (move === undefined || first === undefined) throw new Error("no move");
    const joint = grown.partitions.map((configuration) => (configuration === first ? begun(first, move.to) : configuration));
    expect(movesOf({ ...grown, partitions: joint }).some(({ partition }) => partition === move.partition)).toBe(false);
  });

  test("records the configuration with which each replica joined, also after it left and came back (P15)", () => {
    const first = { number: 1, sets: [{ nodes: [1, 2, 3], w: 2, r: 2 }] };
    const joint = begun(first, { nodes: [1, 2, 4], w: 2, r: 2 });
    expect([joint.number, joiningIn(joint)]).toEqual([2, [4]]);
    const second = finished(joint);
    const third = finished(begun(second, { nodes: [1, 2, 3], w: 2, r: 2 }));
    expect([1, 2, 3].map((node) => joinedWith(third, node))).toEqual([0, 0, 4]);
    expect([1, 4].map((node) => joinedWith(second, node))).toEqual([0, 2]);
  });
});
