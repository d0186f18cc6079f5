/** A store with one DataNode keeps content of up to 255 KiB inline. */
import { expect, spyOn, test } from "bun:test";
import { randomBytes } from "node:crypto";
import type { Content, PutOptions } from "../../src/client/types.ts";
import { once } from "../../src/core/base/bytes.ts";
import { checksumOf, warmUpChecksums } from "../../src/core/base/checksum.ts";
import { inlineBytesAccepted } from "../../src/core/cluster/capacity/inline-limit.ts";
import { codeFor } from "../../src/core/cluster/capacity/storage.ts";
import {
  CHUNK_BYTES_DEFAULT,
  DOWNLOAD_PIECE_BYTES,
  FREE_BYTES_MIN,
  HEARTBEAT_MS,
  KIB,
  LARGE_INLINE_BYTES_MAX,
  MIB,
} from "../../src/core/limits.ts";
import { isInline } from "../../src/core/register/head.ts";
import { checkReinstate } from "../../src/datanode/check-request.ts";
import { CandidateList } from "../../src/datanode/garbage/auto-purge/candidate-list.ts";
import { FileOperations } from "../../src/frontends/files-service/operations.ts";
import { largeInlineBody } from "../../src/frontends/s3/gateway/inline-body.ts";
import { RequestMemory } from "../../src/frontends/s3/request-memory.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";

const LARGEST = Buffer.alloc(LARGE_INLINE_BYTES_MAX, "photo");

async function store({ nodes = 1, keepVersions = 3, autoPurge = false } = {}) {
  const cluster = new MemoryCluster({ n: 1, w: 1, r: 1, nodes, keepVersions, autoPurge, chunkSizeBytes: CHUNK_BYTES_DEFAULT });
  cluster.runtime.advance(2 * HEARTBEAT_MS);
  await warmUpChecksums(4);
  const client = await cluster.client();
  const head = async (path: string) => await cluster.until(client.head(path));
  const isPutInline = async (content: Content, options: PutOptions = {}) => {
    await cluster.until(client.put("/a", content, options));
    return isInline(await head("/a"));
  };
  return { cluster, client, head, isPutInline };
}

test("content up to the higher limit is inline if its size is known", async () => {
  const { cluster, client, isPutInline } = await store();
  expect(await isPutInline(LARGEST)).toBe(true);
  expect(await isPutInline(once(LARGEST), { sizeHintBytes: LARGEST.length })).toBe(true);
  expect(await isPutInline(Buffer.alloc(LARGEST.length + 1))).toBe(false);
  expect(await isPutInline(once(LARGEST))).toBe(false);
  expect(await isPutInline(once(LARGEST), { sizeHintBytes: 100 * KIB })).toBe(false);
  expect(LARGEST.equals((await cluster.until(client.read("/a"))).bytes)).toBe(true);
});

test("a store with several DataNodes keeps its limit", async () => {
  expect(await (await store({ nodes: 2 })).isPutInline(LARGEST)).toBe(false);
});

test("a DataNode accepts such content also when the store has grown", async () => {
  const { head, isPutInline } = await store();
  await isPutInline(LARGEST);
  const stored = await head("/a");
  const check = async (shape: Parameters<typeof store>[0], content: Uint8Array) => {
    const { map } = (await store(shape)).cluster.superNode;
    const version = { ...stored, sizeBytes: content.length, checksum: checksumOf(content) };
    return () => checkReinstate({ path: "/a", version, content }, map);
  };
  expect(await check({ nodes: 2 }, LARGEST)).not.toThrow();
  expect(await check({}, Buffer.alloc(LARGEST.length + 1))).toThrow("inline content has");
});

test("no erasure code would cover content that is inline, whatever the size of chunks", async () => {
  const { map } = (await store()).cluster.superNode;
  for (const chunkSizeBytes of [64 * KIB, 1024 * KIB, CHUNK_BYTES_DEFAULT, 4 * CHUNK_BYTES_DEFAULT]) {
    const coded = {
      ...map,
      policy: { ...map.policy, chunkSizeBytes },
      storage: { k: 2, m: 1, dropCopiesAfterMs: 0, holders: [] },
    };
    expect(codeFor(coded, inlineBytesAccepted(coded))).toBeUndefined();
  }
});

test("a file keeps all its versions, and frees the bytes of those that it drops", async () => {
  const { cluster, client } = await store({ keepVersions: 40 });
  const contentOf = (version: number): Buffer => Buffer.alloc(LARGEST.length, version);
  for (let version = 1; version <= 50; version++) await cluster.until(client.put("/a", contentOf(version)));
  for (let version = 10; version <= 50; version++)
    expect(contentOf(version).equals((await cluster.until(client.read("/a", { version }))).bytes)).toBe(true);
  await cluster.until(client.put("/b", Buffer.from("commits the deletions")));
  expect(cluster.member(1).store.acceptedRow("/a")?.held).toHaveLength(41);
});

test("such a file can be copied and patched", async () => {
  const { cluster, client, head } = await store();
  await cluster.until(client.put("/a", LARGEST));
  await cluster.until(client.copy("/a", "/b"));
  expect(isInline(await head("/b"))).toBe(true);
  await cluster.until(client.patch("/b", [{ offset: 5, bytes: Buffer.from("edit") }]));
  const expected = Buffer.from(LARGEST).fill("edit", 5, 9);
  expect(expected.equals((await cluster.until(client.read("/b"))).bytes)).toBe(true);
});

test("a get that defers its content loads it only when the body is read", async () => {
  const { cluster, client } = await store();
  await cluster.until(client.put("/a", LARGEST));
  using loaded = spyOn(cluster.member(1).store, "content");
  const found = await cluster.until(client.get("/a", { defersContent: true, range: { start: 5, end: 9 } }));
  expect(loaded).not.toHaveBeenCalled();
  await cluster.until(client.put("/a", Buffer.from("newer")));
  expect(String(Buffer.concat(await cluster.until(Array.fromAsync(found.body))))).toBe("photo");
  expect(loaded).toHaveBeenCalled();
});

test("on a full disk, such a put waits for space that is being freed, and is refused at once if there is none", async () => {
  const { cluster, client } = await store({ autoPurge: true });
  const paths = Array.from({ length: 14 }, (_, at) => `/old-${at}`);
  for (const path of paths) {
    await cluster.until(client.put(path, Buffer.alloc(4 * MIB, 7)));
    await cluster.until(client.get(path)); // its chunk now stays for the download
  }
  const { files, store: disk } = cluster.disk(1);
  const put = () => cluster.until(client.put("/a", once(LARGEST), { sizeHintBytes: LARGEST.length }).catch(({ code }) => code));
  const nowMs = (): number => cluster.runtime.clock.monotonicMs();
  // Small files have used up what they may borrow from the part of the disk that is kept free.
  files.bytesMax = disk.copyBytes() + FREE_BYTES_MIN / 4;
  cluster.runtime.advance(2_000);
  const beganMs = nowMs();
  expect(await put()).toBe("STORAGE_FULL");
  expect(nowMs() - beganMs).toBeLessThan(1_000);
  for (const path of paths) await cluster.until(client.remove(path));
  cluster.runtime.advance(1_000);
  expect(await put()).toMatchObject({ version: 1 });
  expect(LARGEST.equals((await cluster.until(client.read("/a"))).bytes)).toBe(true);
});

test("after small overwrites, a chunk is not refused without a new scan", async () => {
  const { cluster, client } = await store({ autoPurge: true });
  const { files, store: disk } = cluster.disk(1);
  const putChunk = () => cluster.until(client.put("/b", Buffer.alloc(MIB, 1)).catch(({ code }) => code));
  files.bytesMax = disk.copyBytes() + FREE_BYTES_MIN - MIB;
  expect(await putChunk()).toBe("STORAGE_FULL");
  const scans = spyOn(CandidateList.prototype, "restart");
  try {
    await cluster.until(client.put("/a", Buffer.alloc(10)));
    await cluster.until(client.put("/a", Buffer.alloc(11)));
    expect(await putChunk()).toBe("STORAGE_FULL");
    expect(scans).toHaveBeenCalled();
  } finally {
    scans.mockRestore();
  }
});

/** A download of /a that has sent its first piece while memory is not plentiful. `crowd` lets other requests take all of it. */
async function slowDownload(shape: Parameters<typeof store>[0] = {}) {
  const { cluster, client } = await store(shape);
  const content = randomBytes(LARGE_INLINE_BYTES_MAX);
  await cluster.until(client.put("/a", content));
  const memory = new RequestMemory(MIB);
  const reserve = () => memory.reserve(cluster.runtime.timers);
  const body = largeInlineBody(await cluster.until(client.get("/a")), { start: 0, end: content.length - 1 }, reserve());
  const first = (await cluster.until(body.next())).value ?? new Uint8Array();
  const crowd = () => cluster.until(Promise.all([reserve().add(MIB / 2), reserve().add(MIB / 2)]));
  const finish = async (): Promise<Buffer> => Buffer.concat([first, ...(await cluster.until(Array.fromAsync(body)))]);
  return { cluster, client, content, memory, first, crowd, finish };
}

test("a slow download keeps its content while no other request needs the memory", async () => {
  const { cluster, content, memory, first, finish } = await slowDownload();
  using loaded = spyOn(cluster.member(1).store, "content");
  expect([first.buffer.byteLength, memory.usedBytes]).toEqual([DOWNLOAD_PIECE_BYTES, content.length]);
  expect(content.equals(await finish())).toBe(true);
  expect(loaded).not.toHaveBeenCalled();
});

test("a slow download gives its memory to other requests, and reads the same version again", async () => {
  const { cluster, client, content, crowd, finish } = await slowDownload();
  await crowd();
  await cluster.until(client.put("/a", LARGEST));
  using loaded = spyOn(cluster.member(1).store, "content");
  expect(content.equals(await finish())).toBe(true);
  expect(loaded).toHaveBeenCalledTimes(3);
});

test("such a download fails if its version is gone, even if a new file has the same version number", async () => {
  const { cluster, client, crowd, finish } = await slowDownload();
  await crowd();
  await cluster.until(client.put("/b", LARGEST));
  const read = cluster.member(1).store;
  using _row = spyOn(read, "register").mockReturnValue(read.register("/b"));
  using _content = spyOn(read, "content").mockReturnValue(LARGEST);
  await expect(finish()).rejects.toMatchObject({ code: "CONFLICT" });
});

test("a small range that the service Files has opened does not hold the rest of the content", async () => {
  const { cluster, client } = await store();
  await cluster.until(client.put("/a", LARGEST));
  const request = { path: "/a", version: 0, eventual: false, offset: 5, length: 5 };
  const { body } = await cluster.until(new FileOperations(client, "/a", "").open(request));
  const pieces = await Array.fromAsync(body);
  expect(pieces.map(({ buffer }) => String(Buffer.from(buffer)).slice(0, 10))).toEqual(["photo"]);
});
