/** Old versions: `--at`, whole directories that are restored, and single versions that are deleted. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { scratch, startSmallCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { patientClient } from "../../support/patient-client.ts";

let cluster: LocalCluster;
beforeAll(async () => {
  cluster = await startSmallCluster();
});
afterAll(() => cluster?.stop());

const put = (path: string, text: string) => cluster.ok(["put", "-", path], { stdin: Buffer.from(text) });

test("a directory can be listed, read and restored as it was at a time", async () => {
  using files = scratch();
  const tree = join(files.path, "tree");
  mkdirSync(join(tree, "d"), { recursive: true });
  for (const name of ["same", "changed", "deleted", "d/deep"]) writeFileSync(join(tree, name), `${name} 1`);
  const paths = async (...args: string[]) => (await cluster.rows<{ path: string }>(args)).map(({ path }) => path);
  await put("/t/older", "gone before");
  await cluster.ok(["rm", "/t/older"]);
  await cluster.ok(["put", "-r", tree, "/t"]);
  await Bun.sleep(50);
  const then = new Date().toISOString();
  await Bun.sleep(50);
  await put("/t/changed", "changed 2");
  await put("/t/new", "new");
  await cluster.ok(["rm", "/t/deleted"]);
  await cluster.ok(["rm", "-r", "/t/d"]);

  expect(await paths("ls", "--at", then, "/t")).toEqual(["/t/changed", "/t/d", "/t/deleted", "/t/same"]);
  expect(await paths("ls", "--at", then, "--after", "/t/changed", "--limit", "2", "/t")).toEqual(["/t/d", "/t/deleted"]);
  expect((await cluster.ok(["get", "--at", then, "/t/changed", "-"])).stdout.toString()).toBe("changed 1");
  expect((await cluster.run(["get", "--at", then, "/t/new", "-"])).exit).toBe(3);
  expect((await cluster.run(["ls", "--at", then, "/nowhere"])).exit).toBe(3);
  const back = join(files.path, "back");
  await cluster.ok(["get", "-r", "--at", then, "/t", back]);
  expect(readdirSync(back, { recursive: true, encoding: "utf8" }).sort()).toEqual(["changed", "d", "d/deep", "deleted", "same"]);
  expect(readFileSync(join(back, "changed"), "utf8")).toBe("changed 1");

  expect((await paths("restore", "-r", "--at", then, "/t")).sort()).toEqual(["/t/changed", "/t/d/", "/t/d/deep", "/t/deleted"]);
  expect(await paths("ls", "/t")).toEqual(["/t/changed", "/t/d", "/t/deleted", "/t/new", "/t/same"]);
  expect(await paths("restore", "-r", "--at", then, "--delete", "/t")).toEqual(["/t/new"]);

  await cluster.ok(["rm", "-r", "/t"]);
  await cluster.ok(["restore", "-r", "/t"]);
  expect(await paths("ls", "-r", "/t")).toContain("/t/d/deep");
});

test("the pages of a past listing have every directory, also beside a file of the same or a longer name", async () => {
  const client = await patientClient({ addresses: [cluster.address] });
  for (const name of ["d", "d.txt", "d/x", "e.txt", "e/x"]) await client.put(`/paged/${name}`, Buffer.from(name));
  await client.close();
  await Bun.sleep(50);
  const list = ["ls", "--at", new Date().toISOString(), "--limit", "1", "/paged", "--after"];
  const pages: string[][] = [];
  for (const after of ["a", "d", "d.txt", "e"])
    pages.push((await cluster.rows<{ path: string }>([...list, `/paged/${after}`])).map(({ path }) => path));
  expect(pages).toEqual([["/paged/d", "/paged/d"], ["/paged/d.txt"], ["/paged/e"], ["/paged/e.txt"]]);
});

test("a download of the past that lacks a purged file fetches the others, and fails", async () => {
  using files = scratch();
  for (const name of ["a", "b"]) await put(`/project/${name}`, "first");
  await Bun.sleep(50);
  const download = ["get", "-r", "--at", new Date().toISOString(), "/project"];
  await Bun.sleep(50);
  await cluster.ok(["rm", "/project/b"]);
  expect((await cluster.ok([...download, "-q", join(files.path, "whole")])).stderr).toBe("");
  await cluster.ok(["purge", "/project/b"]);
  const lacking = await cluster.run([...download, join(files.path, "lacking")]);
  expect(lacking).toMatchObject({ exit: 12, stderr: expect.stringContaining("its past is whole only since") });
  expect(readdirSync(join(files.path, "lacking"))).toEqual(["a"]);
});

test("a single version can be deleted for good", async () => {
  for (const text of ["first", "secret", "last"]) await put("/notes", text);
  const versions = async () => (await cluster.rows<{ version: number }>(["versions", "/notes"])).map(({ version }) => version);
  await cluster.ok(["rm", "--discard", "2", "/notes"]);
  expect(await versions()).toEqual([3, 1]);
  expect((await cluster.run(["rm", "--discard", "2", "/notes"])).exit).toBe(3);
  await cluster.ok(["rm", "--discard", "3", "/notes"]);
  expect((await cluster.ok(["cat", "/notes"])).stdout.toString()).toBe("first");
});

const pathsOf = async (...args: string[]) => (await cluster.rows<{ path: string }>(args)).map(({ path }) => path);
const textOf = async (...args: string[]) => (await cluster.ok(args)).stdout.toString();

test.if(LONG)("patterns, and whether a name is a file or a directory, refer to the time of --at", async () => {
  for (const name of ["a.txt", "dir/b", "file"]) await put(`/then/${name}`, name);
  const at = `--at=${new Date().toISOString()}`;
  await cluster.ok(["rm", "-r", "/then"]);
  for (const name of ["new.txt", "dir", "file/c", "later/d"]) await put(`/then/${name}`, "new");
  expect(await pathsOf("ls", at, "/then/*.txt")).toEqual(["/then/a.txt"]);
  expect(await pathsOf("ls", at, "/then/dir", "/then/file")).toEqual(["/then/dir/b", "/then/file"]);
  expect(await textOf("get", at, "/then/*.txt", "-")).toBe("a.txt");
  expect((await cluster.run(["ls", at, "/then/later"])).exit).toBe(3);
  expect((await cluster.run(["get", at, "/then/dir", "-"])).stderr).toContain("use -r");
  const both = await cluster.ok(["get", at, "/then/a.txt@3", "-"]);
  expect([both.stdout.toString(), both.stderr]).toEqual(["a.txt", expect.stringContaining("--at overrides @3")]);

  expect((await cluster.ok(["cp", "-r", at, "/then", "/copy"])).stderr).not.toContain("may be missing");
  await cluster.ok(["cp", at, "/then/file", "/copy/single"]);
  await cluster.ok(["cp", "-r", at, "/then/dir", "/copy/sub"]);
  expect(await pathsOf("ls", "-r", "/copy")).toEqual(["/copy/a.txt", "/copy/dir/b", "/copy/file", "/copy/single", "/copy/sub/b"]);
  expect(await textOf("cat", "/copy/single", "/copy/sub/b")).toBe("filedir/b");
  expect(await pathsOf("restore", at, "/then/*.txt")).toEqual(["/then/a.txt"]);
});

test.if(LONG)("the time that `versions` prints finds that version, and its loss is reported", async () => {
  for (const text of ["one", "two", "three"]) await put("/gap", text);
  const [, at = ""] = /@2 .*(\d{4}-\S+ \S+Z)/.exec(await textOf("versions", "/gap")) ?? [];
  expect(await textOf("get", "--at", at, "/gap", "-")).toBe("two");
  await cluster.ok(["rm", "--discard", "2", "/gap"]);
  expect(await cluster.run(["get", "--at", at, "/gap", "-"])).toMatchObject({
    exit: 12,
    stderr: expect.stringContaining("may have had another version"),
  });
});

test.if(LONG)("an undo changes nothing in a dry run, and deletes nothing after a failure", async () => {
  await put("/undo/a", "old");
  const undo = ["restore", "-r", "--at", new Date().toISOString(), "--delete", "/undo"];
  for (const name of ["a", "b"]) await put(`/undo/${name}`, "new");
  expect(await textOf(...undo, "--dry-run")).toBe("would restore /undo/a@1\nwould delete /undo/b\n");
  await cluster.ok(["rm", "--discard", "1", "/undo/a"]);
  expect(await cluster.run(undo)).toMatchObject({ exit: 3, stderr: expect.stringContaining("nothing is deleted") });
  expect(await textOf("cat", "/undo/a", "/undo/b")).toBe("newnew");
  expect((await cluster.run([...undo, "--force"])).exit).toBe(3);
  expect(await pathsOf("ls", "/undo")).toEqual(["/undo/a"]);
});

test.if(LONG)("an undo spares a renamed file whose old name was purged", async () => {
  await put("/renamed/a", "only copy");
  const undo = ["restore", "-r", "--at", new Date().toISOString(), "--delete", "/renamed"];
  await cluster.ok(["mv", "/renamed/a", "/renamed/b"]);
  await cluster.ok(["purge", "/renamed"]);
  expect((await cluster.run(undo)).stderr).toContain("not deleted, because it may have had another name then");
  expect(await pathsOf("ls", "/renamed")).toEqual(["/renamed/b"]);
});
