/** S3 clients may store any name. Every command works with names that nobody can type, or that no local disk can hold. */
import { expect, test } from "bun:test";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import { fails, putText, scratch, startSmallCluster, textOf } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";

/** In the order of a listing. */
const LOCAL = ["/b/a/\ttab", "/b/a/ blank ", "/b/a/cafe\u0301", "/b/a/caf\u00e9"];
const ELSEWHERE = ["/b/../../../escaped", "/b/a/../up", "/b/a/./here", "/b/a//", "/b/a//x"];
const NAMES = [...LOCAL, ...ELSEWHERE].toSorted((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));

interface Row {
  readonly path: string;
}

test.if(LONG)("names that cannot be typed work like any others, and never lead out of a local directory", async () => {
  await using cluster = await startSmallCluster();
  using files = scratch();
  const listed = async (...args: string[]) => (await cluster.rows<Row>(args)).map(({ path }) => path);
  const text = async (...args: string[]) => (await cluster.ok(args)).stdout.toString();
  await Promise.all(NAMES.filter((one) => !one.endsWith("/")).map((name) => putText(cluster, `exact:${name}`, name)));
  await cluster.ok(["mkdir", "exact:/b/a//"]);

  expect(await listed("ls", "-r", "/b")).toEqual(NAMES);
  expect(await listed("find", "/b")).toEqual(NAMES);
  expect(await listed("ls", "/b/a")).toEqual(["/b/a/\ttab", "/b/a/ blank ", "/b/a/.", "/b/a/..", "/b/a//", ...LOCAL.slice(2)]);
  expect(await listed("ls", "exact:/b/a//")).toEqual(["/b/a//x"]);
  const shown = [
    "exact%:/b/a/%09tab",
    "/b/a/ blank ",
    "exact:/b/a/./",
    "exact:/b/a/../",
    "exact:/b/a//",
    "exact:/b/a/cafe\u0301",
  ];
  expect(await text("ls", "/b/a")).toBe(`${[...shown, "/b/a/caf\u00e9"].join("\n")}\n`);
  for (const line of ['├── ""  (1 file', '├── ".."  (1 file', '├── "\\ttab"  '])
    expect(await text("tree", "/b/a")).toContain(line);
  expect(await text("du", "/b")).toStartWith("/b  8 files");
  expect(await textOf(cluster, "exact:/b/a//x@1")).toBe("/b/a//x");
  for (const command of [["stat"], ["versions"], ["repair"], ["explain", "get"]]) await cluster.ok([...command, "exact:/b/a//x"]);
  for (const command of [["repair"], ["ls", "-r", "--at", "0s", "/b"], ["ls", "--at", "0s", "/b/a"]]) await cluster.ok(command);

  await cluster.ok(["cp", "-r", "/b", "/c"]);
  await cluster.ok(["diff", "/b", "/c"]);
  await cluster.ok(["mv", "exact:/c/a//", "/c/moved"]);
  expect(await listed("ls", "-r", "/c/moved")).toEqual(["/c/moved/x"]);
  await fails(cluster, Exit.NOT_FOUND, ["rm", "exact:/c/*"]);
  await cluster.ok(["rm", "-r", "/c"]);
  expect(await listed("trash", "/c")).toContain("/c/../../../escaped");
  await cluster.ok(["restore", "-r", "/c"]);
  expect(await listed("ls", "-r", "/c")).toContain("/c/../../../escaped");

  const top = join(files.path, "1/2/3/4");
  mkdirSync(join(files.path, "1/2/3"), { recursive: true });
  for (const command of [
    ["get", "-r", "/b"],
    ["sync", "--exclude", "none", "qdfs:/b"],
    ["get", "-r", "exact:/b/.."],
  ]) {
    const { stderr } = await fails(cluster, Exit.LOCAL, [...command, top]);
    for (const name of command.includes("/b") ? ELSEWHERE : ["/b/../../../escaped"]) expect(stderr).toContain(`${name}: `);
  }
  await fails(cluster, Exit.USAGE, ["get", "-r", "exact:/b/..", `${top}/`]);
  expect(readdirSync(files.path, { recursive: true }).length).toBe(5 + LOCAL.length);
  for (const name of LOCAL) expect(readFileSync(join(top, name.slice(2)), "utf8")).toBe(name);

  await cluster.ok(["put", "-r", top, "/d"]);
  expect(await listed("ls", "-r", "/d")).toEqual(["/d/a/", ...LOCAL.map((name) => name.replace("/b", "/d"))]);
  writeFileSync(join(top, "a/x"), "new");
  await fails(cluster, Exit.USAGE, ["sync", "--delete", top, "qdfs:/b"]);
  expect(await listed("ls", "-r", "/b")).toEqual([...NAMES, "/b/a/", "/b/a/x"].toSorted());
  await cluster.ok(["rm", "-r", "/b"]);
  await fails(cluster, Exit.NOT_FOUND, ["ls", "/b"]);
  expect(existsSync(join(files.path, "escaped"))).toBe(false);
});
