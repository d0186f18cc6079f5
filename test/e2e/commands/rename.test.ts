/** Moves with the commands, and beside the servers and clients of the release that knows no claims (P47). */
import { expect, test } from "bun:test";
import { connect } from "../../../src/client/connect.ts";
import { Exit } from "../../../src/core/base/errors.ts";
import { moveOf } from "../../../src/core/wire/rename-record.ts";
import { restoreStepsAfterEach } from "../../datanode/rename-faults.ts";
import { putText, startCluster, textOf } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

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

test.if(LONG)("a deleted file stays in the trash when a later file of its name is moved", async () => {
  await using cluster = await startCluster();
  for (const name of ["a", "b"]) {
    await putText(cluster, `/d/${name}`, "deleted");
    await cluster.ok(["rm", `/d/${name}`]);
    await putText(cluster, `/d/${name}`, "moved");
    await cluster.ok(["mv", `/d/${name}`, `/e/${name}`]);
  }
  expect(await cluster.rows(["trash"])).toMatchObject(["/d/a", "/d/b"].map((path) => ({ path, version: 1, sizeBytes: 7 })));
  expect(await cluster.rows(["restore", "-r", "--dry-run", "/d"])).toHaveLength(2);
  await cluster.ok(["restore", "/d/a"]);
  await cluster.ok(["restore", "-r", "--moved", "/d"]);
  expect([await textOf(cluster, "/d/a"), await textOf(cluster, "/d/b")]).toEqual(["deleted", "moved"]);
});

test.if(LONG)("a move stays out of the trash, and its old names can be restored", async () => {
  await using cluster = await startCluster();
  for (const name of ["a", "b"]) await putText(cluster, `/old/${name}`, name);
  await cluster.ok(["mv", "/old", "/new"]);
  expect(await cluster.rows(["trash"])).toEqual([]);
  expect(await cluster.rows(["du"])).toMatchObject([{ currentBytes: 2, trashBytes: 0, movedBytes: 2 }]);
  await cluster.ok(["restore", "/old/a"]);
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
