/** `sync`, `get` and `backup` on a disk that ignores case. rclone makes one, with FUSE. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import { endWithThisProcess } from "../../../src/tools/children.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { installClients } from "../../frontends/s3/clients/install.ts";
import { fails, putText, scratch, startCluster, until } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

const runs = LONG && existsSync("/dev/fuse");
if (LONG && !runs) console.warn("SKIPPED: a disk that ignores case needs /dev/fuse");

/** A backup refuses a target inside the cluster's directory. */
const outside = scratch();
let cluster: LocalCluster;
let disk: string;
let mount: Bun.Subprocess | undefined;

beforeAll(async () => {
  if (!runs) return;
  if (!Bun.which("rclone") || !Bun.which("fusermount3")) await installClients();
  cluster = await startCluster({ nodes: 1, quorum: "n=1,w=1,r=1" });
  disk = join(outside.path, "disk");
  const below = join(outside.path, "below");
  for (const directory of [disk, below]) mkdirSync(directory);
  const flags = ["--vfs-case-insensitive", "--attr-timeout=0s", "--config="];
  mount = Bun.spawn(["rclone", "mount", ...flags, below, disk], { env: process.env, stderr: "ignore" });
  endWithThisProcess(mount);
  await until(() => statSync(disk).dev !== statSync(below).dev, "rclone has mounted the disk");
});

afterAll(async () => {
  mount?.kill();
  await mount?.exited;
  await cluster?.stop();
  outside[Symbol.dispose]();
});

const namesIn = (name: string) => readdirSync(join(disk, name), { recursive: true }).sort();
const listed = async (directory: string) => (await cluster.ok(["ls", "-r", directory])).stdout.toString().trim().split("\n");

test.if(runs)("a backup works in an rclone mount, which takes only sequential writes", async () => {
  await putText(cluster, "/saved/large", "x".repeat(3_000_000));
  const target = join(disk, "backup");
  for (const flags of [["--init", "--plain"], []]) await cluster.ok(["backup", "--to", target, ...flags]);
  expect(await cluster.rows(["backup", "--verify", target])).toMatchObject([{ generations: 2, damaged: [] }]);
});

test.if(runs)("a name that has changed only in case is renamed on the disk, and nothing else is deleted for it", async () => {
  for (const name of ["notes", "photos/a", "gone"]) await putText(cluster, `/down/${name}`, name);
  const sync = (...flags: string[]) => ["sync", "--delete", ...flags, "qdfs:/down", join(disk, "down")];
  await cluster.ok(sync());
  await cluster.ok(["mv", "/down/notes", "/down/Notes"]);
  await cluster.ok(["mv", "/down/photos", "/down/Photos"]);
  await cluster.ok(["rm", "/down/gone"]);
  const deleted = (await cluster.rows<{ action: string; path: string }>(sync("-n"))).filter(({ action }) => action === "delete");
  expect(deleted.map(({ path }) => path)).toEqual([join(disk, "down/gone")]);
  await fails(cluster, Exit.LOCAL, sync("--exclude", "notes"));
  expect(namesIn("down")).toContain("notes");
  await cluster.ok(sync());
  expect(namesIn("down")).toEqual(["Notes", "Photos", "Photos/a"]);
});

test.if(runs)("a name that has changed only in case on the disk changes in the cluster, too", async () => {
  const at = (name: string) => join(disk, "up", name);
  mkdirSync(at(""));
  writeFileSync(at("notes"), "text");
  await cluster.ok(["sync", at(""), "qdfs:/up"]);
  renameSync(at("notes"), at("detour"));
  renameSync(at("detour"), at("Notes"));
  await cluster.ok(["sync", "--delete", at(""), "qdfs:/up"]);
  expect(await listed("/up")).toEqual(["/up/Notes"]);
});

test.if(runs)("of names that differ only in case, the first is written, and the command fails", async () => {
  for (const name of ["DIR/a", "README", "dir/b", "readme"]) await putText(cluster, `/two/${name}`, name);
  for (const args of [
    ["get", "-r", "/two"],
    ["sync", "--delete", "qdfs:/two"],
  ]) {
    expect((await fails(cluster, Exit.LOCAL, [...args, join(disk, "two")])).stderr).toContain("cannot tell its name from README");
    expect([namesIn("two"), readFileSync(join(disk, "two/README"), "utf8")]).toEqual([["DIR", "DIR/a", "README"], "README"]);
  }
  await fails(cluster, Exit.LOCAL, ["get", "/two/README", "/two/readme", join(disk, "files/")]);
  await fails(cluster, Exit.LOCAL, ["get", "-r", "/two/DIR", "/two/dir", join(disk, "trees/")]);
  expect([namesIn("files").length, namesIn("trees")]).toEqual([1, ["DIR", "DIR/a"]]);
});
