/** What S3 needs of versions: headers, conditional copies with other facts, and amendments. */
import { expect, test } from "bun:test";
import type { Client } from "../../src/client/client.ts";
import { warmUpChecksums } from "../../src/core/base/checksum.ts";
import { configurationOf, partitionOf } from "../../src/core/cluster/map/map.ts";
import type { AnswerBody } from "../../src/core/wire/generated/messages.ts";
import { ROUND_INTERVAL_MS_MAX } from "../../src/datanode/garbage/scheduling.ts";
import { ANYONE } from "../client/fakes.ts";
import { LONG } from "../support/long.ts";
import { codeFrom } from "../support/refusal.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const SMALL = new Uint8Array(3).fill(1);
const LARGE = new Uint8Array(9_000).fill(2);

async function made(): Promise<{ cluster: MemoryCluster; client: Client }> {
  await warmUpChecksums(8);
  const cluster = new MemoryCluster({ n: 3, w: 2, r: 2 });
  return { cluster, client: await cluster.client() };
}

async function versionsOf({ cluster, client }: Awaited<ReturnType<typeof made>>, path: string) {
  return await cluster.until(client.versions(path));
}

test("the headers of a put are computed after its bytes have passed, and can still refuse it", async () => {
  const on = await made();
  const { cluster, client } = on;
  let passed = 0;
  async function* content() {
    for (const piece of [SMALL, LARGE]) {
      passed += piece.length;
      yield piece;
    }
  }
  await cluster.until(client.put("/b//k/", content(), { headers: () => ({ etag: `${passed}` }) }));
  expect((await versionsOf(on, "/b//k/"))[0]).toMatchObject({ headers: { etag: "9003" }, sizeBytes: 9_003 });
  const refuses = () => {
    throw new Error("the checksum differs");
  };
  for (const bytes of [SMALL, LARGE]) {
    const put = client.put("/b//k/", bytes, { headers: refuses }).then(
      () => "stored",
      (error: Error) => error.message,
    );
    expect(await cluster.until(put)).toBe("the checksum differs");
  }
  expect(await versionsOf(on, "/b//k/")).toHaveLength(1);
});

test("a copy keeps all facts of its source, or has new ones, also on the source itself", async () => {
  const on = await made();
  const { cluster, client } = on;
  const facts = { contentType: "a/b", metadata: { k: "v" }, modifiedAtMs: 5 };
  for (const [path, bytes] of [["/small", SMALL] as const, ["/large", LARGE] as const]) {
    await cluster.until(client.put(path, bytes, { ...facts, headers: () => ({ etag: "e" }) }));
    await cluster.until(client.copy(path, "/copy"));
    expect((await versionsOf(on, "/copy"))[0]).toMatchObject({ ...facts, headers: { etag: "e" } });
    await cluster.until(client.copy(path, path, { attributes: { headers: { etag: "f" } } }));
    const [now, before] = await versionsOf(on, path);
    expect(now).toMatchObject({ version: 2, contentType: "", metadata: {}, headers: { etag: "f" }, checksum: before?.checksum });
    expect(now?.modifiedAtMs).toBeGreaterThan(5);
    expect(Buffer.from((await cluster.until(client.read(path))).bytes).equals(bytes)).toBe(true);
  }
});

test("a copy can expect that its target is absent, or has a certain version", async () => {
  const { cluster, client } = await made();
  await cluster.until(client.put("/a", SMALL));
  const copy = (options: Parameters<Client["copy"]>[2]) => cluster.until(codeFrom(client.copy("/a", "/b", options)));
  expect(await copy({ ifVersion: { version: 1 } })).toBe("VERSION_DIFFERS");
  await cluster.until(client.copy("/a", "/b", { ifAbsent: true }));
  expect(await copy({ ifAbsent: true })).toBe("ALREADY_EXISTS");
  await cluster.until(client.copy("/a", "/b", { ifVersion: { version: 1 } }));
});

test("an amendment changes the headers of a kept version, and makes no new one", async () => {
  const on = await made();
  const { cluster, client } = on;
  for (const bytes of [SMALL, LARGE]) await cluster.until(client.put("/a", bytes));
  const before = await versionsOf(on, "/a");
  for (const { version, operation } of before) {
    const headers = { "x-amz-tagging": `v=${version}` };
    expect(await cluster.until(client.amend("/a", { version, random: operation.random }, headers))).toMatchObject({ version });
  }
  const after = await versionsOf(on, "/a");
  expect(after).toEqual(before.map((version) => ({ ...version, headers: { "x-amz-tagging": `v=${version.version}` } })));
  for (const [index, bytes] of [SMALL, LARGE].entries())
    expect(Buffer.from((await cluster.until(client.read("/a", { version: index + 1 }))).bytes).equals(bytes)).toBe(true);
  const other = client.amend("/a", { version: 1, random: "0".repeat(16) }, {});
  expect(await cluster.until(codeFrom(other))).toBe("VERSION_DIFFERS");
});

test("a put takes over the chunks of its multipart upload, in any order", async () => {
  const { cluster, client } = await made();
  const upload = "multipart /b/x 0123456789abcdef";
  await cluster.until(client.put(upload, Buffer.concat([LARGE, SMALL])));
  const { version } = await cluster.until(client.stat(upload));
  const [whole] = version.extents;
  if (whole === undefined) throw new Error("the upload is in chunks");
  const cut = (from: number, to: number, sizeBytes: number) => {
    return { ...whole, first: from, checksums: whole.checksums.subarray(8 * from, 8 * to), sizeBytes };
  };
  const last = version.sizeBytes - 2 * whole.chunkSizeBytes;
  const assembled = { ...version, checksum: "", extents: [cut(2, 3, last), cut(0, 2, 0)] };
  const put = (path: string, stamp: number) => {
    const operation = { stamp, random: `${stamp}`.repeat(16) };
    const asked = { path, operation, attempt: 1, budgetMs: 10_000, ack: 0 };
    const mutate = { ...asked, put: { version: assembled, content: new Uint8Array(), upload } };
    const { number: configuration = 0 } = configurationOf(cluster.map, partitionOf(cluster.map, path));
    return cluster.until(
      new Promise<AnswerBody>((resolve) => cluster.member(1).node.request({ id: 1, configuration, mutate }, resolve, ANYONE)),
    );
  };
  expect((await put("/b/other", 1)).failure?.code).toBe("BAD_REQUEST");
  expect((await put("/b/x", 2)).mutated?.outcome).toMatchObject({ refusal: "", version: 1 });
  await cluster.until(client.remove(upload));
  const owners = cluster
    .member(1)
    .store.rowsOfChunk(`${whole.upload}-0`)
    .map(({ owner }) => owner);
  expect(owners).toContain("/b/x");
  const { bytes } = await cluster.until(client.read("/b/x"));
  const content = Buffer.concat([LARGE, SMALL]);
  const turned = Buffer.concat([content.subarray(2 * whole.chunkSizeBytes), content.subarray(0, 2 * whole.chunkSizeBytes)]);
  expect(Buffer.from(bytes).equals(turned)).toBe(true);
});

test.if(LONG)("an abandoned multipart upload and its parts are removed after a week", async () => {
  const { cluster, client } = await made();
  const names = ["multipart /b/x 0123456789abcdef", "part /b/x 0123456789abcdef 00001"];
  for (const name of names) await cluster.until(client.put(name, SMALL));
  const found = async () => (await cluster.until(client.names(""))).entries.map(({ name }) => name);
  expect(await found()).toEqual(names);
  cluster.skewAllClocks(8 * 24 * 3_600_000);
  cluster.runtime.advance(2 * ROUND_INTERVAL_MS_MAX);
  expect(await found()).toEqual([]);
});

test("names show every put that returned before, with its ETag, and open multipart uploads", async () => {
  const { cluster, client } = await made();
  const upload = "multipart /b/x 0123456789abcdef";
  for (const path of ["/b/x", "/b/dir/1", "/b/dir/2", "/b//", upload])
    await cluster.until(client.put(path, SMALL, { headers: () => ({ etag: `of ${path}` }) }));
  const names = async (...asked: Parameters<Client["names"]>) => {
    const { entries, more, incomplete } = await cluster.until(client.names(...asked));
    expect(incomplete).toBe("");
    return [...entries.map(({ name, group, etag }) => (group ? [name] : [name, etag])), ...(more ? ["more"] : [])];
  };
  expect(await names("/b/", { delimiter: "/" })).toEqual([["/b//"], ["/b/dir/"], ["/b/x", "of /b/x"]]);
  expect(await names("/b/", { delimiter: "/", after: "/b//", limit: 1 })).toEqual([["/b/dir/"], "more"]);
  expect(await names("/b/", { delimiter: "/", after: "/b/dir/" })).toEqual([["/b/x", "of /b/x"]]);
  expect(await names("multipart /b/")).toEqual([[upload, `of ${upload}`]]);
  await cluster.until(client.remove(upload));
  expect(await names("multipart /b/")).toEqual([]);
  expect((await cluster.until(client.usage("/"))).files).toBe(3);
});
