/** Commands whose SuperNode lacks a file, and says that its listings are incomplete. They run in this process. */

import { afterAll, afterEach, beforeAll, expect, mock, spyOn, test } from "bun:test";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Cli } from "clipanion";
import { findVerb } from "../../src/cli/entry/verbs.ts";
import * as stderr from "../../src/cli/output/stderr.ts";
import { requireRunnable, select } from "../../src/cli/parsing/subcommands.ts";
import { SuperNodes } from "../../src/client/cluster/super-node.ts";
import { ServedS3 } from "../frontends/s3/served.ts";
import { useLightClusters } from "../support/light-clusters.ts";
import { codeFrom } from "../support/refusal.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";

useLightClusters();
// Each command listens for errors of stdout.
process.stdout.setMaxListeners(0);

const INCOMPLETE = "LISTING_INCOMPLETE";
const newDir = temporaryDirs();
let s3: ServedS3;
let trees = 0;
beforeAll(async () => {
  s3 = await ServedS3.start();
});
afterEach(() => mock.restore());
afterAll(() => s3?.[Symbol.asyncDispose]());

/** Stores a directory with these files. From then on, listings lack the names that end with "hidden". */
async function spoiledTree(names: readonly string[] = ["a", "b", "hidden"]): Promise<string> {
  const root = `/tree-${++trees}`;
  await s3.client.makeDirectory(root);
  for (const name of names) await s3.client.put(`${root}/${name}`, Buffer.from(name));
  const { call } = SuperNodes.prototype;
  spyOn(SuperNodes.prototype, "call").mockImplementation(async function (...args) {
    const reply = await call.apply(this, args);
    if (reply.incomplete === undefined) return reply;
    const entries = reply.entries?.filter(({ path, name = path }) => !name.endsWith("hidden"));
    return { ...reply, entries, incomplete: "dn-2 and dn-3 do not answer" };
  });
  return root;
}

async function qdfs(name: string, ...words: string[]): Promise<{ code: string | undefined; printed: string }> {
  const verb = findVerb(name);
  const { command } = requireRunnable(verb, await select(verb, words));
  let printed = "";
  using _aside = spyOn(stderr, "printAside").mockImplementation(() => {});
  using _write = spyOn(process.stdout, "write").mockImplementation((text, done) => {
    printed += text;
    done();
    return true;
  });
  const running = Cli.from(command).process([name, ...words, "--supernode", s3.client.map.supernodes[0]]);
  return { code: await codeFrom(running.execute()), printed };
}

const exists = async (path: string) => (await s3.client.head(path)) !== undefined;

test.each([
  ["ls ROOT", "/b"],
  ["ls -t ROOT", "/b"],
  ["ls --at 0s --limit 1 ROOT", "/a"],
  ["ls ROOT/*", "/b"],
  ["cat ROOT/*", "ab"],
  ["find ROOT", "/b"],
  ["tree ROOT", "└── b"],
  ["du ROOT", "files"],
  ["trash ROOT", ""],
  ["bucket ls", ""],
  ["restore -r ROOT", ""],
  ["restore -r --at 0s ROOT", ""],
  ["diff qdfs:ROOT qdfs:ROOT", ""],
  ["ls ROOT/unknown", ""],
  ["rm -rf ROOT/unknown", ""],
  ["cp -r ROOT/unknown ROOT/copy", ""],
])("`qdfs %s` prints what is known, and fails", async (line, known) => {
  const [name, ...words] = line.replaceAll("ROOT", await spoiledTree()).split(" ");
  expect(await qdfs(name, ...words)).toEqual({ code: INCOMPLETE, printed: expect.stringContaining(known) });
});

test("a download fetches what is known, deletes nothing, and fails", async () => {
  const [root, fetched, synced] = [await spoiledTree(), newDir(), newDir()];
  writeFileSync(join(synced, "hidden"), "hidden");
  expect((await qdfs("get", "-r", root, join(fetched, "new"))).code).toBe(INCOMPLETE);
  expect(readdirSync(join(fetched, "new")).sort()).toEqual(["a", "b"]);
  expect((await qdfs("sync", "--delete", `qdfs:${root}`, synced)).code).toBe(INCOMPLETE);
  expect(readdirSync(synced).sort()).toEqual(["a", "b", "hidden"]);
});

test("a deletion and a move leave the directory, which may not be empty", async () => {
  const root = await spoiledTree();
  expect((await qdfs("mv", "-T", root, `${root}-moved`)).code).toBe(INCOMPLETE);
  expect(await Promise.all([`${root}/`, `${root}/a`, `${root}-moved/a`].map(exists))).toEqual([true, false, true]);
  expect((await qdfs("rm", "-r", `${root}-moved`)).code).toBe(INCOMPLETE);
  expect(await Promise.all([`${root}-moved/`, `${root}-moved/a`].map(exists))).toEqual([true, false]);
});

test("a move into the parent directory does not replace a file that the listing lacks", async () => {
  const root = await spoiledTree(["d/hidden", "d/d/other"]);
  expect((await qdfs("mv", "-T", `${root}/d`, root)).code).toBe(INCOMPLETE);
  expect(await Promise.all([`${root}/d/d/other`, `${root}/d/other`].map(exists))).toEqual([true, false]);
});

test("a command that does not depend on the listing succeeds", async () => {
  const [root, local] = [await spoiledTree(["hidden", "odd[1]"]), newDir()];
  expect(await qdfs("cat", `${root}/odd[1]`)).toEqual({ code: undefined, printed: "odd[1]" });
  for (const name of ["hidden", "new"]) writeFileSync(join(local, name), name);
  expect((await qdfs("sync", local, `qdfs:${root}`)).code).toBeUndefined();
  expect([(await s3.client.head(`${root}/hidden`)).version, await exists(`${root}/new`)]).toEqual([1, true]);
  expect((await qdfs("put", join(local, "new"), `${root}/single`)).code).toBeUndefined();
});
