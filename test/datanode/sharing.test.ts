/** Files that share chunks: copies, new versions that differ in part, and uploads that go on (P21, P22). */

import { expect, test } from "bun:test";
import type { Client } from "../../src/client/client.ts";
import { checksumOf, warmUpChecksums } from "../../src/core/base/checksum.ts";
import type { ChunkId } from "../../src/core/base/ids.ts";
import { configurationOf, partitionOf } from "../../src/core/cluster/map/map.ts";
import { extentsOf } from "../../src/core/wire/extents.ts";
import type { AnswerBody, Version } from "../../src/core/wire/generated/messages.ts";
import { ROUND_INTERVAL_MS_MAX } from "../../src/datanode/garbage/scheduling.ts";
import { ANYONE } from "../client/fakes.ts";
import { LONG } from "../support/long.ts";
import { codeFrom } from "../support/refusal.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const CHUNK_BYTES = 4096;

async function made(): Promise<{ cluster: MemoryCluster; client: Client }> {
  await warmUpChecksums(8);
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2 });
  return { cluster, client: await cluster.client() };
}

/** Content of several chunks, each with bytes of its own. */
function content(...chunks: readonly number[]): Uint8Array {
  return Buffer.concat(chunks.map((byte) => new Uint8Array(CHUNK_BYTES).fill(byte)));
}

/** The chunks on the disk of the first DataNode. All nodes hold all chunks here. */
function chunksIn(cluster: MemoryCluster): readonly ChunkId[] {
  cluster.runtime.advance(2_000);
  return cluster.member(1).files.names();
}

async function bytesAt(cluster: MemoryCluster, client: Client, path: string, version = 0): Promise<Buffer> {
  return Buffer.from((await cluster.until(client.read(path, { version }))).bytes);
}

test("a copy stores no chunk, and outlives its source", async () => {
  const { cluster, client } = await made();
  const bytes = content(1, 2, 3);
  await cluster.until(client.put("/a", bytes, { mode: 0o640, metadata: { k: "v" } }));
  const before = chunksIn(cluster);
  expect(before).toHaveLength(3);
  expect(await cluster.until(client.copy("/a", "/b"))).toMatchObject({ path: "/b", version: 1, sizeBytes: bytes.length });
  await cluster.until(client.move("/b", "/c"));
  await cluster.until(client.remove("/a"));
  expect(chunksIn(cluster)).toEqual(before);
  const { version } = await cluster.until(client.stat("/c"));
  expect(version).toMatchObject({ mode: 0o640, metadata: { k: "v" } });
  expect((await bytesAt(cluster, client, "/c")).equals(bytes)).toBe(true);
  const owners = cluster.member(1).store.rowsOfChunk(before[0] ?? "");
  expect(owners.map(({ owner }) => owner).sort()).toEqual(["/a", "/b", "/c"]); // what has no version is collected later
});

test("a store that lacks the chunks of a copy fetches them, and one that has them only gets rows", async () => {
  const { cluster, client } = await made();
  cluster.crash(3);
  await cluster.until(client.put("/a", content(1, 2)));
  cluster.restart(3);
  cluster.crash(2);
  await cluster.until(client.copy("/a", "/b")); // W=2 needs the node that was away
  expect(cluster.member(3).files.names()).toHaveLength(2);
  expect((await bytesAt(cluster, client, "/b")).equals(content(1, 2))).toBe(true);
});

test("a chunk that is missing for several files comes back for all of them", async () => {
  const { cluster, client } = await made();
  await cluster.until(client.put("/a", content(1)));
  await cluster.until(client.copy("/a", "/b"));
  const [chunk = ""] = chunksIn(cluster);
  const { node, store } = cluster.member(1);
  const rows = store.rowsOfChunk(chunk);
  expect(rows.map(({ owner }) => owner)).toEqual(["/a", "/b"]);
  const none = { accepts: [], trims: [], chunks: [] };
  await cluster.until(node.chunks.drop(rows, () => store.commit({ ...none, droppedChunks: rows })));
  for (const row of rows) node.chunks.bad.add(row, "it is missing");
  cluster.runtime.advance(1_000);
  expect(new Set(store.rowsOfChunk(chunk))).toEqual(new Set(rows));
  expect(cluster.member(1).files.names()).toEqual([chunk]);
});

test("a new version sends only the chunks that differ from those at the same place", async () => {
  const { cluster, client } = await made();
  await cluster.until(client.put("/a", content(1, 2, 3)));
  const before = chunksIn(cluster);
  await cluster.until(client.put("/a", content(1, 9, 3, 4)));
  expect(chunksIn(cluster)).toHaveLength(before.length + 2);
  const { version } = await cluster.until(client.stat("/a"));
  expect(version.extents.map(({ first, sizeBytes }) => [first, sizeBytes])).toEqual([
    [0, CHUNK_BYTES],
    [1, CHUNK_BYTES],
    [2, CHUNK_BYTES],
    [3, 0],
  ]);
  expect((await bytesAt(cluster, client, "/a")).equals(content(1, 9, 3, 4))).toBe(true);
  expect((await bytesAt(cluster, client, "/a", 1)).equals(content(1, 2, 3))).toBe(true);
  const range = { start: CHUNK_BYTES - 1, end: 2 * CHUNK_BYTES };
  const { body } = await cluster.until(client.get("/a", { range }));
  const pieces: Uint8Array[] = [];
  await cluster.until(
    (async () => {
      for await (const piece of body) pieces.push(new Uint8Array(piece));
    })(),
  );
  const expected = Buffer.from(content(1, 9, 3, 4).subarray(range.start, range.end + 1));
  expect(Buffer.concat(pieces).equals(expected)).toBe(true);
});

test("an interrupted upload goes on where it was, and leaves nothing behind", async () => {
  const { cluster, client } = await made();
  const bytes = content(1, 2, 3, 4, 5, 6, 7, 8);
  async function* until(chunks: number): AsyncGenerator<Uint8Array> {
    yield bytes.subarray(0, chunks * CHUNK_BYTES);
    if (chunks * CHUNK_BYTES < bytes.length) throw new Error("pulled the plug");
  }
  const options = { resumeKey: "disk 7, 32 KiB, yesterday", sizeHintBytes: bytes.length };
  expect(cluster.until(client.put("/a", until(5), options))).rejects.toThrow("pulled the plug");
  const before = chunksIn(cluster);
  expect(before.length).toBeGreaterThanOrEqual(4);
  const other = await cluster.client();
  expect((await cluster.until(other.put("/a", until(8), options))).version).toBe(1);
  const after = chunksIn(cluster);
  expect(after).toHaveLength(8);
  expect(before.every((chunk) => after.includes(chunk))).toBe(true);
  expect((await bytesAt(cluster, client, "/a")).equals(bytes)).toBe(true);
  const listed: string[] = [];
  await cluster.until(
    (async () => {
      for await (const { path } of client.list("/", { recursive: true })) listed.push(path);
    })(),
  );
  expect(listed).toEqual(["/a"]);
});

test.if(LONG)("the chunks of a finished upload do not count as garbage, and those of a deleted copy count once", async () => {
  const { cluster, client } = await made();
  const orphans = async () => {
    cluster.runtime.advance(2 * ROUND_INTERVAL_MS_MAX + 2_000);
    const { garbage } = await cluster.until(client.status());
    return [garbage?.orphanChunks, garbage?.orphanBytes];
  };
  await cluster.until(client.put("/a", content(1, 2, 3), { resumeKey: "a", sizeHintBytes: 3 * CHUNK_BYTES }));
  await cluster.until(client.copy("/a", "/b"));
  expect(cluster.member(1).store.rowsOfChunk(chunksIn(cluster)[0] ?? "")).toHaveLength(3);
  expect(await orphans()).toEqual([0, 0]);
  for (const path of ["/a", "/b"]) {
    for (let version = 0; version < 5; version += 1) await cluster.until(client.put(path, Buffer.from("small")));
  }
  expect(await orphans()).toEqual([3 * 3, 3 * 3 * CHUNK_BYTES]);
});

test("an interrupted upload of a changed file still shares what has not changed", async () => {
  const { cluster, client } = await made();
  const rest = Array.from({ length: 40 }, (_, index) => 100 + index);
  await cluster.until(client.put("/a", content(1, 2, 3, 4, ...rest)));
  const bytes = content(5, 6, 7, 8, ...rest);
  async function* broken(): AsyncGenerator<Uint8Array> {
    yield bytes.subarray(0, 2 * CHUNK_BYTES);
    throw new Error("pulled the plug");
  }
  const options = { resumeKey: "the new one", sizeHintBytes: bytes.length };
  expect(cluster.until(client.put("/a", broken(), options))).rejects.toThrow("pulled the plug");
  cluster.runtime.advance(1_000);
  await cluster.until(client.put("/a", bytes, options));
  expect(chunksIn(cluster)).toHaveLength(44 + 4);
  expect((await bytesAt(cluster, client, "/a")).equals(bytes)).toBe(true);
});

test.if(LONG)("an interrupted upload with which nobody goes on is removed after a week", async () => {
  const { cluster, client } = await made();
  async function* broken(): AsyncGenerator<Uint8Array> {
    yield content(1, 2, 3, 4, 5);
    throw new Error("pulled the plug");
  }
  const options = { resumeKey: "never again", sizeHintBytes: 8 * CHUNK_BYTES };
  expect(cluster.until(client.put("/a", broken(), options))).rejects.toThrow("pulled the plug");
  cluster.runtime.advance(ROUND_INTERVAL_MS_MAX + 1_000);
  const { length } = chunksIn(cluster);
  expect(length).toBeGreaterThan(0);
  const reported = async () => {
    const { reclaimable } = await cluster.until(client.usage("/", { reclaimable: true }));
    return reclaimable?.find(({ why }) => why === "unfinished-uploads");
  };
  expect(await reported()).toMatchObject({ count: 3 * length, sizeBytes: 3 * length * CHUNK_BYTES });
  // Within these days, the upload is deleted, and a week later what is left of it.
  for (const days of [8, 16]) {
    cluster.skewAllClocks(days * 24 * 3_600_000);
    cluster.runtime.advance(60 * 60_000);
  }
  expect(chunksIn(cluster)).toEqual([]);
  expect(await reported()).toMatchObject({ count: 0 });
});

test("if the content has changed since the interruption, the new one is stored", async () => {
  const { cluster, client } = await made();
  const options = { resumeKey: "the same key", sizeHintBytes: 3 * CHUNK_BYTES };
  async function* broken(): AsyncGenerator<Uint8Array> {
    yield content(1, 2, 3);
    throw new Error("pulled the plug");
  }
  expect(cluster.until(client.put("/a", broken(), options))).rejects.toThrow("pulled the plug");
  cluster.runtime.advance(1_000);
  await cluster.until(client.put("/a", content(1, 9, 3), options));
  expect((await bytesAt(cluster, client, "/a")).equals(content(1, 9, 3))).toBe(true);
});

/** Sends a put of /mine with chunks that the client names itself. Returns the error code. */
async function putMine(cluster: MemoryCluster, version: Version): Promise<string | undefined> {
  const mutate = {
    path: "/mine",
    operation: { stamp: 1, random: "0".repeat(16) },
    attempt: 1,
    budgetMs: 10_000,
    ack: 0,
    put: { version, content: new Uint8Array() },
  };
  const { number: configuration = 0 } = configurationOf(cluster.map, partitionOf(cluster.map, "/mine"));
  const answer = await cluster.until(
    new Promise<AnswerBody>((resolve) => cluster.member(1).node.request({ id: 1, configuration, mutate }, resolve, ANYONE)),
  );
  return answer.failure?.code;
}

test("a client gets no chunk of another file by naming it in a put", async () => {
  const { cluster, client } = await made();
  await cluster.until(client.put("/secret", content(1, 2)));
  const { version } = await cluster.until(client.stat("/secret"));
  expect(await putMine(cluster, version)).toBe("CHUNKS_MISSING");
});

test.each(["is missing", "is damaged"])(
  "nor by storing other bytes under its name at a DataNode where it %s, and the right ones come back",
  async (why) => {
    const { cluster, client } = await made();
    await cluster.until(client.put("/secret", content(1)));
    const [chunk = ""] = chunksIn(cluster);
    const { node, store } = cluster.member(3);
    const rows = store.rowsOfChunk(chunk);
    if (why === "is missing") {
      const droppedChunks = rows;
      await cluster.until(node.chunks.drop(rows, () => store.commit({ accepts: [], trims: [], chunks: [], droppedChunks })));
    } else for (const row of rows) node.chunks.bad.add(row, why);
    const evil = content(6);
    const checksum = checksumOf(evil);
    const stored = node.chunks.putChunk(chunk, "/mine", piecesOf(evil), checksum);
    expect(await cluster.until(codeFrom(stored))).toBe(why === "is missing" ? undefined : "BAD_REQUEST");
    const { version } = await cluster.until(client.stat("/secret"));
    const extents = extentsOf([{ chunk, sizeBytes: evil.length, checksum }], CHUNK_BYTES);
    expect(await putMine(cluster, { ...version, checksum, extents })).toBe("CHUNKS_MISSING");
    for (const { store: held } of cluster.members.slice(0, 2))
      expect(held.rowsOfChunk(chunk).map(({ owner }) => owner)).toEqual(["/secret"]);
    await cluster.until(client.put("/secret", content(1), { mode: 0o600 })); // names the chunk again
    cluster.runtime.advance(60_000);
    expect(checksumOf(await cluster.until(bytesOf(cluster, 3, chunk)))).toBe(checksumOf(content(1)));
  },
);

async function* piecesOf(bytes: Uint8Array): AsyncGenerator<Uint8Array> {
  yield bytes;
}

async function bytesOf(cluster: MemoryCluster, number: number, chunk: ChunkId): Promise<Uint8Array> {
  const blob = (await cluster.member(number).node.chunks.openChunk(chunk))?.blob;
  return blob instanceof Blob ? await blob.bytes() : new Uint8Array();
}
