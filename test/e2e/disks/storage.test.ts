/** Six DataNodes go from copies to 4+2 and back. Between, they lose shards, grow and shrink. The tests build on each other. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { readdirSync, rmSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import { MIB } from "../../../src/core/limits.ts";
import { isShardName } from "../../../src/core/wire/stripe.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { bytesOf, fails, startCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

useFewPartitions();

const BYTES = bytesOf(16 * MIB);
let cluster: LocalCluster;

beforeAll(async () => {
  if (!LONG) return;
  cluster = await startCluster({ nodes: 6, superFlags: ["--expect", "6"] });
  await cluster.ok(["put", "-", "/old"], { stdin: BYTES });
});
afterAll(() => cluster?.stop());

/** The files of copies and shards of these DataNodes. */
function filesOf(...numbers: number[]): string[] {
  return numbers
    .flatMap((number) => readdirSync(join(cluster.dir, `dn${number}`, "chunks"), { recursive: true, withFileTypes: true }))
    .flatMap((entry) => (entry.isFile() ? [join(entry.parentPath, entry.name)] : []));
}

const allFiles = () => filesOf(...cluster.nodes.map((_, index) => index + 1));
const space = () => allFiles().reduce((sum, file) => sum + statSync(file).size, 0) / BYTES.length;
const said = async (...args: string[]) => (await cluster.ok(args)).stdout.toString();

async function expectEveryByte(): Promise<void> {
  expect((await cluster.ok(["cat", "/old"])).stdout.equals(BYTES)).toBe(true);
}

test.if(LONG)("4+2 halves the space of old data, and says so first", async () => {
  expect(space()).toBeGreaterThanOrEqual(2);
  const { stderr } = await cluster.ok(["storage", "set", "4", "+", "2", "--drop-copies-after", "0", "--until-done"]);
  expect(stderr).toContain("4+2: large files take 1.5 times their size, and survive the loss of 2 disks");
  expect(stderr).toContain("weakens snapshots");
  expect(space()).toBe(1.5);
  await expectEveryByte();
});

test.if(LONG)("the commands know the shards, and refuse what would weaken them", async () => {
  expect(await cluster.rows(["storage"])).toMatchObject([{ code: "4+2", settled: true, status: { shardBytes: 24 * MIB } }]);
  expect(await said("status")).toContain("storage 4+2: 24.0 MiB in shards, 0 B in copies");
  expect(await said("stat", "/old")).toContain("all 6 shards");
  expect(await said("explain", "get", "/old")).toMatch(/Chunk 1 is in 4\+2 shards, on (dn-\d, ){4}dn-\d and dn-\d\./);
  expect(await cluster.rows(["du"])).toMatchObject([{ storedBytes: 48 * MIB, diskBytes: 24 * MIB }]);
  await cluster.ok(["cp", "/old", "/gone"]);
  await cluster.ok(["rm", "/gone"]);
  expect(await said("du", "--reclaimable")).toMatch(/^trash +24\.0 MiB/m);
  await cluster.ok(["purge", "/gone"]);
  await cluster.ok(["doctor"]);
  expect((await fails(cluster, Exit.PRECONDITION, ["storage", "set", "2+1"])).stderr).toContain("--accept-risk");
  expect((await fails(cluster, Exit.UNAVAILABLE, ["drain", "dn-1"])).stderr).toContain(
    "4+2 needs 6 DataNodes, and there are only 5",
  );
});

test.if(LONG)("two disks lose their shards, and every byte is read and rebuilt", async () => {
  const lost = filesOf(2, 5);
  for (const file of lost) rmSync(file);
  await expectEveryByte();
  await cluster.ok(["repair"]);
  await cluster.ok(["storage", "--until-done"]);
  expect(filesOf(2, 5).sort()).toEqual(lost.sort());
  // The rebuilt shards are needed now.
  for (const file of filesOf(1, 3)) rmSync(file);
  await expectEveryByte();
  await cluster.ok(["repair"]);
  await cluster.ok(["storage", "--until-done"]);
  expect(space()).toBe(1.5);
});

test.if(LONG)("one more disk takes shards, and a drained one gives up all of its own", async () => {
  await cluster.addNode().start();
  await cluster.ok(["drain", "dn-1"]);
  expect(filesOf(1).filter((file) => isShardName(basename(file)))).toEqual([]);
  await cluster.ok(["remove", "dn-1"]);
  await cluster.ok(["storage", "--until-done"]);
  expect(filesOf(7)).toHaveLength(filesOf(2).length);
  expect(space()).toBe(1.5);
  await expectEveryByte();
});

test.if(LONG)("going back to copies leaves no shard", async () => {
  await cluster.ok(["storage", "set", "copies", "--until-done"]);
  expect(allFiles().filter((file) => isShardName(basename(file)))).toEqual([]);
  expect(space()).toBe(3);
  await expectEveryByte();
  const kinds = (await cluster.rows<{ kind: string }>(["events"])).map(({ kind }) => kind);
  expect(kinds.filter((kind) => kind === "storage-changing")).toHaveLength(2);
  expect(kinds).toContain("storage-changed");
});
