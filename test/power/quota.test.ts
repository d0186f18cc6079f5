/** Servers on disks that count their room in an odd way: with a quota, and with blocks of two sizes. */

import { expect, test } from "bun:test";
import { join } from "node:path";
import { diskSpace } from "../../src/adapters/storage/files/disk-space.ts";
import { Exit } from "../../src/core/base/errors.ts";
import { bytesOf, fails, putText, startCluster, textOf } from "../support/harness.ts";
import { LONG } from "../support/long.ts";
import { canLosePower, PowerDisks } from "./power-disks.ts";

test.if(canLosePower)("the size of a disk and its free space are those that df shows", async () => {
  await using disks = new PowerDisks();
  const path = disks.add("disk");
  const { stdout } = Bun.spawnSync(["df", "--block-size=1", "--output=size,avail", path]);
  const [sizeBytes, freeBytes] =
    stdout
      .toString()
      .match(/\d+(?=\s)/g)
      ?.map(Number) ?? [];
  expect(diskSpace(path)).toEqual({ sizeBytes, freeBytes });
});

test.if(canLosePower && LONG)("a quota that is used up refuses new data and ends no server", async () => {
  await using disks = new PowerDisks();
  const [superDataDir, dataDir] = ["super", "dn1"].map((disk) => join(disks.add(disk), "data"));
  await using cluster = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1", superDataDir, dataDirs: [dataDir] });
  await putText(cluster, "/a", "before");
  disks.useUpQuota(/data/);
  for (const stdin of ["small", bytesOf(2 ** 20)]) await fails(cluster, Exit.FULL, ["put", "-", "/b"], { stdin });
  expect((await cluster.ok(["backup", "--map-only", join(cluster.dir, "backup")])).stderr).toContain("will not know of it");
  expect(await textOf(cluster, "/a")).toBe("before");
  disks.useUpQuota(null);
  await putText(cluster, "/b", "after");
  expect(await cluster.rows(["ls", "/"])).toMatchObject([{ path: "/a" }, { path: "/b" }]);
  expect([cluster.supernode.running, cluster.node(0).running]).toEqual([true, true]);
});
