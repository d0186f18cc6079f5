/** Comments and mistyped words in the list of `qdfs server`. */
import { afterEach, beforeEach, expect, test } from "bun:test";
import { existsSync, mkdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { writeIdentity } from "../../src/adapters/storage/files/identity.ts";
import { refuseStrayWords, splitVolumes, withoutComment } from "../../src/cli/machines/stray-words.ts";
import { minioSettingsOf } from "../../src/cli/serve/minio-settings.ts";
import { inspectDirectory } from "../../src/host/supervisor/machines/directories.ts";
import { parseMachineList } from "../../src/host/supervisor/machines/machine-list.ts";
import { writeMachineRecord } from "../../src/host/supervisor/machines/machine-record.ts";
import { temporaryDirs } from "../support/temporary-dirs.ts";

const newDir = temporaryDirs();
const cwd = process.cwd();
beforeEach(() => process.chdir(newDir()));
afterEach(() => process.chdir(cwd));

function makeDisk(path: string, node: number, { clusterId = "own", slots = {} } = {}): string {
  mkdirSync(join(path, "dn1"), { recursive: true });
  writeIdentity(join(path, "dn1"), { role: "datanode", clusterId, node, diskId: String(node).repeat(16) });
  writeMachineRecord(
    path,
    { revision: 1, clusterId, name: "", token: "", machineKey: "", slots, copies: 1, isFounding: false },
    undefined,
  );
  return resolve(path);
}

const listOf = (MINIO_VOLUMES: string) => withoutComment(minioSettingsOf({ MINIO_VOLUMES }).volumes, () => {});
const start = (...words: string[]): void =>
  refuseStrayWords(
    words,
    parseMachineList(words)[0].directories.map((path) => inspectDirectory(path, undefined)),
  );

test.each([
  ["/vol # big disk", ["/vol"]],
  ['"/a /b" #the {two} "disks"', ["/a", "/b"]],
  ["http://n{1...3}/a # or /b", ["http://n{1...3}/a"]],
  ["/disk#1 /disk#2", ["/disk#1", "/disk#2"]],
  ["# none", undefined],
])("a word that begins with # ends the list: %s", (text, list) => expect(listOf(text)).toEqual(list));

test("a path of --volumes may contain spaces and #", () => {
  mkdirSync("a # b");
  expect(["/my disk #1", "a # b", "/vol # big"].flatMap(splitVolumes)).toEqual(["/my disk #1", "a # b", "/vol", "# big"]);
});

test("a directory with the store's data stays a disk, but a copy or another store does not become one", () => {
  for (const [index, path] of ["vol", "#", "big", '"quoted"'].entries()) makeDisk(path, index + 1);
  makeDisk("copy", 1);
  makeDisk("other", 9, { clusterId: "other" });
  expect(listOf("vol # big new vol copy other")).toEqual(["vol", "#", "big"]);
  expect(listOf("replaced # big")).toEqual(["replaced", "#", "big"]);
  expect(listOf('"quoted" # big')).toEqual(['"quoted"', "#", "big"]);
  expect(listOf("new #was other")).toEqual(["new"]);
  expect(listOf("#")).toEqual(["#"]);
});

test("a store does not grow onto a missing relative directory, unless it has relative disks", () => {
  start(resolve("vol"), "start");
  const vol = makeDisk("vol", 1, { slots: { [resolve("lost/dn1")]: 1 } });
  expect(() => start(vol, "start")).toThrow('"start" would become a new disk');
  expect(() => start("d{1...2}", vol)).toThrow('"d1" would become a new disk');
  start(vol, resolve("start"));
  start("vol", "start");
  start(vol, "lost");
  mkdirSync("start");
  start(vol, "start");
});

/** This program of systemd reads files with the same parser as `EnvironmentFile=`. */
const GENERATOR = "/usr/lib/systemd/user-environment-generators/30-systemd-environment-d-generator";

test.if(existsSync(GENERATOR))("systemd joins a comment to a quoted value", async () => {
  await Bun.write("environment.d/minio.conf", 'MINIO_VOLUMES="/vol" # big disk\n');
  expect(String(Bun.spawnSync([GENERATOR], { env: { XDG_CONFIG_HOME: resolve() } }).stdout)).toContain("/vol# big disk");
});

test("a comment that systemd has joined to the last path ends the list, too", () => {
  const [vol, other] = [makeDisk("vol", 1), resolve("other")];
  for (const comment of ["# big disk", "#big disk", "#big", "#", "# /old"]) expect(listOf(vol + comment)).toEqual([vol]);
  expect(listOf(`${other}{1...4}# four disks`)).toEqual([`${other}{1...4}`]);
  expect(withoutComment(splitVolumes(`${vol}# big disk`), () => {})).toEqual([vol]);
  expect(splitVolumes(`${other}/C# code`)).toHaveLength(1);
  for (const list of [
    [vol, `${vol}#b`],
    [`${vol}#2`],
    [`${other}/C#`, `${other}/F#`],
    ["C#", "F#"],
    [makeDisk("vol#", 2), "big"],
  ])
    expect(listOf(list.join(" "))).toEqual(list);
});

test("a disk that is not mounted yet stays if an earlier release has served the comment", () => {
  const late = resolve("late");
  const slots = { [join(late, "dn1")]: 3 };
  makeDisk("vol", 1, { slots });
  expect(listOf(`vol # ${late}`)).toEqual(["vol"]);
  makeDisk("#", 2, { slots });
  expect(listOf(`vol # ${late} new`)).toEqual(["vol", "#", late]);
});
