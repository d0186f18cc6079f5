/**
 * Processes die, freeze and come back. Disks fill up, and their data rots. Acknowledged writes stay, and refused ones never
 * appear.
 */

import { describe, expect, test } from "bun:test";
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import { treeOf } from "../../../src/tools/file-trees.ts";
import type { ClusterStatus, LocalCluster } from "../../../src/tools/local-cluster.ts";
import { bytesOf, countChanges, fails, makeTree, putText, scratch, startCluster, textOf, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { onSmallDisk } from "../../support/small-disk.ts";

interface Replica {
  readonly node: string;
  readonly version: number;
}

/** Resolves when all replicas hold the file's current version. */
async function caughtUp(cluster: LocalCluster, path: string): Promise<void> {
  await until(async () => {
    const [stat] = await cluster.rows<{ version: number; replicas: readonly Replica[] }>(["stat", path]);
    return stat?.replicas.every(({ version }) => version === stat.version);
  }, `the replicas of ${path} agree`);
}

describe("DataNodes", () => {
  test.if(LONG)("one that is killed under load delays puts, but fails none", async () => {
    await using cluster = await startCluster();
    const args = [
      "bench",
      "--only",
      "put",
      "--clients",
      "2",
      "--in-flight",
      "2",
      "--duration",
      "3s",
      "--files",
      "50",
      "--size",
      "100",
    ];
    const untilChanges = await countChanges(cluster);
    const running = cluster.rows<{
      operations: { put: { errors: number } };
      series: readonly { fromSec: number; operations: { put?: { count: number } } }[];
    }>(args);
    await untilChanges(60); // the preload has 50
    await cluster.node(1).stop("SIGKILL");
    const [result] = await running;
    expect(result?.operations.put.errors).toBe(0);
    const after = result?.series.filter(({ fromSec }) => fromSec >= 2) ?? [];
    expect(after.reduce((sum, { operations }) => sum + (operations.put?.count ?? 0), 0)).toBeGreaterThan(0);
  });

  // Concurrent tests mostly wait.
  test.concurrent.if(LONG)(
    "one may be killed or frozen at any time, two cause an honest error, and all catch up afterwards",
    async () => {
      await using cluster = await startCluster();
      await putText(cluster, "/a", "one");
      await cluster.node(0).stop("SIGKILL");
      await putText(cluster, "/a", "two");
      await putText(cluster, "/b", "new while one is down");
      expect(await textOf(cluster, "/a")).toBe("two");
      await cluster.node(1).stop("SIGKILL");
      const refused = [
        ["put", "-", "/a"],
        ["cat", "/a"],
        ["put", "-", "/never"],
      ].map(async (args) => {
        const { stderr } = await fails(cluster, Exit.UNAVAILABLE, args, { stdin: "three" });
        expect(stderr).toContain("QUORUM_UNAVAILABLE");
        expect(stderr).toContain("2 of 3");
      });
      await Promise.all(refused);
      await Promise.all([cluster.node(0).start(), cluster.node(1).start()]);
      await cluster.waitFor(({ state }) => state === "ok");
      expect(await textOf(cluster, "/a")).toBe("two");
      await fails(cluster, Exit.NOT_FOUND, ["cat", "/never"]);
      await caughtUp(cluster, "/a");
      await caughtUp(cluster, "/b");

      cluster.node(2).signal("SIGSTOP");
      for (let index = 0; index < 2; index++) {
        await putText(cluster, `/frozen/${index}`, String(index));
        expect(await textOf(cluster, `/frozen/${index}`)).toBe(String(index));
      }
      cluster.node(2).signal("SIGCONT");
      await caughtUp(cluster, "/frozen/1");
    },
  );
});

describe("the SuperNode", () => {
  test.concurrent.if(LONG)(
    "is not needed for files, by a client that starts from a DataNode or by one that has the map",
    async () => {
      await using cluster = await startCluster();
      await putText(cluster, "/before", "x");
      await cluster.supernode.stop("SIGKILL");
      const fromNode = { env: { QDFS_SUPERNODE: cluster.node(1).ready.grpc, XDG_CACHE_HOME: join(cluster.dir, "no-cache") } };
      await putText(cluster, "/during", "y", fromNode);
      expect(await textOf(cluster, "/before", fromNode)).toBe("x");
      // These use only the SuperNode's address, and the map that earlier commands cached.
      await putText(cluster, "/cached", "z");
      expect(await textOf(cluster, "/during")).toBe("y");
      await fails(cluster, Exit.NOT_FOUND, ["cat", "/never"]);
      using dir = scratch();
      for (const name of ["a", "b"]) writeFileSync(join(dir.path, name), name);
      await cluster.ok(["put", "-r", dir.path, "/tree"]);
      // What is there already is found without a listing.
      expect((await cluster.ok(["put", "-r", dir.path, "/tree"])).stderr).toStartWith("0 files, 0 B, 2 unchanged");
      // A member can also restart without the SuperNode.
      await cluster.node(0).stop("SIGKILL");
      await cluster.node(0).start();
      await cluster.node(1).stop("SIGKILL");
      expect(await textOf(cluster, "/cached")).toBe("z");
      await cluster.node(1).start();
      await fails(cluster, Exit.UNAVAILABLE, ["ls", "/"]);
      const waiting = cluster.ok(["ls", "/", "--wait", "10m"]);
      await cluster.supernode.start();
      await waiting;
      await cluster.waitFor(({ state }) => state === "ok");
      expect((await cluster.rows<{ path: string }>(["ls", "/"])).map(({ path }) => path)).toEqual([
        "/before",
        "/cached",
        "/during",
        "/tree",
      ]);
    },
  );

  test.concurrent.if(LONG)("when frozen is reported as unavailable, and answers again when it continues", async () => {
    await using cluster = await startCluster();
    await putText(cluster, "/a", "x"); // this caches the map, which lists the other servers
    cluster.supernode.signal("SIGSTOP");
    await Promise.all([["ls"], ["status"], ["du", "/"]].map((args) => fails(cluster, Exit.UNAVAILABLE, args)));
    cluster.supernode.signal("SIGCONT");
    await cluster.ok(["ls"]);
  });

  test.concurrent.if(LONG)("and all other servers may be killed at once and come back in any order", async () => {
    await using cluster = await startCluster();
    using dir = scratch();
    makeTree(join(dir.path, "in"), 60);
    await cluster.ok(["put", "-r", join(dir.path, "in"), "/t"]);
    const servers = [cluster.supernode, ...cluster.nodes];
    await Promise.all(servers.map((server) => server.stop("SIGKILL")));
    await cluster.node(2).start();
    await cluster.node(0).start();
    await cluster.supernode.start();
    await cluster.node(1).start();
    await cluster.waitFor(({ state }) => state === "ok");
    await cluster.ok(["get", "-r", "/t", join(dir.path, "out")]);
    expect(await treeOf(join(dir.path, "out"))).toEqual(await treeOf(join(dir.path, "in")));
    for (const server of servers) expect(await server.stop("SIGTERM")).toBe(0);
  });
});

describe("disks", () => {
  test.concurrent.if(LONG)("chunk files that were damaged or deleted by hand are read elsewhere and restored", async () => {
    await using cluster = await startCluster();
    const bytes = bytesOf(9 * 2 ** 20, 3);
    await cluster.ok(["put", "-", "/big"], { stdin: bytes });
    await caughtUp(cluster, "/big");
    const chunks = chunkFiles(join(cluster.dir, "dn1"));
    expect(chunks.length).toBeGreaterThan(2);
    for (const [index, path] of chunks.entries()) {
      if (index === 0) rmSync(path);
      else flipMiddle(path);
    }
    for (let attempt = 0; attempt < 6; attempt++) expect((await cluster.ok(["cat", "/big"])).stdout.equals(bytes)).toBe(true);
    // Readers met some of the damaged chunks, which were then repaired automatically.
    await until(() => readdirSync(join(cluster.dir, "dn1", "quarantine")).length > 0, "a damaged chunk in quarantine");
    await cluster.waitFor((status) => status.alarms.length === 0);
  });

  test.concurrent.if(LONG)("a full disk refuses writes, and serves reads until there is room", () =>
    onSmallDisk(256 * 2 ** 20, async (disk) => {
      const dataDirs = { 0: join(disk.path, "dn1"), 1: join(disk.path, "dn2"), 2: join(disk.path, "dn3") };
      await using cluster = await startCluster({ dataDirs });
      await putText(cluster, "/kept", "before");
      disk.fill();
      // Each node notices by itself. Until all do, one may take a write that the others refuse, and its outcome is unknown.
      const full = await cluster.waitFor((status) => fullNodes(status).length === 3);
      expect(full.nodes.every(({ state }) => state === "up")).toBe(true);
      await Promise.all([
        fails(cluster, Exit.FULL, ["put", "-", "/kept"], { stdin: "refused" }),
        fails(cluster, Exit.FULL, ["put", "-", "/large"], { stdin: bytesOf(10 * 2 ** 20) }),
      ]);
      expect(await textOf(cluster, "/kept")).toBe("before");
      disk.empty();
      await cluster.waitFor((status) => fullNodes(status).length === 0);
      await putText(cluster, "/kept", "after");
      expect(await textOf(cluster, "/kept")).toBe("after");
      await fails(cluster, Exit.NOT_FOUND, ["stat", "/large"]);
    }),
  );
});

function fullNodes({ alarms }: ClusterStatus): readonly string[] {
  return alarms.filter((alarm) => alarm.includes("disk is full"));
}

function chunkFiles(dataDir: string): readonly string[] {
  const entries = readdirSync(join(dataDir, "chunks"), { recursive: true, withFileTypes: true });
  return entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
}

function flipMiddle(path: string): void {
  const bytes = readFileSync(path);
  const middle = Math.floor(statSync(path).size / 2);
  bytes[middle] = (bytes[middle] ?? 0) ^ 0xff;
  writeFileSync(path, bytes);
}
