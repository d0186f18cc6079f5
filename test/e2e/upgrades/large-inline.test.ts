/** Content that only store level 6 keeps inline: released programs use it, it leaves for older stores, and it survives growth. */
import { expect, test } from "bun:test";
import { statSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import { KIB, LARGE_INLINE_BYTES_MAX, MIB } from "../../../src/core/limits.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { builtBinary, bytesOf, startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_9_0, releaseOf } from "../../support/old-release.ts";
import { S3Gateway } from "../../support/s3-gateway.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const newDir = temporaryDirs();
const ONE_NODE = { nodes: 1, quorum: "n=1,w=1,r=1" };
const PHOTO = bytesOf(LARGE_INLINE_BYTES_MAX, 1);

async function run({ env }: LocalCluster, binary: string, args: readonly string[], stdin?: Buffer): Promise<Buffer> {
  const { exit, stdout, stderr } = await runCommand(binary, args, { env, stdin });
  expect(exit, `${args.join(" ")}: ${stderr}`).toBe(Exit.DONE);
  return stdout;
}

/** Stores PHOTO as /data/photo through a gateway of this version. */
async function storePhoto(cluster: LocalCluster): Promise<void> {
  await cluster.ok(["upgrade-store"]);
  await using gateway = await S3Gateway.start(cluster);
  await gateway.send("PUT", "/data");
  expect((await gateway.send("PUT", "/data/photo", { body: PHOTO })).status).toBe(200);
  expect(await cluster.rows(["stat", "/data/photo"])).toMatchObject([{ chunks: 0 }]);
}

test.if(LONG)("the commands and the gateway of 0.9.0 read, copy and overwrite it", async () => {
  const old = releaseOf(RELEASE_0_9_0.commit);
  await using cluster = await startCluster(ONE_NODE);
  await storePhoto(cluster);
  const other = bytesOf(200 * KIB, 2);
  for (const flags of [[], ["--grpc"]]) {
    await run(cluster, old, ["cp", "/data/photo", "/data/copy"]);
    expect(PHOTO.equals(await run(cluster, old, ["cat", ...flags, "/data/copy"]))).toBe(true);
    await run(cluster, old, ["put", ...flags, "-", "/data/copy"], other);
    expect(other.equals(await run(cluster, builtBinary(), ["cat", ...flags, "/data/copy"]))).toBe(true);
  }
  await run(cluster, old, ["restore", "/data/copy@1"]);
  await run(cluster, old, ["mv", "/data/copy", "/data/moved"]);
  expect(PHOTO.equals(await run(cluster, old, ["cat", "/data/moved"]))).toBe(true);

  await using gateway = await S3Gateway.start({ binary: old, env: cluster.env });
  const read = async (path: string, headers = {}) => await (await gateway.send("GET", path, { headers })).bytes();
  const headers = { "x-amz-copy-source": "/data/photo" };
  expect((await gateway.send("PUT", "/data/second", { headers })).status).toBe(200);
  expect(PHOTO.equals(await read("/data/second"))).toBe(true);
  expect(PHOTO.subarray(200_000).equals(await read("/data/second", { range: "bytes=200000-" }))).toBe(true);
  expect((await gateway.send("PUT", "/data/second", { body: other })).status).toBe(200);
  expect(other.equals(await read("/data/second"))).toBe(true);
});

test.if(LONG)("a backup by either release restores it into a store of 0.9.0", async () => {
  const old = releaseOf(RELEASE_0_9_0.commit);
  await using cluster = await startCluster(ONE_NODE);
  await storePhoto(cluster);
  for (const [saver, restorer] of [
    [builtBinary(), old],
    [old, builtBinary()],
  ]) {
    const [target, key] = [join(newDir(), "backup"), ["--backup-key", join(newDir(), "key")]];
    await run(cluster, saver, ["backup", "--to", target, "--init", ...key]);
    await using older = await startCluster({ ...ONE_NODE, binary: old });
    await run(older, restorer, ["restore-backup", "--from", target, ...key]);
    expect(PHOTO.equals(await run(older, old, ["cat", "/data/photo"]))).toBe(true);
  }
});

test.if(LONG)("it gets its replicas when the store grows", async () => {
  await using cluster = await startCluster(ONE_NODE);
  await storePhoto(cluster);
  for (const _ of [2, 3]) await cluster.addNode().start();
  await cluster.ok(["quorum", "set", "n=3,w=2,r=2"]);
  await cluster.waitFor(({ rebalance, state }) => rebalance === null && state === "ok");
  await cluster.ok(["cp", "/data/photo", "/data/copy"]);
  await cluster.node(0).stop("SIGKILL");
  for (const path of ["/data/photo", "/data/copy"])
    expect(PHOTO.equals(await run(cluster, builtBinary(), ["cat", path]))).toBe(true);
});

test.if(LONG)("its space returns to the file system when it is purged", async () => {
  const dataDir = join(newDir(), "data");
  await using cluster = await startCluster({ ...ONE_NODE, dataDirs: [dataDir] });
  await storePhoto(cluster);
  await using gateway = await S3Gateway.start(cluster);
  for (let at = 0; at < 400; at++) expect((await gateway.send("PUT", `/data/many/${at}`, { body: PHOTO })).status).toBe(200);
  const sizeBytes = (): number => statSync(join(dataDir, "node.db")).size;
  expect(sizeBytes()).toBeGreaterThan(90 * MIB);
  await cluster.ok(["rm", "-r", "/data/many"]);
  await cluster.ok(["purge", "/data/many"]);
  await until(() => sizeBytes() < 40 * MIB, "the database has shrunk to its slack");
});
