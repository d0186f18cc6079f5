/** `qdfs purge` and `qdfs bucket set --trash`, on real processes. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { bytesOf, putText, scratch, startCluster, textOf, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { onSmallDisk } from "../../support/small-disk.ts";

const MIB = 2 ** 20;

test.if(LONG)("purge says what it would do, what it has done, and which DataNode holds it up", async () => {
  await using cluster = await startCluster();
  for (const path of ["/b/kept", "/b/kept", "/b/gone", "/other"]) await putText(cluster, path, "text");
  const beforeRm = new Date().toISOString();
  await cluster.ok(["rm", "/b/gone", "/other"]);
  expect(await cluster.rows(["purge", "/b", "-n", "--older", beforeRm])).toMatchObject([{ trashFiles: 0, oldVersions: 1 }]);
  expect((await cluster.ok(["purge", "/b/*"])).stderr.toString()).toContain("takes no patterns");
  for (const wrong of [[""], ["/b", "--versioned", "c"], ["/", "--older", "7"], ["/", "--older", "2999-01-01"]])
    expect((await cluster.run(["purge", ...wrong])).exit).toBe(2);
  expect(await cluster.rows(["purge", "/b", "--dry-run"])).toMatchObject([{ dryRun: true, trashFiles: 1, oldVersions: 1 }]);

  const { stderr } = await cluster.ok(["bucket", "set", "b", "--trash", "off", "--yes"]);
  expect(stderr.toString()).toContain("purged 1 deleted file (4 B), 1 old version (4 B)");
  await putText(cluster, "/b/kept", "new");
  expect(await cluster.rows(["versions", "/b/kept"])).toHaveLength(1);
  expect(await cluster.rows(["bucket", "ls"])).toMatchObject([{ name: "b", trash: "off" }]);

  await cluster.node(2).stop("SIGKILL");
  await cluster.supernode.stop("SIGKILL"); // a purge does not need it
  const blocked = await cluster.run(["purge", "/"]);
  expect([blocked.exit, blocked.stdout.toString()]).toEqual([5, "/: purged 1 deleted file (4 B), 0 old versions (0 B)\n"]);
  expect(blocked.stderr.toString()).toContain("dn-3 did not take part");
});

test.if(LONG)("disks that are full of small files take large ones again after a purge", () =>
  onSmallDisk(220 * MIB, async (disk) => {
    const dataDirs = Object.fromEntries([0, 1, 2].map((at) => [at, join(disk.path, `dn${at}`)]));
    await using cluster = await startCluster({ dataDirs });
    using files = scratch();
    for (let index = 0; index < 100; index += 1) writeFileSync(join(files.path, `${index}`), bytesOf(60_000, index + 1));
    let round = 0;
    const fill = async () => (await cluster.run(["put", "-r", files.path, `/small/${round++}`])).stderr.toString();
    await until(async () => (await fill()).includes("no room on this DataNode"), "full disks");
    writeFileSync(join(files.path, "large"), bytesOf(10 * MIB, 1));
    const putLarge = async () => (await cluster.run(["put", join(files.path, "large"), "/large"])).exit;
    await cluster.ok(["rm", "-r", "/small"]);
    expect(await putLarge()).toBe(10);
    expect((await cluster.run(["doctor"])).stdout.toString()).toContain("qdfs purge");

    await cluster.ok(["purge", "/"]);
    await until(async () => (await putLarge()) === 0, "room on the disks");
    await putText(cluster, "/after", "text");
    for (const at of [0, 1, 2]) await cluster.node(at).stop("SIGKILL");
    for (const at of [0, 1, 2]) await cluster.node(at).start();
    expect([await textOf(cluster, "/after"), await cluster.rows(["trash"])]).toEqual(["text", []]);
  }),
);
