/** Content that only a store with one DataNode keeps inline survives growth, and frees its space. */
import { expect, test } from "bun:test";
import { statSync } from "node:fs";
import { join } from "node:path";
import { LARGE_INLINE_BYTES_MAX, MIB } from "../../../src/core/limits.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { bytesOf, startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { S3Gateway } from "../../support/s3-gateway.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

useFewPartitions();

const newDir = temporaryDirs();
const ONE_NODE = { nodes: 1, quorum: "n=1,w=1,r=1" };
const PHOTO = bytesOf(LARGE_INLINE_BYTES_MAX, 1);

/** Stores PHOTO as /data/photo through a gateway. */
async function storePhoto(cluster: LocalCluster): Promise<void> {
  await using gateway = await S3Gateway.start(cluster);
  await gateway.send("PUT", "/data");
  expect((await gateway.send("PUT", "/data/photo", { body: PHOTO })).status).toBe(200);
  expect(await cluster.rows(["stat", "/data/photo"])).toMatchObject([{ chunks: 0 }]);
}

test.if(LONG)("it gets its replicas when the store grows", async () => {
  await using cluster = await startCluster(ONE_NODE);
  await storePhoto(cluster);
  for (const _ of [2, 3]) await cluster.addNode().start();
  await cluster.ok(["quorum", "set", "n=3,w=2,r=2"]);
  await cluster.waitFor(({ rebalance, state }) => rebalance === null && state === "ok");
  await cluster.ok(["cp", "/data/photo", "/data/copy"]);
  await cluster.node(0).stop("SIGKILL");
  for (const path of ["/data/photo", "/data/copy"]) expect(PHOTO.equals((await cluster.ok(["cat", path])).stdout)).toBe(true);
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
