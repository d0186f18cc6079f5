/** Whether a target is a directory does not depend on a SuperNode. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { startCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

test.if(LONG)("put, cp and mv find a directory without a SuperNode, and write a file where there is none", async () => {
  await using cluster = await startCluster({ superFlags: ["--secure"], quorum: "n=1,w=1,r=1", nodes: 1 });
  const local = join(cluster.dir, "a");
  writeFileSync(local, "a");
  for (const path of ["/b/dir/deep/old", "/b/gone/old"]) await cluster.ok(["put", local, path]);
  await cluster.ok(["rm", "/b/gone/old"]);
  await cluster.ok(["mkdir", "/b/empty"]);
  await cluster.supernode.stop("SIGKILL");

  const pathAfter = async (...words: string[]) => {
    const { stdout, stderr } = await cluster.ok([...words, "--json"]);
    expect(stderr).not.toContain("cannot check");
    return JSON.parse(stdout.toString()).path;
  };
  expect(await pathAfter("put", local, "/b/dir")).toBe("/b/dir/a");
  expect(await pathAfter("put", local, "/b/gone")).toBe("/b/gone");
  expect(await pathAfter("cp", "/b/dir/a", "/b/empty")).toBe("/b/empty/a");
  expect(await pathAfter("mv", "/b/gone", "/b/dir")).toBe("/b/dir/gone");

  // The SuperNode has not heard of this directory, and the only DataNode returns after a listing has given up.
  await cluster.ok(["put", local, "/b/unlisted/old"]);
  const [node] = cluster.nodes;
  await node.stop("SIGTERM");
  await cluster.supernode.start();
  const put = pathAfter("put", local, "/b/unlisted", "--wait", "1m");
  await Bun.sleep(10_000);
  await node.start();
  expect(await put).toBe("/b/unlisted/a");
});
