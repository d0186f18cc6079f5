/** A store with an erasure code is offered direct shards, until its owner turns them on or off. */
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

test("a code without the flag is offered direct shards, until the owner declines them", async () => {
  const { isOffered, setByOwner } = await start();
  expect(await isOffered()).toBe(false);
  await setByOwner({});
  expect(await isOffered()).toBe(true);
  await setByOwner({ directShards: false });
  expect(await isOffered()).toBe(false);
});

test("the end of a move from MinIO does not count as the owner's choice", async () => {
  const { cluster, client, isOffered, setByOwner } = await start();
  for (const directShards of [true, false]) await cluster.until(client.setStorage({ ...CODE, directShards }));
  expect(await isOffered()).toBe(true);
  await setByOwner({ directShards: true, acceptRisk: false });
  expect(await isOffered()).toBe(false);
  await setByOwner({ directShards: false });
  expect(await isOffered()).toBe(false);
});

test("the console learns of the offer in the background", async () => {
  const { cluster, client, isOffered, setByOwner } = await start();
  await setByOwner({});
  const examined = await cluster.until(client.examine(0, 1));
  const watch = new StoreWatch(cluster.runtime);
  expect(watch.latest(client, examined).offersDirectShards).toBeUndefined();
  for (let read = 0; read < 3; read += 1) await isOffered();
  expect(watch.latest(client, examined).offersDirectShards).toBe(true);
});
