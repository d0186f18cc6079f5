/** Backup format 1 is released: this version and earlier ones verify, continue, expire and restore what the other has written. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../../../src/tools/run-command.ts";
import { builtBinary, bytesOf, putText, scratch, startCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import {
  RELEASE_0_5_0,
  RELEASE_0_6_0,
  RELEASE_0_7_0,
  RELEASE_0_8_0,
  RELEASE_0_9_0,
  releaseOf,
} from "../../support/old-release.ts";
import { until } from "../../support/patience.ts";

const ONE = { nodes: 1, quorum: "n=1,w=1,r=1" };
const LARGE = Buffer.from(bytesOf(5_000_000)).toString("hex");
const RELEASES = {
  "0.5.0": RELEASE_0_5_0,
  "0.6.0": RELEASE_0_6_0,
  "0.7.0": RELEASE_0_7_0,
  "0.8.0": RELEASE_0_8_0,
  "0.9.0": RELEASE_0_9_0,
};

const binaryOf = (version) => (version === "this version" ? builtBinary() : releaseOf(RELEASES[version].commit));

test.if(LONG)("the period, exemptions and pins outlast a run of 0.5.0, which is not mistaken for a rollback", async () => {
  const old = releaseOf(RELEASE_0_5_0.commit);
  using dir = scratch();
  await using store = await startCluster({ ...ONE, binary: old });
  const env = { ...store.env, QDFS_BACKUP_CRON: "0 3 * * *" };
  const run = (...args) => runCommand(builtBinary(), args, { env });
  const backUp = async (...flags) => JSON.parse((await run("backup", "--to", dir.path, "--json", ...flags)).stdout.toString());
  const write = (text) => Promise.all(["/cache/a", "/dumps/a"].map((path) => putText(store, path, text)));
  await write("1");
  await store.ok(["backup", "--to", dir.path, "--init", "--plain"]);
  expect((await backUp("--adopt")).heldBack).toContain("no period yet");
  await write("2");
  const { pins } = await backUp("--keep", "365d", "--exempt", "cache");
  expect(pins).toEqual([{ generation: 2, why: '1 of 1 file in "/dumps/" were deleted or replaced after it' }]);
  expect(await store.rows(["backup", "--to", dir.path])).toMatchObject([{ pins }]);
  expect(await backUp("--release", "2")).toMatchObject({ pins: [], heldBack: null });
  expect((await run("backup", "--list", dir.path)).stderr).toContain('kept for 365 d; exempt from pins: "/cache/"');
  expect((await run("doctor")).stdout.toString()).toContain('on the cron schedule "0 3 * * *"');
});

test.if(LONG)("0.7.0 keeps and names the pin of --adopt, and restores the rest from its generation", async () => {
  using dir = scratch();
  await using lost = await startCluster(ONE);
  await using store = await startCluster({ ...ONE, binary: binaryOf("0.7.0") });
  const run = (...args) => runCommand(builtBinary(), args, { env: store.env });
  for (const name of ["new/a", "new/b", "old/c"]) await putText(lost, `/docs/${name}`, name);
  await lost.ok(["backup", "--to", dir.path, "--init", "--plain"]);
  const restored = await run("restore-backup", "--from", dir.path, "/docs/new", "--json");
  expect(JSON.parse(restored.stdout.toString())).toMatchObject({ files: 2, access: { gains: [] } });
  await store.ok(["restore-backup", "--activate"]);
  await store.ok(["rm", "/docs/new/a"]);
  await run("backup", "--to", dir.path, "--adopt");
  const why = 'another store adopted the backup without having restored 1 file in "/docs/"';
  expect((await run("doctor")).stdout.toString()).toContain(`generation 1 is pinned, because ${why}`);
  expect(await store.rows(["backup", "--to", dir.path])).toMatchObject([{ pins: [{ generation: 1, why }] }]);
  expect((await store.ok(["restore-backup", "--from", dir.path])).stderr).toContain(why);
  expect(await store.rows(["restore-backup", "--from", dir.path, "/docs/old", "--generation", "1"])).toMatchObject([
    { files: 1 },
  ]);
  expect((await run("backup", join(dir.path, "map"))).exit).toBe(0);
});

test.if(LONG).each([
  ["0.5.0", "this version"],
  ["this version", "0.5.0"],
  ["0.6.0", "this version"],
  ["this version", "0.6.0"],
  ["0.7.0", "this version"],
  ["this version", "0.7.0"],
  ["0.8.0", "this version"],
  ["this version", "0.8.0"],
  ["0.9.0", "this version"],
  ["this version", "0.9.0"],
])("a backup that %s began is continued and restored by %s", async (first, second) => {
  const [writer, reader] = [first, second].map(binaryOf);
  using dir = scratch();
  const backup = [join(dir.path, "backup"), "--backup-key", join(dir.path, "key")];
  await using store = await startCluster({ ...ONE, binary: writer });
  await store.ok(["bucket", "create", "photos"]);
  await store.ok(["bucket", "set", "photos", "--versions", "on", "--quota", "1GiB"]);
  await store.ok(["user", "add", "anna", "--policy", "readonly"]);
  // With a provisioning record, the backup has a field that earlier releases must ignore.
  // A declared bucket is strict by default, and 0.5.0 refuses a backup with that setting.
  await Bun.write(join(dir.path, "store.toml"), `[buckets.declared]\n${second === "0.5.0" ? 'strict = "off"' : ""}`);
  if (first !== "0.5.0") await store.ok(["provision", join(dir.path, "store.toml")]);
  await putText(store, "/photos/large", LARGE);
  await putText(store, "/photos/note", "first");
  await store.ok(["backup", "--init", "--to", ...backup]);
  await store.ok(["cp", "/photos/large", "/photos/copy"]);
  await putText(store, "/photos/note", "second");
  await store.ok(["backup", "--to", ...backup]);

  await putText(store, "/photos/later", "later");
  for (const action of ["--verify", "--to", "--expire"]) {
    const { exit, stderr } = await runCommand(reader, ["backup", action, ...backup], { env: store.env });
    expect(exit, stderr).toBe(0);
  }
  await store.ok(["backup", "--verify", ...backup]);

  await using restored = await startCluster({ ...ONE, binary: reader });
  await restored.ok(["restore-backup", "--from", ...backup, "--generation", "2"]);
  await restored.ok(["restore-backup", "--from", ...backup]);
  await restored.ok(["restore-backup", "--from", ...backup, "/photos", "--generation", "1", "--into", "/earlier"]);
  const text = async (path) => (await restored.run(["cat", path])).stdout.toString();
  for (const path of ["/photos/large", "/photos/copy", "/earlier/large"]) expect((await text(path)) === LARGE, path).toBe(true);
  const small = ["/photos/note@1", "/photos/note", "/photos/later", "/earlier/note"];
  expect(await Promise.all(small.map(text))).toEqual(["first", "second", "later", "first"]);
  expect(JSON.stringify(await restored.rows(["user", "ls"]))).toContain("anna");
  expect(JSON.stringify(await restored.rows(["bucket", "ls"]))).toContain(String(2 ** 30));
});

test.if(LONG).each([
  ["this version", "0.5.0", ["--verify", "--to"]],
  ["this version", "0.5.0", ["--expire", "--to"]],
  ["0.5.0", "this version", ["--to"]],
  ["this version", "this version", ["--to"]],
])("after %s was killed inside a large file, %s continues with %j, and 0.5.0 restores it", async (first, second, actions) => {
  using dir = scratch();
  const [target, local] = [join(dir.path, "backup"), join(dir.path, "large")];
  const backup = [target, "--backup-key", join(dir.path, "key")];
  const namesLike = (pattern) => readdirSync(target, { recursive: true }).filter((name) => pattern.test(name));
  const [journal, pack] = [/^lists\/0{8}-\w+\/\d+$/, /^packs\/\w+$/];
  const content = randomBytes(150 * 2 ** 20);
  await Bun.write(local, content);
  await using store = await startCluster({ ...ONE, binary: binaryOf("0.5.0") });
  await store.ok(["backup", "--init", "--to", ...backup]);
  await store.ok(["put", local, "/photos/large"]);

  await using run = Bun.spawn([binaryOf(first), "backup", "--to", ...backup], { env: store.env, stdout: "ignore" });
  await until(() => namesLike(first === "0.5.0" ? pack : journal).length > 0);
  run.kill("SIGKILL");
  await run.exited;
  expect(namesLike(/^generations\/./)).toHaveLength(1);
  const left = namesLike(pack);
  for (const action of actions) {
    const { exit, stderr } = await runCommand(binaryOf(second), ["backup", action, ...backup], { env: store.env });
    expect(exit, stderr).toBe(0);
    if (action === "--expire") expect([namesLike(journal), namesLike(pack)]).toEqual([[], []]);
  }
  if (first === second) expect(namesLike(pack).some((name) => left.includes(name))).toBe(true);
  expect(namesLike(journal)).toEqual([]);
  await store.ok(["restore-backup", "--from", ...backup, "/photos", "--into", "/again"]);
  expect(content.equals((await store.run(["cat", "/again/large"])).stdout)).toBe(true);
});
