/** What a copy between trees finds, compares and writes. Its deletions are in deletions.test.ts. */
import { afterAll, afterEach, beforeAll, expect, mock, spyOn, test } from "bun:test";
import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import * as stderr from "../../../src/cli/output/stderr.ts";
import { copyTree } from "../../../src/cli/transfers/tree-report.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import * as leftOut from "../../../src/frontends/buckets/left-out.ts";
import { Aliases } from "../../../src/host/local/aliases.ts";
import { ClusterSide } from "../../../src/host/sync/cluster-side.ts";
import { refuseCollision } from "../../../src/host/sync/collisions.ts";
import { actionFor, comparisons } from "../../../src/host/sync/compare.ts";
import { isDirectory, looksLikeDirectory, refuseMissing } from "../../../src/host/sync/existence.ts";
import { ignoredBy } from "../../../src/host/sync/ignored.ts";
import { LocalSide } from "../../../src/host/sync/local-side.ts";
import { NO_PROPERTIES, updateFor } from "../../../src/host/sync/properties.ts";
import type { TreeSide } from "../../../src/host/sync/side.ts";
import { ServedS3 } from "../../frontends/s3/served.ts";
import { codeFrom } from "../../support/refusal.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const OUTPUT = { options: { quiet: true }, row() {}, notice() {}, warning() {} };
const newDir = temporaryDirs();
let s3: ServedS3;
let trees = 0;
beforeAll(async () => {
  s3 = await ServedS3.start();
});
afterEach(() => mock.restore());
afterAll(() => s3?.[Symbol.asyncDispose]());

/** A local directory in which each file contains its name. A name that ends with "/" is a directory. */
function local(names: readonly string[] = [], options = {}): LocalSide {
  const root = newDir();
  for (const name of names) {
    mkdirSync(name.endsWith("/") ? join(root, name) : dirname(join(root, name)), { recursive: true });
    if (!name.endsWith("/")) writeFileSync(join(root, name), name);
  }
  return new LocalSide(root, options);
}

/** A directory in the cluster in which each file contains its name. */
async function stored(names: readonly string[] = [], options = {}): Promise<ClusterSide> {
  const root = `/tree-${++trees}`;
  await Promise.all(names.map((name) => s3.client.put(`${root}/${name}`, Buffer.from(name))));
  return new ClusterSide(s3.client, root, options);
}

async function filesIn(side: TreeSide): Promise<readonly string[]> {
  const items = await Array.fromAsync(side.items(() => expect.unreachable()));
  return items.filter(({ kind }) => kind !== "directory").map(({ name }) => name);
}

async function copy(source: TreeSide, target: TreeSide, options = {}) {
  spyOn(stderr, "printAside").mockImplementation(() => {});
  return (await copyTree({ source, target }, OUTPUT, options)).totals;
}

const file = (name: string) => ({ name, kind: "file" });
const failWith = (code) => () => {
  throw new QdfsError(code, "injected");
};

test("a directory that did not exist at a time is not taken for an empty one", async () => {
  await s3.client.makeDirectory("/empty");
  const { writtenAtMs } = await s3.client.head("/empty/");
  const filesAt = (root: string, atMs: number) => filesIn(new ClusterSide(s3.client, root, { moment: { atMs } }));
  expect(await codeFrom(filesAt("/missing", writtenAtMs))).toBe("NOT_FOUND");
  expect(await codeFrom(filesAt("/empty", writtenAtMs - 1))).toBe("NOT_FOUND");
  expect(await filesAt("/empty", writtenAtMs)).toEqual([]);
});

test("an unchanged file that follows a new one is not copied again", async () => {
  for (const target of [await stored(["b"]), local(["b"])])
    expect(await copy(local(["a", "b"]), target)).toMatchObject({ files: 1, skipped: 1, failed: 0 });
});

test("a file is found after a later name, and also if no SuperNode lists it", async () => {
  const side = await stored(["a", "b"]);
  for (const name of ["b", "a"]) expect(await side.find(file(name))).toMatchObject({ name });
  const list = spyOn(s3.client, "list").mockImplementation(failWith("NOT_ALLOWED"));
  expect(await codeFrom(side.find(file("a")))).toBe("NOT_ALLOWED");
  list.mockImplementation(failWith("CLUSTER_UNREACHABLE"));
  expect(await side.find(file("a"))).toMatchObject({ name: "a" });
});

test("an unreadable record of left-out objects does not stop a copy, but a bug does", async () => {
  const side = await stored();
  const search = spyOn(leftOut, "findLeftOut").mockImplementation(failWith("NOT_ALLOWED"));
  expect(await codeFrom(side.reportLeftOut(() => {}))).toBeUndefined();
  search.mockImplementation(() => Promise.reject(new Error("a bug")));
  expect(await codeFrom(side.reportLeftOut(() => {}))).toBe("Error: a bug");
});

test("a target that is a file is refused before anything is written", async () => {
  const parent = await stored(["file"]);
  const target = new ClusterSide(s3.client, parent.locationOf("file"), { refusesCollisions: true });
  expect(await codeFrom(copy(local(["a"]), target))).toBe("ALREADY_EXISTS");
  expect(await filesIn(parent)).toEqual(["file"]);
  const localFile = new LocalSide(local(["file"]).locationOf("file"));
  expect(await codeFrom(copy(parent, localFile, { dryRun: true }))).toBe("LOCAL_FILE");
});

test.each([
  [true, ["a", "b/c", "d"]],
  [false, ["a", "a/b", "b", "b/c", "d"]],
])("a file and a directory get the same name only on request (refused: %p)", async (refusesCollisions, names) => {
  const target = await stored(["a", "b/c"], { refusesCollisions });
  await copy(local(["a/b", "b", "d"]), target);
  expect(await filesIn(target)).toEqual(names);
});

test("a single file is not put in the place of a directory or below a file", async () => {
  const side = await stored(["d/a"]);
  const refusalFor = (name: string) => codeFrom(refuseCollision(s3.client, OUTPUT, side.locationOf(name)));
  for (const name of ["d", "d/a/b"]) expect(await refusalFor(name)).toBe("ALREADY_EXISTS");
  for (const name of ["d/a", "d/b"]) expect(await refusalFor(name)).toBeUndefined();
});

test("a missing directory is told from an existing one, and only an outage makes a directory count as a file", async () => {
  const root = (await stored(["a"])).locationOf("");
  expect(await codeFrom(refuseMissing(s3.client, root))).toBeUndefined();
  expect(await codeFrom(refuseMissing(s3.client, "/missing"))).toBe("NOT_FOUND");
  const [down, damaged] = [
    { list: failWith("CLUSTER_UNREACHABLE"), get: failWith("QUORUM_UNAVAILABLE") },
    { list: failWith("CORRUPT") },
  ];
  expect(await isDirectory(down, "/")).toBe(true);
  expect(await looksLikeDirectory(down, OUTPUT, root)).toBe(false);
  expect(await codeFrom(looksLikeDirectory(damaged, OUTPUT, root))).toBe("CORRUPT");
});

test.each([
  ["another directory of a cluster", stored, {}, 0, ["a", "a.file", "a/b", "c//d"]],
  ["a local directory", local, {}, 2, ["a.file", "a/b"]],
  ["a local directory with renaming", local, { renames: true }, 1, ["a.file", "a.file.file", "a/b"]],
])("names that no disk can hold are copied to %s as far as possible", async (_, newTarget, options, failed, names) => {
  const target = await newTarget();
  expect(await copy(await stored(["a", "a.file", "a/b", "c//d"]), target, options)).toMatchObject({ failed });
  expect(await filesIn(target)).toEqual(names);
});

test("a file replaces a directory with --delete, and a dry run also works without a target", async () => {
  const [source, target] = [await stored(["a"]), local(["a/b"])];
  for (const dryRun of [true, false])
    expect(await copy(source, target, { delete: true, dryRun })).toMatchObject({ files: 1, deleted: 1, failed: 0 });
  expect(await filesIn(target)).toEqual(["a"]);
  expect(await codeFrom(copy(source, await stored(), { delete: true, dryRun: true }))).toBeUndefined();
});

test("of the files that are named one by one, none replaces another, and directories need -r", async () => {
  const [tree, target] = [local(["one/a", "two/a", "d/b"]), await stored()];
  const named = { locations: ["one/a", "two/a", "d"].map((name) => tree.locationOf(name)), recursive: false };
  expect(await copy(local([], { named }), target)).toMatchObject({ files: 1, failed: 2 });
  expect(await filesIn(target)).toEqual(["a"]);
  const parent = { locations: [`${tree.locationOf("d")}/..`], recursive: true };
  expect(await copy(local([], { named: parent }), target)).toMatchObject({ files: 0, failed: 1 });
});

/** Claims a name that ends with "Photo", on a disk that opens the file "photo" for it. Resolves with the code of a failure. */
function claimAlias(side: LocalSide, name: string): Promise<string | undefined> {
  spyOn(Aliases.prototype, "listedAs").mockImplementation((asked) => (asked === name ? "photo" : undefined));
  return codeFrom(side.claim(name, { written: async () => {}, dryRun: false }));
}

test.each([
  ["other", undefined, "Photo"],
  ["photo", "LOCAL_FILE", "photo"],
])("on a disk that ignores case, an alias is renamed unless it is excluded (--exclude %s)", async (pattern, code, name) => {
  const side = local(["photo"], { ignored: ignoredBy([pattern], []) });
  expect(await claimAlias(side, "Photo")).toBe(code);
  expect(readdirSync(side.locationOf(""))).toEqual([name]);
});

test("a file behind a symbolic link is neither found nor renamed", async () => {
  const [side, outside] = [local(), local(["photo"])];
  symlinkSync(outside.locationOf(""), side.locationOf("link"));
  expect(await side.find(file("link/photo"))).toBeUndefined();
  expect(await claimAlias(side, "link/Photo")).toBeUndefined();
  expect(await filesIn(outside)).toEqual(["photo"]);
});

test.each([
  ["file", {}, "content", "skip"],
  ["link", { mode: 0o600 }, "content and mode", "skip"],
  ["file", { mode: 0o600, modifiedAtMs: 2 }, "content", "skip"],
  ["file", { mode: 0o600 }, "content and mode", "touch"],
  ["file", { modifiedAtMs: 2 }, "content and time", "touch"],
  ["file", { checksum: "other" }, "content and time", "copy"],
  ["file", { checksum: "other" }, "content", "copy"],
  ["file", { kind: "link" }, "content and time", "copy"],
])("the action for a %s whose copy has %j, compared by %s, is to %s", async (kind, differences, same, action) => {
  const item = { kind, sizeBytes: 1, modifiedAtMs: 1, mode: 0o644, checksum: "same" };
  expect(await actionFor({ source: local(), target: await stored() }, item, { ...item, ...differences }, same)).toBe(action);
});

test.each([
  [{}, "none"],
  [NO_PROPERTIES, "none"],
  [{ headers: { "cache-control": "no-store" } }, "in place"],
  [{ metadata: { a: "other" } }, "new version"],
])("the update of a copy whose source has got the properties %j is: %s", (changes, update) => {
  const properties = { contentType: "text/plain", metadata: { a: "b" }, headers: {} };
  expect(updateFor({ ...properties, ...changes }, properties)).toBe(update);
});

test("a comparison names each difference once, including an empty directory", async () => {
  const [a, b] = [local(["changed", "d/same", "empty/", "only/a", "only/b"]), await stored(["changed", "d/same", "z"])];
  writeFileSync(a.locationOf("changed"), "CHANGED");
  const found = await Array.fromAsync(comparisons(a, b, () => expect.unreachable()));
  expect(found.filter(({ isSame }) => !isSame).map(({ name }) => name)).toEqual(["changed", "empty/", "only/", "z"]);
  expect(found.filter(({ isSame }) => isSame).map(({ name }) => name)).toEqual(["d/same"]);
});

test("changed metadata reaches a copy that already has the content", async () => {
  const [source, target] = [await stored(), await stored(["a"])];
  await s3.client.put(source.locationOf("a"), Buffer.from("a"), { metadata: { state: "new" } });
  expect(await copy(source, target)).toMatchObject({ files: 0, failed: 0 });
  expect((await s3.client.head(target.locationOf("a"))).metadata).toEqual({ state: "new" });
});

test("a file that is deleted after it was listed does not count as copied", async () => {
  const source = local(["a"]);
  const read = source.read.bind(source);
  source.read = async (item, work) => (item.name === "a" ? failWith("NOT_FOUND")() : read(item, work));
  expect(await copy(source, local())).toMatchObject({ files: 0, failed: 0 });
});
