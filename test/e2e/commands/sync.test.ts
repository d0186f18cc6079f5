/** `qdfs sync` on real processes: it copies what has changed, and deletes only when it is told to. */
import { afterAll, afterEach, beforeAll, expect, test } from "bun:test";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import { scratch, startSmallCluster } from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { withCommandsInProcess } from "../commands-in-process.ts";

let cluster: LocalCluster;
beforeAll(async () => {
  cluster = withCommandsInProcess(await startSmallCluster());
});
afterEach(() => cluster.run(["rm", "-r", "/t"]));
afterAll(() => cluster?.stop());

interface Row {
  readonly path?: string;
  readonly action?: string;
  readonly event?: string;
}

test("a sync copies what has changed, in both directions, and makes no version of what has not", async () => {
  using files = scratch();
  const local = join(files.path, "local");
  const back = join(files.path, "back");
  mkdirSync(join(local, "d/empty"), { recursive: true });
  mkdirSync(join(local, "cache"));
  for (const name of ["a", "b.txt", "d/caf\u00e9", "cache/x"]) writeFileSync(join(local, name), name);
  symlinkSync("a", join(local, "link"));
  const sync = async (...args: string[]) =>
    (await cluster.rows<Row>(["sync", "--exclude", "cache", ...args]))
      .filter(({ action, event }) => event === undefined && action !== "skip")
      .map(({ path, action }) => `${action} ${path}`)
      .sort();

  const all = ["put /t/a", "put /t/b.txt", "put /t/d/caf\u00e9", "put /t/link"];
  expect(await sync("--dry-run", "--delete", local, "qdfs:/t")).toEqual(all);
  expect(await sync(local, "qdfs:/t")).toEqual(all);
  expect(await sync("--delete", local, "qdfs:/t")).toEqual([]);
  const allBack = ["get /t/a", "get /t/b.txt", "get /t/d/caf\u00e9", "get /t/link"];
  expect(await sync("--dry-run", "--delete", "qdfs:/t", back)).toEqual(allBack);
  expect(await sync("--delete", "qdfs:/t", back)).toEqual(allBack);
  expect(existsSync(join(back, "d/empty"))).toBe(true);

  writeFileSync(join(local, "b.txt"), "new");
  rmSync(join(local, "link"));
  expect(await sync("--delete", "--dry-run", local, "qdfs:/t")).toEqual(["delete /t/link", "put /t/b.txt"]);
  expect(await sync(local, "qdfs:/t")).toEqual(["put /t/b.txt"]);
  expect(await sync("--delete", local, "qdfs:/t")).toEqual(["delete /t/link"]);
  expect(await cluster.rows(["versions", "/t/a"])).toHaveLength(1);

  mkdirSync(join(back, "cache"));
  writeFileSync(join(back, "cache/mine"), "left alone");
  expect(await sync("--delete", "qdfs:/t", back)).toEqual([`delete ${join(back, "link")}`, "get /t/b.txt"]);
  expect(readFileSync(join(back, "b.txt"), "utf8")).toBe("new");
  expect(existsSync(join(back, "cache/mine"))).toBe(true);
});

test.if(LONG)("a sync brings new times and modes, and with --checksum only content and modes count", async () => {
  using files = scratch();
  const [local, back] = [join(files.path, "local"), join(files.path, "back")];
  mkdirSync(local);
  for (const [name, size] of Object.entries({ small: 1, large: 200_000 })) writeFileSync(join(local, name), "x".repeat(size));
  const sync = async (...args: string[]) => (await cluster.ok(["sync", ...args])).stderr;
  const facts = (directory: string) => {
    return ["small", "large"].map((name) => {
      const { mode, mtimeMs } = statSync(join(directory, name));
      return [mode & 0o777, mtimeMs];
    });
  };
  const versions = async () => (await cluster.rows(["versions", "/t/large"])).length;
  await sync(local, "qdfs:/t");
  await sync("qdfs:/t", back);

  for (const name of ["small", "large"]) {
    chmodSync(join(local, name), 0o750);
    utimesSync(join(local, name), 1e9, 1e9);
  }
  const { ino } = statSync(join(back, "large"));
  expect(await sync(local, "qdfs:/t")).toContain("0 files, 0 B, 2 unchanged");
  expect(await sync("qdfs:/t", back)).toContain("0 files, 0 B, 2 unchanged");
  expect(facts(back)).toEqual(facts(local));
  expect(statSync(join(back, "large")).ino).toBe(ino); // its content was right, and has not been written again
  expect(await versions()).toBe(1);

  chmodSync(join(local, "large"), 0o700);
  utimesSync(join(local, "small"), 2e9, 2e9);
  expect(await sync("--checksum", local, "qdfs:/t")).toContain("0 files, 0 B, 2 unchanged");
  expect(await sync("--checksum", local, "qdfs:/t")).toContain("0 files, 0 B, 2 unchanged");
  await sync("--checksum", "qdfs:/t", back);
  expect(facts(back)[1]).toEqual(facts(local)[1]);
  expect(await versions()).toBe(1);
});

test("a sync with --delete replaces files by directories and directories by files, in both directions", async () => {
  using files = scratch();
  const [local, back] = [join(files.path, "local"), join(files.path, "back")];
  const write = (directory: string, name: string) => {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), name);
  };
  for (const name of ["a/in/deep", "b", "c"]) write(local, name);
  await cluster.ok(["sync", local, "qdfs:/t"]);
  await cluster.ok(["sync", "qdfs:/t", back]);

  for (const name of ["a", "b"]) rmSync(join(local, name), { recursive: true });
  for (const name of ["a", "b/in/deep", "b/more"]) write(local, name);
  expect((await cluster.run(["sync", local, "qdfs:/t"])).stderr).toContain("--delete");
  await cluster.ok(["sync", "--delete", local, "qdfs:/t"]);
  expect((await cluster.run(["sync", "qdfs:/t", back])).stderr).toContain("--delete");
  const kept = join(back, "a/in/kept");
  writeFileSync(kept, "left out, so it is not deleted");
  expect((await cluster.run(["sync", "--delete", "--exclude", "kept", "qdfs:/t", back])).exit).toBe(7);
  expect(existsSync(kept)).toBe(true);
  expect((await cluster.ok(["sync", "--delete", "qdfs:/t", back])).stderr).toContain("1 file,");
  await cluster.ok(["diff", local, "qdfs:/t"]);
  expect(Bun.spawnSync(["diff", "-r", local, back]).exitCode).toBe(0);
});

test("a sync with --delete gives a file and a directory one name only with --force, also if a pattern keeps one", async () => {
  using files = scratch();
  mkdirSync(join(files.path, "a"));
  for (const name of ["a/kept", "z"]) writeFileSync(join(files.path, name), name);
  await cluster.ok(["sync", files.path, "qdfs:/t"]);
  rmSync(join(files.path, "a"), { recursive: true });
  writeFileSync(join(files.path, "a"), "a file now");
  const sync = ["sync", "--delete", "--exclude", "kept", files.path, "qdfs:/t"];
  const stored = async () => (await cluster.rows<Row>(["find", "/t", "--type", "file"])).map(({ path }) => path);
  const { exit, stderr } = await cluster.run(sync);
  expect([exit, stderr]).toEqual([4, expect.stringContaining("/t/a is a directory: use --force")]);
  expect(await stored()).toEqual(["/t/a/kept", "/t/z"]);
  await cluster.ok([...sync, "--force"]);
  expect(await stored()).toEqual(["/t/a", "/t/a/kept", "/t/z"]);
});

test("a dry run shows directories, and fails where the real run would", async () => {
  using files = scratch();
  const [local, back] = [join(files.path, "local"), join(files.path, "back")];
  for (const directory of [join(local, "d"), join(back, "old")]) mkdirSync(directory, { recursive: true });
  for (const file of [join(local, "d/x"), join(back, "d")]) writeFileSync(file, "x");
  await cluster.ok(["sync", local, "qdfs:/t"]);
  const refused = await cluster.run(["sync", "--dry-run", "qdfs:/t", back]);
  expect([refused.exit, refused.stderr]).toEqual([7, expect.stringContaining("`qdfs sync --delete` replaces it")]);
  const { stdout } = await cluster.ok(["sync", "--dry-run", "--delete", "qdfs:/t", back]);
  const shown = [`delete  ${back}/d  1 B`, "get     /t/d/x  1 B", `mkdir   ${back}/d`, `rmdir   ${back}/old`];
  expect(`${stdout}`.trim().split("\n").sort()).toEqual(shown);
  expect(readdirSync(back).sort()).toEqual(["d", "old"]);
  for (const flags of [["--dry-run"], []]) {
    const { exit, stderr } = await cluster.run(["sync", ...flags, "qdfs:/t", join(back, "d")]);
    expect([exit, stderr.trim()]).toEqual([7, expect.stringMatching(/^[^\n]*it exists and is not a directory$/)]);
  }
});

test.if(LONG)(
  "a sync deletes nothing if the source is missing, empty or no directory, or a file could not be copied",
  async () => {
    using files = scratch();
    const local = join(files.path, "local");
    mkdirSync(local);
    writeFileSync(join(local, "a"), "a");
    await cluster.ok(["sync", local, "qdfs:/t"]);
    expect((await cluster.run(["sync", "--delete", "qdfs:/none", local])).exit).toBe(3);
    expect((await cluster.run(["sync", "--delete", join(files.path, "none"), "qdfs:/t"])).exit).toBe(7);
    expect((await cluster.run(["sync", "--delete", join(local, "a"), "qdfs:/t"])).stderr).toContain(
      "it is a file, and not a directory",
    );
    expect((await cluster.run(["sync", "--delete", "qdfs:/t/a", local])).exit).toBe(2);
    expect(readFileSync(join(local, "a"), "utf8")).toBe("a");

    const unmounted = join(files.path, "unmounted");
    mkdirSync(join(unmounted, "lost+found"), { recursive: true });
    const emptied = await cluster.run(["sync", "--delete", unmounted, "qdfs:/t"]);
    expect([emptied.exit, emptied.stderr.includes("nothing was deleted")]).toEqual([7, true]);
    await cluster.ok(["sync", "--delete", unmounted, "qdfs:/empty"]);
    await cluster.ok(["rm", "-r", "/t/lost+found"]);

    await cluster.ok(["sync", local, "qdfs:/t/more"]);
    rmSync(join(local, "a"));
    mkdirSync(join(local, ...Array<string>(5).fill("long".repeat(60))), { recursive: true }); // more than PATH_BYTES_MAX
    const { exit, stderr } = await cluster.run(["sync", "--delete", local, "qdfs:/t"]);
    expect([exit, stderr.includes("nothing was deleted")]).toEqual([2, true]);
    expect((await cluster.rows<Row>(["ls", "-r", "/t"])).map(({ path }) => path)).toContain("/t/a");
    expect((await cluster.run(["sync", local, "/t"])).stderr).toContain("qdfs:/t");

    writeFileSync(join(local, "new"), "new");
    const back = await cluster.run(["sync", "--delete", "qdfs:/t", local]);
    expect([back.exit, back.stderr.includes("1 deleted")]).toEqual([2, true]);
    expect(readdirSync(local).sort()).toEqual(["a", "long".repeat(60), "more"]);
  },
);

test("a sync refuses a target that is a file, and one that overlaps with the source, unless that is left out", async () => {
  using files = scratch();
  writeFileSync(join(files.path, "a"), "a");
  await cluster.ok(["sync", files.path, "qdfs:/t/d"]);
  const sync = async (...args: string[]) => (await cluster.run(["sync", ...args])).exit;
  expect(await sync("--delete", files.path, "qdfs:/t/d/a")).toBe(4);
  expect(await sync("qdfs:/t", "qdfs:/t/d")).toBe(2);
  expect(await sync("--delete", "qdfs:/t/d", "qdfs:/t")).toBe(2);
  expect(await sync("--delete", "--exclude", "/d", "qdfs:/t/d", "qdfs:/t")).toBe(0);
  expect(await sync("--exclude", "/backup", "qdfs:/", "qdfs:/backup")).toBe(0);
  expect((await cluster.rows<Row>(["find", "--type", "file"])).map(({ path }) => path).sort()).toEqual([
    "/backup/t/a",
    "/backup/t/d/a",
    "/t/a",
    "/t/d/a",
  ]);
});

test("a file replaces a link whose target is the same text, and is not deleted with it", async () => {
  using files = scratch();
  const name = join(files.path, "a");
  symlinkSync("text", name);
  await cluster.ok(["sync", files.path, "qdfs:/t"]);
  rmSync(name);
  writeFileSync(name, "text");
  for (const flags of [["--dry-run"], []]) {
    const rows = await cluster.rows<Row>(["sync", "--delete", ...flags, files.path, "qdfs:/t"]);
    expect(rows.flatMap(({ action }) => action ?? [])).toEqual(["put"]);
  }
  await cluster.ok(["diff", files.path, "qdfs:/t"]);
});

test("what is behind a link to a directory is neither changed nor taken for a part of the tree", async () => {
  using files = scratch();
  const [local, outside] = [join(files.path, "local"), join(files.path, "outside")];
  for (const directory of [join(local, "d"), outside]) {
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, "x"), "the same");
  }
  utimesSync(join(outside, "x"), 1, 1);
  await cluster.ok(["sync", local, "qdfs:/t"]);
  rmSync(join(local, "d"), { recursive: true });
  symlinkSync(outside, join(local, "d"));
  expect((await cluster.run(["sync", "qdfs:/t", local])).exit).toBe(7);
  expect(statSync(join(outside, "x")).mtimeMs).toBe(1_000);
  await cluster.ok(["sync", "--delete", local, "qdfs:/t"]);
  await cluster.ok(["diff", local, "qdfs:/t"]);
});

test("patterns tell upper from lower case, and --checksum notices the mode of a directory", async () => {
  using files = scratch();
  const [local, back] = [join(files.path, "local"), join(files.path, "back")];
  mkdirSync(join(local, "d"), { recursive: true, mode: 0o755 });
  for (const name of ["a.TMP", "b.tmp"]) writeFileSync(join(local, "d", name), name);
  await cluster.ok(["sync", "--exclude", "*.tmp", local, "qdfs:/t"]);
  chmodSync(join(local, "d"), 0o700);
  await cluster.ok(["sync", "--checksum", "--exclude", "*.tmp", local, "qdfs:/t"]);
  await cluster.ok(["sync", "qdfs:/t", back]);
  expect([readdirSync(join(back, "d")), statSync(join(back, "d")).mode & 0o777]).toEqual([["a.TMP"], 0o700]);
});

test("a directory that stays is not said to be deleted", async () => {
  using dir = scratch();
  await cluster.ok(["put", "-", "/t/without-marker/a"], { stdin: "a" });
  for (const name of ["without-marker", "kept", "empty"]) mkdirSync(join(dir.path, name));
  writeFileSync(join(dir.path, "kept/a.js"), "a");
  const sync = ["sync", "--delete", "--exclude", "*.js", "qdfs:/t", dir.path];
  expect((await cluster.ok([...sync, "-n"])).stdout.toString().match(/rmdir.*/g)).toEqual([`rmdir   ${join(dir.path, "empty")}`]);
  expect((await cluster.ok([...sync, "-v"])).stderr.match(/rmdir.*/g)).toEqual([`rmdir   ${join(dir.path, "empty")}`]);
  expect(readdirSync(dir.path).sort()).toEqual(["kept", "without-marker"]);

  await cluster.ok(["sync", dir.path, "qdfs:/t"]);
  rmSync(join(dir.path, "kept"), { recursive: true });
  const up = ["sync", "-n", "--delete", "--exclude", "*.js", dir.path, "qdfs:/t"];
  expect((await cluster.ok(up)).stdout.toString()).not.toContain("rmdir");
  writeFileSync(join(dir.path, "kept"), "a file in the place of the directory");
  expect((await cluster.run(up)).exit).toBe(4);
});

test("files without a time are compared by content, and a wrong pattern stops --delete", async () => {
  using files = scratch();
  const [file, kept] = [join(files.path, "a"), join(files.path, "kept")];
  for (const content of ["one", "two"]) {
    writeFileSync(file, content);
    utimesSync(file, 0, 0);
    expect((await cluster.ok(["sync", "--exclude", "./kept", files.path, "qdfs:/t"])).stderr).toContain("1 file, 3 B");
  }
  writeFileSync(kept, "the only copy");
  const { exit, stderr } = await cluster.run(["sync", "--delete", "--exclude", kept, "qdfs:/t", files.path]);
  expect([exit, existsSync(kept), stderr]).toEqual([2, true, expect.stringContaining("write --exclude /kept")]);
});
