/** Old versions: `--at`, whole directories that are restored, and single versions that are deleted. */
import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { PATIENCE_MS, scratch, startSmallCluster } from "../harness.ts";

setDefaultTimeout(PATIENCE_MS);

let cluster: LocalCluster;
beforeAll(async () => {
  cluster = await startSmallCluster();
}, PATIENCE_MS);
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

test("a single version can be deleted for good", async () => {
  for (const text of ["first", "secret", "last"]) await put("/notes", text);
  const versions = async () => (await cluster.rows<{ version: number }>(["versions", "/notes"])).map(({ version }) => version);
  await cluster.ok(["rm", "--discard", "2", "/notes"]);
  expect(await versions()).toEqual([3, 1]);
  expect((await cluster.run(["rm", "--discard", "2", "/notes"])).exit).toBe(3);
  await cluster.ok(["rm", "--discard", "3", "/notes"]);
  expect((await cluster.ok(["cat", "/notes"])).stdout.toString()).toBe("first");
});
