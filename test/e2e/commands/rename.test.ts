/** Moves with the commands, and beside the servers and clients of the release that knows no claims (P47). */
import { expect, test } from "bun:test";
import { connect } from "../../../src/client/connect.ts";
import { Exit } from "../../../src/core/base/errors.ts";
import { storeLevelOf } from "../../../src/core/cluster/levels/store-level.ts";
import { moveOf } from "../../../src/core/wire/rename-record.ts";
import { restoreStepsAfterEach, stopAfter, WATCHED } from "../../datanode/rename-faults.ts";
import { builtBinary, putText, startCluster, textOf } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { RELEASE_0_1_0, RELEASE_0_4_0, releaseOf } from "../../support/old-release.ts";
import { codeFrom } from "../../support/refusal.ts";

restoreStepsAfterEach();

test.if(LONG)("of two `qdfs mv` of one file, one wins; `qdfs stat` shows the owner, which has moved along", async () => {
  await using cluster = await startCluster();
  const client = await connect({ addresses: [cluster.address], cacheDir: null });
  try {
    for (let race = 0; race < 5; race += 1) {
      await client.put(`/${race}/a`, Buffer.from("a"), { owner: { uid: 1000, gid: 100 } });
      const runs = await Promise.all(["x", "y"].map((name) => cluster.run(["mv", `/${race}/a`, `/${race}/${name}`])));
      expect(runs.map(({ exit }) => exit).sort()).toEqual([Exit.DONE, Exit.NOT_FOUND]);
      const [{ path }, ...others] = await Array.fromAsync(client.list(`/${race}`));
      expect(others).toEqual([]);
      expect((await cluster.ok(["stat", path])).stdout.toString()).toMatch(/^ {2}owner +1000:100$/m);
    }
  } finally {
    await client.close();
  }
});

test.if(LONG)("files are moved beside old servers, and old clients can use a claimed file", async () => {
  await using cluster = await startCluster({ binary: releaseOf(RELEASE_0_1_0.commit) }); // the commands stay old
  const client = await connect({ addresses: [cluster.address], cacheDir: null });
  try {
    await putText(cluster, "/0", "text");
    for (const [index, server] of [cluster.supernode, ...cluster.nodes].entries()) {
      await client.move(`/${index}`, `/${index + 1}`, { ifAbsent: true });
      expect(await codeFrom(client.remove(`/${index + 1}`, { trash: false }))).toBe("WRONG_STATE");
      await server.stop("SIGTERM");
      server.binary = builtBinary();
      await server.start();
      await cluster.waitFor(({ state, nodes }) => state === "ok" && nodes.every((node) => node.state === "up"));
    }
    expect(storeLevelOf(await client.refreshMap())).toBe(0);

    const path = `/${cluster.nodes.length + 1}`;
    const { stopped, resume } = stopAfter(1);
    const moved = codeFrom(client.move(path, "/late", WATCHED));
    await stopped;
    expect((await client.head(path))?.claim).toBeTruthy();
    expect(await textOf(cluster, path)).toBe("text");
    await cluster.ok(["mv", path, "/by-old"]);
    expect(await client.head("/by-old")).toMatchObject({ claim: null, sizeBytes: 4 });
    resume();
    expect([await moved, await client.head("/late")]).toEqual(["NOT_FOUND", undefined]);
  } finally {
    await client.close();
  }
});

test.if(LONG)("a move stays out of the trash, and its record survives a rollback to 0.4.0", async () => {
  const old = releaseOf(RELEASE_0_4_0.commit);
  await using cluster = await startCluster();
  const runServers = async (binary: string) => {
    for (const server of [cluster.supernode, ...cluster.nodes]) {
      await server.stop("SIGTERM");
      server.binary = binary;
      await server.start();
    }
  };
  for (const name of ["a", "b"]) await putText(cluster, `/old/${name}`, name);
  await cluster.ok(["mv", "/old", "/new"]);
  expect(await cluster.rows(["trash"])).toEqual([]);
  expect(await cluster.rows(["du"])).toMatchObject([{ currentBytes: 2, trashBytes: 0, movedBytes: 2 }]);
  await runServers(old);
  expect(await cluster.rows(["trash"])).toHaveLength(2);
  await cluster.ok(["restore", "/old/a"]);
  await runServers(builtBinary());
  const client = await connect({ addresses: [cluster.address], cacheDir: null });
  const versions = await client.versions("/old/a").finally(() => client.close());
  expect(versions.map((version) => moveOf(version)?.to)).toEqual([undefined, "/new/a", undefined]);
  expect(await cluster.rows(["trash", "--moved"])).toMatchObject([{ path: "/old/b", moved: true }]);
  expect((await cluster.run(["restore", "-r", "/old"])).stderr).toContain("add --moved");
  await cluster.ok(["restore", "-r", "--moved", "/old"]);
  expect(await textOf(cluster, "/old/b")).toBe("b");
  // A directory that has nothing else needs no flag, and a restore of other files says what it has skipped.
  await cluster.ok(["mv", "/new", "/newer"]);
  expect(await cluster.rows(["restore", "-r", "/new"])).toHaveLength(2);
  await cluster.ok(["mv", "/new/a", "/new/c"]);
  await cluster.ok(["rm", "/new/b"]);
  expect((await cluster.ok(["restore", "-r", "/new"])).stderr).toContain("skipped the old names of moved files (1)");
});
