/** A new user who follows the advice of the first errors gets a working cluster. */
import { expect, test } from "bun:test";
import { Exit } from "../../../src/core/base/errors.ts";
import { builtBinary, fails, putText, scratch, startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

test.if(LONG)("a command on a terminal says why it waits, and succeeds once the cluster is ready", async () => {
  await using cluster = await startCluster({ nodes: 0, wait: false });
  await cluster.addNode().start();
  const { stderr } = await fails(cluster, Exit.UNAVAILABLE, ["mkdir", "/a"]);
  expect(stderr).toStartWith("qdfs: CLUSTER_WAITING: waiting for 2 more DataNodes");
  const [, advised = ""] = /`qdfs (quorum set .*?)`/.exec(stderr) ?? [];

  using home = scratch();
  let screen = "";
  await using terminal = new Bun.Terminal({ data: (_, bytes) => (screen += Buffer.from(bytes).toString()) });
  const env = { HOME: home.path, QDFS_SUPERNODE: cluster.address };
  await using child = Bun.spawn([builtBinary(), "mkdir", "/a"], { terminal, env });
  await until(() => screen.includes("--quorum n=1"), "the command says why it waits");
  await cluster.ok(advised.split(" "));
  expect(await child.exited).toBe(0);
  expect(screen.match(/retrying/g)).toHaveLength(1);
});

test.if(LONG)("commands take a DataNode's address, and errors give it", async () => {
  await using cluster = await startCluster();
  await putText(cluster, "/a", "a");
  const { stderr } = await fails(cluster, Exit.PRECONDITION, ["remove", "--dead", "dn-2"]);
  const [, address = ""] = /dn-2 is (127\.0\.0\.1:\d+)/.exec(stderr) ?? [];
  expect((await cluster.ok(["ls", "--node", address])).stdout.toString()).toContain("a");
  for (const command of ["scrub --node", "repair --node", "remove --dead", "drain", "replace"]) {
    const result = await cluster.run([...command.split(" "), address]);
    expect([command, `${result.stdout}${result.stderr}`]).toEqual([command, expect.stringContaining("dn-2")]);
    expect([Exit.USAGE, Exit.NOT_FOUND]).not.toContain<number | null>(result.exit);
  }
  for (const index of [0, 1, 2]) await cluster.node(index).stop();
  expect((await cluster.run(["doctor"])).stdout.toString()).toMatch(/^dn-2 +\S+:\/\S+ /m);
});
