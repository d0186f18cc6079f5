/** A server starts only on a directory and in a cluster where it belongs. It does not change what it refuses. */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import { treeOf } from "../../../src/tools/file-trees.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import type { CommandResult } from "../../../src/tools/run-command.ts";
import { ServerProcess } from "../../../src/tools/server-process.ts";
import { PARTITIONS_OF_PROCESSES, WITH_FEW_PARTITIONS } from "../../support/few-partitions.ts";
import { builtBinary, fails, putText, startCluster, textOf, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

let cluster: LocalCluster;
/** The data directory of dn-3, as it was when that node was stopped. */
let stopped: string;
beforeAll(async () => {
  cluster = await startCluster();
  await putText(cluster, "/a", "x");
  const node = cluster.node(2);
  await node.stop("SIGTERM");
  stopped = join(cluster.dir, "stopped");
  cpSync(join(cluster.dir, "dn3"), stopped, { recursive: true });
  await node.start();
});
afterAll(() => cluster?.stop());

/** Runs a server that must refuse to start, with a message and without a stack trace. */
async function refused(...args: readonly string[]): Promise<CommandResult> {
  const result = await cluster.run(args, { timeoutMs: 120_000 });
  expect([null, Exit.DONE, Exit.BUG]).not.toContain(result.exit);
  expect(result.stderr.trim()).not.toBe("");
  expect(result.stderr).not.toContain("    at ");
  return result;
}

function startNode(data: string, port = "0", supernode = cluster.address): Promise<CommandResult> {
  return refused("datanode", "--port", port, "--http-port", "0", "--data", data, "--supernode", supernode);
}

/** A copy of a stopped node's data directory, for tests to damage. */
function copyOfData(name: string): string {
  const copy = join(cluster.dir, name);
  cpSync(stopped, copy, { recursive: true });
  return copy;
}

test("a data directory in use is refused, and the process that uses it continues", async () => {
  expect((await startNode(join(cluster.dir, "dn1"))).exit).toBe(Exit.LOCAL);
  expect((await refused("supernode", "--port", "0", "--http-port", "0", "--data", join(cluster.dir, "super"))).exit).toBe(
    Exit.LOCAL,
  );
  expect(await textOf(cluster, "/a")).toBe("x");
});

test.if(LONG)("a member that is refused only later ends with the exit code of that refusal", async () => {
  await using other = await startCluster({ nodes: 0, wait: false });
  const member = cluster.node(0);
  await Promise.all([other.supernode.stop(), cluster.supernode.stop(), member.stop()]);
  const port = member.ready.grpc.replace(/.*:/, ""); // the address in the map: at another one it would wait to be admitted
  const args = () => ["--port", port, "--http-port", "0", "--data", join(cluster.dir, "dn1"), "--supernode", other.address];
  const node = new ServerProcess(builtBinary(), "datanode", args, join(cluster.dir, "late-node"), {});
  await node.start(); // neither SuperNode answers yet, so it starts with the map that it has
  await other.supernode.start();
  await until(() => !node.running, "the member ends");
  expect(await node.stop()).toBe(Exit.USAGE);
  expect(node.stderr()).toContain("WRONG_CLUSTER");
  await cluster.supernode.start();
  await member.start();
});

// A client waits for a new cluster to have enough DataNodes, and the next tests run meanwhile.
test.concurrent.if(LONG)("a cluster with too few DataNodes says what it waits for", async () => {
  await using small = await startCluster({ nodes: 0, wait: false });
  await small.addNode().start();
  const { exit, stderr } = await small.run(["put", "-", "/x"], { stdin: "x" });
  expect(exit).toBe(Exit.UNAVAILABLE);
  expect(stderr).toMatch(/CLUSTER_WAITING|wait/i);
  expect((await small.status()).state).toBe("unavailable");
  for (const flags of [[], ["--json"]]) expect((await small.run(["status", ...flags])).exit).toBe(Exit.UNAVAILABLE);
});

test.concurrent("a data directory of another cluster, or of another role, is refused and left untouched", async () => {
  const copy = copyOfData("moved");
  await using other = await startCluster({ nodes: 0, wait: false });
  const before = await treeOf(copy);
  expect((await startNode(copy, "0", other.address)).stderr.toLowerCase()).toContain("cluster");
  await refused("supernode", "--port", "0", "--http-port", "0", "--data", copy);
  expect((await treeOf(copy))["identity.json"]).toBe(before["identity.json"] ?? "");
});

test.concurrent("a data directory of a newer format is refused and left untouched", async () => {
  const copy = copyOfData("newer");
  const identity = join(copy, "identity.json");
  writeFileSync(identity, JSON.stringify({ ...JSON.parse(readFileSync(identity, "utf8")), format: 999 }));
  const before = await treeOf(copy);
  const { exit, stderr } = await startNode(copy);
  expect(exit).toBe(Exit.LOCAL);
  expect(stderr).toMatch(/newer|format/);
  expect(await treeOf(copy)).toEqual(before);
});

test.concurrent("a damaged database is refused and left untouched", async () => {
  const copy = copyOfData("damaged");
  writeFileSync(join(copy, "node.db"), Buffer.alloc(64 * 1024, 0x5a));
  const before = (await treeOf(copy))["node.db"];
  expect((await startNode(copy)).exit).toBe(Exit.LOCAL);
  expect((await treeOf(copy))["node.db"]).toBe(before ?? "");
});

test.concurrent("a data directory without its identity is not taken for a new one", async () => {
  const copy = copyOfData("anonymous");
  writeFileSync(join(copy, "identity.json"), "");
  expect((await startNode(copy)).exit).toBe(Exit.LOCAL);
});

test.concurrent("tests can give a new cluster fewer partitions, but only a power of two", async () => {
  await using few = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1", env: WITH_FEW_PARTITIONS });
  expect((await few.status()).nodes).toMatchObject([{ partitions: PARTITIONS_OF_PROCESSES }]);
  const args = ["supernode", "--port", "0", "--data", join(few.dir, "odd")];
  expect((await fails(few, Exit.USAGE, args, { env: { QDFS_TEST_PARTITIONS: "48" } })).stderr).toContain("a power of two");
});

test("a port in use is reported", async () => {
  const port = cluster.node(0).ready.grpc.split(":").at(-1) ?? "";
  expect((await startNode(join(cluster.dir, "fresh"), port)).stderr.toLowerCase()).toContain("in use");
});

test("a free port is chosen for port 0, and reported", async () => {
  const { grpc, http } = cluster.node(0).ready;
  expect(grpc).toMatch(/^127\.0\.0\.1:[1-9]\d+$/);
  expect(http).toMatch(/^127\.0\.0\.1:[1-9]\d+$/);
});
