import { expect, test } from "bun:test";
import { testMap, testNode } from "../client/fakes.ts";
import { members } from "./members.ts";

test("a recovery finds the newest map of all members from a single address, and opens it as a new generation", async () => {
  const world = members();
  const newest = testMap({ version: 9, nextNode: 5, nodes: [1, 2, 3, 4].map((number) => testNode(number)) });
  await world.adopted.get("n3:1")?.maps.adopt(newest);
  world.add("n4:1", 4, newest);
  const map = await world.recover(["n1:1"]);
  expect(map).toMatchObject({ clusterId: "c1", generation: 2, version: 10, supernodes: ["new:1"], nodes: newest.nodes });
  expect(map.nextNode).toBe(5);
  for (const { maps } of world.adopted.values()) expect(maps.generation).toBe(2);
});

test("with too few replicas the error says which set lacks which nodes, and no map is issued", async () => {
  const world = members();
  world.away.add("n2:1").add("n3:1");
  const refusal = await world.refusal(["n1:1"]);
  expect(refusal).toBe(
    "QUORUM_UNAVAILABLE too few DataNodes follow the new generation 2: of dn-1, dn-2 and dn-3 (1024 partitions, w=2, r=2) 2 are needed, and 1 follows (dn-2: n2:1: connection refused; dn-3: n3:1: connection refused)",
  );
  world.away.delete("n3:1");
  expect((await world.recover(["n1:1"])).generation).toBe(2); // the same incarnation resumes the recovery
});

test("a recovery does without the DataNodes that the operator has given up, but not without others", async () => {
  const world = members();
  world.away.add("n2:1").add("n3:1");
  expect(await world.refusal(["n1:1"], { lostNodes: [2] })).toContain("2 are needed, and 1 follows");
  expect((await world.recover(["n1:1"], { lostNodes: [2, 3] })).generation).toBe(2);
});

test("a joint configuration needs enough replicas of the old set and of the new set (P10)", async () => {
  const nodes = [1, 2, 3, 4, 5, 6].map((number) => testNode(number));
  const sets = [
    { nodes: [1, 2, 3], w: 2, r: 2 },
    { nodes: [4, 5, 6], w: 3, r: 1 },
  ];
  const world = members(testMap({ version: 7, nodes, nextNode: 7 }, { number: 2, sets }));
  world.away.add("n3:1").add("n6:1");
  const refusal = await world.refusal(["n1:1"]);
  expect(refusal).toContain("of dn-4, dn-5 and dn-6 (1024 partitions, w=3, r=1) 3 are needed, and 2 follow (dn-6: ");
  expect(refusal).not.toContain("of dn-1");
  world.away.delete("n6:1");
  const { partitions } = await world.recover(["n1:1"]);
  expect(partitions[0]).toEqual({ number: 65_537, sets, recovered: true });
});

test("two incarnations never open the same generation", async () => {
  const world = members();
  const [one, two] = await Promise.all([
    world.recover(["n1:1"], { life: "one" }),
    world.recover(["n3:1", "n2:1"], { life: "two" }),
  ]);
  expect(one.generation).not.toBe(two.generation);
});

test("a member that follows the same generation of a lost SuperNode is not left behind, though the others would be enough", async () => {
  const world = members();
  const last = world.adopted.get("n3:1")?.maps;
  await last?.follow({ generation: 2, incarnation: "lost", supernode: "lost:1" }, [], false);
  await last?.adopt(await world.recover(["n1:1"]));
  expect(last?.map.generation).toBe(3);
});

test("a member that follows a failed recovery, and is down during the next one, takes that one's map", async () => {
  const world = members();
  world.away.add("n1:1").add("n2:1");
  expect(await world.refusal(["n3:1"], { life: "failed" })).toStartWith("QUORUM_UNAVAILABLE");
  world.away.clear();
  world.away.add("n3:1");
  const map = await world.recover(["n1:1"]);
  const last = world.adopted.get("n3:1")?.maps;
  expect([last?.generation, map.generation]).toEqual([2, 2]);
  await last?.adopt(map);
  expect(last?.map).toBe(map);
});

test("the formats that are in force when a DataNode has the newest map stay in force, whatever the backup says", async () => {
  const backup = testMap({ version: 5, nextNode: 4 });
  const recovered = await members(testMap({ version: 7, format: 2 })).recover([], { backup });
  expect(recovered.format).toBe(2);
});

test("a backup counts unless a member knows something newer, and its node numbers are never reused (P17)", async () => {
  const old = testMap({ version: 3, nextNode: 4 });
  const world = members(testMap({ version: 8, nextNode: 6, nodes: [1, 2, 3, 5].map((number) => testNode(number)) }));
  const restored = await world.recover([], { backup: old });
  expect(restored).toMatchObject({ generation: 2, version: 9 });
  expect(restored.nodes.map(({ number }) => number)).toEqual([1, 2, 3, 5]);
  expect(restored.nextNode).toBe(6);
  const ahead = await members().recover([], { backup: testMap({ version: 20, nextNode: 9 }) });
  expect([ahead.version, ahead.nextNode]).toEqual([21, 9]);
});

test("addresses without a server, of another cluster or of one without partitions are refused with the reason", async () => {
  const world = members();
  expect(await world.refusal(["nobody:1"])).toBe("CLUSTER_UNREACHABLE no DataNode answers (nobody:1: connection refused)");
  world.add("stranger:1", 1, testMap({ clusterId: "other" }));
  expect(await world.refusal(["n1:1", "stranger:1"])).toStartWith("WRONG_CLUSTER the server at ");
  const backup = testMap({ clusterId: "other" });
  expect(await world.refusal(["n1:1"], { backup })).toBe(
    "WRONG_CLUSTER the server at n1:1 belongs to cluster c1, not to cluster other, which is being recovered",
  );
  const forming = members(testMap({ partitions: [], waitingFor: "more" }));
  expect(await forming.refusal(["n1:1"])).toStartWith(
    "CLUSTER_WAITING the newest map found, 1.1 of cluster c1, assigns no partitions",
  );
  expect(forming.adopted.get("n1:1")?.maps.generation).toBe(1); // and nobody was asked to follow
});

test("a server with another disk at a member's address does not count as a replica", async () => {
  const world = members();
  world.add("n2:1", 2, testMap({ version: 7 }), "another");
  world.away.add("n3:1");
  expect(await world.refusal(["n1:1"])).toContain("dn-2: the DataNode at n2:1 has a different disk; dn-3: ");
});

test("a member that has moved is found at the address that the operator gives", async () => {
  const world = members();
  const map = testMap({ version: 7, nextNode: 4 });
  world.away.add("n1:1").add("n2:1");
  world.add("moved:1", 2, map);
  expect((await world.recover(["n3:1", "moved:1"])).generation).toBe(2);
});
