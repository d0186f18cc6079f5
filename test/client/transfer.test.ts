import { expect, test } from "bun:test";
import { chunkSizeFor } from "../../src/client/chunks/upload.ts";
import { hintOfPart } from "../../src/client/files/multipart.ts";
import { checksumOf } from "../../src/core/base/checksum.ts";
import { QdfsError } from "../../src/core/base/errors.ts";
import { partitionOf } from "../../src/core/cluster/map/map.ts";
import { encodeStripe } from "../../src/core/erasure/encode-stripe.ts";
import { CHUNK_BYTES_DEFAULT, CHUNK_BYTES_MAX, CHUNKS_IN_FLIGHT, CHUNKS_MAX, PARTS_MAX } from "../../src/core/limits.ts";
import type { ClusterMap, Version } from "../../src/core/wire/generated/messages.ts";
import { shardName } from "../../src/core/wire/stripe.ts";
import {
  collect,
  HELD_ABSENT,
  held,
  inPieces,
  mutated,
  silence,
  someBytes,
  type TestCluster,
  testCluster,
  testHead,
  testMap,
  testNode,
  testVersion,
} from "./fakes.ts";

/** Nodes that accept every put, and then serve the last one. */
function remembering(c: TestCluster): { current?: Version } {
  const kept: { current?: Version; content?: Uint8Array } = {};
  for (const node of [1, 2, 3]) {
    c.sessions.scripts.set(node, ({ mutate, read }) => {
      if (mutate?.put) {
        kept.current = { ...mutate.put.version, version: 1, operation: mutate.operation };
        kept.content = mutate.put.content;
        return mutated(mutate, 1);
      }
      if (!read) return new QdfsError("BAD_REQUEST", "?");
      if (kept.current === undefined) return HELD_ABSENT;
      return held(testHead(kept.current), kept.current.extents.length === 0 ? kept.content : undefined);
    });
  }
  return kept;
}

/** A map in which every partition has moved to nodes 4, 5 and 6, except that of /big. */
function movedMap(): ClusterMap {
  const map = testMap({ version: 2, nodes: [1, 2, 3, 4, 5, 6].map((number) => testNode(number)) });
  const there = { number: 3, sets: [{ nodes: [4, 5, 6], w: 2, r: 2, since: [] }] };
  const here = partitionOf(map, "/big");
  return { ...map, partitions: map.partitions.map((configuration, at) => (at === here ? configuration : there)) };
}

const HTTP = ["n1:2", "n2:2", "n3:2"];

test("content of any size around the limits comes back unchanged", async () => {
  for (const sizeBytes of [0, 1, 99, 100, 101, 999, 1000, 1001, 2000, 12_345]) {
    const c = testCluster();
    remembering(c);
    const client = await c.client();
    const bytes = someBytes(sizeBytes);
    const progress: number[] = [];
    const result = await c.run(client.put("/f", inPieces(bytes, 77), { onProgress: (done) => progress.push(done) }));
    expect(result).toMatchObject({ sizeBytes, checksum: checksumOf(bytes) });
    expect(progress.at(-1)).toBe(sizeBytes);
    const back = await c.run(client.get("/f").then(({ body }) => collect(body)));
    expect(Buffer.compare(back, bytes)).toBe(0);
    expect(Buffer.compare((await c.run(client.read("/f"))).bytes, bytes)).toBe(0);
    const chunks = c.bulk.chunks.get("n1:2")?.size ?? 0;
    expect(chunks).toBe(sizeBytes <= 100 ? 0 : Math.ceil(sizeBytes / 1000));
  }
});

test("the pieces of a body stay as they are, and a streamed body reuses a limited amount of memory", async () => {
  const c = testCluster();
  remembering(c);
  const client = await c.client();
  const bytes = someBytes(30_500);
  await c.run(client.put("/f", bytes));
  const pieces: Uint8Array[] = [];
  const kept = async (body: AsyncIterable<Uint8Array>): Promise<void> => {
    for await (const piece of body) pieces.push(piece);
  };
  await c.run(client.get("/f").then(({ body }) => kept(body)));
  expect(Buffer.compare(Buffer.concat(pieces), bytes)).toBe(0);

  const buffers = new Set<ArrayBufferLike>();
  const copied: Uint8Array[] = [];
  const passed = async (body: AsyncIterable<Uint8Array>): Promise<void> => {
    for await (const piece of body) {
      buffers.add(piece.buffer);
      copied.push(piece.slice());
    }
  };
  await c.run(client.get("/f").then(({ passingBody }) => passed(passingBody)));
  expect(Buffer.compare(Buffer.concat(copied), bytes)).toBe(0);
  expect(buffers.size).toBeLessThanOrEqual(CHUNKS_IN_FLIGHT + 1);
});

test("bytes given at once and bytes given as a stream are stored in the same way", async () => {
  const c = testCluster();
  const kept = remembering(c);
  const client = await c.client();
  const bytes = someBytes(5500);
  await c.run(client.put("/f", bytes));
  const once = kept.current?.extents[0]?.checksums;
  await c.run(client.put("/f", inPieces(bytes, 1024)));
  expect(kept.current?.extents[0]?.checksums).toEqual(once as never);
});

test("a chunk is durable at W stores, so one unreachable store is hardly noticed", async () => {
  const c = testCluster();
  remembering(c);
  c.bulk.faults.set("n2:2", "unreachable");
  const client = await c.client();
  const bytes = someBytes(20_000);
  const result = await c.run(client.put("/f", bytes));
  expect(result.elapsedMs).toBeLessThan(300);
  expect(c.bulk.chunks.get("n2:2")).toBeUndefined();
  expect(Buffer.compare(await c.run(client.get("/f").then(({ body }) => collect(body))), bytes)).toBe(0);
});

test("a store that hangs is given up and avoided, and the upload continues", async () => {
  const c = testCluster();
  remembering(c);
  c.bulk.faults.set("n2:2", "silent");
  const client = await c.client();
  const result = await c.run(client.put("/f", someBytes(100_000)));
  expect(result.elapsedMs).toBeLessThan(2500);
  expect(c.bulk.chunks.get("n1:2")?.size).toBe(100);
});

test("fewer than W stores are a definite failure that names the chunk and the numbers, and nothing is proposed", async () => {
  const c = testCluster();
  remembering(c);
  c.bulk.faults.set("n2:2", "unreachable");
  c.bulk.faults.set("n3:2", "unreachable");
  const client = await c.client();
  const startMs = c.runtime.clock.monotonicMs();
  const error = await c.failure(client.put("/big", someBytes(5000)));
  expect(error.code).toBe("QUORUM_UNAVAILABLE");
  expect(error.message).toMatch(/chunk \d of \/big needs 2 of 3, got 1 \(.*connection refused/);
  expect(c.runtime.clock.monotonicMs() - startMs).toBeLessThan(5000);
  expect(c.sessions.mutations).toHaveLength(0);
});

test("full stores are distinguished from unreachable ones", async () => {
  const c = testCluster();
  remembering(c);
  c.bulk.faults.set("n2:2", "full");
  c.bulk.faults.set("n3:2", "full");
  const client = await c.client();
  expect((await c.failure(client.put("/big", someBytes(5000)))).code).toBe("STORAGE_FULL");
});

test("a store that returns in time is used", async () => {
  const c = testCluster();
  remembering(c);
  c.bulk.faults.set("n2:2", "unreachable");
  c.bulk.faults.set("n3:2", "unreachable");
  c.runtime.timers.after(1000, () => c.bulk.faults.delete("n3:2"));
  const client = await c.client();
  await c.run(client.put("/big", someBytes(5000)));
});

test("stores that have restarted at other addresses are found", async () => {
  let map = testMap();
  const c = testCluster(() => map);
  remembering(c);
  const client = await c.client();
  map = testMap({ version: 2, nodes: [1, 2, 3].map((number) => ({ ...testNode(number), http: `n${number}:3` })) });
  for (const http of HTTP) c.bulk.faults.set(http, "unreachable");
  await c.run(client.put("/big", someBytes(5000)));
  expect(c.bulk.chunks.get("n1:3")?.size).toBeGreaterThan(0);
});

test("an upload buffers a limited number of chunks, however large the file is", async () => {
  const c = testCluster();
  remembering(c);
  const client = await c.client();
  await c.run(client.put("/big", inPieces(someBytes(200_000), 1 << 16)));
  expect(c.bulk.underWayMax).toBeLessThanOrEqual(3 * 6);
});

test("a source that fails ends the put with its error, and nothing is proposed", async () => {
  const c = testCluster();
  remembering(c);
  const client = await c.client();
  async function* failing(): AsyncGenerator<Uint8Array, undefined> {
    yield someBytes(3000);
    throw new QdfsError("LOCAL_FILE", "it changed while it was read");
  }
  expect((await c.failure(client.put("/big", failing()))).code).toBe("LOCAL_FILE");
  expect(c.sessions.mutations).toHaveLength(0);
});

test("an interrupted upload ends, even if its source hangs, and nothing is proposed", async () => {
  const c = testCluster();
  remembering(c);
  const client = await c.client();
  async function* standing(): AsyncGenerator<Uint8Array, undefined> {
    yield someBytes(1500);
    await new Promise(() => {});
  }
  const stop = new AbortController();
  c.runtime.timers.after(50, () => stop.abort());
  expect((await c.failure(client.put("/big", standing(), { signal: stop.signal }))).code).toBe("INTERRUPTED");
  expect((await c.failure(client.put("/big", standing(), { timeoutMs: 100 }))).code).toBe("DEADLINE");
  expect(c.sessions.mutations).toHaveLength(0);
});

test("a condition that does not hold is reported before anything large is sent", async () => {
  const c = testCluster();
  remembering(c);
  const client = await c.client();
  await c.run(client.put("/big", someBytes(10)));
  expect((await c.failure(client.put("/big", someBytes(5000), { ifAbsent: true }))).code).toBe("ALREADY_EXISTS");
  expect((await c.failure(client.put("/big", someBytes(5000), { ifVersion: { version: 9 } }))).code).toBe("VERSION_DIFFERS");
  expect(c.bulk.chunks.size).toBe(0);
});

for (const fault of ["corrupt", "missing", "unreachable", "silent"] as const) {
  test(`a ${fault} copy of a chunk is read from another replica`, async () => {
    const c = testCluster();
    remembering(c);
    const client = await c.client();
    const bytes = someBytes(8000);
    await c.run(client.put("/big", bytes));
    c.bulk.faults.set("n1:2", fault);
    c.bulk.faults.set("n3:2", fault);
    const body = await c.run(client.get("/big").then((got) => collect(got.body)));
    expect(Buffer.compare(body, bytes)).toBe(0);
    if (fault === "corrupt" || fault === "missing") expect(c.bulk.reports.length).toBeGreaterThan(0);
    else expect(c.bulk.reports).toEqual([]);
  });
}

test("no valid copy anywhere is CORRUPT, and no damaged byte is returned", async () => {
  const c = testCluster();
  remembering(c);
  const client = await c.client();
  await c.run(client.put("/big", someBytes(5000)));
  for (const http of HTTP) c.bulk.faults.set(http, "corrupt");
  let passed = 0;
  const reading = async () => {
    for await (const piece of (await client.get("/big")).body) passed += piece.length;
  };
  const error = await c.failure(reading());
  expect(error.code).toBe("CORRUPT");
  expect(error.message).toContain("dn-3");
  expect(passed).toBe(0);
});

test("a chunk that has moved to other nodes is read from them, even if the client has not heard of the move", async () => {
  const [before, after] = [testMap(), movedMap()];
  let map = before;
  const c = testCluster(() => map);
  remembering(c);
  const client = await c.client();
  const bytes = someBytes(5000);
  await c.run(client.put("/big", bytes));
  map = after;
  for (const [at, http] of HTTP.entries()) {
    c.bulk.chunks.set(`n${at + 4}:2`, c.bulk.chunks.get(http) ?? new Map());
    c.bulk.chunks.delete(http);
  }
  expect(Buffer.compare((await c.run(client.read("/big"))).bytes, bytes)).toBe(0);
});

test("a file is not called corrupt while no server says whether its chunks have moved", async () => {
  const c = testCluster();
  remembering(c);
  const client = await c.client();
  await c.run(client.put("/big", someBytes(5000)));
  for (const http of HTTP) c.bulk.faults.set(http, "missing");
  c.control.maps.clear();
  expect((await c.failure(client.read("/big"))).code).toBe("QUORUM_UNAVAILABLE");
});

test("a file is not called corrupt while a copy may just be unreachable", async () => {
  const c = testCluster();
  remembering(c);
  const client = await c.client();
  await c.run(client.put("/big", someBytes(5000)));
  c.bulk.faults.set("n1:2", "corrupt");
  c.bulk.faults.set("n2:2", "missing");
  c.bulk.faults.set("n3:2", "unreachable");
  expect((await c.failure(client.get("/big").then(({ body }) => collect(body)))).code).toBe("QUORUM_UNAVAILABLE");
});

test("a range fetches the chunks that it touches and no others", async () => {
  const c = testCluster();
  remembering(c);
  const client = await c.client();
  const bytes = someBytes(10_000);
  await c.run(client.put("/big", bytes));
  for (const [start, end] of [
    [0, 0],
    [999, 1000],
    [2500, 4499],
    [9990, 99_999],
  ] as const) {
    c.bulk.gets.length = 0;
    const part = await c.run(client.get("/big", { range: { start, end } }).then(({ body }) => collect(body)));
    expect(Buffer.compare(part, bytes.subarray(start, end + 1))).toBe(0);
    const last = Math.min(end, 9999);
    expect(c.bulk.gets).toHaveLength(Math.floor(last / 1000) - Math.floor(start / 1000) + 1);
  }
  expect((await c.failure(client.get("/big", { range: { start: 10_000, end: 10_001 } }))).code).toBe("BAD_USAGE");
});

test("the chunk size doubles until a file has few enough chunks", () => {
  expect(chunkSizeFor(0, CHUNK_BYTES_DEFAULT)).toBe(CHUNK_BYTES_DEFAULT);
  expect(chunkSizeFor(CHUNKS_MAX * CHUNK_BYTES_DEFAULT, CHUNK_BYTES_DEFAULT)).toBe(CHUNK_BYTES_DEFAULT);
  expect(chunkSizeFor(CHUNKS_MAX * CHUNK_BYTES_DEFAULT + 1, CHUNK_BYTES_DEFAULT)).toBe(2 * CHUNK_BYTES_DEFAULT);
});

test("the chunks of the most parts that an upload can have fit into one version", () => {
  const mib = 1024 * 1024;
  for (let partMib = 5; partMib <= 192; partMib += 0.5) {
    const chunks = Math.ceil((partMib * mib) / chunkSizeFor(hintOfPart(partMib * mib), CHUNK_BYTES_DEFAULT));
    expect(chunks * PARTS_MAX).toBeLessThanOrEqual(CHUNKS_MAX);
  }
});

test("inline bytes that do not match their checksum are fetched from another replica", async () => {
  const c = testCluster();
  const bytes = someBytes(50);
  const head = testHead(testVersion(3, bytes));
  for (const node of [1, 2, 3]) {
    c.sessions.scripts.set(node, ({ read, fetch }) => {
      if (read) return held(head, someBytes(50, 99));
      if (!fetch) return silence();
      expect(fetch.random).toBe("op3");
      return { fetched: { held: node !== 1, content: node === 2 ? bytes : someBytes(50, 98) } };
    });
  }
  const client = await c.client();
  expect(Buffer.compare((await c.run(client.read("/f"))).bytes, bytes)).toBe(0);
  c.sessions.scripts.set(2, ({ read }) =>
    read ? held(head, someBytes(50, 99)) : { fetched: { held: false, content: new Uint8Array() } },
  );
  expect((await c.failure(client.read("/f"))).code).toBe("CORRUPT");
});

test("an eventual read returns the current version if its replica has only damaged bytes of an old one", async () => {
  const c = testCluster();
  const [old, bytes] = [someBytes(50, 1), someBytes(50, 2)];
  const [before, now] = [testHead(testVersion(1, old)), testHead(testVersion(9, bytes))];
  for (const node of [1, 2, 3]) {
    c.sessions.scripts.set(node, ({ read, fetch }) => {
      if (read) return node === 3 ? held(before, someBytes(50, 99), 1) : held(now, bytes, 9);
      return fetch ? { fetched: { held: node === 3, content: someBytes(50, 99) } } : silence();
    });
  }
  const client = await c.client();
  const guarantees = new Set<string>();
  for (let reads = 0; reads < 40; reads += 1) {
    const result = await c.run(client.read("/f", { consistency: "eventual" }));
    expect(Buffer.compare(result.bytes, bytes)).toBe(0);
    guarantees.add(result.guarantee);
  }
  expect([...guarantees].sort()).toEqual(["eventual", "linearizable"]);
});

test("uploads that fail give their memory back", async () => {
  const { policy } = testMap();
  const c = testCluster(() => testMap({ policy: { ...policy, chunkSizeBytes: CHUNK_BYTES_MAX } })); // two of them find no room
  remembering(c);
  const client = await c.client();
  async function* failing(): AsyncGenerator<Uint8Array, undefined> {
    yield someBytes(3000);
    throw new QdfsError("LOCAL_FILE", "it changed while it was read");
  }
  for (const path of ["/a", "/b", "/c"]) expect((await c.failure(client.put(path, failing()))).code).toBe("LOCAL_FILE");
});

test("a large file that is overwritten while it is read is not called missing, and a whole read begins again", async () => {
  const c = testCluster();
  const kept = remembering(c);
  const client = await c.client();
  const [old, newer] = [someBytes(5000, 1), someBytes(5000, 2)];
  await c.run(client.put("/big", old));
  const [first, { body }] = [kept.current, await c.run(client.get("/big"))];
  for (const chunks of c.bulk.chunks.values()) chunks.clear(); // they were collected
  await c.run(client.put("/big", newer));
  expect((await c.failure(collect(body))).code).toBe("CONFLICT");

  const late = new Set([1, 2, 3]);
  for (const [node, script] of [...c.sessions.scripts])
    c.sessions.scripts.set(node, (...asked) => (late.delete(node) ? held(testHead(first), undefined, 4) : script(...asked)));
  expect(Buffer.compare((await c.run(client.read("/big"))).bytes, newer)).toBe(0);
});

/** A file whose replicas, the nodes 1 to 3, answer with stripes of 2+1. The nodes 4 to 6 hold the shards. */
async function coded(sizeBytes: number, change = (stripe) => stripe) {
  const c = testCluster(() => testMap({ nodes: [1, 2, 3, 4, 5, 6].map((number) => testNode(number)) }));
  remembering(c);
  const client = await c.client();
  const bytes = someBytes(sizeBytes);
  await c.run(client.put("/f", bytes));
  for (const node of [4, 5, 6]) c.bulk.chunks.set(`n${node}:2`, new Map());
  for (const [chunk, copy] of c.bulk.chunks.get("n1:2")) {
    const { stripe, shards } = encodeStripe(copy, { k: 2, m: 1 });
    c.bulk.stripes.set(chunk, change({ ...stripe, holders: [4, 5, 6] }));
    for (const [place, shard] of shards.entries())
      c.bulk.chunks.get(`n${4 + place}:2`).set(shardName(chunk, stripe, place), shard);
  }
  const count = (nodes: number[]) => c.bulk.gets.filter((http) => nodes.includes(Number(http[1]))).length;
  /** Reads the file, and counts the requests to all replicas, and to each holder. */
  const read = async () => {
    expect(Buffer.compare((await c.run(client.read("/f"))).bytes, bytes)).toBe(0);
    return { replicas: count([1, 2, 3]), holders: [count([4]), count([5]), count([6])] };
  };
  return { c, read };
}

test("a client reads the data shards itself, and no parity", async () => {
  const { read } = await coded(9501);
  expect(await read()).toEqual({ replicas: 10, holders: [10, 10, 0] });
});

test("a damaged shard is replaced by parity, and reported to its holder and to the replica", async () => {
  const { c, read } = await coded(1000);
  c.bulk.faults.set("n4:2", "corrupt");
  expect(await read()).toEqual({ replicas: 1, holders: [1, 1, 1] });
  expect(c.bulk.reports).toEqual(["n4:2", expect.stringMatching(/^n[123]:2$/)]);
});

test("only the first chunks wait for a frozen holder", async () => {
  const { c, read } = await coded(20_000);
  c.bulk.faults.set("n5:2", "silent");
  expect(await read()).toEqual({ replicas: 20, holders: [20, CHUNKS_IN_FLIGHT, 20] });
  expect(c.bulk.reports).toEqual([]);
});

test("a client that cannot reach enough holders asks the replica for the bytes", async () => {
  const { c, read } = await coded(1000, (stripe) => ({ ...stripe, holders: [4, 0, 77] }));
  expect(await read()).toEqual({ replicas: 2, holders: [1, 0, 0] });
  expect(c.bulk.reports).toEqual([]);
});

test.each([
  ["is malformed", (stripe) => ({ ...stripe, k: 200 })],
  ["has another size than the head says", (stripe) => ({ ...stripe, sizeBytes: 999 })],
  ["has another checksum than the head says", (stripe) => ({ ...stripe, checksum: checksumOf(someBytes(1)) })],
])("a stripe that %s is not used", async (_, change) => {
  const { read } = await coded(1000, change);
  expect(await read()).toEqual({ replicas: 2, holders: [0, 0, 0] });
});

test("a DataNode that answers at the outdated addresses of others counts as one copy", async () => {
  const c = testCluster();
  remembering(c);
  const putChunk = c.bulk.putChunk.bind(c.bulk);
  c.bulk.putChunk = async (...put) => ({ ...(await putChunk(...put)), diskId: "disk1" });
  const client = await c.client();
  await expect(c.run(client.put("/f", someBytes(20_000)))).rejects.toThrow("dn-1 answers at the address of");
});

test.each([
  ["is slow", 200],
  ["hangs", 3_600_000],
])("the copy on this machine is read, except while its disk %s", async (_, faultMs) => {
  const c = testCluster();
  remembering(c);
  const client = await c.client({ isLocal: (http) => http === "n2:2" });
  const bytes = someBytes(40_000);
  await c.run(client.put("/f", bytes));
  const getChunk = c.bulk.getChunk.bind(c.bulk);
  const localReads = async (localMs: number): Promise<number> => {
    let count = 0;
    c.bulk.getChunk = async (http, chunk, request) => {
      if (http === "n2:2") count += 1;
      await new Promise<void>((resolve, reject) => {
        c.runtime.timers.after(http === "n2:2" ? localMs : 10, resolve);
        request?.signal?.addEventListener("abort", () => reject(new QdfsError("NODE_SILENT", "cancelled")));
      });
      return await getChunk(http, chunk, request);
    };
    expect(Buffer.compare((await c.run(client.read("/f"))).bytes, bytes)).toBe(0);
    return count;
  };
  await localReads(10); // each replica is measured once
  expect(await localReads(10)).toBe(40);
  expect(await localReads(faultMs)).toBeLessThanOrEqual(CHUNKS_IN_FLIGHT);
  c.runtime.advance(11_000);
  expect(await localReads(faultMs)).toBe(1);
  c.runtime.advance(11_000);
  expect(await localReads(10)).toBeGreaterThanOrEqual(40 - CHUNKS_IN_FLIGHT);
});
