/** Buckets that drop leading slashes, beside version 0.6.0. */
import { expect, test } from "bun:test";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import type { ServerProcess } from "../../../src/tools/server-process.ts";
import { builtBinary, scratch, startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_6_0, releaseOf } from "../../support/old-release.ts";
import { S3Gateway } from "../../support/s3-gateway.ts";

const ONE_NODE = { nodes: 1, quorum: "n=1,w=1,r=1" };
const DROP = ["--leading-slashes", "drop"];

async function restart(server: ServerProcess, binary: string): Promise<void> {
  await server.stop("SIGTERM");
  server.binary = binary;
  await server.start();
}

const healthy = (cluster: LocalCluster) => cluster.waitFor(({ state, nodes }) => state === "ok" && nodes[0]?.state === "up");

test.if(LONG)("servers can go back to 0.6.0 until a bucket drops slashes, and its gateways keep the setting", async () => {
  const binary = releaseOf(RELEASE_0_6_0.commit);
  await using cluster = await startCluster({ binary, ...ONE_NODE });
  const drop = async () => (await runCommand(builtBinary(), ["bucket", "set", "app", ...DROP], { env: cluster.env })).stderr;
  const [node, { supernode }] = [cluster.node(0), cluster];
  await cluster.ok(["bucket", "create", "app"]);
  for (const server of [supernode, node]) {
    await restart(server, builtBinary());
    await healthy(cluster);
    expect(await drop()).toMatch(/store level 5.*Upgrade/s);
    await restart(server, binary);
  }
  for (const server of [supernode, node]) await restart(server, builtBinary());
  await healthy(cluster);
  await until(async () => (await drop()).includes("raises the store level to 5"), "the SuperNode has heard the DataNode");

  await using old = await S3Gateway.start(cluster);
  expect((await old.send("PUT", "/app//old", { body: "old" })).status).toBe(200);
  expect((await old.send("DELETE", "/app?tagging")).status).toBe(204);
  await cluster.ok(["bucket", "set", "app", "--quota", "1GiB"]);
  await using gateway = await S3Gateway.start({ binary: builtBinary(), env: cluster.env });
  await gateway.send("PUT", "/app//new", { body: "new" });
  expect(await (await gateway.send("GET", "/app//old")).text()).toBe("old");
  expect([(await old.send("GET", "/app/new")).status, (await old.send("GET", "/app//new")).status]).toEqual([200, 404]);
  for (const server of [node, supernode]) await expect(restart(server, binary)).rejects.toThrow("of a newer qdfs");
});

test.if(LONG)("a backup carries the setting, and 0.6.0 refuses to restore it", async () => {
  using dir = scratch();
  await using cluster = await startCluster(ONE_NODE);
  await using restored = await startCluster(ONE_NODE);
  const backup = `${dir.path}/backup`;
  const run = ({ env }: LocalCluster, words: string[], binary = builtBinary()) =>
    runCommand(binary, words, { env: { ...env, QDFS_BACKUP_KEY_FILE: `${dir.path}/key` } });
  await cluster.ok(["bucket", "create", "app", ...DROP]);
  for (const more of [["--init"], []]) expect(await run(cluster, ["backup", "--to", backup, ...more])).toMatchObject({ exit: 0 });
  const restore = ["restore-backup", "--from", backup];
  expect((await run(restored, restore, releaseOf(RELEASE_0_6_0.commit))).stderr).toContain("dropsLeadingSlashes");
  expect(await restored.rows(["bucket", "ls"])).toEqual([]);
  expect(await run(restored, restore)).toMatchObject({ exit: 0, stderr: expect.stringContaining("store level to 5") });
  expect(await restored.rows(["bucket", "ls"])).toMatchObject([{ name: "app", leadingSlashes: "drop" }]);
  expect(await run(restored, [...restore, "/app", "--into", "/copy"])).toMatchObject({ exit: 0 });
  expect((await restored.rows(["bucket", "ls"]))[1]).toMatchObject({ name: "copy", leadingSlashes: "drop" });
});
