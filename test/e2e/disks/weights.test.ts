/** Real DataNodes on file systems of unequal size. Mounting them needs root. */
import { expect, test } from "bun:test";
import { mkdirSync, statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { FREE_BYTES_MIN } from "../../../src/core/limits.ts";
import { mountSmallDisk } from "../../../src/verify/chaos/processes/small-disk.ts";
import { bytesOf, scratch, startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

const MIB = 2 ** 20;
/** What each disk offers above the reserve. */
const USABLE_MIB = [150, 150, 300, 300, 450];
const FILES = 1_200;

/** Starts a DataNode on each disk, and stores about 350 MiB on them. */
async function filledCluster(stack, superFlags = []) {
  const dir = stack.use(scratch());
  const disks = USABLE_MIB.map((usable, at) => {
    const disk = mountSmallDisk(join(dir.path, `disk${at}`), usable * MIB + FREE_BYTES_MIN);
    if ("refused" in disk) throw new Error(`this test needs to mount a tmpfs: ${disk.refused}`);
    return stack.use(disk).path;
  });
  const dataDirs = Object.fromEntries(disks.map((path, at) => [at, join(path, "dn")]));
  const cluster = stack.use(await startCluster({ nodes: disks.length, dataDirs, superFlags }));
  const usedMib = () => disks.map(statfsSync).map(({ blocks, bfree, bsize }) => ((blocks - bfree) * bsize) / MIB);
  const empty = usedMib();
  const tree = join(dir.path, "tree");
  mkdirSync(tree);
  for (let index = 0; index < FILES; index++) writeFileSync(join(tree, `${index}`), bytesOf(100 * 1024, index + 1));
  await cluster.ok(["put", "-r", tree, "/tree"]);
  /** How much fuller the fullest disk is than the emptiest, as the kernel counts it. */
  const spread = () => {
    const fills = usedMib().map((used, at) => (used - empty[at]) / USABLE_MIB[at]);
    if (process.env.SHOW) console.log(fills.map((fill) => `${Math.round(100 * fill)}%`).join(" "));
    return Math.max(...fills) / Math.min(...fills);
  };
  return { cluster, tree, spread };
}

const json = async (cluster, args) => JSON.parse((await cluster.run([...args, "--json"])).stdout.toString());
const kinds = async (cluster) => (await json(cluster, ["doctor", "--limit", "0"])).findings.map(({ kind }) => kind);

test.if(LONG)("a cluster that is created with weights by size fills unequal disks evenly", async () => {
  await using stack = new AsyncDisposableStack();
  const { cluster, spread } = await filledCluster(stack, ["--weights", "size", "--expect", "5"]);
  expect(spread()).toBeLessThan(1.3);
  expect(await kinds(cluster)).not.toContain("uneven-disks");
});

test.if(LONG)("with equal weights the doctor suggests `weights size`, which evens the disks out", async () => {
  await using stack = new AsyncDisposableStack();
  const { cluster, tree, spread } = await filledCluster(stack);
  expect(spread()).toBeGreaterThan(2.5);
  expect(await kinds(cluster)).toContain("uneven-disks");
  const plan = await json(cluster, ["weights", "size", "--dry-run"]);
  expect(plan.fitsBytes).toBeGreaterThan(1.5 * plan.fitsBytesBefore);
  expect(await kinds(cluster)).toContain("uneven-disks");

  await cluster.ok(["weights", "size"]);
  await until(() => spread() < 1.3, "evenly filled disks");
  expect(await kinds(cluster)).not.toContain("uneven-disks");
  await cluster.ok(["diff", tree, "qdfs:/tree"]);
});
