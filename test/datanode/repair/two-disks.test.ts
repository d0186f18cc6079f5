/** With two disks and R=1, what one disk has lost does not replace what the other one has. */
import { afterEach, beforeEach, expect, spyOn, test } from "bun:test";
import type { Client } from "../../../src/client/client.ts";
import { COMPARE_PAUSE_MS } from "../../../src/datanode/repair/anti-entropy.ts";
import { LONG } from "../../support/long.ts";
import { MemoryCluster } from "../memory-cluster.ts";

const BYTES = Uint8Array.of(1, 2, 3);
let cluster: MemoryCluster;
let client: Client;

beforeEach(async () => {
  cluster = new MemoryCluster({ n: 2, w: 2, r: 1, partitions: 4 });
  client = await cluster.client();
  await cluster.until(client.put("/a", BYTES));
  cluster.runtime.advance(100);
});
afterEach(() => expect(cluster.fatal).toEqual([]));

const loseFile = () => cluster.disk(2).store.rows.loseFile("/a");
const damageHead = () => void cluster.disk(2).store.register("/a").head.fill(255);
const read = () => cluster.until(client.read("/a")).catch(String);

async function settleAnew() {
  const settle = { path: "/a", budgetMs: 1_000, anew: true };
  const request = { id: 1, configuration: cluster.map.partitions[0].number, settle };
  await cluster.until(new Promise((resolve) => cluster.member(2).node.request(request, resolve, {})));
}

function whileStopped(harm: () => void) {
  cluster.crash(2);
  harm();
  cluster.restart(2);
}

test("the settle of a garbage collector does not spread the loss of a file", async () => {
  loseFile();
  await settleAnew();
  expect(await read()).toMatchObject({ bytes: BYTES });
});

test("such a settle leaves the file readable while the other disk is away", async () => {
  cluster.crash(1);
  cluster.runtime.advance(100);
  await settleAnew();
  expect(await read()).toMatchObject({ bytes: BYTES });
});

test.if(LONG).each([loseFile, damageHead])("the head is restored after %p", async (harm) => {
  cluster.runtime.advance(130_000); // both have read the other's change log by then
  whileStopped(harm);
  await cluster.until(cluster.member(2).node.scrub({ start: true }));
  cluster.runtime.advance(COMPARE_PAUSE_MS);
  cluster.crash(1);
  expect(await read()).toMatchObject({ bytes: BYTES });
});

test("a head that the database knows to be damaged is restored without a reader or a scrub", () => {
  const { store } = cluster.disk(2);
  cluster.runtime.advance(30_000); // the repairs that follow a start have ended by then
  store.rows.damageHead("/a");
  cluster.runtime.advance(5_000);
  expect(store.rows.damagedPath()).toBe("/a");
  using _ = spyOn(store, "damage").mockReturnValue([{ part: "records", why: "a bit has flipped", heads: ["/a"] }]);
  cluster.runtime.advance(5_000);
  expect(store.rows.damagedPath()).toBeUndefined();
});
