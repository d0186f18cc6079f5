/** Keys of real servers are replaced because somebody else may have them. */

import { expect, test } from "bun:test";
import { existsSync, readFileSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { readServerKeys } from "../../../src/adapters/storage/files/server-keys.ts";
import { HttpControlDialer } from "../../../src/adapters/transport/http/control.ts";
import { type Client, connect } from "../../../src/client/connect.ts";
import { certifiedNameOf } from "../../../src/core/access/keys.ts";
import { Exit } from "../../../src/core/base/errors.ts";
import type { Credentials } from "../../../src/core/ports.ts";
import type { ServerProcess } from "../../../src/tools/server-process.ts";
import { useFewPartitions } from "../../support/few-partitions.ts";
import { fails, PATIENCE_MS, putText, startCluster, textOf, until } from "../../support/harness.ts";
import { credentialsIn, stolenFrom } from "../../support/intruder.ts";
import { LONG } from "../../support/long.ts";
import { codeFrom } from "../../support/refusal.ts";

useFewPartitions();

/** Without a pause, the load takes all processors for as long as the test lasts. */
const PAUSE_MS = 20;
const OPERATIONS_PER_STEP = 200;

/** Writes and reads files of its own until it is ended. Every operation must succeed. */
class SteadyLoad {
  readonly failures: unknown[] = [];
  done = 0;
  #isOver = false;
  readonly #running: Promise<unknown>;

  constructor(clients: readonly Client[], directory = "/load") {
    this.#running = Promise.all(clients.map((client, at) => this.#run(client, `${directory}/${at}`)));
  }

  async #run(client: Client, name: string): Promise<void> {
    for (let turn = 0; !this.#isOver; turn += 1) {
      const [path, text] = [`${name}-${turn % 20}`, `${turn}`];
      try {
        await client.put(path, Buffer.from(text));
        expect(Buffer.from((await client.read(path)).bytes).toString()).toBe(text);
        this.done += 2;
      } catch (error) {
        this.failures.push(error);
      }
      await Bun.sleep(PAUSE_MS);
    }
  }

  /** Waits for more operations. */
  async more(): Promise<void> {
    const enough = this.done + OPERATIONS_PER_STEP;
    await until(() => this.done >= enough || this.failures.length > 0, "the load goes on");
    expect(this.failures).toEqual([]);
  }

  async end(): Promise<void> {
    this.#isOver = true;
    await this.#running;
  }
}

/** Why this server refuses somebody with these credentials; undefined: it does not. */
async function refused({ ready }: ServerProcess, credentials: Credentials): Promise<string | undefined> {
  const connection = new HttpControlDialer(realRuntime("quiet"), credentials).connect(ready.grpc);
  try {
    return await codeFrom(connection.getMap());
  } finally {
    connection.close();
  }
}

/** The name in the server's certificate. */
function nameOf({ ready }: ServerProcess): string {
  const keys = readServerKeys({ path: ready.dataDir });
  return keys === undefined ? "" : certifiedNameOf(keys);
}

test.if(LONG)("each DataNode gets new keys under load, keeps its number and its files, and no operation fails", async () => {
  await using cluster = await startCluster({ superFlags: ["--secure"] });
  // The remaining two must both answer, which can take long on a busy machine.
  const patient = { addresses: [cluster.address], cacheDir: null, timeoutMs: PATIENCE_MS / 4 };
  const clients = await Promise.all([1, 2, 3].map(() => connect(patient)));
  const load = new SteadyLoad(clients);
  const admin = await credentialsIn(cluster.address);
  for (const [index, node] of cluster.nodes.entries()) {
    await load.more();
    const name = `dn-${index + 1}`;
    const stolen = stolenFrom(node.ready.dataDir);
    const asThief = async () => await refused(cluster.node((index + 1) % 3), stolen);
    // With the old certificate, a thief can pose as the server, and hears this proof.
    const heard = admin.proofFor(nameOf(node));
    const asAdmin = async () => await refused(node, { ...admin, proofFor: () => heard });
    expect([await asThief(), await asAdmin()]).toEqual([undefined, undefined]);
    const [renewed] = await cluster.rows<{ readonly token: string }>(["token", "revoke", name]);
    expect(await asThief()).toBe("ACCESS_DENIED");
    await until(() => !node.running, `${name} ends`);
    await load.more();
    expect((await node.start("--supernode", renewed?.token ?? "")).id).toBe(name);
    await cluster.waitFor(({ state, nodes }) => state === "ok" && nodes.length === 3);
    // The next start has the old token in its command again.
    await node.stop("SIGTERM");
    expect((await node.start()).id).toBe(name);
    await cluster.waitFor(({ state }) => state === "ok");
    expect([await asThief(), await asAdmin()]).toEqual(["ACCESS_DENIED", "ACCESS_DENIED"]);
  }
  await load.more();
  await load.end();
  expect(load.failures).toEqual([]);
  await Promise.all(clients.map((client) => client.close()));
});

test.if(LONG)("a secure cluster gets a new key under load, and no operation fails; then the old one is worthless", async () => {
  await using cluster = await startCluster({ superFlags: ["--secure"] });
  const { supernode } = cluster;
  const old = { env: { QDFS_SUPERNODE: cluster.address } };
  const clientsWith = async (address: string) =>
    await Promise.all([1, 2, 3].map(() => connect({ addresses: [address], cacheDir: null, timeoutMs: PATIENCE_MS / 4 })));
  const oldClients = await clientsWith(cluster.address);
  const load = new SteadyLoad(oldClients);
  await load.more();
  const stolen = { ...stolenFrom(supernode.ready.dataDir), isRevoked: () => false };

  await supernode.stop("SIGTERM");
  const [keys, oldKeys] = ["keys.json", "old-keys.json"].map((file) => join(supernode.ready.dataDir, file)) as [string, string];
  renameSync(keys, oldKeys);
  const { admin = "", join: token = "" } = await supernode.start("--new-keys");
  await load.more();
  // Whoever has the old token of the administrator can still use the cluster, but cannot decide who does later.
  expect((await cluster.ok(["ls", "--json", "/"], old)).stdout.toString()).toContain("/load");
  expect((await fails(cluster, Exit.DENIED, ["token", "create"], old)).stderr).toContain("this needs a new token");
  cluster.env = { ...cluster.env, QDFS_SUPERNODE: admin };
  expect((await fails(cluster, Exit.PRECONDITION, ["security", "secure"])).stderr).toContain(
    "dn-1, dn-2 and dn-3 would be locked out",
  );
  for (const node of cluster.nodes) {
    await node.stop("SIGTERM");
    await node.start("--supernode", token);
    await cluster.waitFor(({ state, nodes }) => state === "ok" && nodes.length === 3);
    await load.more();
    expect(await refused(node, stolen)).toBe("ACCESS_DENIED");
  }
  const newClients = await clientsWith(admin);
  const newLoad = new SteadyLoad(newClients, "/new-load");
  await Promise.all([load.more(), newLoad.more()]);
  await load.end();
  expect(load.failures).toEqual([]);

  await cluster.ok(["security", "secure"]);
  expect(existsSync(oldKeys)).toBe(false);
  await newLoad.more();
  for (const server of [supernode, ...cluster.nodes]) {
    await server.stop("SIGTERM");
    await server.start(); // with the old token in its command
    await cluster.waitFor(({ state, nodes }) => state === "ok" && nodes.length === 3);
  }
  await newLoad.more();
  await newLoad.end();
  expect(newLoad.failures).toEqual([]);
  for (const command of [["ls"], ["cat", "/load/0-0"]]) await fails(cluster, Exit.DENIED, command, old);
  await Promise.all([...oldClients, ...newClients].map((client) => client.close()));
});

test.if(LONG)("after a leak of the SuperNode's directory, the whole cluster gets new keys and keeps its files", async () => {
  await using cluster = await startCluster({ superFlags: ["--secure"] });
  await putText(cluster, "/a", "kept");
  const { supernode } = cluster;
  const old = { env: { QDFS_SUPERNODE: cluster.address } };
  await supernode.stop("SIGTERM");
  rmSync(join(supernode.ready.dataDir, "keys.json"));
  expect(await codeFrom(supernode.start())).toContain("Give the recovery key");
  const { admin = "", join: token = "" } = await supernode.start("--new-keys");
  cluster.env = { ...cluster.env, QDFS_SUPERNODE: admin };
  for (const node of cluster.nodes) {
    await node.stop("SIGTERM");
    await node.start("--supernode", token);
  }
  await cluster.waitFor(({ state, nodes }) => state === "ok" && nodes.length === 3);
  expect(await textOf(cluster, "/a")).toBe("kept");
  await putText(cluster, "/b", "new");
  expect((await cluster.ok(["ls"])).stdout.toString()).toBe("/a\n/b\n");
  expect((await fails(cluster, Exit.DENIED, ["cat", "/a"], old)).stderr).toContain("does not belong to the token's cluster");
  // Services still have the old commands. They change nothing.
  for (const server of [supernode, ...cluster.nodes]) {
    await server.stop("SIGTERM");
    expect((await server.start()).admin).toBeUndefined();
  }
  await cluster.waitFor(({ state }) => state === "ok");
  expect(await textOf(cluster, "/b")).toBe("new");
  expect(readFileSync(join(supernode.ready.dataDir, "admin-token"), "utf8").trim()).toBe(admin);
});
