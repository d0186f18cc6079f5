/** P70: on the only DataNode, the row of a staged chunk is flushed together with its head. */
import { expect, test } from "bun:test";
import { once } from "../../src/core/base/bytes.ts";
import { checksumOf, warmUpChecksums } from "../../src/core/base/checksum.ts";
import { multipartName } from "../../src/core/base/register-name.ts";
import { CommitBatch } from "../../src/datanode/replica/commit-batch.ts";
import { codeFrom } from "../support/refusal.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const ONE = { n: 1, w: 1, r: 1, stagesChunks: true };
const BYTES = Buffer.alloc(4096, "chunk");
const CHECKSUM = checksumOf(BYTES);
const CHUNK = `${"a".repeat(16)}-0`;

/** Stores a chunk, and returns whether its row is flushed when it is acknowledged. */
async function isFlushed(cluster: MemoryCluster, owner: string, isStaged: boolean): Promise<boolean> {
  const { node, store } = cluster.member(1);
  const staged = isStaged ? { staged: { name: CHUNK, sizeBytes: BYTES.length, checksum: CHECKSUM } } : undefined;
  await cluster.until(node.bulk.putChunk(CHUNK, owner, Object.assign(once(BYTES), staged), CHECKSUM));
  return !store.isUnflushed({ chunk: CHUNK, owner });
}

test("only the staged chunk of a file on a single DataNode is acknowledged before its row is flushed", async () => {
  expect(await isFlushed(new MemoryCluster(ONE), "/a", true)).toBe(false);
  expect(await isFlushed(new MemoryCluster(ONE), "/a", false)).toBe(true);
  expect(await isFlushed(new MemoryCluster(ONE), multipartName("/a", "b".repeat(16)), true)).toBe(true);
  expect(await isFlushed(new MemoryCluster({ ...ONE, nodes: 2 }), "/a", true)).toBe(true);
});

test("the row of a copy that replaces a bad one is flushed", async () => {
  const cluster = new MemoryCluster(ONE);
  await isFlushed(cluster, "/a", false);
  const { files, node } = cluster.member(1);
  await files.remove(CHUNK);
  await cluster.until(node.bulk.reportChunk(CHUNK));
  expect(await isFlushed(cluster, "/b", true)).toBe(true);
});

test("a commit that raises the ceiling is flushed", () => {
  const batch = new CommitBatch();
  const writes = { skipsFlush: true };
  batch.extra.push(writes);
  batch.waiting.push({ entry: { kind: "write", writes: () => writes, committed: undefined, reply: () => {} }, answer: {} });
  expect(batch.writes([], 0).skipsFlush).toBe(true);
  batch.ceiling = 1;
  expect(batch.writes([], 0).skipsFlush).toBe(false);
});

test("a put whose row is lost in a power loss fails, and leaves the earlier version", async () => {
  const cluster = new MemoryCluster(ONE);
  await warmUpChecksums(1);
  const client = await cluster.client();
  await cluster.until(client.put("/a", BYTES));
  const [stored, restarted] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  async function* content(): AsyncGenerator<Uint8Array> {
    yield Buffer.alloc(4096, "other");
    await restarted.promise;
    yield BYTES;
  }
  const put = codeFrom(client.put("/a", content(), { onProgress: () => stored.resolve() }));
  await cluster.until(stored.promise);
  cluster.disk(1).crash(false);
  cluster.crash(1);
  cluster.restart(1);
  restarted.resolve();
  expect(await cluster.until(put)).toBe("CHUNKS_MISSING");
  expect(BYTES.equals((await cluster.until(client.read("/a"))).bytes)).toBe(true);
});
