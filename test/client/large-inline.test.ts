/** From store level 6 on, a store with one DataNode keeps content of up to 255 KiB inline. */
import { expect, spyOn, test } from "bun:test";
import type { Content, PutOptions } from "../../src/client/types.ts";
import { once } from "../../src/core/base/bytes.ts";
import { checksumOf, warmUpChecksums } from "../../src/core/base/checksum.ts";
import { inlineBytesAccepted } from "../../src/core/cluster/capacity/inline-limit.ts";
import { codeFor } from "../../src/core/cluster/capacity/storage.ts";
import { CHUNK_BYTES_DEFAULT, HEARTBEAT_MS, KIB, LARGE_INLINE_BYTES_MAX } from "../../src/core/limits.ts";
import { isInline } from "../../src/core/register/head.ts";
import { checkReinstate } from "../../src/datanode/check-request.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";

const LARGEST = Buffer.alloc(LARGE_INLINE_BYTES_MAX, "photo");

async function store({ nodes = 1, level = 6, keepVersions = 3 } = {}) {
  const cluster = new MemoryCluster({ n: 1, w: 1, r: 1, nodes, keepVersions, chunkSizeBytes: CHUNK_BYTES_DEFAULT });
  await cluster.until(cluster.superNode.upgradeStore({ level: 6, dryRun: level < 6 }));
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

test("a store below level 6, or with several DataNodes, keeps its limit", async () => {
  expect(await (await store({ level: 5 })).isPutInline(LARGEST)).toBe(false);
  expect(await (await store({ nodes: 2 })).isPutInline(LARGEST)).toBe(false);
});

test("a DataNode accepts such content only at level 6, but also when the store has grown", async () => {
  const { head, isPutInline } = await store();
  await isPutInline(LARGEST);
  const stored = await head("/a");
  const check = async (shape: Parameters<typeof store>[0], content: Uint8Array) => {
    const { map } = (await store(shape)).cluster.superNode;
    const version = { ...stored, sizeBytes: content.length, checksum: checksumOf(content) };
    return () => checkReinstate({ path: "/a", version, content }, map);
  };
  expect(await check({ nodes: 2 }, LARGEST)).not.toThrow();
  expect(await check({ level: 5 }, LARGEST)).toThrow("inline content has");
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
