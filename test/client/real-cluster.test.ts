/** The client library against a real cluster in this process: sockets, SQLite and files. Only the executable is missing. */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { realRuntime } from "../../src/adapters/runtime/runtime.ts";
import { type Client, connect } from "../../src/client/connect.ts";
import { SCRUB_PERIOD_MS } from "../../src/core/limits.ts";
import { type ServedDataNode, serveDataNode } from "../../src/datanode/serve.ts";
import { type ServedSuperNode, serveSuperNode } from "../../src/supernode/serve.ts";
import { LONG } from "../support/long.ts";
import { codeFrom } from "../support/refusal.ts";
import { collect, inPieces, someBytes } from "./fakes.ts";

const MIB = 1 << 20;
const root = mkdtempSync(join(tmpdir(), "qdfs-client-"));
const runtime = realRuntime("warn");
let superNode: ServedSuperNode;
let superNodeServes = true;
let nodes: ServedDataNode[] = [];
let client: Client;

beforeAll(async () => {
  superNode = await serveSuperNode({ host: "127.0.0.1", port: 0, httpPort: 0, dataDir: join(root, "sn"), runtime });
  nodes = await Promise.all(
    [1, 2, 3].map((number) =>
      serveDataNode({
        host: "127.0.0.1",
        port: 0,
        httpPort: 0,
        dataDir: join(root, `dn${number}`),
        supernodes: [superNode.grpc],
        zone: "",
        weight: 100,
        capacityBytes: 0,
        scrubPeriodMs: SCRUB_PERIOD_MS,
        runtime,
      }),
    ),
  );
  client = await connect({ addresses: [superNode.grpc], cacheDir: join(root, "cache") });
});

afterAll(async () => {
  await client.close();
  for (const node of nodes) await node.drain();
  if (superNodeServes) await superNode.drain();
  rmSync(root, { recursive: true, force: true });
});

test("small files: put, get, versions, conditions, removal, restoration", async () => {
  const one = new TextEncoder().encode("one");
  const two = new TextEncoder().encode("two");
  expect(await client.put("/s/ä/f", one, { ifAbsent: true, metadata: { k: "v" } })).toMatchObject({ version: 1, acks: 2 });
  expect(await codeFrom(client.put("/s/ä/f", two, { ifAbsent: true }))).toBe("ALREADY_EXISTS");
  expect(await client.put("/s/ä/f", two, { ifVersion: { version: 1 } })).toMatchObject({ version: 2, guarantee: "linearizable" });
  expect(await codeFrom(client.put("/s/ä/f", two, { ifVersion: { version: 1 } }))).toBe("VERSION_DIFFERS");
  expect(Buffer.from((await client.read("/s/ä/f")).bytes).toString()).toBe("two");
  expect(Buffer.from((await client.read("/s/ä/f", { version: 1 })).bytes).toString()).toBe("one");
  expect((await client.read("/s/ä/f", { version: 1 })).version.metadata).toEqual({ k: "v" });
  const stat = await client.stat("/s/ä/f");
  expect(stat.replicas).toHaveLength(3);
  expect(stat.replicas.filter(({ state }) => state === "current").length).toBeGreaterThanOrEqual(2);
  expect((await client.remove("/s/ä/f")).version).toBe(3);
  expect(await codeFrom(client.get("/s/ä/f"))).toBe("NOT_FOUND");
  expect((await client.restore("/s/ä/f", 1)).version).toBe(4);
  expect((await client.versions("/s/ä/f")).map(({ version }) => version)).toEqual([4, 3, 2, 1]);
  expect(Buffer.from((await client.read("/s/ä/f")).bytes).toString()).toBe("one");
});

test("a large file comes back unchanged, in full and in ranges, and can be copied and moved", async () => {
  const bytes = someBytes(9 * MIB + 123);
  await client.put("/big", inPieces(bytes, 100_000), { modifiedAtMs: 1234, mode: 0o640 });
  expect(Buffer.compare(await collect((await client.get("/big")).body), bytes)).toBe(0);
  const range = { start: 4 * MIB - 5, end: 4 * MIB + 5 };
  expect(
    Buffer.compare(await collect((await client.get("/big", { range })).body), bytes.subarray(range.start, range.end + 1)),
  ).toBe(0);
  expect((await client.copy("/big", "/copy")).version).toBe(1);
  expect((await client.move("/copy", "/moved")).path).toBe("/moved");
  expect(await codeFrom(client.get("/copy"))).toBe("NOT_FOUND");
  const moved = await client.get("/moved");
  expect(moved.version).toMatchObject({ modifiedAtMs: 1234, mode: 0o640 });
  expect(Buffer.compare(await collect(moved.body), bytes)).toBe(0);
});

test("every put that returned is in the next listing", async () => {
  await Promise.all(Array.from({ length: 40 }, (_, i) => client.put(`/list/f${String(i).padStart(2, "0")}`, someBytes(10))));
  const listing = client.list("/list", { recursive: true });
  const paths: string[] = [];
  for await (const { path } of listing) paths.push(path);
  expect(paths).toHaveLength(40);
  expect(paths).toEqual([...paths].sort());
  expect(listing.incomplete).toBe("");
  expect(await client.usage("/list")).toMatchObject({ files: 40, sizeBytes: 400 });
  expect((await client.status()).nodes).toHaveLength(3);
});

test("a closed client opens no connections", async () => {
  const closing = await connect({ addresses: [superNode.grpc], cacheDir: null });
  await closing.put("/closing", someBytes(5));
  const begun = codeFrom(closing.stat("/closing"));
  await closing.close();
  expect(await codeFrom(closing.stat("/closing"))).toBe("BAD_USAGE");
  expect(await begun).toBe("QUORUM_UNAVAILABLE");
  await closing.close();
});

test("explain shows what was measured", async () => {
  await client.put("/explained", someBytes(10));
  const got = await client.explain("get", "/explained");
  expect(got.read).toMatchObject({ version: 1, sizeBytes: 10 });
  expect(got.order).toHaveLength(3);
  for (const { probeMs } of got.replicas) expect(probeMs).toBeGreaterThan(0);
  expect((await client.explain("put", "/explained")).steps.length).toBeGreaterThan(1);
});

test("weaker operations state their guarantee", async () => {
  expect((await client.put("/weak", someBytes(10), { ack: 1 })).guarantee).toBe("early-ack");
  expect((await client.put("/weak", someBytes(10), { ack: 3 })).acks).toBe(3);
  expect((await client.read("/weak", { consistency: "eventual" })).guarantee).toBe("eventual");
});

test.if(LONG)(
  "without a DataNode and the SuperNode files can still be used, and the cached map leads to the cluster",
  async () => {
    const bytes = someBytes(5 * MIB);
    await client.put("/kept", bytes);
    await client.close();
    await superNode.drain();
    superNodeServes = false;
    const [gone] = nodes.splice(0, 1);
    await gone?.drain();
    client = await connect({ addresses: [superNode.grpc], cacheDir: join(root, "cache") });
    for (let i = 0; i < 10; i += 1) {
      expect(await codeFrom(client.put(`/during/${i}`, someBytes(100, i)))).toBeUndefined();
      expect(Buffer.compare((await client.read(`/during/${i}`)).bytes, someBytes(100, i))).toBe(0);
    }
    expect(Buffer.compare(await collect((await client.get("/kept")).body), bytes)).toBe(0);
    await client.put("/large-during", bytes);
    expect(await codeFrom(client.status())).toBe("CLUSTER_UNREACHABLE");
  },
);

test.if(LONG)(
  "with two of three DataNodes down the error soon gives the numbers, and an eventual read still answers",
  async () => {
    const [gone] = nodes.splice(0, 1);
    await gone?.drain();
    const startMs = performance.now();
    const refused = [client.put("/during/0", someBytes(5)), client.get("/during/0")].map(codeFrom);
    expect(await Promise.all(refused)).toEqual(["QUORUM_UNAVAILABLE", "QUORUM_UNAVAILABLE"]);
    expect(performance.now() - startMs).toBeLessThan(30_000);
    expect((await client.read("/during/0", { consistency: "eventual" })).guarantee).toBe("eventual");
  },
);
