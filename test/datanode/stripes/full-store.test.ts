/** An erasure code gives its space: a full store encodes its way out, and writes cause no survey of the index. */
import { afterEach, beforeAll, expect, spyOn, test } from "bun:test";
import type { Client } from "../../../src/client/client.ts";
import { warmUpChecksums } from "../../../src/core/base/checksum.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { ENCODING_FREE_BYTES_MIN, encodingRoomBytes } from "../../../src/core/cluster/capacity/coming-space.ts";
import { FREE_BYTES_MIN, MIB } from "../../../src/core/limits.ts";
import { isShardName } from "../../../src/core/wire/stripe.ts";
import { StripeSteps } from "../../../src/datanode/stripes/stripe-steps.ts";
import { stripeTiming } from "../../../src/datanode/stripes/stripe-timing.ts";
import { someBytes } from "../../client/fakes.ts";
import { MemoryCluster } from "../memory-cluster.ts";

const CHUNK_BYTES = 4096;
const CHUNKS = 120;
const BYTES = someBytes(CHUNKS * CHUNK_BYTES, 1);
let cluster: MemoryCluster;
let client: Client;
beforeAll(() => warmUpChecksums(8));
afterEach(() => expect(cluster.fatal).toEqual([]));

const disks = () => cluster.map.nodes.map(({ number }) => cluster.disk(number).files);
const names = () => disks().flatMap((files) => files.names());
const copies = () => names().filter((name) => !isShardName(name)).length;
const shards = () => names().filter(isShardName).length;
const put = (path: string, sizeBytes: number) => cluster.until(client.put(path, someBytes(sizeBytes, 2)));
const refusalOf = (sizeBytes: number) => put("/refused", sizeBytes).catch((error) => error);
const storage = async () => (await cluster.until(client.status())).storage;
const setCode = (dropCopiesAfterMs: number | undefined, k = 4, m = 2) =>
  cluster.until(client.setStorage({ k, m, dropCopiesAfterMs, acceptRisk: true }));

async function start(nodes: number, shape = {}) {
  cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes, ...shape });
  client = await cluster.client();
  await cluster.until(client.put("/f", BYTES));
  cluster.runtime.advance(1_000);
}

function leaveFree(freeBytes: number, some = disks()) {
  for (const files of some) files.bytesMax -= files.freeBytes() - freeBytes;
}

async function startFull() {
  await start(6);
  leaveFree(FREE_BYTES_MIN - 1);
  cluster.runtime.advance(3_000);
  expect(cluster.map.nodes.every(({ full }) => full)).toBe(true);
}

test("a full store encodes its way out, keeps every copy for the waiting period, and says that space is coming", async () => {
  await startFull();
  expect((await refusalOf(CHUNK_BYTES)).message).not.toContain("space is coming");
  await setCode(25_000);
  const dueMs = cluster.runtime.clock.monotonicMs() + 25_000;
  cluster.runtime.advance(10_000);
  expect((await storage()).droppingBytes).toBeGreaterThan(0);
  for (const sizeBytes of [2 * CHUNK_BYTES, 100]) {
    const { code, message } = await refusalOf(sizeBytes);
    expect(code).toBe("STORAGE_FULL");
    expect(message).toMatch(/space is coming: .* within 25\.0 s.*`qdfs storage set 4\+2 --drop-copies-after auto`.*snapshots/);
  }
  cluster.runtime.advance(dueMs - cluster.runtime.clock.monotonicMs());
  expect(copies()).toBe(3 * CHUNKS);
  cluster.runtime.advance(8_000);
  expect(copies()).toBeLessThan(3 * CHUNKS);
  await setCode(0);
  cluster.runtime.advance(12_000);
  expect([copies(), shards()]).toEqual([0, 6 * CHUNKS]);
  await put("/new", 10 * CHUNK_BYTES);
  expect((await cluster.until(client.read("/f"))).bytes).toEqual(BYTES);
});

test.each([2 * CHUNK_BYTES, 100])("a refused put of %d bytes names the waiting period before any encoding", async (sizeBytes) => {
  await startFull();
  await setCode(3_600_000);
  cluster.runtime.advance(1_000);
  const { message } = await refusalOf(sizeBytes);
  expect(shards()).toBe(0);
  expect(message).toMatch(/space is coming: .* within 1 h.*`qdfs storage set 4\+2 --drop-copies-after auto`/);
});

// The smallest disk holds 44 copies. That is room for one shard of 176 chunks, and so for 56 new ones.
test.each([56 * CHUNK_BYTES, 100])("without a waiting period, a put of %d bytes waits for encoding", async (sizeBytes) => {
  await startFull();
  await setCode(0);
  cluster.runtime.advance(1_000);
  expect((await put("/new", sizeBytes)).path).toBe("/new");
});

test("a put waits for encoding that is slow, although its first steps have failed", async () => {
  await startFull();
  const [{ take }, failed] = [StripeSteps.prototype, new Set()];
  using _slow = spyOn(StripeSteps.prototype, "take").mockImplementation(async function (chunk) {
    await new Promise((resolve) => cluster.runtime.timers.after(3_000, resolve));
    if (failed.has(this)) return await take.call(this, chunk);
    failed.add(this);
    throw new QdfsError("STORAGE_FULL", "dn-1 has no room for more shards");
  });
  await setCode(undefined);
  cluster.runtime.advance(1_000);
  expect((await put("/new", 2 * CHUNK_BYTES)).path).toBe("/new");
});

/** Three disks with 2+1, on which all copies wait for their hour. One file is in the trash, and is old enough to be purged. */
async function startWaiting(dropCopiesAfterMs: number | undefined) {
  await start(3, { autoPurge: true });
  await put("/deleted", 10 * CHUNK_BYTES);
  await cluster.until(client.remove("/deleted"));
  await setCode(dropCopiesAfterMs, 2, 1);
  cluster.runtime.advance(60_000);
  expect([copies(), shards()]).toEqual([3 * (CHUNKS + 10), 3 * (CHUNKS + 10)]);
  leaveFree(FREE_BYTES_MIN - 1);
}
const isInTrash = () =>
  cluster.until(
    client.read("/deleted", { version: 1 }).then(
      () => true,
      () => false,
    ),
  );

test("copies that only wait are dropped before a put is refused, and before any trash is purged", async () => {
  await startWaiting(undefined);
  await put("/new", 20 * CHUNK_BYTES);
  cluster.runtime.advance(60_000);
  expect(await isInTrash()).toBe(true);
  expect((await cluster.until(client.read("/f"))).bytes).toEqual(BYTES);
});

test("an hour that the owner has chosen is not shortened, until the owner returns to the default", async () => {
  await startWaiting(3_600_000);
  cluster.runtime.advance(60_000);
  expect([copies(), await isInTrash()]).toEqual([3 * CHUNKS, false]);
  await cluster.until(client.setStorage({ k: 2, m: 1, automaticDropTime: true, acceptRisk: true }));
  cluster.runtime.advance(10_000);
  expect(copies()).toBeLessThan(3 * CHUNKS);
});

test("a put is refused within ten seconds if the waiting copies cannot be encoded", async () => {
  await startFull();
  leaveFree(ENCODING_FREE_BYTES_MIN, disks().slice(0, 1));
  await setCode(undefined);
  const beganMs = cluster.runtime.clock.monotonicMs();
  expect((await refusalOf(2 * CHUNK_BYTES)).code).toBe("STORAGE_FULL");
  expect(cluster.runtime.clock.monotonicMs() - beganMs).toBeLessThan(10_000);
});

test("a put does not wait for the rows of a completed multipart upload, which free nothing", async () => {
  await start(3, { autoPurge: true });
  const upload = await cluster.until(client.uploads.begin("/b/parts", {}, "test"));
  const part = await cluster.until(client.uploads.put(upload, 1, someBytes(CHUNK_BYTES, 3), { headers: () => ({}), by: "test" }));
  await cluster.until(client.uploads.complete(upload, [part], {}, { by: "test" }));
  leaveFree(FREE_BYTES_MIN + 2 * CHUNK_BYTES);
  const beganMs = cluster.runtime.clock.monotonicMs();
  await put("/new", CHUNK_BYTES);
  expect(cluster.runtime.clock.monotonicMs() - beganMs).toBeLessThan(10_000);
});

test("a refused put can be resumed as soon as the disks take new puts, although they take no repairs", async () => {
  await start(3);
  const resume = () => cluster.until(client.put("/resumed", BYTES.subarray(0, CHUNK_BYTES), { resumeKey: "key" }));
  leaveFree(FREE_BYTES_MIN - 1, disks().slice(1));
  expect((await resume().catch((error) => error)).code).toBe("STORAGE_FULL");
  expect(copies()).toBe(3 * CHUNKS + 1);
  leaveFree(FREE_BYTES_MIN + 2 * CHUNK_BYTES, disks().slice(1));
  cluster.runtime.advance(3_000);
  expect((await resume()).path).toBe("/resumed");
});

test.each([0, 60_000])("a holder without any room leaves no shards elsewhere, and is named (%d ms)", async (waitMs) => {
  await startFull();
  leaveFree(ENCODING_FREE_BYTES_MIN, disks().slice(0, 1));
  await setCode(waitMs);
  cluster.runtime.advance(10_000);
  expect(shards()).toBe(0);
  expect((await storage()).waitsFor).toEqual(["dn-1 has no room for more shards"]);
  expect(await refusalOf(2 * CHUNK_BYTES)).toMatchObject({
    code: "STORAGE_FULL",
    message: expect.stringContaining("what it waits for"),
  });
});

test("a fast upload stops at the space that a disk keeps free, before the next periodic check", async () => {
  await start(3);
  leaveFree(FREE_BYTES_MIN - 1);
  expect((await refusalOf(2 * CHUNK_BYTES)).code).toBe("STORAGE_FULL");
  expect(copies()).toBe(3 * CHUNKS);
});

test("a full disk lends space only if its own copies will repay it", async () => {
  await start(6);
  await setCode(60_000);
  const usage = { usedBytes: 10_000 * MIB, freeBytes: FREE_BYTES_MIN };
  const room = (map, waitingMib: number, droppingMib: number) =>
    Math.max(0, encodingRoomBytes(map, 1, usage, { waitingBytes: waitingMib * MIB, droppingBytes: droppingMib * MIB })) / MIB;
  const { map } = cluster;
  const withFewCopies = { ...map, partitions: map.partitions.slice(0, 1) };
  expect([room(map, 900, 0), room(map, 4, 0), room(map, 900, 100), room(withFewCopies, 900, 0)]).toEqual([48, 4, 0, 0]);
});

test("a put reads fewer than 100 rows of a DataNode's chunks and stripes until it is encoded, and the figures stay exact", async () => {
  await start(3);
  await setCode(5_000, 2, 1);
  const { store, node } = cluster.member(1);
  // Unlike the real store, the one in memory reads its rows for this total.
  spyOn(store, "copyBytes").mockReturnValue(0);
  cluster.runtime.advance(45_000); // the first scrub and the first comparison of the replicas are over by then
  const reads = ["chunksAfter", "rowsOfChunk", "stripeOf", "stripesAfter"].map((name) => spyOn(store, name));
  await put("/new", CHUNK_BYTES);
  cluster.runtime.advance(12_000);
  expect(reads.flatMap(({ mock }) => mock.results.flatMap(({ value }) => value ?? [])).length).toBeWithin(1, 100);
  expect(copies()).toBe(0);
  const codedBytes = (CHUNKS + 1) * CHUNK_BYTES;
  expect(node.stripes.report()).toMatchObject({
    codedBytes,
    copyBytes: 0,
    waitingBytes: 0,
    spares: [0, CHUNKS + 1],
    stale: false,
  });
});

test("the other replicas encode a chunk right after the first one, so that its shards free three copies", async () => {
  await start(3);
  await setCode(0, 2, 1);
  const { encodeDelayMs, headStartMs } = stripeTiming();
  cluster.runtime.advance(encodeDelayMs + headStartMs - 1);
  expect(copies()).toBe(0);
});
