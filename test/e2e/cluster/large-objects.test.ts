/** The old versions of objects with 10,000 parts, on real servers. */
import { expect, test } from "bun:test";
import { connect } from "../../../src/client/connect.ts";
import { forEachConcurrently } from "../../../src/core/base/concurrency/parallel.ts";
import { LOCK } from "../../../src/core/cluster/retention/locks.ts";
import { MIB, PARTS_MAX } from "../../../src/core/limits.ts";
import { bytesOf, startCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { codeFrom } from "../../support/refusal.ts";

async function openStore() {
  const cluster = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1" });
  const client = await connect({ addresses: [cluster.address], cacheDir: null });
  return {
    cluster,
    client,
    /** Stores an object of 10,000 parts, which repeat these contents. */
    async upload(path: string, contents: readonly Buffer[]) {
      const upload = await client.uploads.begin(path, {}, "");
      const parts = [];
      await forEachConcurrently(contents.entries(), 32, async ([at, content]) => {
        parts[at] = await client.uploads.put(upload, at + 1, content, { sizeHintBytes: content.length, headers: () => ({}) });
      });
      await client.uploads.complete(
        upload,
        Array.from({ length: PARTS_MAX }, (_, at) => parts[at % parts.length]),
        {},
        {},
      );
    },
    numbers: async (path: string) => (await client.versions(path)).map(({ version }) => version),
    async endsWith(path: string, version: number, content: Buffer) {
      const { sizeBytes } = await client.head(path, { version });
      const found = await client.get(path, { version, range: { start: sizeBytes - content.length, end: sizeBytes } });
      return content.equals(Buffer.concat(await Array.fromAsync(found.body)));
    },
    async [Symbol.asyncDispose]() {
      await client.close();
      await cluster.stop();
    },
  };
}

test.if(LONG)("versioning, --keep, locks and the trash hold, and only other objects get a note", async () => {
  await using store = await openStore();
  const { cluster, client } = store;
  const contents = Array.from({ length: PARTS_MAX }, (_, at) => Buffer.from(`part ${at}`));
  await store.upload("/plain/f", contents);
  for (const [bucket, ...flags] of [
    ["versioned", "--versions", "on"],
    ["kept", "--keep", "1d"],
  ]) {
    await cluster.ok(["mkdir", `/${bucket}`]);
    await cluster.ok(["bucket", "set", bucket, ...flags]);
    await client.copy("/plain/f", `/${bucket}/f`);
  }
  const locked = { version: 1, random: (await client.head("/versioned/f")).operation.random };
  await client.amend("/versioned/f", locked, { [LOCK.HOLD]: "ON" });
  for (const path of ["/versioned/f", "/kept/f"]) {
    for (let count = 0; count < 3; count += 1) await client.copy("/plain/f", path);
    expect(await store.numbers(path)).toEqual([4, 3, 2, 1]);
    expect(await store.endsWith(path, 1, Buffer.concat(contents))).toBe(true);
    expect((await cluster.ok(["versions", path])).stderr).toBe("");
  }
  expect(await codeFrom(client.removeVersion("/versioned/f", locked))).toBe("NOT_ALLOWED");

  await client.remove("/plain/f");
  await cluster.ok(["restore", "/plain/f"]);
  expect(await store.endsWith("/plain/f", 3, Buffer.concat(contents))).toBe(true);
  expect((await cluster.ok(["versions", "/plain/f"])).stderr).toMatch(/at most 1 old version .*qdfs bucket set plain --keep/s);
  const { findings } = JSON.parse((await cluster.run(["doctor", "--json"])).stdout.toString());
  expect(findings.find(({ kind }) => kind === "fewer-versions")).toMatchObject({
    severity: "note",
    examples: ["/plain/f keeps at most 1"],
  });
});

test.if(LONG)("the previous version of an object of 117 GiB is replicated and restored", async () => {
  await using store = await openStore();
  const { cluster, client } = store;
  const contents = [1, 2].map((seed) => bytesOf(12 * MIB, seed));
  for (const content of contents) await store.upload("/plain/f", [content]);
  expect((await cluster.ok(["versions", "--grpc", "/plain/f"])).stderr).toContain("may keep only one old version");
  const [first] = cluster.nodes;
  await cluster.addNode().start();
  await cluster.ok(["drain", "dn-1"]);
  await cluster.waitFor(({ nodes, rebalance }) => rebalance === null && nodes[0].partitions === 0);
  await first.stop("SIGTERM");
  await client.refreshMap();
  expect(await store.numbers("/plain/f")).toEqual([2, 1]);
  for (const [at, content] of contents.entries()) expect(await store.endsWith("/plain/f", at + 1, content)).toBe(true);
  await client.restore("/plain/f", 1);
  expect(await store.endsWith("/plain/f", 3, contents[0])).toBe(true);
});
