/** The level that binds servers only (P45), against the servers and clients of the release that does not know it. */
import { expect, test } from "bun:test";
import { cpSync, rmSync } from "node:fs";
import { join } from "node:path";
import { openConnection } from "../../../src/adapters/storage/sqlite/driver.ts";
import { connect } from "../../../src/client/connect.ts";
import { Exit } from "../../../src/core/base/errors.ts";
import { levelFor } from "../../../src/core/cluster/levels/features.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import type { ServerProcess } from "../../../src/tools/server-process.ts";
import { builtBinary, putText, startCluster, textOf, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_1_0, releaseOf } from "../../support/old-release.ts";

const FEATURE = "strictBuckets";
const LEVEL = levelFor(FEATURE);
/** Field 99 with the bytes "new". */
const UNKNOWN_FIELD = Buffer.from([0x9a, 0x06, 3, ...Buffer.from("new")]);

async function raise(cluster: LocalCluster): Promise<void> {
  const client = await connect({ addresses: [cluster.address], cacheDir: null });
  try {
    await client.requireFeature(FEATURE, "it works");
  } finally {
    await client.close();
  }
}

const healthy = (cluster: LocalCluster) =>
  cluster.waitFor(({ state, nodes }) => state === "ok" && nodes.every((node) => node.state === "up"));

async function restart(cluster: LocalCluster, server: ServerProcess, binary: string): Promise<void> {
  await server.stop("SIGTERM");
  server.binary = binary;
  await server.start();
  await healthy(cluster);
}

function addFieldToHeads(dataDir: string): void {
  const database = openConnection(join(dataDir, "node.db"), {}, undefined);
  const rows = database.prepare("SELECT sequence, head FROM accepted").all() as { sequence: number; head: Buffer }[];
  expect(rows).not.toEqual([]);
  for (const { sequence, head } of rows)
    database.prepare("UPDATE accepted SET head = ? WHERE sequence = ?").run(Buffer.concat([head, UNKNOWN_FIELD]), sequence);
  database.close();
  rmSync(join(dataDir, "node.db-open"), { force: true }); // the log has gone into the database
}

test.if(LONG).each([
  ["an open", []],
  ["a secure", ["--secure"]],
])("in %s cluster, servers can go back until the level rises, and old clients work after it", async (_, superFlags) => {
  const old = releaseOf(RELEASE_0_1_0.commit);
  await using cluster = await startCluster({ binary: old, superFlags }); // the commands stay old
  await putText(cluster, "/a", "before");
  await cluster.ok(["repair"]);
  await cluster.ok(["backup", join(cluster.dir, "before.backup")]);
  for (const server of [...cluster.nodes, cluster.supernode]) {
    await expect(raise(cluster)).rejects.toMatchObject({ code: "WRONG_STATE" });
    await restart(cluster, server, builtBinary());
  }
  for (const server of [cluster.node(0), cluster.supernode]) {
    await restart(cluster, server, old);
    await expect(raise(cluster)).rejects.toMatchObject({ code: "WRONG_STATE" });
    await restart(cluster, server, builtBinary());
  }
  await cluster.supernode.stop("SIGTERM");
  cpSync(join(cluster.dir, "super"), join(cluster.dir, "copy"), { recursive: true });
  await cluster.supernode.start();
  await until(
    () =>
      raise(cluster).then(
        () => true,
        () => false,
      ),
    "the SuperNode has heard all DataNodes",
  );
  const { stdout } = await runCommand(builtBinary(), ["status", "--json"], { env: cluster.env });
  expect(JSON.parse(stdout.toString()).storeLevel).toBe(LEVEL);
  await cluster.ok(["backup", join(cluster.dir, "after.backup")]);

  const late = cluster.addNode();
  await expect(late.start()).rejects.toThrow("Install a newer version of qdfs");
  cluster.nodes.pop();
  for (const [index, server] of [...cluster.nodes, cluster.supernode].entries()) {
    await server.stop(index % 2 === 0 ? "SIGKILL" : "SIGTERM");
    server.binary = old;
    await expect(server.start()).rejects.toThrow("of a newer qdfs");
    server.binary = builtBinary();
    if (server !== cluster.supernode) addFieldToHeads(join(cluster.dir, `dn${index + 1}`));
    await server.start();
  }
  await healthy(cluster);
  expect(await textOf(cluster, "/a")).toBe("before");
  expect((await cluster.ok(["stat", "/a"])).stdout.toString()).toContain("/a");

  await cluster.supernode.stop("SIGKILL");
  const restored = await cluster.run(["restore-backup", join(cluster.dir, "after.backup"), "--data", join(cluster.dir, "after")]);
  expect(restored.stderr).toContain("of a newer qdfs");
  const ports = ["--port", "0", "--http-port", "0"];
  const copy = await cluster.run(["supernode", ...ports, "--data", join(cluster.dir, "copy")]);
  expect([copy.exit, copy.stderr]).toEqual([Exit.DENIED, expect.stringContaining("is a copy or an old backup")]);
  if (superFlags.length === 0) {
    await cluster.ok(["restore-backup", join(cluster.dir, "before.backup"), "--data", join(cluster.dir, "before")]);
    const recovery = await cluster.run(["supernode", ...ports, "--data", join(cluster.dir, "before")], { timeoutMs: 300_000 });
    expect([recovery.exit, recovery.stderr]).toEqual([Exit.UNAVAILABLE, expect.stringContaining(`has store level ${LEVEL}`)]);
  }

  await cluster.supernode.start();
  await healthy(cluster);
  await putText(cluster, "/a", "after");
  expect(await textOf(cluster, "/a")).toBe("after");
  expect(await cluster.rows(["ls", "/"])).toMatchObject([{ path: "/a", version: 2 }]);
  expect((await cluster.ok(["events"])).stdout.toString()).toContain(`store level ${LEVEL} is in force`);
});
