/** A DataNode keeps the last part of its disk for clients, whatever other DataNodes have for it. */
import { afterEach, beforeAll, expect, test } from "bun:test";
import type { Client } from "../../../src/client/client.ts";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { diagnose } from "../../../src/core/doctor/diagnose.ts";
import { FREE_BYTES_MIN } from "../../../src/core/limits.ts";
import { LeaveStep } from "../../../src/core/wire/generated/messages.ts";
import { validateOutsider } from "../../../src/datanode/check-request.ts";
import { someBytes } from "../../client/fakes.ts";
import { LONG } from "../../support/long.ts";
import { MemoryCluster } from "../memory-cluster.ts";

const CHUNK_BYTES = 4096;
let cluster: MemoryCluster;
let client: Client;
beforeAll(() => warmUpChecksums(8));
afterEach(() => expect(cluster.fatal).toEqual([]));

async function start(nodes: number) {
  cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes });
  client = await cluster.client();
}

const put = (path: string, sizeBytes: number) => cluster.until(client.put(path, someBytes(sizeBytes, path.length)));
const writableBytes = (node: number) => cluster.disk(node).files.freeBytes() - FREE_BYTES_MIN;
const problems = async () => diagnose(await cluster.until(client.examine(100))).filter(({ severity }) => severity !== "note");

function leaveRoom(node: number, sizeBytes: number) {
  cluster.disk(node).files.bytesMax -= writableBytes(node) - sizeBytes;
}

async function expectToWait(node: number) {
  expect(writableBytes(node)).toBeGreaterThan(0.04 * cluster.disk(node).store.usage().bytes);
  expect((await problems()).find(({ kind }) => kind === "repair-waits")).toMatchObject({
    what: `repair and rebalancing wait for disk space on dn-${node}`,
    examples: [expect.stringContaining("kept for clients")],
  });
}

async function expectToFinish(node: number) {
  leaveRoom(node, 2 ** 40);
  cluster.runtime.advance(65_000);
  expect(await problems()).toEqual([]);
}

test("catch-up stops before the disk is full, takes clients' writes meanwhile, and continues when there is room", async () => {
  await start(3);
  cluster.crash(3);
  await put("/missed", 80 * CHUNK_BYTES);
  leaveRoom(3, 50 * CHUNK_BYTES);
  cluster.restart(3);
  cluster.runtime.advance(10_000);
  await expectToWait(3);
  const { length } = cluster.disk(3).files.names();
  expect(length).toBeGreaterThan(40);
  await put("/new", CHUNK_BYTES);
  cluster.runtime.advance(100);
  expect(cluster.disk(3).files.names()).toHaveLength(length + 1);
  await expectToFinish(3);
});

test("small files that a DataNode has missed wait, too, but deletes do not", async () => {
  await start(3);
  await put("/old", 20 * CHUNK_BYTES);
  cluster.runtime.advance(1_000);
  cluster.crash(3);
  await put("/small", 1_000);
  await cluster.until(client.remove("/old"));
  cluster.runtime.advance(1_000);
  leaveRoom(3, CHUNK_BYTES);
  cluster.restart(3);
  cluster.runtime.advance(5_000);
  await expectToWait(3);
  expect(cluster.disk(3).store.register("/small")).toBeUndefined();
  expect(cluster.disk(3).store.register("/old").head).toEqual(cluster.disk(1).store.register("/old").head);
  await expectToFinish(3);
});

test.if(LONG)("with 4+2, the shards of a dead disk are rebuilt only outside the headroom", async () => {
  await start(7);
  await put("/f", 60 * CHUNK_BYTES);
  await cluster.until(client.setStorage({ k: 4, m: 2, dropCopiesAfterMs: 0 }));
  cluster.runtime.advance(20_000);
  leaveRoom(1, 5_000);
  cluster.crash(7);
  cluster.runtime.advance(10_000);
  await cluster.until(client.leave({ node: 7, step: LeaveStep.REMOVE_DEAD, dryRun: false, acceptLoss: false }));
  cluster.runtime.advance(20_000);
  await expectToWait(1);
  expect((await cluster.until(client.status())).storage.waitsFor.join()).toContain("dn-1 has no room for more shards");
  await expectToFinish(1);
});

test.if(LONG)("encoding leaves room for clients while it keeps the copies, and finishes as it drops them", async () => {
  await start(6);
  await put("/f", 120 * CHUNK_BYTES);
  cluster.runtime.advance(1_000);
  leaveRoom(1, 15 * CHUNK_BYTES);
  await cluster.until(client.setStorage({ k: 4, m: 2, dropCopiesAfterMs: 20_000 }));
  cluster.runtime.advance(15_000);
  expect(writableBytes(1)).toBeWithin(CHUNK_BYTES, 3 * CHUNK_BYTES);
  cluster.runtime.advance(120_000);
  expect((await cluster.until(client.status())).storage.waitingBytes).toBe(0);
});

test("a client cannot reserve the space for a repair", async () => {
  await start(3);
  const request = { vouch: { shards: [], verify: false, repairBytes: 1 } };
  const codes = ["reader", "datanode"].map((role) => validateOutsider(request, { node: 1, grant: { role } }, cluster.map)?.code);
  expect(codes).toEqual(["ACCESS_DENIED", undefined]);
});
