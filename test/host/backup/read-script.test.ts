/** Runs read.py on backups that are built here from docs/internals/backup-format.md. test/e2e/backup gives it a real one. */
import { expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, readlinkSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { SealingKey } from "../../../src/adapters/storage/files/sealing-key.ts";
import { ROOT } from "../../../src/tools/repository.ts";
import { LONG } from "../../support/long.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";
import { pythonWithCryptography } from "./python.ts";

const SCRIPT = join(ROOT, "src/host/backup/format/read.py");
const NAME = "00000001-5f0c2a9be1d47733";
const HAS_PYTHON = Bun.which("python3") !== null;
if (!HAS_PYTHON) process.stderr.write("\n*** SKIPPED: read.py needs python3\n");
const newDir = temporaryDirs();

const packOf = (index: number) => `packs/${String(index).padStart(32, "0")}`;
const listOf = (index: number) => `lists/${NAME}/${String(index).padStart(8, "0")}`;

/** Each file is a path and its versions. Each gets a list of its own, and each word of its content a pack. */
function backupOf(
  files: readonly (readonly [string, ...(string | object)[]])[],
  { secret = undefined, problems = [], settings = undefined } = {},
) {
  const [directory, dataKey] = [newDir(), randomBytes(32)];
  const seal = (name: string, bytes: Uint8Array) => (secret ? new SealingKey(dataKey).seal(name, bytes) : bytes);
  const write = (name: string, bytes: Uint8Array | string) => {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), bytes);
    return Bun.SHA256.hash(bytes, "hex");
  };
  const writeJson = (name: string, value: object) => write(name, seal(name, Bun.gzipSync(`${JSON.stringify(value)}\n`)));
  let packs = 0;
  const pieceOf = (text: string) => {
    const [name, sealed] = [packOf(packs++), seal("piece", Buffer.from(text))];
    write(name, Buffer.concat([Buffer.alloc(3), sealed]));
    return { pack: name.slice("packs/".length), offset: 3, length: sealed.length, sha256: Bun.SHA256.hash(text, "hex") };
  };
  const versionOf = (given, index: number) => {
    const { text = "", ...rest } = typeof given === "string" ? { text: given } : given;
    const pieces = (text.match(/\S+ ?/g) ?? []).map(pieceOf);
    return {
      kind: "file",
      version: index + 1,
      sizeBytes: text.length,
      modifiedAtMs: 5_000,
      modifiedNs: 0,
      mode: 0,
      pieces,
      ...rest,
    };
  };
  const lists = files.map(([path, ...versions], index) => {
    const sha256 = writeJson(listOf(index), { path, versions: versions.map(versionOf) });
    return { name: listOf(index), first: path, last: path, sha256 };
  });
  writeJson(`generations/${NAME}`, { lists, problems, settings, problemCount: problems.length });
  const key = secret ? new SealingKey(secret).seal("data key", dataKey).toString("base64") : null;
  write("qdfs-backup.json", JSON.stringify({ format: 1, key }));
  return directory;
}

function contentsOf(top: string, directory = top): [string, string][] {
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) return contentsOf(top, path);
    return [[relative(top, path), entry.isFile() ? readFileSync(path, "utf8") : `-> ${readlinkSync(path)}`]];
  });
}

function extract(backup: string, flags: readonly string[] = [], { target = newDir(), python = "python3" } = {}) {
  const { exitCode, stdout, stderr } = Bun.spawnSync([python, SCRIPT, backup, target, ...flags]);
  expect(stderr.toString()).not.toContain("Traceback");
  return { exit: exitCode, said: `${stdout}${stderr}`, files: Object.fromEntries(contentsOf(target)), target };
}

const failure = (text: string) => ({ exit: 1, said: expect.stringContaining(text) });

test.if(HAS_PYTHON)("the script extracts every file, and reports those that need another name", () => {
  const backup = backupOf([
    ["/a", "beside"],
    ["/a%file", "taken"],
    ["/a/", { mode: 0o750 }],
    ["/a/b", "old", { text: "in three pieces", mode: 0o4755 }],
    ["/a/gone", "earlier", { kind: "deleted" }],
    ["/d/", "of a directory"],
    ["/empty\n\u2028", ""],
  ]);
  const { exit, said, files, target } = extract(backup);
  expect(files).toEqual({
    "a%file%file": "beside",
    "a%file": "taken",
    "a/b": "in three pieces",
    "d/%": "of a directory",
    "empty\n\u2028": "",
  });
  expect([exit, said]).toEqual([0, expect.stringContaining("'/a' is extracted as 'a%file%file'")]);
  expect(statSync(join(target, "a/b"))).toMatchObject({ mode: 0o100755, mtimeMs: 5_000 });
  expect(statSync(join(target, "a"))).toMatchObject({ mode: 0o40750, mtimeMs: 5_000 });
  expect(extract(backup, ["--path", "/a/gone", "--all-versions"]).files).toEqual({ "a/gone@1": "earlier" });
});

test.if(HAS_PYTHON)("no name or link makes the script change anything outside its directory", () => {
  const outside = newDir();
  const [target, kept] = [join(outside, "target"), join(outside, "kept")];
  mkdirSync(target);
  writeFileSync(kept, "kept");
  const state = () => [outside, kept].map((path) => statSync(path, { bigint: true }).ctimeNs);
  const before = state();
  const link = (text: string) => ({ kind: "link", text, mode: 0o777 });
  const names = ["/../kept", "/x/../../new", `/${kept}`, "/..", "/.", "/up/kept", "/far/new", "/twice", `/${"ü".repeat(300)}`];
  const backup = backupOf([
    ["/up", link("..")],
    ["/far", link(outside)],
    ["/twice", link(kept)],
    ["/late/", { mode: 0o777 }],
    ["/late", link("..")],
    ["/../", { mode: 0o777 }],
    ...names.map((name) => [name, "new"]),
  ]);
  const { exit, files } = extract(backup, [], { target });
  expect([exit, state(), readFileSync(kept, "utf8"), files["up%file"]]).toEqual([0, before, "kept", "-> .."]);
  expect(Object.values(files).filter((text) => text === "new")).toHaveLength(names.length);
  expect(extract(backup, [], { target })).toMatchObject(failure("it is not empty"));
});

test.if(LONG).each([false, true])("the script extracts what is intact, and names the rest (encrypted: %p)", (isEncrypted) => {
  const [secret, keyFile] = [randomBytes(32), join(newDir(), "key")];
  writeFileSync(keyFile, secret);
  const stored = [
    ["/a", "one two"],
    ["/b", "cut"],
    ["/c", "lost"],
    ["/d", "unlisted"],
    ["/e", "intact"],
    ["/f", { pieces: [{ pack: "../x", offset: 0, length: 1 }] }],
  ];
  const backup = backupOf(stored, { secret: isEncrypted && secret, problems: [{ path: "/g", why: "unreadable" }] });
  for (const name of [packOf(1), listOf(3)]) writeFileSync(join(backup, name), "XXXXXX", { flag: "r+" });
  truncateSync(join(backup, packOf(2)), 4);
  rmSync(join(backup, packOf(3)));
  const { exit, said, files } = extract(backup, isEncrypted ? ["--backup-key", keyFile] : [], {
    python: pythonWithCryptography(),
  });
  expect([exit, files]).toEqual([1, { e: "intact" }]);
  for (const line of [
    /a': packs.*damaged/,
    /b': .*cut short/,
    /c': .*No such file/,
    /d' are missing/,
    /f': .*not the name/,
    /g' is missing/,
  ])
    expect(said).toMatch(line);
});

test.if(LONG)("the script takes each form of the key, and says why it cannot open a backup", () => {
  const [secret, keyFile, python] = [randomBytes(32), join(newDir(), "key"), pythonWithCryptography()];
  const backup = backupOf([["/a", "one two"]], { secret });
  const withKey = (key: string | Buffer, ...flags: string[]) => {
    writeFileSync(keyFile, key);
    return extract(backup, ["--backup-key", keyFile, ...flags], { python });
  };
  for (const form of ["hex", "base64"]) expect(withKey(`${secret.toString(form)}\n`).files).toEqual({ a: "one two" });
  expect(withKey(randomBytes(32))).toMatchObject(failure("the key is wrong"));
  expect(withKey("password")).toMatchObject(failure("does not hold a key"));
  expect(withKey(secret, "--path", "/b")).toMatchObject(failure("nothing was found"));
  expect(extract(backup)).toMatchObject(failure("--backup-key"));
  expect(extract(backupOf([]), ["--backup-key", keyFile])).toMatchObject(failure("it is not encrypted"));
  expect(extract(newDir())).toMatchObject(failure("no readable qdfs-backup.json"));
  writeFileSync(join(backup, "generations", NAME.replace("1", "2")), "cut");
  expect(withKey(secret)).toMatchObject(failure("is damaged"));
  expect(withKey(secret, "--generation", NAME).files).toEqual({ a: "one two" });
  writeFileSync(join(backup, "qdfs-backup.json"), '{"format":2}');
  expect(withKey(secret)).toMatchObject(failure("it has format 2"));
});

test.if(HAS_PYTHON)("the script names the buckets that are left out", () => {
  const backup = backupOf([["/a", "a"]], { settings: { users: { backupNotes: { excluded: ["/cache/"] } } } });
  expect(extract(backup)).toMatchObject({ exit: 0, said: expect.stringContaining("leaves out the files of '/cache/'") });
});
