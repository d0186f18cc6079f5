/** Each guard of a deletion or overwrite in `qdfs sync`. The command runs in this process, where faults can be injected. */

import { afterAll, afterEach, beforeAll, describe, expect, mock, spyOn, test } from "bun:test";
import { lstatSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, utimesSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { Cli } from "clipanion";
import { SyncCommand } from "../../../src/cli/commands/files/sync.ts";
import * as stderr from "../../../src/cli/output/stderr.ts";
import { notArrived } from "../../../src/client/files/preconditions.ts";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { INLINE_BYTES_MAX, LIST_PAGE_MAX } from "../../../src/core/limits.ts";
import { ClusterSide } from "../../../src/host/sync/cluster-side.ts";
import { extras } from "../../../src/host/sync/extras.ts";
import { LocalSide } from "../../../src/host/sync/local-side.ts";
import { NameClaims } from "../../../src/host/sync/name-claims.ts";
import { itemAt } from "../../../src/host/sync/walk.ts";
import { ServedS3 } from "../../frontends/s3/served.ts";
import { useLightClusters } from "../../support/light-clusters.ts";
import { codeFrom } from "../../support/refusal.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

useLightClusters();

const newDir = temporaryDirs();
let s3: ServedS3;
let trees = 0;
beforeAll(async () => {
  s3 = await ServedS3.start();
});
afterEach(() => mock.restore());
afterAll(() => s3?.[Symbol.asyncDispose]());

/** A local directory with these files. A name that ends with "/" is a directory. */
async function local(...names: string[]) {
  const root = newDir();
  for (const name of names) {
    mkdirSync(name.endsWith("/") ? join(root, name) : dirname(join(root, name)), { recursive: true });
    if (!name.endsWith("/")) writeFileSync(join(root, name), name);
  }
  return { root, typed: root, names: async () => readdirSync(root, { recursive: true }).sort() };
}

/** As `local`, in the cluster. Only the directories that are named get a marker. */
async function stored(...names: string[]) {
  const root = `/tree-${++trees}`;
  for (const name of names) {
    if (name.endsWith("/")) await s3.client.makeDirectory(`${root}/${name}`.replace(/\/+$/, ""));
    else await s3.client.put(`${root}/${name}`, Buffer.from(name));
  }
  const below = async () => (await s3.client.names(`${root}/`, {})).entries.map(({ name }) => name.slice(root.length + 1));
  return {
    root,
    typed: `qdfs:${root}`,
    names: async () => (await below()).flatMap((name) => name.replace(/\/$/, "") || []).sort(),
  };
}

/** Resolves with the code of the command's error, if it fails, and with what it has printed. */
async function sync(source, target, ...flags: string[]) {
  const command = Cli.from([SyncCommand]).process(["sync", ...flags, source.typed, target.typed]);
  command.withClients = (_source, _target, work) => work(s3.client, s3.client);
  const lines = [];
  const say = (text: string) => void lines.push(text);
  spyOn(stderr, "printAside").mockImplementation(say);
  const running = command.run({ options: { quiet: true }, row: (_, text) => say(text), notice: say, warning: say });
  await running.catch((error) => say(error.message));
  return { code: await codeFrom(running), said: lines.join("\n") };
}

/** Makes one listing of a directory in the cluster incomplete. The first has the number 1. */
function spoilListing(root: string, number: number): void {
  const list = s3.client.list.bind(s3.client);
  let count = 0;
  spyOn(s3.client, "list").mockImplementation((path, options) => {
    const listing = list(path, options);
    if (path === root && ++count === number) listing.incomplete = "a DataNode is down";
    return listing;
  });
}

describe.each([
  ["into the cluster", local, stored, ClusterSide],
  ["out of the cluster", stored, local, LocalSide],
])("a sync %s", (_, sourceWith, targetWith, TargetSide) => {
  test("deletes only with --delete, not in a dry run, and only what the source lacks", async () => {
    const [source, target] = [await sourceWith("a"), await targetWith("a", "old/", "old/b")];
    for (const flags of [[], ["--delete", "--dry-run"]])
      expect([(await sync(source, target, ...flags)).code, await target.names()]).toEqual([undefined, ["a", "old", "old/b"]]);
    expect([(await sync(source, target, "--delete")).code, await target.names()]).toEqual([undefined, ["a"]]);
  });

  test("writes nothing in a dry run", async () => {
    const [source, target] = [await sourceWith("a", "new"), await targetWith("a")];
    expect([(await sync(source, target, "--dry-run")).code, await target.names()]).toEqual([undefined, ["a"]]);
  });

  test("deletes nothing if a file could not be copied", async () => {
    const [source, target] = [await sourceWith("a"), await targetWith("old")];
    const write = TargetSide.prototype.write;
    spyOn(TargetSide.prototype, "write").mockImplementation(function (item, read) {
      return item.name === "a" ? Promise.reject(new QdfsError("CORRUPT", "it is damaged")) : write.call(this, item, read);
    });
    expect([(await sync(source, target, "--delete")).code, await target.names()]).toEqual(["CORRUPT", ["old"]]);
  });

  test("deletes nothing if the source has only directories", async () => {
    const [source, target] = [await sourceWith("lost+found/"), await targetWith("old")];
    expect((await sync(source, target, "--delete")).said).toContain("nothing was deleted, because no file was found");
    expect(await target.names()).toContain("old");
  });

  test("deletes nothing if the source is missing or a file", async () => {
    const [{ typed }, target] = [await sourceWith("a"), await targetWith("old")];
    expect((await sync({ typed: `${typed}/none` }, target, "--delete")).code).toBeOneOf(["LOCAL_FILE", "NOT_FOUND"]);
    expect((await sync({ typed: `${typed}/a` }, target, "--delete")).said).toContain("is a file, and not a directory");
    expect(await target.names()).toEqual(["old"]);
  });

  test("deletes neither an excluded file nor its directory", async () => {
    const [source, target] = [await sourceWith("a"), await targetWith("old/", "old/kept", "old/other")];
    expect((await sync(source, target, "--delete", "--exclude", "kept", "--dry-run")).said).not.toContain("rmdir");
    await sync(source, target, "--delete", "--exclude", "kept");
    expect(await target.names()).toEqual(["a", "old", "old/kept"]);
  });

  test("changes nothing if a pattern would not protect its file from --delete", async () => {
    const [source, target] = [await sourceWith("a"), await targetWith("kept")];
    expect([(await sync(source, target, "--delete", "--exclude", "./kept")).code, await target.names()]).toEqual([
      "BAD_USAGE",
      ["kept"],
    ]);
  });
});

test("a sync does not delete its own source", async () => {
  const target = await stored("inner/a");
  const { code } = await sync({ typed: `${target.typed}/inner` }, target, "--delete");
  expect([code, await target.names()]).toEqual(["BAD_USAGE", ["inner/a"]]);
});

test("the root of the target stays, although the source has no marker of its own", async () => {
  const [source, target] = [await stored("a"), await stored("/", "old")];
  expect([(await sync(source, target, "--delete")).code, await target.names()]).toEqual([undefined, ["a"]]);
  expect(await s3.client.head(`${target.root}/`)).toBeDefined();
});

test.each([
  ["for the copy", 1, stored, "LISTING_INCOMPLETE"],
  ["that is read last before local files are deleted", 3, local, "LISTING_INCOMPLETE"],
])("nothing is deleted if the source's listing %s is incomplete", async (_, number, targetWith, code) => {
  const [source, target] = [await stored("a"), await targetWith("old")];
  spoilListing(source.root, number);
  expect([(await sync(source, target, "--delete")).code, await target.names()]).toEqual([code, ["a", "old"]]);
});

test("a file that an incomplete listing lacks is looked up at its replicas, and so is not deleted", async () => {
  const [source, target] = [await stored("a"), await stored("a", "old")];
  const list = s3.client.list.bind(s3.client);
  spyOn(s3.client, "list").mockImplementation((path, options) => {
    if (path !== source.root || options.limit !== LIST_PAGE_MAX) return list(path, options);
    return Object.assign(list("/nothing", options), { incomplete: "a DataNode is down" });
  });
  expect([(await sync(source, target, "--delete")).code, await target.names()]).toEqual([undefined, ["a"]]);
});

test("nothing is deleted if a move from MinIO has left an object of the source out", async () => {
  const [source, target] = [await stored("a"), await local("left-out")];
  const path = `${source.root}/left-out`;
  spyOn(ClusterSide.prototype, "reportLeftOut").mockImplementation(async (failed) => failed(path, notArrived(path)));
  expect([(await sync(source, target, "--delete")).code, await target.names()]).toEqual(["WRONG_STATE", ["a", "left-out"]]);
});

test("nothing is deleted if a directory of the source cannot be read", async () => {
  const [source, target] = [await local("a", "b/c"), await stored("b/c")];
  const find = ClusterSide.prototype.find;
  // The directory b has been listed by then, but not entered.
  spyOn(ClusterSide.prototype, "find").mockImplementation(function (item) {
    if (item.name === "a") rmSync(join(source.root, "b"), { recursive: true });
    return find.call(this, item);
  });
  expect([(await sync(source, target, "--delete")).code, await target.names()]).toEqual(["LOCAL_FILE", ["a", "b/c"]]);
});

test.each([
  ["no local file can have", "../outside", "BAD_PATH"],
  ["the local disk fails to look up", "long".repeat(70), "LOCAL_FILE"],
])("a file in the cluster stays if it has a name that %s", async (_, name, code) => {
  const [source, target] = [await local("a"), await stored(name)];
  expect([(await sync(source, target, "--delete")).code, await target.names()]).toEqual([code, [name, "a"].sort()]);
});

test("a file in the cluster stays if it is replaced just before its deletion", async () => {
  const [source, target] = [await local("a"), await stored("old")];
  const remove = s3.client.remove.bind(s3.client);
  spyOn(s3.client, "remove").mockImplementation(async (path, options) => {
    await s3.client.put(path, Buffer.from("new"));
    return await remove(path, options);
  });
  expect([(await sync(source, target, "--delete")).code, await target.names()]).toEqual(["VERSION_DIFFERS", ["a", "old"]]);
});

test.each([
  ["size", "longer", 1],
  ["time", "b", 2],
])("a local file stays if only its %s has changed since it was listed", async (_, content, seconds) => {
  const { root, names } = await local("a");
  const file = join(root, "a");
  utimesSync(file, 1, 1);
  const listed = itemAt(file, "a", false);
  writeFileSync(file, content);
  utimesSync(file, seconds, seconds);
  expect([await codeFrom(new LocalSide(root).remove(listed)), await names()]).toEqual(["LOCAL_FILE", ["a"]]);
});

test("a local directory stays if it has got a file since it was listed", async () => {
  const { root, names } = await local("d/");
  const listed = itemAt(join(root, "d"), "d", false);
  writeFileSync(join(root, "d/new"), "new");
  expect([await new LocalSide(root).remove(listed), await names()]).toEqual([false, ["d", "d/new"]]);
});

test("a local item stays if the source has it under an alias, or as a directory without a marker", async () => {
  const [source, target] = [await stored("Photo", "d/a"), await local("photo", "d/", "old")];
  const sides = { source: new ClusterSide(s3.client, source.root), target: new LocalSide(target.root) };
  sides.target.isAlias = (name) => name === "Photo"; // as on a disk that ignores case
  const found = await Array.fromAsync(extras(sides, false, () => expect.unreachable()));
  expect(found.map(({ name }) => name)).toEqual(["old"]);
});

test("on a disk that ignores case, a file does not overwrite an earlier one, and a dry run renames nothing", async () => {
  const rename = mock();
  let listed = "PHOTO";
  const aliases = { listedAs: (name: string) => (name === listed ? undefined : listed) };
  const claims = new NameClaims({ aliases, locationOf: (name) => name, rename });
  await claims.claim("Photo", { written: async () => {}, dryRun: true });
  // The first file is on the disk only after its write has ended.
  listed = "photo";
  const written = async () => {
    listed = "Photo";
  };
  expect([await codeFrom(claims.claim("photo", { written, dryRun: false })), rename.mock.calls]).toEqual(["LOCAL_FILE", []]);
});

test("symbolic links in a local target are deleted or replaced, and what they lead to stays as it is", async () => {
  const [source, target, outside] = [await stored(), await local(), await local("kept")];
  await s3.client.put(`${source.root}/large`, Buffer.alloc(INLINE_BYTES_MAX + 1));
  symlinkSync(outside.root, join(target.root, "linked"));
  symlinkSync(join(outside.root, "kept"), join(target.root, "large"));
  expect([(await sync(source, target, "--delete")).code, await target.names()]).toEqual([undefined, ["large"]]);
  expect([await outside.names(), readFileSync(join(outside.root, "kept")).length]).toEqual([["kept"], "kept".length]);
});

test("a pipe in a local target is neither deleted nor replaced", async () => {
  const [source, target] = [await stored("a"), await local()];
  const pipe = join(target.root, "pipe");
  expect(Bun.spawnSync(["mkfifo", pipe]).exitCode).toBe(0);
  expect([(await sync(source, target, "--delete")).code, await target.names()]).toEqual([undefined, ["a", "pipe"]]);
  await s3.client.put(`${source.root}/pipe`, Buffer.from("a file"));
  expect([(await sync(source, target)).code, lstatSync(pipe).isFIFO()]).toEqual(["LOCAL_FILE", true]);
});

test("a sync that ends at a name which is too long for the source says what it has deleted", async () => {
  const long = "n".repeat(256);
  const [source, target] = [await local("a"), await stored("a", "b", "c", long)];
  expect((await sync(source, target, "--delete", "--dry-run")).said).not.toContain("already deleted");
  expect(await sync(source, target, "--delete")).toEqual({
    code: "LOCAL_FILE",
    said: expect.stringContaining(`too long for this file system; the sync had already deleted 2 files from ${target.root}`),
  });
  expect(await target.names()).toEqual(["a", long]);
});
