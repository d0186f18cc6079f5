import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import type { PlacementNode } from "../../../src/core/cluster/map/placement.ts";
import { firstAssignment, replicasFor } from "../../../src/core/cluster/map/placement.ts";
import { PARTITIONS } from "../../../src/core/limits.ts";

const plain = (count: number, weight = 1): PlacementNode[] =>
  Array.from({ length: count }, (_, i) => ({ number: i + 1, zone: "", weight }));

const someNodes = fc
  .array(
    fc.record({
      zone: fc.constantFrom("", "a", "b", "c", "d"),
      hostId: fc.constantFrom("", "h1", "h2", "h3"),
      weight: fc.integer({ min: 1, max: 10 }),
    }),
    { minLength: 1, maxLength: 12 },
  )
  .map((list): PlacementNode[] => list.map((node, i) => ({ number: i + 1, ...node })));

const zonesOf = (nodes: readonly PlacementNode[], numbers: readonly number[]) =>
  numbers.map((number) => nodes.find((node) => node.number === number)?.zone ?? "?");

/** `hosts` servers with this many disks each. dn-1 and the nodes that follow it are on the first server. */
const servers = (hosts: number, disks: number): PlacementNode[] =>
  plain(hosts * disks).map((node) => ({ ...node, hostId: `host${Math.ceil(node.number / disks)}` }));

/** For each partition, the number of replicas on each of its hosts, highest first. */
function copiesOnHosts(nodes: readonly PlacementNode[], n: number): number[][] {
  const hosts = new Map(nodes.map(({ number, hostId }) => [number, hostId]));
  return Array.from({ length: PARTITIONS }, (_, partition) => {
    const copies = new Map<string | undefined, number>();
    for (const number of replicasFor(nodes, partition, n))
      copies.set(hosts.get(number), (copies.get(hosts.get(number)) ?? 0) + 1);
    return [...copies.values()].sort((a, b) => b - a);
  });
}

/** How many partitions each node holds, and how many it is the home of. */
function shares(nodes: readonly PlacementNode[], n: number) {
  const held = new Map(nodes.map((node) => [node.number, 0]));
  const homes = new Map(nodes.map((node) => [node.number, 0]));
  for (const configuration of firstAssignment(nodes, { n, w: n, r: 1 })) {
    const replicas = configuration.sets[0]?.nodes ?? [];
    for (const number of replicas) held.set(number, (held.get(number) ?? 0) + 1);
    homes.set(replicas[0] ?? 0, (homes.get(replicas[0] ?? 0) ?? 0) + 1);
  }
  return { held, homes };
}

describe("placement", () => {
  test("a partition gets n different nodes, whatever the order in which the nodes are listed", async () => {
    await fc.assert(
      fc.property(someNodes, fc.nat(PARTITIONS - 1), fc.integer({ min: 1, max: 7 }), (nodes, partition, n) => {
        fc.pre(n <= nodes.length);
        const replicas = replicasFor(nodes, partition, n);
        expect(new Set(replicas).size).toBe(n);
        expect(replicasFor([...nodes].reverse(), partition, n)).toEqual(replicas);
      }),
    );
  });

  test("replicas are in different zones if there are enough, and spread evenly otherwise", async () => {
    await fc.assert(
      fc.property(someNodes, fc.nat(PARTITIONS - 1), fc.integer({ min: 1, max: 7 }), (nodes, partition, n) => {
        fc.pre(n <= nodes.length);
        const sizes = new Map<string, number>();
        for (const node of nodes) sizes.set(node.zone, (sizes.get(node.zone) ?? 0) + 1);
        const used = new Map<string, number>();
        for (const zone of zonesOf(nodes, replicasFor(nodes, partition, n))) used.set(zone, (used.get(zone) ?? 0) + 1);
        const most = Math.max(...used.values());
        // No zone has two replicas more than another zone with a free node.
        for (const [zone, size] of sizes)
          if ((used.get(zone) ?? 0) < size) expect(most - (used.get(zone) ?? 0)).toBeLessThanOrEqual(1);
        if (sizes.size >= n) expect(most).toBe(1);
      }),
    );
  });

  test("a join moves replicas only to the new node, and a leave moves only those of the node that left", async () => {
    await fc.assert(
      fc.property(someNodes, fc.integer({ min: 1, max: 5 }), fc.nat(PARTITIONS - 1), (nodes, n, start) => {
        const newcomer = nodes.at(-1);
        fc.pre(newcomer !== undefined && nodes.length > n);
        for (let i = 0; i < 20; i++) {
          const partition = (start + i * 37) % PARTITIONS;
          const before = replicasFor(nodes.slice(0, -1), partition, n);
          const after = replicasFor(nodes, partition, n);
          expect(after.filter((number) => !before.includes(number) && number !== newcomer?.number)).toEqual([]);
          // Replicas that stay keep their order, so homes move only to the new node, too.
          const stayed = after.filter((number) => number !== newcomer?.number);
          expect(before.filter((number) => stayed.includes(number))).toEqual(stayed);
        }
      }),
    );
  });

  test("equal nodes hold equal shares, and are the home of equal shares", () => {
    for (const count of [3, 4, 5, 9, 16]) {
      const { held, homes } = shares(plain(count), 3);
      const fairHeld = (PARTITIONS * 3) / count;
      const fairHomes = PARTITIONS / count;
      for (const share of held.values()) expect(Math.abs(share - fairHeld) / fairHeld).toBeLessThan(0.25);
      for (const share of homes.values()) expect(Math.abs(share - fairHomes) / fairHomes).toBeLessThan(0.4);
    }
  });

  test("shares are proportional to weight", () => {
    const nodes = plain(10).map((node) => ({ ...node, weight: node.number <= 5 ? 1 : 2 }));
    const { held, homes } = shares(nodes, 2);
    const sum = (of: Map<number, number>, pick: (number: number) => boolean) =>
      [...of].reduce((total, [number, share]) => total + (pick(number) ? share : 0), 0);
    const ratio = sum(held, (number) => number > 5) / sum(held, (number) => number <= 5);
    expect(ratio).toBeGreaterThan(1.6);
    expect(ratio).toBeLessThan(2.2);
    const homeRatio = sum(homes, (number) => number > 5) / sum(homes, (number) => number <= 5);
    expect(homeRatio).toBeGreaterThan(1.6);
    expect(homeRatio).toBeLessThan(2.4);
  });

  test("the first assignment covers every partition with configuration number 1 and one set", () => {
    const configurations = firstAssignment(plain(4), { n: 3, w: 2, r: 2 });
    expect(configurations).toHaveLength(PARTITIONS);
    for (const { number, sets } of configurations) {
      expect(number).toBe(1);
      expect(sets).toHaveLength(1);
      expect(sets[0]).toMatchObject({ w: 2, r: 2 });
      expect(sets[0]?.nodes).toHaveLength(3);
    }
  });

  test("on three servers with four disks each no partition has two copies on one server", () => {
    const nodes = servers(3, 4);
    expect(new Set(copiesOnHosts(nodes, 3).map(String))).toEqual(new Set(["1,1,1"]));
    for (const share of shares(nodes, 3).held.values()) expect(Math.abs(share - PARTITIONS / 4)).toBeLessThan(PARTITIONS / 16);
  });

  test("on too few servers copies are spread as evenly as possible, and still on different disks", () => {
    expect(new Set(copiesOnHosts(servers(2, 4), 3).map(String))).toEqual(new Set(["2,1"]));
    expect(new Set(copiesOnHosts(servers(3, 4), 7).map(String))).toEqual(new Set(["3,2,2"]));
  });

  test("zones come before hosts, and hosts count within them", () => {
    // Zone a has two servers, zone b one.
    const nodes = servers(3, 2).map((node) => ({ ...node, zone: node.number <= 4 ? "a" : "b" }));
    expect(new Set(copiesOnHosts(nodes, 3).map(String))).toEqual(new Set(["1,1,1"]));
    for (let partition = 0; partition < PARTITIONS; partition++) {
      expect(new Set(zonesOf(nodes, replicasFor(nodes, partition, 2))).size).toBe(2);
      expect(zonesOf(nodes, replicasFor(nodes, partition, 4)).toSorted()).toEqual(["a", "a", "b", "b"]);
    }
  });

  test("hosts do not affect the placement if all nodes share one, or if each node has its own", async () => {
    await fc.assert(
      fc.property(someNodes, fc.nat(PARTITIONS - 1), fc.integer({ min: 1, max: 7 }), (nodes, partition, n) => {
        fc.pre(n <= nodes.length);
        const on = (hostOf: (node: PlacementNode) => string) =>
          replicasFor(
            nodes.map((node) => ({ ...node, hostId: hostOf(node) })),
            partition,
            n,
          );
        const unknown = on(() => "");
        expect(on(() => "this one")).toEqual(unknown);
        expect(on(({ number }) => `host${number}`)).toEqual(unknown);
      }),
    );
  });

  test("when nodes report their hosts, only copies that share a host with another copy of their partition move", () => {
    const nodes = servers(3, 4);
    let moved = 0;
    for (let partition = 0; partition < PARTITIONS; partition++) {
      const before = replicasFor(plain(12), partition, 3);
      const after = replicasFor(nodes, partition, 3);
      const hosts = new Set(before.map((number) => Math.ceil(number / 4)));
      const gone = before.filter((number) => !after.includes(number));
      expect(gone).toHaveLength(3 - hosts.size);
      moved += gone.length;
    }
    expect(moved).toBeGreaterThan(0);
  });
});
