import { describe, expect, test } from "bun:test";
import { codeOf } from "../../../../src/core/base/errors.ts";
import { FRESH_MS } from "../../../../src/frontends/mount/tree.ts";
import { ROOT_NODE } from "../../../../src/frontends/mount/types.ts";
import { before, CHUNK, errnoOf, it, Stage, textOf } from "../mounted.ts";

const putAll = (client, root, names) => Promise.all(names.map((name) => client.put(`${root}/${name}`, Buffer.from(name))));

/** Gives a client's method another option while `work` runs. */
async function withOptions(client, method, options, work) {
  const own = client[method].bind(client);
  client[method] = (...inputs) => own(...inputs.slice(0, -1), { ...inputs.at(-1), ...options });
  try {
    return await work();
  } finally {
    delete client[method];
  }
}

/** Reads an open directory in steps of at most `count` entries. */
function readerOf({ files }, node) {
  const handle = files.openDirectory(node);
  let offset = 0;
  return async (count, from = offset) => {
    const names = [];
    await files.readDirectory(handle, from, ({ name, next }) => {
      if (names.length === count) return false;
      offset = next;
      return names.push(name) > 0;
    });
    return names;
  };
}

describe("directories", () => {
  it("a directory exists with a marker, or while something is below it", async ({ a, b, client, root, names, wait }) => {
    await a.mkdir("marked", 0o700);
    await putAll(client, root, ["implied/deep/f"]);
    expect(await names()).toEqual(["implied/deep/f", "marked/"]);
    await wait(FRESH_MS);
    expect(await b.stat("marked")).toMatchObject({ type: "directory", mode: 0o700 });
    expect(await b.stat("implied/deep")).toMatchObject({
      type: "directory",
      mode: 0o755,
      inode: (await a.stat("implied/deep")).inode,
    });
    expect(await errnoOf(b.mkdir("implied"))).toBe("EEXIST");
    await client.remove(`${root}/implied/deep/f`);
    await wait(FRESH_MS);
    expect(await errnoOf(b.stat("implied"))).toBe("ENOENT");
  });

  it("a file hides a directory of the same name", async ({ a, client, root }) => {
    await putAll(client, root, ["x", "x/below", "x.y"]);
    expect(await a.readdir()).toEqual(["x", "x.y"]);
    expect(await a.readText("x")).toBe("x");
    await a.unlink("x");
    expect(await a.readText("x/below")).toBe("x/below");
  });

  it("a directory without a marker gets one before it loses its last entry", async ({ a, client, root, names }) => {
    await putAll(client, root, ["d/1", "d/2", "e/1"]);
    const { inode } = await a.stat("d");
    await a.unlink("d/1");
    expect(await names()).toEqual(["d/2", "e/1"]);
    await a.unlink("d/2");
    await a.rename("e/1", "1");
    expect(await names()).toEqual(["1", "d/", "e/"]);
    a.kernel.dropCaches();
    expect((await a.stat("d")).inode).toBe(inode);
  });

  it("a failed unlink does not bring back a directory that is gone", async ({ a, client, root, names }) => {
    await putAll(client, root, ["d/f"]);
    await a.stat("d/f");
    await client.remove(`${root}/d/f`);
    expect([await errnoOf(a.unlink("d/f")), await names()]).toEqual(["ENOENT", []]);
  });

  it("rmdir needs an empty directory, and a file that arrives meanwhile keeps it", async ({ a, b, client, root, names }) => {
    await a.mkdir("d");
    await b.writeFile("d/f", "x");
    expect(await errnoOf(a.rmdir("d"))).toBe("ENOTEMPTY");
    await b.unlink("d/f");
    const file = await a.open("d/uncommitted", "w");
    expect(await errnoOf(a.rmdir("d"))).toBe("ENOTEMPTY");
    await a.unlink("d/uncommitted");
    await file.close();
    before(a.client, "remove", () => putAll(client, root, ["d/late"]));
    await a.rmdir("d");
    expect([await names(), await a.readdir("d")]).toEqual([["d/late"], ["late"]]);
  });

  it("a listing has every close that returned, and this mount's uncommitted files", async ({ a, b, client, root }) => {
    const many = Array.from({ length: 30 }, (_, at) => `f${at}`);
    await putAll(client, root, many);
    await b.mkdir("d");
    await b.symlink("d", "link");
    await a.open("uncommitted", "w");
    expect((await a.readdir()).toSorted()).toEqual(["d", ...many, "link", "uncommitted"].toSorted());
    expect(await b.readdir()).not.toContain("uncommitted");
  });

  it("a listing can go back, and leaves out what was removed meanwhile", async ({ a, client, root, wait }) => {
    await putAll(client, root, ["1", "2", "3/f", "4"]);
    const read = readerOf(a, ROOT_NODE);
    expect(await read(3)).toEqual([".", "..", "1"]);
    await a.unlink("2");
    await a.rename("3", "0");
    await wait(FRESH_MS);
    expect(await read(9)).toEqual(["4"]);
    expect(await read(9, 1)).toEqual(["..", "1", "4"]);
    expect(await read(9, 0)).toEqual([".", "..", "0", "1", "4"]);
  });

  it("a listing stays complete while its directory is renamed here", async ({ a, client, root }) => {
    await putAll(client, root, ["z/1", "z/2", "z/3", "z/4", "z/5"]);
    const read = readerOf(a, (await a.stat("z")).node);
    const page = (count) => withOptions(a.client, "names", { limit: 2 }, () => read(count));
    expect(await page(9)).toEqual([".", "..", "1", "2"]);
    await a.rename("z", "y");
    expect(await page(9)).toEqual(["3", "4"]);
    let renamed = Promise.resolve();
    before(a.client, "names", async () => {
      renamed = a.rename("y", "x");
      await client.names(`${root}/`);
      await Promise.race([renamed, putAll(client, root, ["a"]).then(() => client.read(`${root}/a`))]);
    });
    expect(await read(9)).toEqual(["5"]);
    await renamed;
  });

  it("a directory that was renamed elsewhere does not look empty, and takes no entries", async ({ a, b, names }) => {
    await a.mkdir("d");
    await a.writeFile("d/f", "x");
    const { node } = await a.stat("d");
    const read = readerOf(a, node);
    await b.rename("d", "e");
    expect(await errnoOf(read(9))).toBe("ESTALE");
    expect(await errnoOf(a.files.makeDirectory(node, "new", 0o755, { pid: 99, uid: 0, gid: 0 }))).toBe("ESTALE");
    expect(await names()).toEqual(["e/", "e/f"]);
  });

  it("only a directory can be mounted", async ({ mount, client, root }) => {
    await putAll(client, root, ["f", "implied/f"]);
    expect(await mount({ root: `${root}/f` }).catch(codeOf)).toBe("BAD_USAGE");
    expect(await mount({ root: `${root}/missing` }).catch(codeOf)).toBe("NOT_FOUND");
    expect(await (await mount({ root: `${root}/implied` })).readdir()).toEqual(["f"]);
    expect(await (await mount({ root: "/" })).readText(`${root}/f`)).toBe("f");
  });
});

describe("renaming a file", () => {
  it("the inode number goes with the file, and the history stays with the name", async ({ a, b, names, text }) => {
    await a.writeFile("doc", "first");
    const replaced = await a.open("doc", "r+");
    await a.writeFile("doc.tmp", "second");
    const { inode } = await a.stat("doc.tmp");
    await a.rename("doc.tmp", "doc");
    await replaced.write("F");
    expect(`${await replaced.readAll()}`).toBe("First");
    await replaced.close();
    expect([await names(), await text("doc", 1), await text("doc")]).toEqual([["doc"], "first", "second"]);
    expect([(await a.stat("doc")).inode, (await b.stat("doc")).inode]).toEqual([inode, inode]);
  });

  it("only a temporary name keeps no versions after a rename", async ({ a, client, root, wait }) => {
    await a.writeFile("unpacked", "x", "wx");
    await wait(FRESH_MS);
    await a.writeFile("temporary", "x", "wx");
    await a.writeFile("saved", "x");
    await putAll(client, root, ["old"]);
    for (const name of ["temporary", "saved", "old", "unpacked"]) await a.rename(name, `${name}~`);
    const trash = (await Array.fromAsync(client.trash(root, { withMoved: true }))).map(({ path }) => path.slice(root.length + 1));
    expect(trash).toEqual(["old", "saved", "unpacked"]);
  });

  it("a listing has a name that is replaced elsewhere while it is read", async ({ a, b, client, root }) => {
    await putAll(client, root, ["f", "g"]);
    const { node } = await a.stat("g");
    const read = readerOf(a, ROOT_NODE);
    expect(await read(3)).toEqual([".", "..", "f"]);
    await b.writeFile("new", "x");
    await b.rename("new", "g");
    await errnoOf(a.files.open(node, { writes: false, appends: false, truncates: false }, { pid: 999, uid: 0, gid: 0 }));
    expect(await read(9)).toEqual(["g"]);
  });

  it("an open follows a link that was swapped elsewhere at once", async ({ a, b }) => {
    for (const name of ["1", "2"]) await a.writeFile(name, name);
    await a.symlink("1", "current");
    expect(`${await b.readlink("current")}`).toBe("1");
    await a.symlink("2", "next");
    await a.rename("next", "current");
    expect(`${await b.readlink("current")}`).toBe("2");
  });

  it("of two mounts that rename one file, one wins", async ({ a, b, names }) => {
    await a.writeFile("f", "x");
    const ended = await Promise.all([a, b].map((one) => errnoOf(one.rename("f", one.name))));
    expect(ended.toSorted()).toEqual(["ENOENT", "ok"]);
    expect(await names()).toEqual([ended[0] === "ok" ? "a" : "b"]);
  });

  it("RENAME_NOREPLACE loses against a target that has just come", async ({ a, client, root, text }) => {
    await a.writeFile("f", "mine");
    before(a.client, "move", () => putAll(client, root, ["g"]));
    expect(await errnoOf(a.rename("f", "g", false))).toBe("EEXIST");
    expect([await text("f"), await text("g")]).toEqual(["mine", "g"]);
  });

  it("the newest version is moved, even if the mount did not know it", async ({ a, b, names }) => {
    await a.writeFile("f", "1");
    await b.append("f", "2");
    await a.rename("f", "g");
    expect([await names(), await a.readText("g")]).toEqual([["g"], "12"]);
  });

  it("what is appended between the copy and the removal is moved, too", async ({ a, b, root, cluster, names, text, wait }) => {
    await a.writeFile("f", "1");
    const renamed = a.rename("f", "g", false);
    while (!cluster.accepts.some(({ path }) => path === `${root}/g`)) await wait(0.05);
    cluster.network.hold(a.name);
    await b.append("f", "2");
    cluster.network.release(a.name);
    await renamed;
    expect([await names(), await text("g", 1), await a.readText("g")]).toEqual([["g"], "1", "12"]);
  });

  for (const [what, from, to, moved] of [
    ["it", "d/f", "d/g", "d/g"],
    ["its directory", "d", "e", "e/f"],
  ])
    for (const sizeBytes of [10, 2 * CHUNK + 1])
      it(`a file of ${sizeBytes} bytes that is being written goes on when ${what} is renamed`, async ({ a, b, names }) => {
        await a.mkdir("d");
        const file = await a.open("d/f", "w");
        await file.write(textOf(sizeBytes));
        await a.rename(from, to);
        await file.write("X", 0);
        await file.close();
        expect(await b.readText(moved)).toBe(`X${textOf(sizeBytes).slice(1)}`);
        expect(await names()).toEqual([`${moved[0]}/`, moved]);
      });
});

describe("renaming a directory", () => {
  const TREE = ["d/1", "d/sub/2", "d/sub/3"];

  it("everything below it moves, and keeps its inode number", async ({ a, b, client, root, names, wait }) => {
    await a.mkdir("d", 0o750);
    await putAll(client, root, TREE);
    await wait(FRESH_MS);
    const inodes = (one, top) => Promise.all(["", "/1", "/sub/2"].map(async (name) => (await one.stat(top + name)).inode));
    const first = await inodes(a, "d");
    await a.mkdir("e");
    await a.rename("d", "e");
    expect(await names()).toEqual(["e/", "e/1", "e/sub/2", "e/sub/3"]);
    expect([await inodes(a, "e"), await inodes(b, "e")]).toEqual([first, first]);
    await a.setAttributes("e/1", { mode: 0o600 });
    await a.append("e/sub/2", "+");
    expect([await b.readText("e/sub/2"), (await b.stat("e")).mode]).toEqual(["d/sub/2+", 0o750]);
  });

  it("programs on the same mount find every file all the time", async ({ a, client, root }) => {
    await putAll(client, root, TREE);
    const { node } = await a.stat("d/sub");
    let isRenamed = false;
    const renamed = a.rename("d", "e").then(() => {
      isRenamed = true;
    });
    while (!isRenamed) {
      expect((await a.files.lookUp(node, "2", { pid: 99, uid: 0, gid: 0 })).sizeBytes).toBe(7);
      expect(await readerOf(a, node)(9)).toEqual([".", "..", "2", "3"]);
    }
    await renamed;
  });

  it("a handle that another writer has overtaken commits under the new name", async ({ a, b, names, text }) => {
    await a.mkdir("d");
    await a.writeFile("d/f", "1");
    const file = await a.open("d/f", "a");
    await b.append("d/f", "2");
    await a.rename("d", "e");
    await file.write("3");
    await file.close();
    expect([await names(), await text("e/f")]).toEqual([["e/", "e/f"], "123"]);
  });

  it("the target must be empty", async ({ a, client, root }) => {
    await putAll(client, root, ["d/1", "full/1"]);
    await a.mkdir("written");
    await a.open("written/f", "w");
    expect([await errnoOf(a.rename("d", "full")), await errnoOf(a.rename("d", "written"))]).toEqual(["ENOTEMPTY", "ENOTEMPTY"]);
  });

  it("too many entries get EXDEV, and nothing changes", async ({ a, client, root, names }) => {
    await putAll(client, root, TREE);
    expect(await withOptions(a.client, "moveDirectory", { entriesMax: 2 }, () => errnoOf(a.rename("d", "e")))).toBe("EXDEV");
    expect([await names(), await a.readdir()]).toEqual([TREE, ["d"]]);
  });

  test(
    "the next mount finishes a rename that was interrupted",
    new Stage().scene(async ({ a, b, client, root, cluster, names, wait }) => {
      await putAll(client, root, TREE);
      void a.rename("d", "e");
      while (!cluster.accepts.some(({ path }) => path.startsWith(`${root}/e/sub/`))) await wait(0.1);
      cluster.crashClient("a");
      expect(await names()).toEqual(expect.arrayContaining([...TREE, "e/"]));
      expect(await b.readdir()).toEqual(["e"]);
      expect(await names()).toEqual(["e/", "e/1", "e/sub/2", "e/sub/3"]);
    }),
  );
});

describe("the past", () => {
  it(".versions/NAME/3 is version 3, also of a deleted file", async ({ a }) => {
    const contents = ["one", textOf(2 * CHUNK), "three"];
    for (const content of contents) await a.writeFile("f", content);
    expect((await a.stat(".versions/f/3")).inode).not.toBe((await a.stat("f")).inode);
    await a.unlink("f");
    await a.mkdir("d");
    await a.writeFile("d/g", "below");
    expect([await a.readdir(".versions"), await a.readdir(".versions/f")]).toEqual([["f"], ["3", "2", "1"]]);
    for (const [at, content] of contents.entries()) expect(await a.readText(`.versions/f/${at + 1}`)).toBe(content);
    expect(await a.readText("d/.versions/g/1")).toBe("below");
    for (const name of ["f/4", "f/0", "f/01", "f/x", "missing"])
      expect(await errnoOf(a.stat(`.versions/${name}`))).toBe("ENOENT");
  });

  it(".versions/NAME admits only the readers of the file, and only its owner once it is deleted", async ({ a, wait }) => {
    const modeNow = async () => {
      await wait(FRESH_MS);
      return (await a.stat(".versions/f")).mode & 0o7777;
    };
    for (const content of ["one", "two"]) await a.writeFile("f", content);
    for (const [mode, expected] of [
      [0o644, 0o555],
      [0o640, 0o550],
      [0o600, 0o500],
      [0o664, 0o555],
    ]) {
      await a.setAttributes("f", { mode });
      expect(await modeNow()).toBe(expected);
    }
    await a.unlink("f");
    expect(await modeNow()).toBe(0o500);
  });

  it("a user who takes over a name gets no version that its owner has deleted or closed", async ({ a, client, root, wait }) => {
    const put = (name: string, uid: number, mode: number) =>
      client.put(`${root}/${name}`, Buffer.from(name), { mode, owner: { uid, gid: uid } });
    for (const name of ["deleted", "closed", "shared"]) await put(name, 1001, 0o644);
    await client.remove(`${root}/deleted`);
    await put("closed", 1001, 0o600);
    const modes: Record<string, number> = {};
    for (const name of ["deleted", "closed", "shared"]) {
      await put(name, 1002, 0o644);
      await wait(FRESH_MS);
      modes[name] = (await a.stat(`.versions/${name}/1`)).mode & 0o7777;
    }
    expect(modes).toEqual({ deleted: 0o600, closed: 0o600, shared: 0o644 });
  });

  it(".versions is read-only, in no listing, and gives way to a real one", async ({ a, mount, client, root, wait }) => {
    await a.writeFile("f", "x");
    await a.stat(".versions");
    expect(await a.readdir()).toEqual(["f"]);
    const changes = [
      () => a.open(".versions/f/1", "r+"),
      () => a.unlink(".versions/f/1"),
      () => a.mkdir(".versions/d"),
      () => a.setAttributes(".versions", { mode: 0o700 }),
      () => a.rename(".versions", "v"),
      () => a.rename("f", ".versions/f/2"),
      () => a.rmdir(".versions"),
    ];
    for (const change of changes) expect(await errnoOf(change())).toBe("EROFS");
    expect(await errnoOf((await mount({ hasVersions: false })).stat(".versions"))).toBe("ENOENT");
    await putAll(client, root, [".versions/real"]);
    await wait(FRESH_MS);
    expect(await a.readdir(".versions")).toEqual(["real"]);
  });

  it("a mount of a time shows the files as they were, and logs versions that are gone", async ({
    a,
    mount,
    cluster,
    wait,
    log,
  }) => {
    await a.mkdir("removed");
    for (const name of ["changed", "dropped", "removed/f"]) await a.writeFile(name, `${name} then`);
    await wait(10);
    const atMs = cluster.runtime.clock.wallMs();
    await wait(10);
    await a.writeFile("changed", "now");
    for (let count = 0; count < 5; count += 1) await a.append("dropped", "+");
    await a.unlink("removed/f");
    await a.rmdir("removed");
    await a.mkdir("later");
    await a.writeFile("later/f", "now");
    const past = await mount({ atMs });
    expect([await past.readdir(), await past.readdir("removed")]).toEqual([["changed", "removed"], ["f"]]);
    expect([await past.readText("changed"), await past.readText("removed/f")]).toEqual(["changed then", "removed/f then"]);
    expect(log()).toMatch(/not kept any more.*dropped/);
    expect(await errnoOf(past.writeFile("changed", "x"))).toBe("EROFS");
  });

  it("a read-only mount refuses every change", async ({ a, mount }) => {
    await a.writeFile("f", "x");
    const reader = await mount({ isReadOnly: true });
    const changes = [
      reader.open("f", "a"),
      reader.open("g", "rc"),
      reader.symlink("f", "g"),
      reader.unlink("f"),
      reader.setAttributes("f", { sizeBytes: 0 }),
      reader.withNode("f", (files, node) => files.setXattr(node, "user.x", Buffer.from("y"))),
    ];
    expect(await Promise.all(changes.map(errnoOf))).toEqual(changes.map(() => "EROFS"));
    expect(await reader.readText("f")).toBe("x");
  });
});
