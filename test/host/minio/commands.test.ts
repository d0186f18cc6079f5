/** `qdfs server` and `qdfs import` on a directory of MinIO, through the executable. */

import { expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { runCommand } from "../../../src/tools/run-command.ts";
import { MockBucket } from "../../frontends/s3/mock-bucket.ts";
import { builtBinary, startSmallCluster, textOf, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { launch } from "../../support/qdfs-server.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { keyOf, send, statusOf } from "./requests.ts";
import { hashesIn, MinioWriter, policyOf, statement, uuid, VERSIONED } from "./writer.ts";

const newDir = temporaryDirs();

function sample(): MinioWriter {
  const minio = new MinioWriter(newDir());
  const anybody = statement("Allow", "GetObject", "dn1/public", { Principal: "*" });
  minio.bucket("dn1", { ...VERSIONED, PolicyConfigJSON: JSON.stringify(policyOf(anybody)) });
  for (const key of ["public", "private"]) minio.object(`dn1/${key}`, { body: key });
  minio.user("anna", "readonly");
  return minio;
}

async function expectServed(server): Promise<void> {
  const [anonymous, anna] = [{ endpoint: server.endpoint }, keyOf(server, "anna")];
  expect((await send(anonymous, "GET", "dn1/public")).text()).toBe("public");
  expect((await send(anna, "GET", "dn1/private")).text()).toBe("private");
  expect([await statusOf(anonymous, "GET", "dn1/private"), await statusOf(anna, "PUT", "dn1/new")]).toEqual([403, 403]);
}

test.if(LONG)("qdfs server is live but answers 503 while it copies, and then serves MinIO's data", async () => {
  const minio = sample();
  const before = hashesIn(minio.root);
  await using server = await launch(minio.root);
  // Storing the users, the versioning and the policy takes three seconds.
  await until(async () => server.log().includes("S3 answers 503"), "the copy begins");
  const paths = ["minio/health/live", "minio/health/ready", "dn1/public"];
  const statuses = await Promise.all(paths.map((path) => statusOf({ endpoint: server.endpoint }, "GET", path)));
  expect(statuses).toEqual([200, 503, 503]);
  await server.ready;
  await expectServed(server);
  expect(server.log()).toContain("copied 1 bucket with 2 objects");
  expect(hashesIn(minio.root)).toEqual(before);
});

test("a dry run needs no cluster, and lists what cannot be copied", async () => {
  const minio = sample();
  minio.object("dn1/packed", { body: "x", internal: { "X-Minio-Internal-compression": "s2" } });
  const { exit, stdout, stderr } = await runCommand(builtBinary(), ["import", "--dry-run", minio.root], {
    env: { HOME: newDir() },
  });
  expect([exit, stdout.toString()]).toEqual([4, expect.stringContaining("copy dn1: 2 objects")]);
  expect(stderr).toContain("cannot copy the object dn1/packed: it is compressed");
  expect(readdirSync(minio.root).sort()).toEqual([".minio.sys", "dn1"]);
});

test.if(LONG)("a secure server continues after SIGTERM, and later removes MinIO's files", async () => {
  const minio = sample();
  {
    await using stopped = await launch(minio.root, ["--secure"]);
    await until(async () => stopped.log().includes("MinIO's directory"), "the check ends");
    await stopped[Symbol.asyncDispose]();
    expect([await stopped.exited, stopped.log()]).toEqual([0, expect.stringContaining("The next start continues it")]);
  }
  for (const flags of [["--secure"], ["--remove-minio"], []]) {
    await using server = await launch(minio.root, flags);
    await server.ready;
    if (flags.includes("--remove-minio")) await until(async () => server.log().includes("deleted 2 objects"), "the removal ends");
    await expectServed(server);
  }
  expect(Object.keys(hashesIn(minio.root))).toEqual([".minio.sys/format.json"]);
  expect(readdirSync(minio.root).sort()).toEqual([".minio.sys", ".qdfs"]);
});

test.if(LONG)("qdfs import copies a directory into any cluster, and a second run adds nothing", async () => {
  const minio = sample();
  await using cluster = await startSmallCluster();
  for (let run = 1; run <= 2; run += 1)
    expect(await cluster.rows(["import", minio.root])).toMatchObject([{ event: "done", objects: 2, users: 1, leftOut: 0 }]);
  expect(await textOf(cluster, "/dn1/private")).toBe("private");
  expect(await cluster.rows(["versions", "/dn1/private"])).toHaveLength(1);
  expect(await cluster.rows(["user", "ls"])).toMatchObject([{ name: "anna", policies: ["readonly"] }]);
});

test.if(LONG)("qdfs import --left-out fetches what the move has recorded, except what was deleted since", async () => {
  const keys = ["wanted", "deleted", "version", "folder/a", "far/a"];
  const minio = new MinioWriter(newDir());
  minio.bucket("old", VERSIONED);
  for (const key of keys) minio.object(`old/${key}`, { id: uuid(1), body: "x", internal: { "X-Minio-Internal-unknown": "x" } });
  await using running = await MockBucket.start([...keys, "unrecorded"]);
  await using server = await launch(minio.root, ["--leave-out"]);
  const { supernode } = await server.ready;
  const env = { HOME: newDir(), QDFS_SUPERNODE: supernode, AWS_ACCESS_KEY_ID: "key", AWS_SECRET_ACCESS_KEY: "secret" };
  const qdfs = async (...words: string[]) => await Bun.$`${builtBinary()} ${words} 2>&1`.env(env).nothrow().text();
  expect(await qdfs("doctor")).toContain("qdfs import --left-out URL");
  expect(await qdfs("cat", "/old/wanted")).toContain("has left it out");
  await send(server, "DELETE", "old/deleted");
  await send(server, "DELETE", "old/version", { query: `versionId=${uuid(1)}` });
  expect(await qdfs("get", "--grpc", "-r", "/old", newDir())).toMatch(/far\/a exists, but .* has left it out/);
  expect(await qdfs("rm", "--grpc", "-r", "/old/far")).toContain("1 file that the move from MinIO has left out");
  expect(await qdfs("rm", "-r", "/old/folder")).toContain("will not be fetched");
  expect(await qdfs("import", "--left-out", `${running.endpoint}/other`)).toContain("has no record");
  expect(await qdfs("import", "--left-out", running.endpoint)).toMatch(/1 copied .* 4 skipped/);
  expect((await send(server, "GET", "old")).text().match(/(?<=<Key>)[^<]+/g)).toEqual(["wanted"]);
  expect(await qdfs("doctor")).not.toContain("--left-out");
  await server[Symbol.asyncDispose]();
  await using removing = await launch(minio.root, ["--remove-minio"]);
  await until(() => removing.log().includes("--remove-minio deleted"), "the removal has ended");
  expect(removing.log()).toMatch(/files of 1 object that .* has fetched.*kept 4 objects that qdfs lacks/s);
});
