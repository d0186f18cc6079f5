/** A tree comes back as it was: empty directories, symbolic links, modes and times. On real processes. */
import { afterAll, afterEach, beforeAll, expect, test } from "bun:test";
import {
  chmodSync,
  existsSync,
  linkSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { scratch, startSmallCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

let cluster: LocalCluster;
beforeAll(async () => {
  cluster = await startSmallCluster();
});
afterEach(() => cluster.run(["rm", "-r", "/t"]));
afterAll(() => cluster?.stop());

/** Everything in a tree: type, mode, time, and content or target. */
function treeAt(root: string): readonly unknown[] {
  return readdirSync(root, { recursive: true, encoding: "utf8" })
    .concat("")
    .sort()
    .map((name) => {
      const file = join(root, name);
      const facts = lstatSync(file);
      const isLink = facts.isSymbolicLink();
      const what = isLink ? readlinkSync(file) : facts.isDirectory() ? "directory" : readFileSync(file, "utf8");
      return [name, isLink ? "link" : facts.mode.toString(8), Math.floor(facts.mtimeMs), what];
    });
}

test.if(LONG)("a tree comes back as it was, and is gone after it was deleted", async () => {
  using files = scratch();
  const tree = join(files.path, "tree");
  mkdirSync(join(tree, "empty/deep"), { recursive: true });
  mkdirSync(join(tree, "full"));
  writeFileSync(join(tree, "full/a.txt"), "a");
  symlinkSync("full/a.txt", join(tree, "link"));
  symlinkSync("/nowhere", join(tree, "dangling"));
  chmodSync(join(tree, "full/a.txt"), 0o1640);
  chmodSync(join(tree, "empty"), 0o2750);
  for (const name of ["full/a.txt", "full", "empty/deep", "empty", ""]) utimesSync(join(tree, name), 1e9, 1e9 + 0.25);

  await cluster.ok(["put", "-r", tree, "/t"]);
  const copy = join(files.path, "copy");
  await cluster.ok(["get", "-r", "/t", copy]);
  expect(treeAt(copy)).toEqual(treeAt(tree));
  expect((await cluster.rows<{ path: string; type: string }>(["ls", "/t"])).map(({ path, type }) => [path, type])).toEqual([
    ["/t/dangling", "link"],
    ["/t/empty", "dir"],
    ["/t/full", "dir"],
    ["/t/link", "link"],
  ]);

  await cluster.ok(["mkdir", "/t/new"]);
  expect((await cluster.run(["mkdir", "/t/new"])).exit).toBe(4);
  await cluster.ok(["rm", "-r", "/t"]);
  expect(await cluster.rows(["ls", "/"])).toEqual([]);
  expect((await cluster.run(["get", "-r", "/t", join(files.path, "none")])).exit).toBe(3);
  expect(existsSync(join(files.path, "none"))).toBe(false);
});

test("hard links become separate files, pipes and unfinished downloads are left out, and the last line names them", async () => {
  using files = scratch();
  writeFileSync(join(files.path, "a"), "a");
  linkSync(join(files.path, "a"), join(files.path, "b"));
  Bun.spawnSync(["mkfifo", join(files.path, "p")]);
  const part = `.qdfs-${crypto.randomUUID()}-1.part`;
  writeFileSync(join(files.path, part), "x");
  const said = ["1 hard link stored as a separate file: b", `1 unfinished download left out: ${part}`, "1 pipe left out: p"];
  const put = await cluster.ok(["put", "-r", files.path, "/t"]);
  const sync = await cluster.ok(["sync", "--delete", files.path, "qdfs:/t"]);
  for (const words of said) for (const { stderr } of [put, sync]) expect(stderr).toContain(words);
  expect((await cluster.rows<{ path: string }>(["ls", "/t"])).map(({ path }) => path)).toEqual(["/t/a", "/t/b"]);
});

test("a directory is copied and moved with everything below, but never into itself", async () => {
  using files = scratch();
  const tree = join(files.path, "tree");
  mkdirSync(join(tree, "empty"), { recursive: true });
  writeFileSync(join(tree, "a.txt"), "a");
  symlinkSync("a.txt", join(tree, "link"));
  await cluster.ok(["put", "-r", tree, "/t"]);

  expect((await cluster.run(["cp", "/t", "/copy"])).stderr).toContain("use -r");
  await cluster.ok(["cp", "-r", "/t", "/copy"]);
  await cluster.ok(["mv", "/copy", "/moved"]);
  expect((await cluster.run(["mv", "/moved", "/moved/below"])).exit).toBe(2);
  await cluster.ok(["mv", "-T", "/t", "/moved"]); // joins the two, and does not move /t into /moved
  expect((await cluster.rows<{ path: string }>(["ls", "/"])).map(({ path }) => path)).toEqual(["/moved"]);
  await cluster.ok(["get", "-r", "/moved", join(files.path, "back")]);
  expect(treeAt(join(files.path, "back"))).toEqual(treeAt(tree));
});
