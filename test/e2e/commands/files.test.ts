/** What the commands for files say and do when something is not as the user thought. */

import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import {
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { Exit } from "../../../src/core/base/errors.ts";
import type { LocalCluster } from "../../../src/tools/local-cluster.ts";
import {
  builtBinary,
  bytesOf,
  fails,
  makeTree,
  putText,
  scratch,
  startSmallCluster,
  textOf,
  until,
} from "../../support/harness.ts";
import { LONG } from "../../support/long.ts";
import { onSmallDisk } from "../../support/small-disk.ts";
import { withCommandsInProcess } from "../commands-in-process.ts";

const MIB = 2 ** 20;

let cluster: LocalCluster;
beforeAll(async () => {
  cluster = withCommandsInProcess(await startSmallCluster());
});
afterAll(() => cluster?.stop());

/** Puts files below a directory, side by side. Each contains its name. */
async function putNames(directory: string, ...names: readonly string[]): Promise<void> {
  await Promise.all(names.map((name) => putText(cluster, `${directory}/${name}`, name)));
}

test("put -r and get -r say how many bytes they transferred", async () => {
  using dir = scratch();
  mkdirSync(join(dir.path, "in"));
  for (let index = 0; index < 64; index++) writeFileSync(join(dir.path, "in", `${index}`), bytesOf(16 * 1024, index));
  expect((await cluster.ok(["put", "-r", join(dir.path, "in"), "/sum"])).stderr).toMatch(/^64 files, 1\.0 MiB, /m);
  expect((await cluster.ok(["get", "-r", "/sum", join(dir.path, "out")])).stderr).toMatch(/^64 files, 1\.0 MiB, /m);
});

test("get, cat and cp follow symbolic links, and with -r links stay links", async () => {
  using dir = scratch();
  const [tree, out] = [join(dir.path, "tree"), join(dir.path, "out")];
  mkdirSync(join(tree, "sub"), { recursive: true });
  writeFileSync(join(tree, "a"), "content");
  const links = { link: "a", "sub/up": "../link", dir: "sub", gone: "/nowhere", circle: "circle" };
  for (const [name, target] of Object.entries(links)) symlinkSync(target, join(tree, name));
  await cluster.ok(["put", "-r", tree, "/links"]);

  expect(await textOf(cluster, "/links/sub/up")).toBe("content");
  await cluster.ok(["get", "/links/link", "/links/sub/up", `${out}/`]);
  for (const name of ["link", "up"]) {
    expect(lstatSync(join(out, name)).isFile()).toBe(true);
    expect(readFileSync(join(out, name), "utf8")).toBe("content");
  }
  expect((await cluster.ok(["get", "/links/link", "-", "--range", "3-"])).stdout.toString()).toBe("tent");
  await cluster.ok(["cp", "/links/link", "/links/sub/copy"]);
  await cluster.ok(["cp", "-r", "/links/link", "/links/sub/same"]);
  const types = (await cluster.rows<{ type: string }>(["ls", "/links/sub"])).map(({ type }) => type);
  expect(types).toEqual(["file", "link", "link"]);
  await cluster.ok(["get", "-r", "/links/link", out]);
  expect(readlinkSync(join(out, "link"))).toBe("a");

  expect((await fails(cluster, Exit.USAGE, ["get", "/links/dir", out])).stderr).toContain("/links/sub is a directory: use -r");
  expect((await fails(cluster, Exit.NOT_FOUND, ["cat", "/links/gone"])).stderr).toContain("symbolic link, and /nowhere does not");
  expect((await fails(cluster, Exit.USAGE, ["cat", "/links/circle"])).stderr).toContain("too many symbolic links");
});

test.if(LONG)("of two files with the same name, only one goes into a directory", async () => {
  using dir = scratch();
  for (const path of ["/first/same", "/second/same", "/first/other"]) await putText(cluster, path, path);
  const paths = ["/first/same", "/second/same", "/first/other"];
  const { stderr } = await fails(cluster, Exit.LOCAL, ["get", ...paths, dir.path]);
  expect(stderr).toContain("another of these files has the same name");
  expect(readdirSync(dir.path).sort()).toEqual(["other", "same"]);
});

test("directories of the same name are merged, unless a file would replace another", async () => {
  using dir = scratch();
  for (const path of ["/one/logs/a", "/two/logs/b", "/three/logs/a"]) await putText(cluster, path, path);
  const { stderr } = await fails(cluster, Exit.LOCAL, ["get", "-r", "/one/logs", "/two/logs", "/three/logs", dir.path]);
  expect(stderr).toContain("/three/logs/a would replace /one/logs/a");
  expect(["a", "b"].map((name) => readFileSync(join(dir.path, "logs", name), "utf8"))).toEqual(["/one/logs/a", "/two/logs/b"]);
});

test("the trash shows the version that restore brings back", async () => {
  for (const text of ["one", "two"]) await putText(cluster, "/trash/a", text);
  await cluster.ok(["rm", "/trash/a"]);
  const listed = await cluster.rows<{ path: string; version: number; sizeBytes: number }>(["trash", "/trash"]);
  expect(listed).toMatchObject([{ path: "/trash/a", version: 2, sizeBytes: 3 }]);
  expect(await cluster.rows(["restore", "/trash/a"])).toMatchObject([{ version: 4, restored: 2 }]);
  expect(await textOf(cluster, "/trash/a")).toBe("two");
  // Only of a deleted file is it clear which version is meant.
  expect((await fails(cluster, Exit.USAGE, ["restore", "/trash/a"])).stderr).toContain("qdfs restore /trash/a@1");
  await fails(cluster, Exit.NOT_FOUND, ["restore", "/trash/never"]);
});

test("all deleted files that match a pattern are restored, and no others", async () => {
  await putNames("/patterns", "a.raw", "b.raw", "c.txt", "d/e.raw");
  await cluster.ok(["rm", "-r", "/patterns"]);
  const restored = async (...args: readonly string[]) =>
    (await cluster.rows<{ path: string }>(["restore", ...args])).map(({ path }) => path);
  expect(await restored("/patterns/*.raw")).toEqual(["/patterns/a.raw", "/patterns/b.raw"]);
  expect(await restored("/patterns/[a-c].*@1")).toEqual(["/patterns/c.txt", "/patterns/a.raw", "/patterns/b.raw"]);
  expect(await restored("-r", "/patt*/?")).toEqual(["/patterns/d/e.raw"]);
  await fails(cluster, Exit.NOT_FOUND, ["restore", "/patterns/*.none"]);
});

test("a command for files says that it was given a directory, and what to do with one", async () => {
  await putText(cluster, "/dir/file", "x");
  for (const [what, ...args] of [
    ["use -r", "rm", "/dir"],
    ["use -r", "get", "/dir", "-"],
    ["qdfs ls /dir", "cat", "/dir"],
    ["qdfs ls /dir", "stat", "/dir"],
    ["qdfs ls /dir", "versions", "/dir"],
    ["use -r", "restore", "/dir"],
    ["use -r", "restore", "--at", "0s", "/dir"],
    ["use -r", "get", "--at", "0s", "/dir", "-"],
  ] as const) {
    const { stderr } = await fails(cluster, Exit.USAGE, args);
    expect(stderr).toContain("/dir is a directory");
    expect(stderr).toContain(what);
  }
  for (const command of [["ls"], ["du"], ["cat"], ["restore", "-r", "--at", "0s"]]) {
    expect((await fails(cluster, Exit.NOT_FOUND, [...command, "/nope"])).stderr).toContain("/nope does not exist");
  }
  await cluster.ok(["mkdir", "/empty"]);
  for (const command of ["ls", "du"]) await cluster.ok([command, "/empty"]);
});

test("du --reclaimable lists the old data of each bucket, but only for the root", async () => {
  for (const sizeBytes of [900, 2]) await putText(cluster, "/busy/replaced", "x".repeat(sizeBytes));
  await putText(cluster, "/busy/deleted", "x".repeat(800));
  await cluster.ok(["rm", "/busy/deleted"]);
  const [{ buckets, bucketsComplete }] = await cluster.rows(["du", "--reclaimable"]);
  expect(buckets).toContainEqual({ name: "busy", currentBytes: 2, oldVersionBytes: 900, trashBytes: 800, movedBytes: 0 });
  expect(bucketsComplete).toBe(true);
  expect(String((await cluster.ok(["du", "--reclaimable"])).stdout)).toMatch(/^\/busy +2 B +900 B +800 B$/m);
  expect((await cluster.rows(["du", "--reclaimable", "/busy"]))[0]).not.toHaveProperty("buckets");
});

test("PATH@3 is version 3 of PATH, and only without one the file of that very name", async () => {
  await putText(cluster, "/report@2", "named so");
  expect(await textOf(cluster, "/report@2")).toBe("named so");
  for (const text of ["one", "two"]) await putText(cluster, "/report", text);
  const both = await cluster.ok(["cat", "/report@2", "/report@1"]);
  expect(both.stdout.toString()).toBe("twoone");
  expect(both.stderr).toBe("/report@2 is taken as version 2 of /report. For the file of that name, write /report@2@1\n");
  expect(await textOf(cluster, "/report@2@1")).toBe("named so");
  expect((await cluster.ok(["rm", "/report@2"])).stderr).toContain("was deleted, not version 2 of /report");
  await cluster.ok(["rm", "/report"]);
  await cluster.ok(["restore", "/report@2@1"]);
  expect((await fails(cluster, Exit.NOT_FOUND, ["cat", "/report@9"])).stderr).toContain("/report@9 is not kept");
});

test("a name that looks like a pattern means the file of that very name, if there is one, also in the trash", async () => {
  await putNames("/likely", "a[1]", "a1", "*", "b", "[d]/e/f", "d/e");
  for (const exit of [Exit.DONE, Exit.NOT_FOUND]) {
    expect((await cluster.run(["rm", "/likely/a[1]", "/likely/*"])).exit).toBe(exit);
    expect((await cluster.run(["rm", "-r", "/likely/[d]/e"])).exit).toBe(exit);
  }
  await fails(cluster, Exit.NOT_FOUND, ["rm", "--discard", "1", "/likely/?"]);
  expect((await cluster.rows(["ls", "-r", "/likely"])).map(({ path }) => path)).toEqual([
    "/likely/a1",
    "/likely/b",
    "/likely/d/e",
  ]);
  await cluster.ok(["rm", "-r", "/likely/?*"]);
  await fails(cluster, Exit.NOT_FOUND, ["ls", "/likely"]);
});

test("several files can be named at once, and the others go on if one fails", async () => {
  using dir = scratch();
  for (const name of ["a", "b"]) await putText(cluster, `/many/${name}`, name);
  await fails(cluster, Exit.USAGE, ["get", "/many/a", "/many/b", join(dir.path, "missing")]);
  await fails(cluster, Exit.NOT_FOUND, ["get", "/many/a", "/many/none", "/many/b", dir.path]);
  expect(["a", "b"].map((name) => readFileSync(join(dir.path, name), "utf8"))).toEqual(["a", "b"]);
  expect((await cluster.rows(["stat", "/many/a", "/many/b"])).length).toBe(2);
  await cluster.ok(["rm", "/many/a", "/many/b"]);
  await fails(cluster, Exit.NOT_FOUND, ["ls", "/many"]);
  await cluster.ok(["rm", "-rf", "/many", "/never"]);
  await cluster.ok(["restore", "/many/a", "/many/b"]);
  await cluster.ok(["get", "-r", "/many", "/dir", dir.path]);
  expect(["many/b", "dir/file"].map((name) => readFileSync(join(dir.path, name), "utf8"))).toEqual(["b", "x"]);
});

test("several files go into a directory, and only into one", async () => {
  using dir = scratch();
  const files = ["1", "2"].map((name) => join(dir.path, name));
  for (const file of files) writeFileSync(file, "x");
  await fails(cluster, Exit.USAGE, ["put", ...files, "/several"]);
  await cluster.ok(["put", ...files, "/several/"]);
  await fails(cluster, Exit.LOCAL, ["put", ...files, dir.path, "/several"]);
  using other = scratch();
  writeFileSync(join(other.path, "1"), "y");
  await fails(cluster, Exit.USAGE, ["put", ...files, join(other.path, "1"), "/several"]); // no two can have the same name
  await cluster.ok(["put", ...files, "/several"]); // which is a directory now
  await cluster.ok(["cp", "/several/1", "/several/2", "/copies/"]);
  await cluster.ok(["mv", "/several/*", "/moved/"]);
  await cluster.ok(["put", "-r", dir.path, files[0] ?? "", "/mixed/"]);
  const listed = await Promise.all(["/copies", "/moved", "/mixed"].map((path) => cluster.rows(["ls", path])));
  expect(listed.map(({ length }) => length)).toEqual([2, 2, 2]);
  await fails(cluster, Exit.NOT_FOUND, ["ls", "/several"]);
});

test("cp copies an earlier version, or the file that has such a name", async () => {
  for (const text of ["one", "two"]) await putText(cluster, "/drafts/a", text);
  await putText(cluster, "/drafts/a@7", "named");
  await cluster.ok(["cp", "/drafts/a@1", "/drafts/a@7", "/drafted/"]);
  expect([await textOf(cluster, "/drafted/a"), await textOf(cluster, "/drafted/a@7")]).toEqual(["one", "named"]);
  await fails(cluster, Exit.NOT_FOUND, ["cp", "/drafts/a@3", "/drafted/"]);
});

test("a file and a directory get the same name only by force, and get -r says which file it leaves out", async () => {
  using dir = scratch();
  const [file, tree, back] = ["x", "tree", "back"].map((name) => join(dir.path, name)) as [string, string, string];
  writeFileSync(file, "x");
  await putNames("/pair", "a", "a-b", "b/c");
  for (const [why, ...args] of [
    ["/pair/a is a file", file, "/pair/a/below/it"],
    ["/pair/a is a file", file, "/pair/a/"],
    ["/pair/b is a directory", "-", "/pair/b"],
  ] as const)
    expect((await fails(cluster, Exit.PRECONDITION, ["put", ...args])).stderr).toContain(why);
  mkdirSync(join(tree, "a"), { recursive: true });
  for (const name of ["a/below", "b", "c"]) writeFileSync(join(tree, name), "x");
  const { stderr } = await fails(cluster, Exit.PRECONDITION, ["put", "-r", tree, "/pair"]);
  expect(stderr).toContain("3 of 4 failed");
  await cluster.ok(["put", "-r", "--force", tree, "/pair"]);
  const got = await fails(cluster, Exit.LOCAL, ["get", "-r", "/pair", back]);
  for (const path of ["/pair/a", "/pair/b"]) expect(got.stderr).toContain(`${path}: LOCAL_FILE: left out`);
  expect(readdirSync(back, { recursive: true }).sort()).toEqual(["a", "a-b", "a/below", "b", "b/c", "c"]);
  const renamed = join(dir.path, "renamed");
  await cluster.ok(["get", "-r", "--collisions", "rename", "/pair", renamed]);
  expect(readdirSync(renamed).sort()).toEqual(["a", "a-b", "a.file", "b", "b.file", "c"]);
  expect((await cluster.run(["doctor"])).stdout.toString()).toContain("2 files have the name of a directory");
});

test("cp, mv, mkdir and sync give a file and a directory the same name only by force", async () => {
  using dir = scratch();
  await putNames("", "from/a", "from/b/c", "to/a/x", "to/b", "file");
  for (const [why, ...args] of [
    ["/to/a is a directory", "cp", "/file", "/to/a", "-T"],
    ["/to/a is a directory", "cp", "/from/a", "/to"],
    ["/file is a file", "mv", "/from/a", "/file/below"],
    ["/file is a file", "mv", "/from", "/file"],
    ["/file is a file", "mkdir", "/file"],
    ["/file is a file", "mkdir", "-p", "/file/below"],
    ["/to/b is a file", "cp", "-rT", "/from", "/to"],
    ["2 of 2 failed", "sync", "qdfs:/from", "qdfs:/to"],
  ] as const)
    expect((await fails(cluster, Exit.PRECONDITION, args)).stderr).toContain(why);
  expect((await cluster.rows(["ls", "-r", "/to"])).length).toBe(2);
  await cluster.ok(["get", "-r", "/from", dir.path]);
  await cluster.ok(["cp", "-rfT", "/from", "/to"]);
  await cluster.ok(["sync", "--delete", dir.path, "qdfs:/to"]);
  expect((await cluster.rows<{ path: string }>(["ls", "-r", "/to"])).map(({ path }) => path)).toEqual([
    "/to/a",
    "/to/b/",
    "/to/b/c",
  ]);
});

describe("get where it cannot write", () => {
  beforeAll(async () => {
    using dir = scratch();
    for (let index = 0; index < 64; index++) writeFileSync(join(dir.path, `${index}`), bytesOf(16 * 1024, index));
    await cluster.ok(["put", "-r", dir.path, "/64"]);
  });

  test("ends at the first file for which there is no space, and says that a disk is read-only", async () => {
    await onSmallDisk(256 * 1024, async ({ path: disk }) => {
      const { stderr } = await fails(cluster, Exit.LOCAL, ["get", "-r", "/64", join(disk, "new")]);
      expect(stderr).toMatch(/^qdfs: LOCAL_FILE: .*: no space left on this disk; stopped after \d+ files\n$/);
      expect(Bun.spawnSync(["mount", "-o", "remount,ro", disk]).exitCode).toBe(0);
      for (const args of [
        ["/64/1", join(disk, "new")],
        ["-r", "/64", disk],
      ])
        expect((await fails(cluster, Exit.LOCAL, ["get", ...args])).stderr).toContain("the file system is read-only");
    });
  });

  test("lists twenty failures, and counts all", async () => {
    using dir = scratch();
    for (let index = 0; index < 30; index++) mkdirSync(join(dir.path, `${index}`));
    const { stderr } = await fails(cluster, Exit.LOCAL, ["get", "-r", "/64", dir.path]);
    expect(stderr.match(/^\/64.*it is a directory$/gm)?.length).toBe(20);
    expect(stderr).toContain("30 of 64 failed");
  });
});

describe("Ctrl-C in a transfer", () => {
  const large = bytesOf(200 * MIB);

  /** Runs a command in a terminal, and presses Ctrl-C once `seen` is on it. Returns what the terminal got. */
  async function interrupted(args: readonly string[], seen: RegExp): Promise<string> {
    let text = "";
    const child = Bun.spawn([builtBinary(), ...args], {
      env: { ...cluster.env, TERM: "xterm" },
      terminal: {
        cols: 100,
        data: (_, bytes) => {
          text += new TextDecoder().decode(bytes);
        },
      },
    });
    const ended = child.exited.then((exit) => Promise.reject(new Error(`exit ${exit} before ${seen}: ${text}`)));
    ended.catch(() => {}); // it always ends, and usually after what follows
    await Promise.race([until(() => seen.test(text), `${seen} on the terminal`), ended]);
    child.terminal?.write("\u0003");
    expect(await child.exited).toBe(130);
    await until(() => text.endsWith("\n"), "the last line on the terminal");
    return text.replaceAll("\u001b", "ESC");
  }

  test("leaves the terminal as it was, with the message on a line of its own", async () => {
    using dir = scratch();
    const file = join(dir.path, "big");
    writeFileSync(file, large);
    const putting = await interrupted(["put", "-r", dir.path, "/bigs"], /[1-9][\d.]* MiB of 200 MiB/);
    expect(putting).not.toMatch(/ESC(\[\?|[78])/); // sequences that change settings, such as the cursor
    expect(putting).toMatch(
      /\rESC\[2Kqdfs: INTERRUPTED: interrupted by SIGINT\r\n {2}run the same command again to continue\r\n$/,
    );
    await cluster.ok(["put", file, "/big"]);
    const getting = await interrupted(["get", "/big", join(dir.path, "back")], /[1-9][\d.]* MiB of 200 MiB/);
    expect(getting).toMatch(
      /\rESC\[2Kqdfs: INTERRUPTED: interrupted by SIGINT\r\n {2}run the same command again to continue\r\n$/,
    );
  });

  test.if(LONG)("leaves what it got of a large file, and the next get goes on there", async () => {
    using dir = scratch();
    const target = join(dir.path, "got");
    const part = async () => {
      await interrupted(["get", "/big", target], /[1-9][\d.]* MiB of 200 MiB/);
      const [name = ""] = readdirSync(dir.path);
      expect(name).toMatch(/^\.qdfs-[0-9a-f]{16}\.part$/);
      return join(dir.path, name);
    };
    expect(statSync(await part()).size).toBeGreaterThan(0);
    await cluster.ok(["get", "/big", target]);
    expect(readdirSync(dir.path)).toEqual(["got"]);
    expect(readFileSync(target).equals(large)).toBe(true);

    rmSync(target);
    writeFileSync(await part(), "damaged"); // only who goes on there notices it
    expect((await fails(cluster, Exit.LOCAL, ["get", "/big", target])).stderr).toContain("had left is damaged");
    expect(readdirSync(dir.path)).toEqual([]);
  });

  test.if(LONG)("says how to move or restore the rest of a directory", async () => {
    using dir = scratch();
    makeTree(dir.path, 3_000); // they take longer than it takes to press Ctrl-C
    await cluster.ok(["put", "-r", dir.path, "/inbox/many"]);
    const moving = await interrupted(["mv", "/inbox/many", "/outbox/"], /[1-9][\d,]* (of [\d,]+ )?files/);
    const [, again = ""] = /`qdfs (mv .*)` finishes it/.exec(moving) ?? [];
    expect(again).toBe("mv -rT /inbox/many /outbox/many");
    await cluster.ok(again.split(" "));
    await cluster.ok(["diff", dir.path, "qdfs:/outbox/many"]);
    await fails(cluster, Exit.NOT_FOUND, ["ls", "/inbox/many"]);

    const then = new Date().toISOString();
    await cluster.ok(["rm", "-r", "/outbox/many"]);
    const restore = ["restore", "-r", "--at", then, "/outbox/many"];
    expect(await interrupted(restore, /[1-9][\d,]* (of [\d,]+ )?files/)).toContain(
      `run the same command with --at ${then} to continue`,
    );
    await cluster.ok(restore);
    await cluster.ok(["diff", dir.path, "qdfs:/outbox/many"]);
  });
});
