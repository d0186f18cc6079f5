import { expect, test } from "bun:test";
import { codeOf } from "../../../src/core/base/errors.ts";
import { PARTITIONS } from "../../../src/core/limits.ts";
import { type ClusterMap, NodeState } from "../../../src/core/wire/generated/messages.ts";
import { AdoptedMap, type MapDisk } from "../../../src/datanode/membership/adopted-map.ts";
import { withNewIncarnation } from "../../../src/supernode/membership/incarnations.ts";
import { quickMapDisk } from "../../client/fakes.ts";
import { codeFrom, refusalOf } from "../../support/refusal.ts";

const FORMING: ClusterMap = {
  clusterId: "here",
  generation: 1,
  version: 2,
  policy: {
    n: 1,
    w: 1,
    r: 1,
    name: "custom",
    chunkSizeBytes: 4096,
    inlineLimitBytes: 1024,
    keepVersions: 3,
    tombstoneGraceMs: 0,
    orphanAgeMs: 0,
  },
  nodes: [],
  partitions: [],
  supernodes: [],
  waitingFor: "waiting for 1 more DataNode",
  nextNode: 2,
};
const partitions = Array.from({ length: PARTITIONS }, () => ({ number: 1, sets: [{ nodes: [1], w: 1, r: 1 }] }));

const QUICK = quickMapDisk("d1");

function refusalOfNumber(maps: AdoptedMap, number: number): string | undefined {
  return refusalOf(() => maps.check("/a", number));
}

test("a node that has not heard of the partitions tells a caller that has that it is behind", async () => {
  const maps = new AdoptedMap(1, FORMING, QUICK);
  expect(refusalOfNumber(maps, 1)).toBe("CONFIGURATION_STALE");
  expect(refusalOfNumber(maps, 0)).toBe("CLUSTER_WAITING"); // nobody knows a map yet
  await maps.adopt({ ...FORMING, version: 3, partitions });
  expect(refusalOfNumber(maps, 1)).toBeUndefined();
  expect(refusalOfNumber(maps, 2)).toBe("CONFIGURATION_STALE");
});

test("a replica drops its data of exactly those partitions that it has joined since its last map (P15)", async () => {
  const asked: number[][] = [];
  const adopt: MapDisk["adopt"] = async (_map, joined, inForce) => {
    asked.push([...joined]);
    inForce();
  };
  const nodes = [1, 2, 3];
  const founder = { nodes, w: 2, r: 2 };
  const since = (...numbers: number[]) => ({ nodes, w: 2, r: 2, since: numbers });
  const first = { number: 3, sets: [founder] };
  const maps = new AdoptedMap(1, { ...FORMING, partitions: [first, first, first, first] }, { ...QUICK, adopt });
  await maps.adopt({
    ...FORMING,
    version: 3,
    partitions: [
      { number: 5, sets: [founder] }, // it has been a replica all the time
      { number: 7, sets: [since(6, 0, 0)] }, // it left and came back, and missed both maps
      { number: 5, sets: [since(3, 0, 0)] }, // it has already adopted the configuration with which it joined
      { number: 4, sets: [founder, { ...founder, nodes: [2, 3, 4] }] }, // it is about to leave
    ],
  });
  expect(asked).toEqual([[1]]);
});

test("a map counts only once it is durable (P16)", async () => {
  let durable: () => void = () => undefined;
  const adopt: MapDisk["adopt"] = async (_map, _joined, inForce) => {
    await new Promise<void>((resolve) => {
      durable = resolve;
    });
    inForce();
  };
  const maps = new AdoptedMap(1, { ...FORMING, partitions }, { ...QUICK, adopt });
  const newer = partitions.map((configuration) => ({ ...configuration, number: 2 }));
  const adopted = maps.adopt({ ...FORMING, version: 3, partitions: newer });
  await new Promise((resolve) => setImmediate(resolve)); // now it waits for the disk
  expect([refusalOfNumber(maps, 1), refusalOfNumber(maps, 2)]).toEqual([undefined, "CONFIGURATION_STALE"]);
  durable();
  await adopted;
  expect([refusalOfNumber(maps, 1), refusalOfNumber(maps, 2)]).toEqual(["CONFIGURATION_STALE", undefined]);
});

const life = { generation: 2, incarnation: "one", supernode: "new:1" };

test("a node that follows a generation takes no older map, and follows no other recovery in that generation (P17)", async () => {
  const written: object[] = [];
  const maps = new AdoptedMap(1, FORMING, {
    diskId: "d1",
    incarnations: [],
    adopt: async (map, _joined, inForce) => {
      written.push(map);
      inForce();
    },
    follow: async (claim) => void written.push(claim),
  });
  expect(await maps.follow(life)).toBe(FORMING);
  expect(written).toEqual([{ ...life, isRecovery: true }]);
  await maps.adopt({ ...FORMING, version: 3, partitions });
  expect(maps.map).toBe(FORMING);
  const refused = await maps.follow({ ...life, incarnation: "two" }).catch((error: unknown) => error);
  expect(codeOf(refused)).toBe("SUPERSEDED");
  expect(refused).toMatchObject({ details: { generation: 2 } });
  expect(await codeFrom(maps.follow({ ...life, generation: 1 }))).toBe("SUPERSEDED");
  await maps.follow(life); // following the same incarnation again writes nothing
  expect(written).toHaveLength(1);
  await maps.follow({ ...life, supernode: "elsewhere:1" });
  const issued = { ...FORMING, generation: 2, version: 3, partitions };
  await maps.adopt(issued);
  expect(maps.map).toBe(issued);
  expect(written).toHaveLength(3);
});

test("a node follows the same generation after a restart", async () => {
  const maps = new AdoptedMap(1, FORMING, QUICK, life);
  await maps.adopt({ ...FORMING, version: 3, partitions });
  expect(maps.map).toBe(FORMING);
  expect(maps.generation).toBe(2);
  expect(await codeFrom(maps.follow({ ...life, incarnation: "two" }))).toBe("SUPERSEDED");
});

const OPENED_BY_TWO = withNewIncarnation({ ...FORMING, generation: 2, partitions, supernodes: ["two:1"] }, "two");

test("a promise to a recovery passes to the SuperNode that has opened the generation instead (P17)", async () => {
  const written: object[] = [];
  const maps = new AdoptedMap(1, FORMING, { ...QUICK, follow: async (claim) => void written.push(claim) });
  await maps.follow(life);
  expect([maps.generation, maps.incarnation]).toEqual([2, ""]);
  await maps.adopt(OPENED_BY_TWO);
  expect([maps.map, maps.incarnation]).toEqual([OPENED_BY_TWO, "two"]);
  expect(written.at(-1)).toEqual({ generation: 2, incarnation: "two", supernode: "two:1" });
  expect(await codeFrom(maps.follow(life))).toBe("SUPERSEDED");
});

test("a promise to a recovery does not stop the SuperNode of that generation from starting again (P36)", async () => {
  const maps = new AdoptedMap(1, FORMING, QUICK, { ...life, isRecovery: true });
  const restarted = withNewIncarnation(OPENED_BY_TWO, "three");
  await maps.follow({ ...life, incarnation: "three" }, restarted.lives);
  // This promise is to an incarnation, so it excludes earlier ones and copies, although the node has no map of them yet.
  await maps.adopt(OPENED_BY_TWO);
  await maps.adopt(withNewIncarnation(OPENED_BY_TWO, "copy"));
  expect(maps.map).toBe(FORMING);
  await maps.adopt(restarted);
  expect(maps.map).toBe(restarted);
});

test("adopting a map also means following its generation", async () => {
  const maps = new AdoptedMap(1, FORMING, QUICK);
  await maps.adopt({ ...FORMING, generation: 2, version: 3, partitions });
  expect(await codeFrom(maps.follow(life))).toBe("SUPERSEDED");
  await maps.follow({ ...life, generation: 3 });
  expect(maps.generation).toBe(3);
});

test("a map that lists another disk under this node's number is not adopted, and the node is told (P17, I3)", async () => {
  const maps = new AdoptedMap(1, FORMING, QUICK);
  const told: (string | undefined)[] = [];
  maps.onDisplaced((error) => told.push(codeOf(error)));
  const node = { number: 1, grpc: "a:1", http: "a:2", zone: "", weight: 1, state: NodeState.UP, diskId: "another" };
  const refused = maps.adopt({ ...FORMING, generation: 2, version: 3, partitions, nodes: [node] });
  expect(await codeFrom(refused)).toBe("DISK_REFUSED");
  expect(told).toEqual(["DISK_REFUSED"]);
  expect(maps.map).toBe(FORMING);
  await maps.adopt({ ...FORMING, version: 3, partitions, nodes: [{ ...node, diskId: "d1" }] });
  expect(refusalOfNumber(maps, 1)).toBeUndefined();
});

test("a node that has missed more starts of the SuperNode than a map lists goes on taking maps, also after a restart", async () => {
  let map = withNewIncarnation({ ...FORMING, partitions, supernodes: ["super:1"] }, "first");
  const stored = { generation: 1, incarnation: "first", supernode: "super:1" };
  const disk: MapDisk = { ...QUICK, follow: async (claim) => void Object.assign(stored, claim) };
  const maps = new AdoptedMap(1, map, disk, { ...stored });
  for (let start = 1; start <= 70; start += 1) map = withNewIncarnation(map, `life${start}`);
  await maps.adopt(map);
  expect([maps.map.version, maps.incarnation]).toEqual([map.version, "life70"]);
  for (const node of [maps, new AdoptedMap(1, map, disk, stored)]) {
    await node.adopt({ ...map, version: map.version + 1 });
    expect(node.map.version).toBe(map.version + 1);
  }
  const next = withNewIncarnation(maps.map, "next");
  await maps.follow({ ...stored, incarnation: "next" }, next.lives);
  expect(await codeFrom(maps.follow({ ...stored, incarnation: "rival" }, withNewIncarnation(map, "rival").lives))).toBe(
    "SUPERSEDED",
  );
});
