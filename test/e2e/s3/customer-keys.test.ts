/** Objects with a client's key (SSE-C) in commands, mounts, backups and mirrors. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import { MIB } from "../../../src/core/limits.ts";
import { connect } from "../../../src/library.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { runCommand } from "../../../src/tools/run-command.ts";
import { canMount, TestMount } from "../../frontends/mount/harness.ts";
import { pythonWithCryptography } from "../../host/backup/python.ts";
import { ask, copyOf, KEY_A, KEY_B, uploadInParts, withKey } from "../../support/customer-keys.ts";
import { builtBinary, bytesOf, fails, startCluster, textOf, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { launch } from "../../support/qdfs-server.ts";
import { S3Caller } from "../../support/s3-caller.ts";
import { S3Gateway } from "../../support/s3-gateway.ts";
import { spawnServer } from "../../support/spawn-server.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const ONE_NODE = { nodes: 1, quorum: "n=1,w=1,r=1" };
const [A, B] = [withKey(KEY_A), withKey(KEY_B)];
const SMALL = Buffer.from("a secret of the client");
const PARTS = [bytesOf(5 * MIB, 1), bytesOf(99, 2)];
const newDir = temporaryDirs();

const gatewayOf = (cluster: LocalCluster) => S3Gateway.start(cluster, {}, ["--trusted-proxy", "127.0.0.1"]);

async function expectReadable(gateway: S3Gateway, key = A): Promise<void> {
  expect((await ask(gateway, "GET", "/data/small", key)).bytes).toEqual(SMALL);
  expect((await ask(gateway, "GET", "/data/large", A)).bytes.equals(Buffer.concat(PARTS))).toBe(true);
}

describe.if(LONG)("objects with a client's key", () => {
  let cluster: LocalCluster;
  let gateway: S3Gateway;
  const setKey = (from: Buffer, to: Buffer) =>
    ask(gateway, "PUT", "/data/small", { ...copyOf("/data/small", from), ...withKey(to) });

  beforeAll(async () => {
    cluster = await startCluster();
    gateway = await gatewayOf(cluster);
    await ask(gateway, "PUT", "/data");
    await ask(gateway, "PUT", "/data/small", A, SMALL);
    await uploadInParts(gateway, "/data/large", PARTS, {});
    await ask(gateway, "PUT", "/data/plain", {}, "plain");
  });
  afterAll(async () => {
    await gateway?.[Symbol.asyncDispose]();
    await cluster?.stop();
  });

  test.each([[[]], [["--grpc"]]])("commands with %j say why they cannot read them, and do the rest", async (flags) => {
    const { stdout, stderr } = await fails(cluster, Exit.DENIED, ["cat", ...flags, "/data/small", "/data/large", "/data/plain"]);
    expect(String(stdout)).toBe("plain");
    for (const name of ["small", "large"]) expect(stderr).toMatch(new RegExp(`${name} is encrypted .*SSE-C`));
    const local = join(newDir(), "copy");
    expect((await fails(cluster, Exit.DENIED, ["get", "-r", ...flags, "/data", local])).stderr).toMatch(/large.*SSE-C/);
    expect(readdirSync(local)).toEqual(["plain"]);
  });

  test("stat says which objects have a key", async () => {
    const rows = await cluster.rows(["stat", "/data/small", "/data/large", "/data/plain"]);
    expect(rows.map(({ encryption }) => encryption)).toEqual(["SSE-C", "SSE-C", undefined]);
    expect(String((await cluster.run(["stat", "/data/small"])).stdout)).toMatch(/encryption .*SSE-C/);
  });

  test.each([[[]], [["--checksum"]], [["--dry-run"]]])("a sync with %j replaces none with a plain file", async (flags) => {
    const [local, bucket] = [newDir(), `/kept${flags.join("")}`];
    await ask(gateway, "PUT", bucket);
    for (const name of ["equal", "longer"]) await ask(gateway, "PUT", `${bucket}/${name}`, A, SMALL);
    await ask(gateway, "PUT", `${bucket}/plain`, {}, "old");
    for (const [name, text] of Object.entries({ equal: SMALL, longer: `${SMALL}!`, plain: "newer" }))
      writeFileSync(join(local, name), text);
    const { stderr } = await fails(cluster, Exit.DENIED, ["sync", ...flags, local, `qdfs:${bucket}`]);
    for (const name of ["equal", "longer"]) {
      expect(stderr).toMatch(new RegExp(`${name} is encrypted .*SSE-C`));
      expect((await ask(gateway, "GET", `${bucket}/${name}`, A)).bytes).toEqual(SMALL);
    }
    expect(await textOf(cluster, `${bucket}/plain`)).toBe(flags.includes("--dry-run") ? "old" : "newer");
  });

  test("a dry run of sync promises neither their download nor the deletions that depend on it", async () => {
    const local = newDir();
    writeFileSync(join(local, "extra"), "");
    const { stdout, stderr } = await fails(cluster, Exit.DENIED, ["sync", "--delete", "--dry-run", "qdfs:/data", local]);
    expect(String(stdout).match(/small|large|plain|extra/g)).toEqual(["plain"]);
    expect(stderr).toMatch(/large is encrypted .*SSE-C/);
  });

  test("the library refuses them, and no link is made for them", async () => {
    const client = await connect({ addresses: [cluster.address], cacheDir: null });
    await expect(client.get("/data/small").finally(() => client.close())).rejects.toMatchObject({ code: "NOT_ALLOWED" });
    const { endpoint, accessKey, secretKey } = gateway.ready;
    const env = { ...cluster.env, AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey, AWS_ENDPOINT_URL: endpoint };
    expect((await runCommand(builtBinary(), ["share", "/data/small"], { env })).stderr).toContain("SSE-C");
  });

  test("the marker of a directory with a key stops neither a download nor a sync", async () => {
    await ask(gateway, "PUT", "/marked");
    await ask(gateway, "PUT", "/marked/folder/", A);
    await ask(gateway, "PUT", "/marked/folder/plain", {}, "plain");
    await cluster.ok(["get", "-r", "--grpc", "/marked/folder", join(newDir(), "copy")]);
    for (const _ of [1, 2]) await cluster.ok(["sync", "qdfs:/marked/folder", "qdfs:/unmarked/folder"]);
    const { outcome, headers } = await ask(gateway, "GET", "/unmarked/folder/", { "x-amz-checksum-mode": "ENABLED" });
    expect([outcome, headers.get("x-amz-checksum-crc64nvme")]).toEqual(["200", null]);
  });

  test("sync and diff name them, and cp and mv keep their keys", async () => {
    expect((await fails(cluster, Exit.DENIED, ["sync", "qdfs:/data", "qdfs:/synced"])).stderr).toMatch(/small.*SSE-C/);
    expect(await cluster.rows(["ls", "/synced"])).toMatchObject([{ path: "/synced/plain" }]);
    expect((await cluster.run(["diff", "/data/small", "/data/plain"])).stderr).toContain("SSE-C");
    await cluster.ok(["cp", "-r", "/data", "/copied"]);
    await cluster.ok(["mv", "/copied/small", "/copied/moved"]);
    expect((await ask(gateway, "GET", "/copied/moved", A)).bytes).toEqual(SMALL);
  });

  test("a diff of directories does not take encrypted bytes for other content", async () => {
    const local = newDir();
    await ask(gateway, "PUT", "/compared");
    await ask(gateway, "PUT", "/compared/small", A, SMALL);
    await ask(gateway, "PUT", "/compared/plain", {}, "plain");
    writeFileSync(join(local, "small"), SMALL);
    writeFileSync(join(local, "plain"), "other");
    for (const sides of [
      [local, "qdfs:/compared"],
      ["qdfs:/compared", local],
    ]) {
      const { stdout, stderr } = await fails(cluster, Exit.DENIED, ["diff", ...sides]);
      expect([String(stdout).match(/plain|small/g), stderr]).toEqual([["plain", "plain"], expect.stringMatching(/small.*SSE-C/)]);
    }
  });

  test.if(canMount)("a mount refuses to open them, and renames and deletes them", async () => {
    await cluster.ok(["cp", "-r", "/data", "/mounted"]);
    await using mount = await TestMount.start(cluster, "/mounted");
    const at = (name: string) => join(mount.path, name);
    for (const name of ["small", "large"]) {
      expect(() => readFileSync(at(name))).toThrow("EACCES");
      expect(() => writeFileSync(at(name), "x", { flag: "a" })).toThrow("EACCES");
    }
    expect(mount.log).toContain("SSE-C");
    renameSync(at("small"), at("plain"));
    rmSync(at("large"));
    expect(readdirSync(mount.path)).toEqual(["plain"]);
    expect((await ask(gateway, "GET", "/mounted/plain", A)).bytes).toEqual(SMALL);
  });

  test.if(canMount)("an append goes into a conflict file if such an object has taken the name meanwhile", async () => {
    await ask(gateway, "PUT", "/raced");
    await ask(gateway, "PUT", "/raced/log", {}, "one ");
    await using mount = await TestMount.start(cluster, "/raced");
    const file = await open(join(mount.path, "log"), "a");
    await ask(gateway, "PUT", "/raced/log", A, SMALL);
    await file.write("two");
    await expect(file.sync()).rejects.toThrow("ESTALE");
    await file.close().catch(() => {});
    const [aside] = (await cluster.rows(["ls", "/raced"])).filter(({ path }) => path !== "/raced/log");
    expect([await textOf(cluster, aside.path), (await ask(gateway, "GET", "/raced/log", A)).bytes]).toEqual(["one two", SMALL]);
  });

  test("a backup carries them", async () => {
    const [target, key] = [join(newDir(), "backup"), ["--backup-key", join(newDir(), "key")]];
    await cluster.ok(["backup", "--to", target, "--init", ...key]);
    const restore = ["restore-backup", "--from", target, ...key];
    await using other = await startCluster(ONE_NODE);
    const extracted = await runCommand(pythonWithCryptography(), [
      join(target, "read.py"),
      target,
      newDir(),
      ...key,
      "--path",
      "/data",
    ]);
    expect([extracted.exit, extracted.stderr]).toEqual([1, expect.stringMatching(/small.*SSE-C/)]);

    await other.ok(restore);
    await using restored = await gatewayOf(other);
    await expectReadable(restored);

    await setKey(KEY_A, KEY_B);
    await cluster.ok(["backup", "--to", target, ...key]);
    await setKey(KEY_B, KEY_A);
    expect((await other.run(restore)).stderr).toMatch(/\/data\/small: .*differs from the backup/);
    await other.ok([...restore, "--overwrite"]);
    await expectReadable(restored, B);
  });

  test("a mirror carries them, and follows a change of the key", async () => {
    await using other = await startCluster(ONE_NODE);
    const { endpoint, accessKey, secretKey } = gateway.ready;
    const env = { ...other.env, AWS_ACCESS_KEY_ID: accessKey, AWS_SECRET_ACCESS_KEY: secretKey };
    await using _ = spawnServer([builtBinary(), "mirror", `${endpoint}/data`], { env });
    const verify = () => runCommand(builtBinary(), ["mirror", "verify", "data"], { env });
    await until(async () => (await verify()).exit === Exit.DONE, "the mirror has copied everything");
    expect(await textOf(other, "/data/plain")).toBe("plain");
    await using copy = await gatewayOf(other);
    await expectReadable(copy);
    await setKey(KEY_A, KEY_B);
    await until(async () => (await ask(copy, "HEAD", "/data/small", B)).outcome === "200", "the copy has the new key");
    await expectReadable(copy, B);
    await setKey(KEY_B, KEY_A);
  });
});

test.if(LONG)(
  "the page cache, shared memory and direct shards carry only encrypted bytes, and readers get plain ones",
  async () => {
    const content = Buffer.from("a secret of the client ".repeat(600_000));
    const roundTrip = async (caller: S3Caller, directory: string): Promise<void> => {
      await ask(caller, "PUT", "/data");
      expect((await ask(caller, "PUT", "/data/large", A, content)).outcome).toBe("200");
      for (const _ of [1, 2]) expect((await ask(caller, "GET", "/data/large", A)).bytes.equals(content)).toBe(true);
      const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
      const disk = Buffer.concat(files.map(({ parentPath, name }) => readFileSync(join(parentPath, name))));
      expect([disk.length > content.length, disk.includes(SMALL)]).toEqual([true, false]);
    };
    const root = newDir();
    await using server = await launch(root, ["--trusted-proxy", "127.0.0.1"]);
    await server.ready;
    await roundTrip(new S3Caller(server), root);

    await using cluster = await startCluster();
    await cluster.ok(["storage", "set", "2+1", "--direct-shards", "--accept-risk"]);
    await using gateway = await gatewayOf(cluster);
    await roundTrip(gateway, cluster.dir);
  },
);
