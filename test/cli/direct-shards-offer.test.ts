/** A new erasure code has direct shards. A code without them is offered them, until its owner turns them on or off. */
import { expect, test } from "bun:test";
import { setStorage } from "../../src/cli/administration/storage.ts";
import { shouldOfferDirectShards } from "../../src/frontends/buckets/direct-shards-offer.ts";
import { StoreWatch } from "../../src/frontends/console/cluster/store-watch.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";

const CODE = { k: 2, m: 1, acceptRisk: true, dryRun: false };

async function start() {
  const cluster = new MemoryCluster();
  const client = await cluster.client();
  const isOffered = async () => cluster.until(shouldOfferDirectShards(client, await cluster.until(client.refreshMap())));
  const setByOwner = (flags: object) => cluster.until(setStorage(client, { ...CODE, ...flags }, () => {}));
  return { cluster, client, isOffered, setByOwner };
}

test("a new code has direct shards, unless the owner has turned them off", async () => {
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes: 4 });
  const client = await cluster.client();
  const isDirectAfter = async (flags: object) =>
    (await cluster.until(setStorage(client, { ...CODE, ...flags }, () => {}))).after.directShards === true;
  await cluster.until(client.setStorage(CODE));
  expect(await isDirectAfter({ dropCopiesAfterMs: 0 })).toBe(false);
  expect(await isDirectAfter({ m: 2 })).toBe(true);
  expect(await isDirectAfter({ m: 2, directShards: false })).toBe(false);
  expect(await isDirectAfter({})).toBe(false);
  expect(await isDirectAfter({ k: 0, m: 0 })).toBe(false);
  expect(await isDirectAfter({})).toBe(true);
});

test("a code without direct shards is offered them, until the owner declines them", async () => {
  const { cluster, client, isOffered, setByOwner } = await start();
  expect(await isOffered()).toBe(false);
  await cluster.until(client.setStorage(CODE));
  expect(await isOffered()).toBe(true);
  await setByOwner({ directShards: false });
  expect(await isOffered()).toBe(false);
});

test("direct shards that a program has turned off do not count as the owner's choice", async () => {
  const { cluster, client, isOffered, setByOwner } = await start();
  for (const directShards of [true, false]) await cluster.until(client.setStorage({ ...CODE, directShards }));
  expect(await isOffered()).toBe(true);
  await setByOwner({ directShards: true, acceptRisk: false });
  expect(await isOffered()).toBe(false);
  await setByOwner({ directShards: false });
  expect(await isOffered()).toBe(false);
});

test("the console learns of the offer in the background", async () => {
  const { cluster, client, isOffered } = await start();
  await cluster.until(client.setStorage(CODE));
  const examined = await cluster.until(client.examine(0, 1));
  const watch = new StoreWatch(cluster.runtime);
  expect(watch.latest(client, examined).offersDirectShards).toBeUndefined();
  for (let read = 0; read < 3; read += 1) await isOffered();
  expect(watch.latest(client, examined).offersDirectShards).toBe(true);
});
