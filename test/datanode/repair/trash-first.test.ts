/** Work that nobody has asked for stops before automatic purging begins. */
import { afterEach, beforeAll, expect, test } from "bun:test";
import type { Client } from "../../../src/client/client.ts";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { FREE_BYTES_MIN } from "../../../src/core/limits.ts";
import { LeaveStep } from "../../../src/core/wire/generated/messages.ts";
import { someBytes } from "../../client/fakes.ts";
import { LONG } from "../../support/long.ts";
import { MemoryCluster } from "../memory-cluster.ts";

const CHUNK_BYTES = 4096;
const COPIES = { name: "three copies", nodes: 4, n: 3 };
const SHARDS = { name: "2+2", nodes: 5, n: 3, code: { k: 2, m: 2 } };
const STORES = [COPIES, SHARDS];

let cluster: MemoryCluster;
let client: Client;
beforeAll(() => warmUpChecksums(8));
afterEach(() => expect(cluster.fatal).toEqual([]));

/** Two thirds of each disk are in use, and half of the data is in the trash. Purging begins at three quarters. */
async function fill({ nodes, n, code }) {
  cluster = new MemoryCluster({ n, w: n - 1, r: 2, nodes, autoPurge: true, replaceAfterMs: 5_000 });
  client = await cluster.client();
  for (const path of ["/live", "/deleted"]) await cluster.until(client.put(path, someBytes(60 * CHUNK_BYTES, path.length)));
  if (code) await cluster.until(client.setStorage({ ...code, dropCopiesAfterMs: 0, acceptRisk: true }));
  cluster.runtime.advance(code ? 20_000 : 500);
  await cluster.until(client.remove("/deleted"));
  for (const { files, store } of cluster.members)
    files.bytesMax -= files.freeBytes() - FREE_BYTES_MIN - Math.round(store.usage().bytes / 2);
}

async function loseDisk(store) {
  await fill(store);
  cluster.crash(store.nodes);
  cluster.runtime.advance(25_000);
}

const status = () => cluster.until(client.status({ eventual: true }));
const waits = async () => (await status()).raised.flatMap(({ alarm }) => (alarm.kind === "repair-waits" ? alarm.words : []));
const hasPurged = () => [1, 2, 3, 4].some((node) => cluster.disk(node).store.diskState.purgedThroughMs > 0);

async function expectRepaired() {
  cluster.runtime.advance(150_000);
  const { rebalance, storage } = await status();
  expect([rebalance, storage?.moving ?? 0, await waits()]).toEqual([null, 0, []]);
}

test.each(LONG ? STORES : [COPIES])(
  "with $name, an absent disk costs no trash, and an alarm names the ways on",
  async (store) => {
    await loseDisk(store);
    expect(hasPurged()).toBe(false);
    expect((await waits())[0]).toMatch(/absent disk.*new one.*qdfs purge/);
  },
);

test.if(LONG).each(STORES)("with $name, the return of the disk ends the wait", async (store) => {
  await loseDisk(store);
  cluster.restart(store.nodes);
  await expectRepaired();
  expect(hasPurged()).toBe(false);
});

test.if(LONG).each(STORES)("with $name, a purge ends the wait", async (store) => {
  await loseDisk(store);
  await cluster.until(client.purge("/", { trash: true }));
  await expectRepaired();
});

test.if(LONG).each(STORES)("with $name, a command may purge", async (store) => {
  await loseDisk(store);
  await cluster.until(client.leave({ node: store.nodes, step: LeaveStep.REMOVE_DEAD, dryRun: false, acceptLoss: false }));
  await expectRepaired();
  expect(hasPurged()).toBe(true);
});

test.if(LONG)("with 2+1, data without redundancy comes before the trash", async () => {
  await loseDisk({ nodes: 4, n: 3, code: { k: 2, m: 1 } });
  await expectRepaired();
  expect(hasPurged()).toBe(true);
});

test.if(LONG).each(STORES)("with $name, rebalancing onto a small disk purges only after a command", async (store) => {
  await fill(store);
  const { files, store: index } = cluster.disk(1);
  const shareBytes = index.usage().bytes;
  for (const member of cluster.members) member.files.bytesMax += 2 ** 40;
  const leave = (step: LeaveStep) => cluster.until(client.leave({ node: 1, step, dryRun: false, acceptLoss: false }));
  await leave(LeaveStep.DRAIN);
  await expectRepaired();
  // A new leader does not know of the command, so it treats the moves like those to a disk that has just joined.
  files.bytesMax = FREE_BYTES_MIN + Math.round(shareBytes / 0.85);
  await leave(LeaveStep.CANCEL);
  cluster.crashSuperNode();
  cluster.restartSuperNode();
  cluster.runtime.advance(150_000);
  expect([hasPurged(), (await waits()).length]).toEqual([false, 1]);
  await cluster.until(client.setWeights({ bySize: false, dryRun: false }));
  await expectRepaired();
  expect(hasPurged()).toBe(true);
});

test.if(LONG)("the copies of a replaced disk go to the new one, and do not fill the others on the way", async () => {
  cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes: 5, autoPurge: true });
  client = await cluster.client();
  const leave = (node, step: LeaveStep) => cluster.until(client.leave({ node, step, dryRun: false, acceptLoss: false }));
  await leave(5, LeaveStep.DRAIN); // this one is the new disk
  cluster.runtime.advance(4_000);
  for (const path of ["/live", "/deleted"]) await cluster.until(client.put(path, someBytes(90 * CHUNK_BYTES, path.length)));
  await cluster.until(client.remove("/deleted"));
  for (const { files, store } of cluster.members.slice(0, 4))
    files.bytesMax -= files.freeBytes() - FREE_BYTES_MIN - Math.round(0.35 * store.usage().bytes);
  cluster.crash(4);
  cluster.runtime.advance(7_000);
  await leave(5, LeaveStep.CANCEL);
  await leave(4, LeaveStep.REMOVE_DEAD);
  cluster.runtime.advance(40_000);
  const isWhole = cluster.map.partitions.every(({ sets: [{ nodes }] }) => nodes.length === 3 && !nodes.includes(4));
  expect({ isWhole, hasPurged: hasPurged() }).toEqual({ isWhole: true, hasPurged: false });
});
