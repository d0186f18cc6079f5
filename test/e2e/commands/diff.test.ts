/** `qdfs diff`: what differs between files, versions and directories, local or in a cluster. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { fails, putText, scratch, startSmallCluster } from "../../support/harness.ts";

let cluster: LocalCluster;
beforeAll(async () => {
  cluster = await startSmallCluster();
});
afterAll(() => cluster?.stop());

/** What a comparison prints that finds a difference. */
async function difference(...args: readonly string[]): Promise<string> {
  const { exit, stdout, stderr } = await cluster.run(["diff", ...args]);
  expect([exit, stderr]).toEqual([Exit.VIOLATION, ""]);
  return stdout.toString();
}

test("the lines are shown that differ between two versions of a text, or between a local file and its copy", async () => {
  using dir = scratch();
  const file = join(dir.path, "notes");
  writeFileSync(file, "one\ntwo\n\n");
  await putText(cluster, "/notes", "one\n2\n\n");
  await cluster.ok(["put", file, "/notes"]);
  const lines = ["--- /notes@1", "+++ /notes@2", "@@ -1,3 +1,3 @@", " one", "-2", "+two", " ", ""];
  expect(await difference("/notes@1", "/notes")).toBe(lines.join("\n"));
  expect(await difference("-u", file, "qdfs:/notes@1")).toContain("\n-two\n+2\n");
  for (const same of [
    ["/notes@2", "/notes"],
    [file, "qdfs:/notes"],
  ])
    expect((await cluster.ok(["diff", ...same])).stdout).toHaveLength(0);
});

test("of files that are not text, only the sizes are shown", async () => {
  for (const bytes of [[0, 1], [0xff]]) await cluster.ok(["put", "-", "/binary"], { stdin: Uint8Array.from(bytes) });
  expect(await difference("/binary@1", "/binary")).toBe("/binary@1 (2 B) and /binary@2 (1 B) differ\n");
});

test("of directories, it is shown what differs and what is missing on either side", async () => {
  using dir = scratch();
  const tree = join(dir.path, "tree");
  for (const name of ["d/deep", "empty", "mine/deep"]) mkdirSync(join(tree, name), { recursive: true });
  for (const name of ["a", "d/b", "d/deep/c", "mine/1", "mine/deep/2"]) writeFileSync(join(tree, name), name);
  await cluster.ok(["put", "-r", tree, "/tree"]);
  await cluster.ok(["diff", "-r", tree, "qdfs:/tree"]);
  await cluster.ok(["cp", "-r", "/tree", "/other"]);
  await cluster.ok(["diff", "/tree", "/other"]);

  await cluster.ok(["rm", "-r", "/tree/mine"]);
  await cluster.ok(["rm", "-r", "/tree/d/"]);
  // These directories have no marker: they exist because something is in them.
  for (const name of ["d/b", "d/deep/c", "theirs/x/1", "theirs/y"]) await putText(cluster, `/tree/${name}`, "new");
  expect((await difference(tree, "qdfs:/tree")).split("\n")).toEqual([
    `${tree}/d/b (3 B) and /tree/d/b (3 B) differ`,
    `${tree}/d/deep/c (8 B) and /tree/d/deep/c (3 B) differ`,
    `only in ${tree}: mine/`,
    "only in qdfs:/tree: theirs/",
    "",
  ]);
  const { stdout } = await cluster.run(["diff", "--json", "/tree", "/other"]);
  const rows = stdout
    .toString()
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  expect(rows).toContainEqual({ path: "mine/", difference: "only-b" });
});

test("of a symbolic link, the file that it leads to is compared, here as there", async () => {
  using dir = scratch();
  const tree = join(dir.path, "links");
  mkdirSync(tree);
  writeFileSync(join(tree, "text"), "text");
  symlinkSync("text", join(tree, "link"));
  await cluster.ok(["put", "-r", tree, "/links"]);
  await cluster.ok(["diff", join(tree, "link"), "qdfs:/links/link"]);
});

test("a comparison that makes no sense fails, and says why", async () => {
  using dir = scratch();
  await putText(cluster, "/dir/file", "x");
  await fails(cluster, Exit.USAGE, ["diff", "a", "b"]);
  await fails(cluster, Exit.USAGE, ["diff", "/dir", "/dir/file"]);
  await fails(cluster, Exit.LOCAL, ["diff", "missing", "/dir/file"]);
  expect((await fails(cluster, Exit.NOT_FOUND, ["diff", dir.path, "/dir"])).stderr).toContain("as qdfs:/PATH");
});
