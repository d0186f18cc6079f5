/** What the web console says about one operation, the files of a DataNode, and unfinished uploads. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { MIB } from "../../../src/core/limits.ts";
import { UNASKED_SCAN } from "../../../src/frontends/console/buckets/space.ts";
import { bytesOf, until } from "../../support/harness.ts";
import { ROOT_KEY, SharedConsole, type Visitor } from "./shared-console.ts";

let served: SharedConsole;
let root: Visitor;

beforeAll(async () => {
  served = await SharedConsole.start("secure");
  root = await served.signIn(ROOT_KEY.accessKey);
});
afterAll(() => served?.[Symbol.asyncDispose]());

function chunkFiles(): readonly string[] {
  const entries = readdirSync(join(served.s3.root, "dn1", "chunks"), { recursive: true, withFileTypes: true });
  return entries.flatMap((entry) => (entry.isFile() ? [join(entry.parentPath, entry.name)] : []));
}

test("an explained get reads the content, and fails if that is lost", async () => {
  const path = "/explained/large";
  await served.s3.client.put(path, bytesOf(MIB));
  expect((await root.call("GET explain", { path })).json.verdict).toContain("read and verified all of version 1 (1.0 MiB)");
  for (const file of chunkFiles()) rmSync(file);
  const { json } = await root.call("GET explain", { path });
  expect(json).toMatchObject({ verdict: expect.stringContaining("its content could not be read"), hasQuorum: true });
  expect(JSON.stringify(json)).not.toMatch(/verified|matches/);
});

test("an explained put writes nothing", async () => {
  const path = "/explained/new";
  const { json } = await root.call("GET explain", { path, put: "" });
  expect(json).toMatchObject({ failure: "", hasQuorum: true, replicas: [{ node: "dn-1", words: "answers" }] });
  expect(await served.s3.client.head(path)).toBeUndefined();
  expect(json.steps.join(" ")).toContain(`:${join(served.s3.root, "dn1")})`);
});

test("the pages of a DataNode's files have each file once, and as many as its count", async () => {
  const { client } = served.s3;
  await Promise.all(Array.from({ length: 60 }, (_, index) => client.put(`/many/${index}`, bytesOf(1))));
  const first = (await root.call("GET node-files", { node: "dn-1" })).json;
  const second = (await root.call("GET node-files", { node: "dn-1", after: first.next })).json;
  const all = await Array.fromAsync(client.list("/", { recursive: true }), ({ path }) => ({ path, copy: "current" }));
  expect([[...first.entries, ...second.entries], second.next]).toMatchObject([all, ""]);
  await until(async () => (await root.call("GET status")).json.nodes[0].assigned.files === all.length, "the count");
});

test.each([
  ["that cannot be resumed", "plain", {}],
  ["that can be resumed", "resumable", { resumeKey: "key" }],
])("an interrupted put %s counts as an unfinished upload of its bucket, and can be freed", async (_, name, options) => {
  const { client } = served.s3;
  await served.buckets.create(name, "test");
  await client.put(`/${name}/finished`, bytesOf(MIB));
  const before = chunkFiles().length;
  const counted = async (path: string) => (await root.call("GET upload-space", { path })).json.sizeBytes;
  const { chunkSizeBytes } = client.map.policy;
  async function* interrupted() {
    yield bytesOf(chunkSizeBytes + 1, 2);
    await until(() => chunkFiles().length > before, "the first chunk");
    await until(async () => (await counted("/")) > 0, "the chunk is committed");
    throw new Error("interrupted");
  }
  await expect(client.put(`/${name}/cut`, interrupted(), options)).rejects.toThrow("interrupted");
  expect([await counted(`/${name}`), await counted("/"), await counted("/many")]).toEqual([chunkSizeBytes, chunkSizeBytes, 0]);
  expect((await root.call("POST free-space", { name, uploads: "" })).json.uploadBytes).toBe(chunkSizeBytes);
  expect([await counted("/"), chunkFiles().length]).toEqual([0, before]);
});

test("a large store counts its unfinished uploads only on request", async () => {
  await served.s3.client.put("/large/file", bytesOf(MIB));
  const { rowsMax } = UNASKED_SCAN;
  UNASKED_SCAN.rowsMax = 0;
  try {
    expect((await root.call("GET upload-space", { path: "/" })).json).toEqual({ sizeBytes: null, isSkipped: true });
    expect((await root.call("GET upload-space", { path: "/", anyway: "" })).json).toEqual({ sizeBytes: 0 });
  } finally {
    UNASKED_SCAN.rowsMax = rowsMax;
  }
});
