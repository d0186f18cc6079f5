import { expect, test } from "bun:test";
import { checksumOf, warmUpChecksums } from "../../src/core/base/checksum.ts";
import { sleep } from "../../src/core/base/concurrency/sleep.ts";
import { codeOf } from "../../src/core/base/errors.ts";
import { partName } from "../../src/core/base/register-name.ts";
import { headAlone } from "../../src/core/register/head.ts";
import { registerOfPart } from "../../src/core/register/part.ts";
import { headCodec } from "../../src/core/wire/codec.ts";
import { chunkCountOf } from "../../src/core/wire/extents.ts";
import { MemoryCluster } from "../datanode/memory-cluster.ts";

test("only a part without an ETag gets a checksum of its own, and both kinds make up a file", async () => {
  await warmUpChecksums(8);
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes: 3 });
  const client = await cluster.client();
  const { uploads } = client;
  const [first, second] = [new Uint8Array(10_000).fill(1), new Uint8Array(10_000).fill(2)];
  const upload = await cluster.until(uploads.begin("/f", {}, ""));
  const parts = [
    await cluster.until(uploads.put(upload, 1, first, { hasEtag: true, headers: () => ({ etag: "one" }) })),
    await cluster.until(uploads.put(upload, 2, second, { headers: () => ({}) })),
  ];
  expect(parts.map(({ version }) => version.checksum)).toEqual(["", checksumOf(second)]);
  await cluster.until(uploads.complete(upload, parts, {}, {}));
  expect((await cluster.until(client.read("/f"))).bytes).toEqual(new Uint8Array([...first, ...second]));
});

async function begin() {
  await warmUpChecksums(8);
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2, nodes: 3 });
  const client = await cluster.client();
  const until: MemoryCluster["until"] = (promise) => cluster.until(promise);
  const upload = await until(client.uploads.begin("/f", {}, ""));
  const put = (number: number, bytes: Uint8Array) =>
    until(client.uploads.put(upload, number, bytes, { sizeHintBytes: bytes.length, headers: () => ({ etag: `${number}` }) }));
  /** The sizes of the inline content that the register of a part still has at a replica. */
  const kept = (number: number): number[] => {
    const { current, history } = headCodec.decode(cluster.disk(1).store.register(partName("/f", upload.id, number)).head);
    return [current, ...history].filter(({ tombstone }) => !tombstone).map(({ sizeBytes }) => sizeBytes);
  };
  return { cluster, client, until, upload, put, kept };
}

const small = (seed: number) => new Uint8Array(7).fill(seed);

test("an upload of one small part needs no chunk, and its bytes are kept only once", async () => {
  const { cluster, client, until, upload, put, kept } = await begin();
  await put(1, small(1));
  await put(1, small(2));
  cluster.runtime.advance(100);
  expect(kept(1)).toEqual([7]);
  await until(client.uploads.complete(upload, await until(client.uploads.parts(upload, [1])), {}, {}));
  const { bytes, version } = await until(client.read("/f"));
  expect([[...bytes], version.extents, version.checksum]).toEqual([[...small(2)], [], checksumOf(small(2))]);
  await until(sleep(cluster.runtime.timers, 100));
  expect([kept(1), cluster.disk(1).store.chunksAfter("", 10)]).toEqual([[], []]);
});

test("small parts are joined with large and empty ones in their order", async () => {
  const { client, until, upload, put } = await begin();
  const contents = [small(1), new Uint8Array(10_000).fill(2), new Uint8Array(0), small(3)];
  for (const [at, content] of contents.entries()) await put(at + 1, content);
  await until(client.uploads.complete(upload, await until(client.uploads.parts(upload, [1, 2, 3, 4])), {}, {}));
  expect([...(await until(client.read("/f"))).bytes]).toEqual([...Buffer.concat(contents)]);
});

test("a completion never takes the bytes of a part that has replaced the one which it names", async () => {
  const { client, until, upload, put } = await begin();
  const replaced = await put(1, small(1));
  await put(1, small(2));
  expect(await until(client.uploads.complete(upload, [replaced], {}, {}).catch(codeOf))).toBe("CONFLICT");
  expect(await until(client.read("/f").catch(codeOf))).toBe("NOT_FOUND");
});

test("a small part outlives a restart of all DataNodes, and the collectors, while its upload is open", async () => {
  const { cluster, client, until, upload, put } = await begin();
  await put(1, small(1));
  await until(sleep(cluster.runtime.timers, 15_000));
  await put(2, small(2));
  for (const node of [1, 2, 3]) cluster.crash(node);
  for (const node of [1, 2, 3]) cluster.restart(node);
  const parts = await until(client.uploads.parts(upload, [1, 2]));
  expect(parts.map((part) => part?.number)).toEqual([1, 2]);
  await until(client.uploads.complete(upload, parts, {}, {}));
  expect([...(await until(client.read("/f"))).bytes]).toEqual([...small(1), ...small(2)]);
});

test("the bytes of a small part are dropped within seconds of an abort", async () => {
  const { cluster, client, until, upload, put, kept } = await begin();
  await put(1, small(1));
  await until(client.uploads.abort(upload));
  await until(sleep(cluster.runtime.timers, 15_000));
  expect([kept(1), cluster.fatal]).toEqual([[], []]);
});

test("a part that is a quarter longer than a chunk is stored as one", async () => {
  const { cluster, put } = await begin();
  const counts: number[] = [];
  for (const factor of [1.25, 2])
    counts.push(chunkCountOf((await put(1, new Uint8Array(factor * cluster.map.policy.chunkSizeBytes).fill(1))).version));
  expect(counts).toEqual([1, 2]);
});

test("a description that is the content of its register is read, too", async () => {
  const { client, until, upload, put } = await begin();
  const { version } = await put(1, new Uint8Array(10_000).fill(1));
  expect(registerOfPart({ ...version, headers: { note: "x".repeat(7_000) } }, new Uint8Array(0)).headers).toEqual({});
  await until(client.put(partName("/f", upload.id, 2), headCodec.encode(headAlone(version))));
  const parts = await until(client.uploads.parts(upload, [2]));
  expect(parts[0].version.headers).toEqual({ etag: "1" });
  await until(client.uploads.complete(upload, parts, {}, {}));
  expect((await until(client.read("/f"))).bytes).toEqual(new Uint8Array(10_000).fill(1));
});
