/** A cluster that nobody uses rests (P71). */
import { expect, spyOn, test } from "bun:test";
import { MemoryCatalogueStore } from "../../src/adapters/storage/memory/memory-super-store.ts";
import { REST_AFTER_MS, REST_PERIOD_MS } from "../../src/core/base/concurrency/rest.ts";
import { ignoreFailure } from "../../src/core/base/errors.ts";
import { bucketName, webhookName } from "../../src/core/base/register-name.ts";
import { NodeState } from "../../src/core/wire/generated/messages.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const BYTE = Uint8Array.of(1);

async function restingCluster() {
  const cluster = new MemoryCluster({ nodes: 4, partitions: 4, n: 3, w: 2, r: 2, restAfterMs: REST_AFTER_MS });
  const client = await cluster.client();
  await cluster.until(client.put("/a", BYTE));
  cluster.runtime.advance(REST_AFTER_MS + 2_000);
  const resting = () => cluster.members.filter(({ proc }) => proc.rest.isResting).length;
  expect(resting()).toBe(4);
  return { cluster, client, resting };
}

test.each(["put", "read", "remove"] as const)("a %s wakes all DataNodes, and they rest again afterwards", async (kind) => {
  const { cluster, client, resting } = await restingCluster();
  const { version } = cluster.map;
  await cluster.until<unknown>(kind === "put" ? client.put("/b", BYTE) : client[kind]("/a"));
  cluster.runtime.advance(300);
  expect(resting()).toBe(0);
  cluster.runtime.advance(REST_AFTER_MS + 2_000);
  expect(resting()).toBe(4);
  expect(cluster.map.version).toBe(version);
});

test("a watcher lets the cluster rest, and hears of the next put within 50 ms", async () => {
  const { cluster, client, resting } = await restingCluster();
  const { clock } = cluster.runtime;
  const events = client.watch("/")[Symbol.asyncIterator]();
  expect((await cluster.until(events.next())).value).toMatchObject({ kind: "position" });
  const heard = events.next();
  cluster.runtime.advance(REST_AFTER_MS + 2_000);
  expect(resting()).toBe(4);
  const beganMs = clock.monotonicMs();
  await cluster.until(client.put("/b", BYTE));
  expect((await cluster.until(heard)).value).toMatchObject({ kind: "version", path: "/b" });
  expect(clock.monotonicMs() - beganMs).toBeLessThan(50);
});

test("the check of a bucket's settings that follows an overwrite does not delay the rest", async () => {
  const { cluster, client, resting } = await restingCluster();
  for (let count = 0; count < 2; count += 1) await cluster.until(client.put("/photos/a", BYTE));
  cluster.runtime.advance(REST_AFTER_MS + 2_000);
  expect(resting()).toBe(4);
});

test("the requests of monitoring and of webhooks are answered at rest, and show nothing late", async () => {
  const { cluster, client } = await restingCluster();
  const sinceMs = cluster.runtime.clock.monotonicMs();
  for (let round = 0; round < 40; round += 1) {
    await cluster.until(client.put(webhookName("app"), BYTE));
    await cluster.until(client.read(bucketName("/photos")).catch(ignoreFailure));
    await cluster.until(client.names("/"));
    const status = await cluster.until(client.status());
    expect(status.alarms).toEqual([]);
    expect(status.nodes.map(({ suspicion }) => suspicion)).toEqual([0, 0, 0, 0]);
    cluster.runtime.advance(1_700);
  }
  expect(cluster.members.map(({ proc }) => proc.rest.hasRestedSince(sinceMs))).toEqual([true, true, true, true]);
});

test("one DataNode that never asks to rest, as one of an older release, keeps all servers awake", () => {
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, restAfterMs: REST_AFTER_MS });
  Object.defineProperty(cluster.member(2).proc.rest, "isUnused", { value: false });
  const isAnyResting = () => cluster.members.some(({ proc }) => proc.rest.isResting);
  expect(cluster.runtime.advanceUntil(isAnyResting, 6 * REST_AFTER_MS)).toBe(false);
});

test.each([0, 1_500, 3_000, 4_900])("a DataNode that loses power %d ms into a period is suspected within 7 s", async (ms) => {
  const { cluster } = await restingCluster();
  cluster.runtime.advance(2 * REST_PERIOD_MS - (cluster.runtime.clock.wallMs() % REST_PERIOD_MS) + 50 + ms);
  cluster.cutPower(2);
  const cutMs = cluster.runtime.clock.monotonicMs();
  expect(cluster.runtime.advanceUntil(() => cluster.map.nodes[1].state !== NodeState.UP, 7_000)).toBe(true);
  const leftMs = cutMs + REST_PERIOD_MS + 5_500 - cluster.runtime.clock.monotonicMs(); // without a rest, it is down after 5.5 s
  expect(cluster.runtime.advanceUntil(() => cluster.map.nodes[1].state === NodeState.DOWN, leftMs)).toBe(true);
  cluster.runtime.advance(3 * REST_AFTER_MS);
  expect([1, 3, 4].map((number) => cluster.member(number).proc.rest.isResting)).toEqual([false, false, false]);
  expect(cluster.map.nodes.filter(({ state }) => state === NodeState.UP)).toHaveLength(3);
});

test("a rest does not make the leader more patient afterwards", async () => {
  const { cluster, client } = await restingCluster();
  cluster.runtime.advance(60 * REST_PERIOD_MS);
  await cluster.until(client.put("/b", BYTE));
  cluster.runtime.advance(1_000);
  cluster.cutPower(2);
  expect(cluster.runtime.advanceUntil(() => cluster.map.nodes[1].state !== NodeState.UP, 2_300)).toBe(true);
});

test("a disk that another program fills during a rest is noticed", async () => {
  const { cluster } = await restingCluster();
  spyOn(cluster.member(2).files, "freeBytes").mockReturnValue(0);
  expect(cluster.runtime.advanceUntil(() => cluster.map.nodes[1].full === true, 2 * REST_PERIOD_MS + 100)).toBe(true);
});

test("a DataNode whose database has work left takes its steps as often as ever, and rests afterwards", async () => {
  const { cluster, resting } = await restingCluster();
  const store = Object.assign(cluster.member(2).store, { hasWorkLeft: true });
  cluster.runtime.advance(REST_PERIOD_MS);
  const steps = spyOn(store, "maintain");
  cluster.runtime.advance(30_000);
  expect(steps.mock.calls.length).toBeWithin(59, 62);
  store.hasWorkLeft = false;
  cluster.runtime.advance(REST_AFTER_MS + 2_000);
  expect(resting()).toBe(4);
});

test("the check of the catalogue keeps its pace during a rest", async () => {
  const { cluster, resting } = await restingCluster();
  let stepsLeft = 30;
  using _check = spyOn(MemoryCatalogueStore.prototype, "maintain").mockImplementation(function (this: { hasWorkLeft: boolean }) {
    stepsLeft -= 1;
    this.hasWorkLeft = stepsLeft > 0;
  });
  expect(cluster.runtime.advanceUntil(() => stepsLeft === 0, REST_PERIOD_MS + 30_000)).toBe(true);
  cluster.runtime.advance(10 * REST_PERIOD_MS);
  expect([-stepsLeft, resting()]).toEqual([10, 4]);
});

test("a command that ends a rest decides on new reports of the DataNodes", async () => {
  const { cluster, client } = await restingCluster();
  const heard = spyOn(cluster.superNode, "heartbeat");
  const heardBefore: number[] = [];
  const setStorage = cluster.superNode.setStorage.bind(cluster.superNode);
  spyOn(cluster.superNode, "setStorage").mockImplementation((request) => {
    heardBefore.push(...heard.mock.calls.map(([{ load }]) => load.number));
    return setStorage(request);
  });
  await cluster.until(client.setStorage({ k: 0, m: 0 }));
  expect(heardBefore.toSorted()).toEqual([1, 2, 3, 4]);
});

test("the time by which data expires keeps up during a rest", async () => {
  const { cluster } = await restingCluster();
  for (let step = 0; step < 100; step += 1) {
    cluster.runtime.advance(330);
    const { clock } = await cluster.member(1).node.getMap();
    expect(cluster.runtime.clock.wallMs() - clock.passedMs).toBeLessThan(10);
  }
});

test("after a rest, the leader asks the DataNodes whether it was replaced before it hands out a map, and only then", async () => {
  const { cluster, client } = await restingCluster();
  const asked = spyOn(cluster.member(1).node, "getMap");
  await cluster.until(client.put("/b", BYTE));
  cluster.runtime.advance(2_000);
  asked.mockClear();
  const { version } = cluster.map;
  cluster.runtime.advance(2_000);
  expect(asked).not.toHaveBeenCalled();
  cluster.cutPower(2);
  cluster.runtime.advance(4_000);
  expect(cluster.map.version).toBeGreaterThan(version);
  expect(asked).toHaveBeenCalledTimes(1);
});
