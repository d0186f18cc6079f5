/** The SuperNode's directory is lost, or restored from a backup. With the compiled executable on real processes. */
import { expect, test } from "bun:test";
import { cpSync, mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { SqliteCatalogueStore } from "../../../src/adapters/storage/supernode/catalogue-store.ts";
import { connect } from "../../../src/client/connect.ts";
import { Exit } from "../../../src/core/base/errors.ts";
import type { CatalogueFile } from "../../../src/core/supernode-ports.ts";
import { ListKind } from "../../../src/core/wire/generated/messages.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { bytesOf, fails, putText, scratch, startCluster, textOf, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { OtherSuperNode } from "../other-supernode.ts";

/** Every row of a SuperNode's catalogue, tombstones included. No process may be using the directory. */
function catalogueIn(dir: string): readonly CatalogueFile[] {
  const store = SqliteCatalogueStore.open(join(dir, "catalogue.db"));
  const rows: CatalogueFile[] = [];
  for (const kind of [ListKind.FILES, ListKind.TRASH]) {
    const { entries, more } = store.list({ prefix: "/", recursive: true, kind, after: "", limit: 100_000 });
    expect(more).toBe(false);
    for (const { path } of entries) {
      const row = store.entry(path);
      if (row !== undefined) rows.push(row);
    }
  }
  store.close();
  return rows;
}

/** All kinds of files: with several versions, deleted, restored, and stored in chunks. */
async function fill(cluster: LocalCluster): Promise<void> {
  using files = scratch();
  const tree = join(files.path, "tree");
  mkdirSync(join(tree, "deep/er"), { recursive: true });
  for (let i = 0; i < 60; i++) writeFileSync(join(tree, i % 2 === 0 ? "deep" : "deep/er", `f${i}`), bytesOf(100 * i, i + 1));
  await cluster.ok(["put", "-r", tree, "/tree"]);
  writeFileSync(join(files.path, "large"), bytesOf(9 << 20));
  await cluster.ok(["put", join(files.path, "large"), "/large"]);
  for (const text of ["one", "two", "three"]) await putText(cluster, "/versions", text);
  for (const path of ["/tree/deep/f2", "/tree/deep/er/f3", "/tree/deep/f4"]) await cluster.ok(["rm", path]);
  await cluster.ok(["restore", "/tree/deep/f4@1"]);
}

const listed = async (cluster: LocalCluster) => (await cluster.ok(["ls", "/", "-r", "--json"])).stdout.toString();
const trash = async (cluster: LocalCluster) => (await cluster.ok(["trash", "--json"])).stdout.toString();

test.if(LONG)("a lost SuperNode is rebuilt from one DataNode, with the same catalogue, and the old one is refused", async () => {
  await using cluster = await startCluster();
  await fill(cluster);
  const before = { ls: await listed(cluster), trash: await trash(cluster) };
  await cluster.supernode.stop("SIGKILL");
  const lost = join(cluster.dir, "lost");
  renameSync(join(cluster.dir, "super"), lost);
  cpSync(lost, join(cluster.dir, "old"), { recursive: true });

  await using rebuilt = new OtherSuperNode(cluster, "rebuilt", "--recover-from", cluster.node(1).ready.grpc);
  await rebuilt.start();
  await waitForMaps(cluster);
  // Nobody was told the new address. Clients and DataNodes find it from the old one.
  expect({ ls: await listed(cluster), trash: await trash(cluster) }).toEqual(before);
  expect(await rebuilt.stop("SIGTERM")).toBe(0);
  const rows = catalogueIn(rebuilt.dir);
  expect(rows.filter(({ tombstone }) => tombstone).map(({ path }) => path)).toEqual(["/tree/deep/er/f3", "/tree/deep/f2"]);
  expect(rows).toEqual(catalogueIn(lost));
  expect(rows).toHaveLength(65);

  // It restarts from its own directory, and reads and writes continue.
  const { grpc } = rebuilt.ready;
  await using again = new OtherSuperNode(cluster, "rebuilt", "--port", grpc.split(":")[1] ?? "");
  await again.start();
  await putText(cluster, "/versions", "four");
  expect(await textOf(cluster, "/versions")).toBe("four");
  expect(await textOf(cluster, "/versions@2")).toBe("two");
  expect((await cluster.ok(["cat", "/large"])).stdout.equals(bytesOf(9 << 20))).toBe(true);
  expect((await cluster.ok(["stat", "/large", "--json"])).stdout.toString()).toContain('"version":1');
  await cluster.waitFor((status) => status.state === "ok" && status.nodes.every(({ state }) => state === "up"));

  // A DataNode that is started with the old address also finds it.
  await cluster.node(0).stop("SIGKILL");
  await cluster.node(0).start();
  await cluster.waitFor((status) => status.state === "ok" && status.nodes.every(({ state }) => state === "up"));

  const old = await cluster.run(["supernode", "--port", "0", "--http-port", "0", "--data", join(cluster.dir, "old")]);
  expect(old.exit).toBe(Exit.DENIED);
  expect(old.stderr).toContain("SUPERSEDED: this SuperNode was replaced: it has generation 1");
  const twice = ["supernode", "--port", "0", "--data", rebuilt.dir, "--recover-from", cluster.node(1).ready.grpc];
  expect((await fails(cluster, Exit.LOCAL, twice)).stderr).toContain("another process uses the data directory");
  expect((await cluster.ok(["status", "--supernode", grpc])).stderr).toBe("");
});

/** Waits until every DataNode has the newest map. The SuperNode is ready before that. */
async function waitForMaps(cluster: LocalCluster): Promise<void> {
  await until(async () => {
    const { mapVersion, nodes } = JSON.parse((await cluster.run(["doctor", "--json"])).stdout.toString());
    return nodes.every((node: { readonly mapVersion: number | null }) => node.mapVersion === mapVersion);
  }, "every DataNode has the newest map");
}

test.if(LONG)(
  "an impossible recovery is refused, and once it is possible a SuperNode that hung is replaced and ends",
  async () => {
    await using cluster = await startCluster();
    await using other = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1" });
    const recover = (from: string, data: string) => [
      "supernode",
      ...["--port", "0", "--http-port", "0", "--data", join(cluster.dir, data), "--recover-from", from, "--timeout", "1s"],
    ];
    const [one, two] = [cluster.node(0).ready.grpc, cluster.node(1).ready.grpc];
    await waitForMaps(cluster);
    await cluster.supernode.stop("SIGKILL");
    expect((await fails(cluster, Exit.UNAVAILABLE, recover("127.0.0.1:1", "a"))).stderr).toContain("no DataNode answers");
    expect((await fails(cluster, Exit.USAGE, recover(`${one},${other.node(0).ready.grpc}`, "b"))).stderr).toContain(
      "WRONG_CLUSTER",
    );
    expect((await fails(cluster, Exit.USAGE, recover("127.0.0.1:port", "c"))).stderr).toContain("HOST:PORT");
    expect((await fails(cluster, Exit.LOCAL, recover(one, "super"))).stderr).toContain(`not empty: it holds the map of cluster`);
    await cluster.node(1).stop("SIGKILL");
    await cluster.node(2).stop("SIGKILL");
    const short = await fails(cluster, Exit.UNAVAILABLE, recover(`${one},${two}`, "d"));
    expect(short.stderr).toMatch(
      /QUORUM_UNAVAILABLE: .*of dn-1, dn-2 and dn-3 \(1024 partitions, w=2, r=2\) 2 are needed, and 1 follows \(dn-\d: no server/,
    );
    // An aborted recovery has not replaced anyone. The old SuperNode continues, and reports which node follows another one.
    await cluster.supernode.start();
    await cluster.node(1).start();
    await cluster.node(2).start();
    await cluster.waitFor(({ alarms }) => alarms.some((alarm) => alarm.includes("it follows generation 2 of another SuperNode")));
    const { stderr } = await fails(cluster, Exit.DENIED, recover(one, "d"));
    expect(stderr).toContain(`is still running at ${cluster.supernode.ready.grpc}. To replace it with this one, stop it first`);
    cluster.supernode.signal("SIGSTOP");
    await using rebuilt = new OtherSuperNode(cluster, "d", "--recover-from", one); // it resumes the aborted recovery
    await rebuilt.start();
    cluster.supernode.signal("SIGCONT");
    await until(() => !cluster.supernode.running, "the SuperNode that was replaced ends");
    expect(await cluster.supernode.stop()).toBe(Exit.DENIED);
    expect(cluster.supernode.stderr()).toContain('"code":"SUPERSEDED"');
    await putText(cluster, "/b", "y");
    expect(await listed(cluster)).toContain('"/b"');
  },
);

test.if(LONG)("a DataNode that follows a failed recovery, and is down during the next one, returns by itself", async () => {
  await using cluster = await startCluster();
  await putText(cluster, "/a", "x");
  await waitForMaps(cluster);
  for (const server of [cluster.supernode, cluster.node(1), cluster.node(2)]) await server.stop("SIGKILL");
  const flags = ["--port", "0", "--http-port", "0", "--data", join(cluster.dir, "failed"), "--timeout", "1s"];
  const failed = await fails(cluster, Exit.UNAVAILABLE, ["supernode", ...flags, "--recover-from", cluster.node(0).ready.grpc]);
  expect(failed.stderr).toContain("2 are needed, and 1 follows");
  await cluster.node(0).stop("SIGKILL");
  await Promise.all([cluster.node(1).start(), cluster.node(2).start()]);

  await using rebuilt = new OtherSuperNode(cluster, "rebuilt", "--recover-from", cluster.node(1).ready.grpc);
  await rebuilt.start();
  await cluster.node(0).start();
  await cluster.waitFor(({ state, nodes }) => state === "ok" && nodes.every((node) => node.state === "up"));
  // A restart asks all DataNodes to follow, and ends if one of them refuses.
  await rebuilt.stop("SIGTERM");
  await using again = new OtherSuperNode(cluster, "rebuilt");
  await again.start();
  await cluster.node(1).stop("SIGKILL");
  expect(await textOf(cluster, "/a")).toBe("x");
});

/** Other findings are ignored, because nodes come and go in this test. */
async function doctorOf(
  cluster: LocalCluster,
): Promise<{ readonly backup: { readonly ageMs: number | null; readonly words: string } }> {
  return JSON.parse((await cluster.run(["doctor", "--json", "--limit", "0"])).stdout.toString());
}

test.if(LONG)("a backup is made under load, and the DataNodes complete it after it has been restored", async () => {
  await using cluster = await startCluster();
  using files = scratch();
  const file = join(files.path, "super.backup");
  let going = true;
  let puts = 0;
  const load = (async () => {
    for (; going; puts++) {
      await putText(cluster, `/load/${puts}`, `${puts}`);
      await Bun.sleep(200); // leaves processor time for the servers
    }
  })();
  await fails(cluster, Exit.LOCAL, ["backup", "--map-only", join(files.path, "missing/dir")]);
  expect((await doctorOf(cluster)).backup.words).toContain("no copy of the cluster map");
  const [row] = await cluster.rows<{ nodes: number; generation: number; sizeBytes: number }>(["backup", "--map-only", file]);
  expect(row).toMatchObject({ nodes: 3, generation: 1 });
  await cluster.ok(["backup", "--map-only", file]); // replaces the file
  const told = (await doctorOf(cluster)).backup;
  expect(told).toMatchObject({ make: "qdfs backup --map-only FILE", words: expect.stringContaining("was last saved") });
  expect(told.ageMs).toBeLessThan(60_000);
  await cluster.addNode().start(); // dn-4, which the backup does not list
  await cluster.waitFor(({ nodes }) => nodes.length === 4);
  for (const { ready } of cluster.nodes)
    await until(async () => {
      const client = await connect({ addresses: [ready.grpc], cacheDir: null });
      const { nodes } = client.map;
      await client.close();
      return nodes.length === 4;
    }, `${ready.grpc} has the map with dn-4`);
  going = false;
  await load;
  const before = await listed(cluster);
  await cluster.supernode.stop("SIGKILL");
  rmSync(join(cluster.dir, "super"), { recursive: true });

  const dir = join(cluster.dir, "restored");
  await cluster.ok(["restore-backup", file, "--data", dir]);
  await fails(cluster, Exit.LOCAL, ["restore-backup", file, "--data", dir]);
  writeFileSync(join(files.path, "nothing"), "nothing");
  const empty = join(cluster.dir, "empty");
  await fails(cluster, Exit.LOCAL, ["restore-backup", join(files.path, "nothing"), "--data", empty]);
  await fails(cluster, Exit.LOCAL, ["restore-backup", join(files.path, "missing"), "--data", empty]);
  await fails(cluster, Exit.USAGE, ["restore-backup", file]);

  await using restored = new OtherSuperNode(cluster, "restored");
  await restored.start();
  expect(await listed(cluster)).toBe(before);
  expect(before.trim().split("\n")).toHaveLength(puts);
  const status = await cluster.waitFor(({ nodes }) => nodes.length === 4 && nodes.every(({ state }) => state === "up"));
  expect(status.nodes.map(({ id }) => id)).toEqual(["dn-1", "dn-2", "dn-3", "dn-4"]);
  // Node numbers are never reused. The new node is given the SuperNode's current address.
  const next = cluster.addNode("--supernode", restored.ready.grpc);
  expect((await next.start()).id).toBe("dn-5");
});
