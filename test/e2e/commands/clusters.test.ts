/** Clusters with names: `-c home`, `home:/path`, and a sync from one to the other. */
import { expect, test } from "bun:test";
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { scratch, startCluster, startSmallCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

test.if(LONG)("a cluster is used by its name, and a sync goes from one to another", async () => {
  await using home = await startSmallCluster();
  await using office = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1" });
  using files = scratch();
  const env = { XDG_CONFIG_HOME: files.path };
  const qdfs = (...args: string[]) => home.ok(args, { env });
  expect((await qdfs("cluster", "add", "home", home.address)).stderr).toContain("the default cluster is now home");
  await qdfs("cluster", "add", "office", `http://${office.address}/`);
  expect((await qdfs("cluster", "ls")).stdout.toString()).toContain(`office  ${office.address}`);

  await home.ok(["put", "-", "/d/a"], { stdin: Buffer.from("from home") });
  await qdfs("sync", "qdfs:/d", "office:/copy");
  expect((await qdfs("cat", "office:/copy/a")).stdout.toString()).toBe("from home");
  expect((await qdfs("-c", "office", "ls", "/copy")).stdout.toString()).toBe("/copy/a\n");
  await qdfs("mv", "office:copy/a", "office:/renamed");
  await qdfs("mv", "office:/renamed", "/b");
  for (const line of ["mv office:/copy /restored", "mv office:/b /restored/", "mv office:/b /tmp"])
    expect((await home.run(line.split(" "), { env })).exit).toBe(2);
  const unset = { ...env, QDFS_SUPERNODE: "" };
  expect((await home.ok(["ls", "-r"], { env: unset })).stdout.toString()).toBe("/d/a\n"); // the first one is the usual one

  const examined = (await office.run(["doctor", "-c", "office", "--limit", "0"], { env })).stdout.toString();
  expect(examined).toContain("> qdfs -c office quorum set");

  const { exit, stderr } = await home.run(["mv", "home:/d/a", "office:/a"], { env });
  expect([exit, stderr.includes("qdfs sync")]).toEqual([2, true]);
  for (const line of [
    `sync --delete --yes --supernode ${home.address} qdfs:/d office:/`,
    `diff --supernode ${home.address} qdfs:/d office:/d`,
    `rm --supernode ${home.address} -c office /d/a`,
    "rm -c home office:/d/a",
    "mv qdfs:/b office:/c",
    "rm qdfs:/b office:/c",
  ]) {
    const refused = await home.run(line.split(" "), { env });
    expect([line, refused.exit, refused.stderr]).toEqual([line, 2, expect.stringContaining("which is not office")]);
  }
  await qdfs("cp", "home:/d/a", "home:/same");
  await qdfs("cp", "-c", "office", "qdfs:/b", "office:/before");
  expect((await qdfs("mv", "/before", "office:/same")).stderr).toContain("in the cluster office");
  await qdfs("rm", "--supernode", office.address.replace("127.0.0.1", "localhost"), "office:/same");
  expect((await qdfs("find", "--name", "d/*")).stderr).toContain("write --name '/d/*'");
  const addressed = ["--supernode", home.address, "cat", "/nope"];
  for (const args of [["cat", "home:/nope"], addressed])
    expect((await home.run(args, { env })).stderr).toBe("qdfs: NOT_FOUND: /nope does not exist\n"); // and no advice
  await qdfs("cluster", "rm", "office");
  expect((await home.run(["ls", "office:/"], { env })).stderr).toContain("no cluster called office");

  const list = join(files.path, "qdfs/clusters.json");
  rmSync(list);
  mkdirSync(list);
  expect((await home.run(["cluster", "ls"], { env })).stderr).toBe(`qdfs: LOCAL_FILE: ${list}: it is a directory\n`);
});

test.if(LONG)("mv says that a bare target is taken as a path in the cluster only if it accepts it", async () => {
  await using office = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1" });
  using files = scratch();
  const env = { XDG_CONFIG_HOME: files.path };
  await office.ok(["cluster", "add", "office", office.address], { env });
  await office.ok(["put", "-", "/docs/a"], { stdin: Buffer.from("a") });
  const { stderr } = await office.run(["mv", "office:/docs/a", "/new/a"], { env });
  expect(stderr).toContain("may be a local path");
  expect(stderr).not.toContain("is taken as");
  expect((await office.ok(["mv", "office:/docs/a", "/docs/b"], { env })).stderr).toContain("/docs/b is taken as a path");
});
