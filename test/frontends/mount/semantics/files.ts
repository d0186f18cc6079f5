import { describe, expect, spyOn } from "bun:test";
import { ChunkStores } from "../../../../src/client/chunks/chunk-stores.ts";
import { ChunkUpload } from "../../../../src/client/files/chunk-upload.ts";
import { chunksOf } from "../../../../src/core/wire/extents.ts";
import { FRESH_MS } from "../../../../src/frontends/mount/tree.ts";
import { ROOT_NODE } from "../../../../src/frontends/mount/types.ts";
import { before, CHUNK, errnoOf, it, OWNER, textOf } from "../mounted.ts";

/** The indexes of the chunks that `work` uploads. */
async function uploadsOf(work) {
  const put = spyOn(ChunkUpload.prototype, "put");
  try {
    await work();
    return put.mock.calls.map(([index]) => index);
  } finally {
    put.mockRestore();
  }
}

describe("opening", () => {
  it("an open sees every close that returned before it, on any mount", async ({ a, b, client, root }) => {
    for (const [at, sizeBytes] of [5, 3 * CHUNK + 1, 3 * CHUNK + 1, 0, 700, 700, 2].entries()) {
      await a.writeFile("f", textOf(sizeBytes, at));
      expect(await b.readText("f")).toBe(textOf(sizeBytes, at));
    }
    await client.put(`${root}/f`, Buffer.from("from outside"));
    expect(await b.readText("f")).toBe("from outside");
    await a.unlink("f");
    expect(await errnoOf(b.open("f"))).toBe("ENOENT");
  });

  it("a missing name is never remembered, and attributes for one second", async ({ a, b, wait }) => {
    expect(await errnoOf(b.stat("f"))).toBe("ENOENT");
    await a.writeFile("f", "1");
    expect((await b.stat("f")).sizeBytes).toBe(1);
    await a.append("f", "2");
    expect((await b.stat("f")).sizeBytes).toBe(1);
    await wait(FRESH_MS);
    expect((await b.stat("f")).sizeBytes).toBe(2);
  });

  it("the kernel gets ESTALE once for an outdated file, and keeps pages only of the same version", async ({ a, b }) => {
    const caller = { pid: 99, uid: 0, gid: 0 };
    const { files } = b;
    await a.writeFile("f", "one");
    const { node } = await files.lookUp(ROOT_NODE, "f", caller);
    const open = async () => {
      const { handle, keepsPages } = await files.open(node, { writes: false, appends: false, truncates: false }, caller);
      await files.release(handle);
      return keepsPages;
    };
    expect(await open()).toBe(true);
    await a.writeFile("f", "two");
    expect(await errnoOf(open())).toBe("ESTALE");
    await files.lookUp(ROOT_NODE, "f", caller);
    await a.writeFile("f", "three");
    expect(await open()).toBe(false);
    await files.stat(node);
    expect(await open()).toBe(true);

    // A truncation by name drops no pages.
    await a.writeFile("f", "seven");
    await files.setAttributes(node, { sizeBytes: 5 });
    expect(await open()).toBe(false);
  });

  it("an open that a rename has overtaken gets the new file", async ({ a }) => {
    await a.writeFile("f", "old");
    await a.writeFile("new", "new");
    const { open } = a.files;
    a.files.open = async (...inputs) => {
      a.files.open = open;
      await a.another().rename("new", "f");
      return await open(...inputs);
    };
    expect(await a.readText("f")).toBe("new");
  });

  it("O_EXCL and mkdir have one winner", async ({ a, b }) => {
    for (const name of ["1", "2", "3"]) {
      const files = await Promise.all([a, b].map((one) => errnoOf(one.writeFile(name, one.name, "wx"))));
      expect(files.toSorted()).toEqual(["EEXIST", "ok"]);
      expect(await a.readText(name)).toBe(files[0] === "ok" ? "a" : "b");
      expect((await Promise.all([a, b].map((one) => errnoOf(one.mkdir(`d${name}`))))).toSorted()).toEqual(["EEXIST", "ok"]);
    }
  });

  it("a path that is too long gets ENAMETOOLONG", async ({ a }) => {
    const name = "n".repeat(250);
    for (let depth = 1; depth <= 4; depth += 1) await a.mkdir(Array(depth).fill(name).join("/"));
    expect(await errnoOf(a.writeFile(Array(5).fill(name).join("/"), "x"))).toBe("ENAMETOOLONG");
  });
});

describe("closing", () => {
  it("close and fsync make one version each, with mode and time, and nothing is stored before", async ({ a, client, root }) => {
    const file = await a.open("f", "w", 0o640);
    await file.write("one");
    await file.write("two");
    await file.setAttributes({ modified: { ms: 5000, ns: 7 } });
    expect(await client.head(`${root}/f`)).toBeUndefined();
    expect(await a.another().readText("f")).toBe("onetwo");
    await file.sync();
    const stored = {
      version: 1,
      sizeBytes: 6,
      mode: 0o640,
      modifiedAtMs: 5000,
      modifiedNs: 7,
      owner: { uid: 7, gid: 8 },
      by: "a",
    };
    expect(await client.head(`${root}/f`)).toMatchObject(stored);
    await file.sync();
    await file.write("three");
    await file.close();
    expect(await client.head(`${root}/f`)).toMatchObject({ version: 2, sizeBytes: 11, mode: 0o640 });
  });

  it("a shell's redirection makes no empty version", async ({ a, b, client, root }) => {
    await a.writeFile("f", "old");
    const first = await a.open("f", "w");
    const second = first.dup();
    await first.close();
    expect(await b.readText("f")).toBe("old");
    await second.write("new");
    await second.close();
    expect(await client.head(`${root}/f`)).toMatchObject({ version: 2, sizeBytes: 3 });
  });

  it("a file that is only created or emptied is stored by its close", async ({ a, b }) => {
    for (const how of ["w", "a", "c", "rc", "wx"]) {
      await (await a.open(how, how)).close();
      expect(await b.readText(how)).toBe("");
    }
    await a.writeFile("f", "old");
    await (await a.open("f", "w")).close();
    expect(await b.readText("f")).toBe("");
  });

  it("emptying an empty file changes its time, and makes no version", async ({ a, client, root }) => {
    await client.put(`${root}/stamp`, new Uint8Array(0), { modifiedAtMs: 1000 });
    await (await a.open("stamp", "w")).close();
    const { version, modifiedAtMs } = await client.head(`${root}/stamp`);
    expect([version, modifiedAtMs > 1000]).toEqual([1, true]);
  });

  it("O_EXCL stores an empty version at once", async ({ a, b, text }) => {
    const file = await a.open("f", "wx");
    expect(await b.readText("f")).toBe("");
    await file.write("content");
    await file.close();
    expect(await text("f", 2)).toBe("content");
  });

  it("what is written after the last close, as from a mapping, is stored by the release", async ({ a, text }) => {
    const flags = { writes: true, appends: false, truncates: false };
    const { handle } = await a.files.create(ROOT_NODE, "f", 0o644, flags, { pid: 99, uid: 0, gid: 0 });
    await a.files.flush(handle, { pid: 99, isOpenElsewhere: async () => false });
    await a.files.write(handle, 0, Buffer.from("mapped"), "mapping");
    await a.files.release(handle);
    expect(await text("f")).toBe("mapped");
    expect(await errnoOf(a.files.read(handle, 0, 1))).toBe("EBADF");
  });

  it("a mount that stops commits its open files, and takes no more changes", async ({ a, b, text }) => {
    await a.writeFile("contended", "old");
    const [file, contended] = [await a.open("f", "w"), await a.open("contended", "r+")];
    await file.write("unclosed");
    await contended.write("O");
    await b.writeFile("contended", "other");
    expect(await a.files.stop()).toBe(1);
    expect(await text("f")).toBe("unclosed");
    const changes = [file.write("more"), file.truncate(1), a.mkdir("d"), a.unlink("f"), a.open("g", "w"), a.rename("f", "g")];
    expect(await Promise.all(changes.map(errnoOf))).toEqual(changes.map(() => "EROFS"));
    await file.close();
    expect(await a.readText("f")).toBe("unclosed");
  });
});

describe("large files", () => {
  const content = textOf(6 * CHUNK + 100);

  it("a change in place, an append and a truncation send only their chunks", async ({ a, b, client, root }) => {
    await client.put(`${root}/f`, Buffer.from(content));
    const chunks = async () => Array.from(chunksOf(await client.head(`${root}/f`)), ({ chunk }) => chunk);
    const first = await chunks();
    expect(await uploadsOf(() => a.withFile("f", "r+", (file) => file.write("XY", 3 * CHUNK - 1)))).toHaveLength(2 * 2);
    const second = await chunks();
    expect(first.map((chunk) => second.includes(chunk))).toEqual([true, true, false, false, true, true, true]);
    expect(await uploadsOf(() => a.append("f", "end"))).toHaveLength(1);
    const changed = `${content.slice(0, 3 * CHUNK - 1)}XY${content.slice(3 * CHUNK + 1)}end`;
    expect(await b.readText("f")).toBe(changed);
    expect(await uploadsOf(() => a.setAttributes("f", { sizeBytes: 5 * CHUNK }))).toEqual([]);
    expect(await uploadsOf(() => a.setAttributes("f", { sizeBytes: 4 * CHUNK + 9 }))).toHaveLength(1);
    expect(await b.readText("f")).toBe(changed.slice(0, 4 * CHUNK + 9));
  });

  it("full chunks are uploaded once, while the program goes on", async ({ a, text, wait }) => {
    const file = await a.open("f", "w");
    const early = await uploadsOf(async () => {
      for (let at = 0; at < content.length; at += 1000) await file.write(content.slice(at, at + 1000));
      await wait(50);
    });
    expect([early, a.spool.files]).toEqual([[0, 1, 2, 3, 4, 5], 1]);
    expect(await uploadsOf(() => file.close())).toEqual([6]);
    expect([await text("f"), a.spool.files]).toEqual([content, 0]);
  });

  it("a full chunk that is changed again and again is not uploaded each time", async ({ a, wait }) => {
    const write = async (file) => {
      await file.write(textOf(CHUNK));
      for (let count = 0; count < 20; count += 1) await file.write("x", 100).then(() => wait(1));
    };
    expect(await uploadsOf(() => a.withFile("f", "w", write))).toEqual([0, 0]);
  });

  it("holes are zeros, also where the file once had bytes", async ({ a, b }) => {
    await a.withFile("f", "w", async (file) => {
      await file.write("abcdef");
      await file.truncate(2);
      await file.write("z", 2 * CHUNK + 5);
      await file.truncate(4 * CHUNK);
    });
    expect(await b.readText("f")).toBe(`${"ab".padEnd(2 * CHUNK + 5, "\0")}z`.padEnd(4 * CHUNK, "\0"));
  });

  it("a file cannot grow beyond what a version holds", async ({ a, text }) => {
    await a.writeFile("f", "small");
    expect(await errnoOf(a.setAttributes("f", { sizeBytes: 2 ** 50 }))).toBe("EFBIG");
    expect([await a.readText("f"), await text("f")]).toEqual(["small", "small"]);
  });

  it("a full spool makes writers wait", async ({ mount, cluster, wait, text }) => {
    const small = await mount({ spoolBytes: 2 * CHUNK });
    const files = [await small.open("0", "w"), await small.open("1", "w"), await small.open("2", "w")];
    await files[0].write(textOf(CHUNK - 1, 0));
    await files[1].write(textOf(CHUNK - 1, 1));
    cluster.network.hold(small.name);
    const third = errnoOf(files[2].write(textOf(CHUNK - 1, 2)));
    expect(await Promise.race([third, wait(500).then(() => "waiting")])).toBe("waiting");
    expect(small.spool.files).toBe(2);
    cluster.network.release(small.name);
    expect(await third).toBe("ok");
    for (const [at, file] of files.entries()) {
      await file.close();
      expect(await text(String(at))).toBe(textOf(CHUNK - 1, at));
    }
  });

  it("only a sequential reader has chunks fetched ahead", async ({ a, client, root }) => {
    await client.put(`${root}/f`, Buffer.alloc(160 * CHUNK, 1));
    const readChunk = spyOn(a.client, "readChunk");
    const asked = () => new Set(readChunk.mock.calls.map(([, { chunk }]) => chunk)).size;
    await a.withFile("f", "r", async (file) => {
      await file.read(0, 100);
      expect(asked()).toBe(1);
      await file.read(0, 130 * CHUNK);
      expect(asked()).toBeGreaterThan(130);
    });
    readChunk.mockRestore();
  });

  it("random reads fetch only their ranges, and a read from the beginning whole chunks", async ({ a, client, root }) => {
    const text = textOf(8 * CHUNK);
    await client.put(`${root}/f`, Buffer.from(text));
    using wholeChunks = spyOn(ChunkStores.prototype, "get");
    await a.withFile("f", "r", async (file) => {
      for (const at of [5 * CHUNK + 7, CHUNK - 50, 7 * CHUNK])
        expect(`${await file.read(at, 100)}`).toBe(text.slice(at, at + 100));
      expect(wholeChunks).toHaveBeenCalledTimes(0);
      await file.read(0, 100);
      expect(wholeChunks).toHaveBeenCalledTimes(1);
    });
  });
});

describe("open files", () => {
  it("a handle follows newer versions of its file, but stays behind after a put", async ({ a, b, client, root, wait }) => {
    await a.writeFile("log", "1");
    const tail = await b.open("log");
    const { inode } = await tail.stat();
    expect(`${await tail.readAll()}`).toBe("1");
    await a.append("log", "2");
    await wait(FRESH_MS);
    expect(`${await tail.readAll()}`).toBe("12");
    expect([(await tail.stat()).inode, (await a.stat("log")).inode]).toEqual([inode, inode]);
    await client.put(`${root}/log`, Buffer.from("another"));
    await wait(FRESH_MS);
    expect(`${await tail.readAll()}`).toBe("12");
    expect((await b.stat("log")).inode).not.toBe(inode);
  });

  it("an unlinked file can be read and written, and stays away", async ({ a, names }) => {
    await a.writeFile("stored", textOf(2 * CHUNK));
    for (const [name, content] of [
      ["stored", textOf(2 * CHUNK)],
      ["uncommitted", ""],
    ]) {
      const file = await a.open(name, "c");
      await a.unlink(name);
      await file.write("X", 0);
      await file.setAttributes({ mode: 0o600 });
      await file.sync();
      expect(`${await file.readAll()}`).toBe(`X${content.slice(1)}`);
      expect(await file.stat()).toMatchObject({ links: 0, mode: 0o600 });
      await file.close();
    }
    await a.kernel.idle();
    expect([await names(), a.spool.files]).toEqual([[], 0]);
  });

  it("a file whose chunks are gone gets ESTALE if its version is gone, and EIO otherwise", async ({ a, client, root }) => {
    const { version, random } = await client.put(`${root}/f`, Buffer.from(textOf(2 * CHUNK)));
    const file = await a.open("f");
    const lose = () =>
      before(a.client, "readChunk", (path, chunk) =>
        client.readChunk(path, { ...chunk, chunk: `${"0".repeat(16)}${chunk.chunk.slice(16)}` }),
      );
    lose();
    expect(await errnoOf(file.read(0, 1))).toBe("EIO");
    await client.put(`${root}/f`, Buffer.from("new"));
    await client.removeVersion(`${root}/f`, { version, random });
    lose();
    expect(await errnoOf(file.read(0, 1))).toBe("ESTALE");
  });

  it("nodes are dropped when the kernel has forgotten them", async ({ a }) => {
    await a.mkdir("d");
    await a.writeFile("d/f", "x");
    await a.symlink("f", "d/link");
    await a.rename("d/f", "g");
    await a.readdir("d");
    await a.readText(".versions/g/1");
    const paths = ["d", "g", "d/link", ".versions", ".versions/g", ".versions/g/1"];
    const nodes = await Promise.all(paths.map(async (path) => (await a.stat(path)).node));
    await a.kernel.idle();
    a.kernel.dropCaches();
    expect(await Promise.all(nodes.map((node) => errnoOf(a.files.stat(node))))).toEqual(nodes.map(() => "ESTALE"));
  });
});

describe("attributes", () => {
  it("modes, owners and times change in place, without a version", async ({ a, b, client, root }) => {
    await a.writeFile("f", "x");
    await a.mkdir("d");
    for (const name of ["f", "d"]) {
      await a.setAttributes(name, { mode: 0 });
      await a.setAttributes(name, { uid: 5 });
      await a.setAttributes(name, { modified: { ms: -1234, ns: 999_999 } });
      const expected = { mode: 0, uid: 5, gid: 8, modified: { ms: -1234, ns: 999_999 }, inode: (await a.stat(name)).inode };
      expect(await a.stat(name)).toMatchObject(expected);
      expect(await b.stat(name)).toMatchObject(expected);
    }
    expect((await client.head(`${root}/f`)).version).toBe(1);
  });

  it("a file from outside belongs to whoever mounted, and a write keeps its type and metadata", async ({ a, client, root }) => {
    const attributes = { contentType: "text/plain", metadata: { colour: "red" } };
    await client.put(`${root}/f`, Buffer.from("x"), attributes);
    expect(await a.stat("f")).toMatchObject({ ...OWNER, mode: 0o644 });
    await a.append("f", "y");
    expect(await client.head(`${root}/f`)).toMatchObject({ ...attributes, version: 2 });
  });

  it("a chmod reaches a newer version, and outlasts the commit of a file that is open for long", async ({ a, b, wait }) => {
    await a.writeFile("f", "1");
    await b.append("f", "2");
    await a.setAttributes("f", { mode: 0o600 });
    const file = await a.open("f", "a");
    await file.write("3");
    await b.setAttributes("f", { uid: 9 });
    await wait(FRESH_MS);
    await file.close();
    expect(await b.readText("f")).toBe("123");
    expect(await b.stat("f")).toMatchObject({ mode: 0o600, uid: 9 });
  });

  it("entries of a set-group-id directory get its group", async ({ a }) => {
    await a.mkdir("d");
    await a.setAttributes("d", { gid: 55, mode: 0o2775 });
    await a.writeFile("d/f", "x");
    await a.mkdir("d/e");
    expect([await a.stat("d/f"), await a.stat("d/e")]).toMatchObject([{ gid: 55 }, { gid: 55, mode: 0o2755 }]);
  });

  it("extended attributes of users are the metadata", async ({ a, b, client, root }) => {
    const set = (name, value, only) =>
      errnoOf(a.withNode("f", (files, node) => files.setXattr(node, name, Buffer.from(value), only)));
    const remove = (name) => errnoOf(a.withNode("f", (files, node) => files.removeXattr(node, name)));
    const file = await a.open("f", "w");
    expect(await set("user.early", "")).toBe("ok");
    await file.close();
    expect(await set("user.colour", "red", "replace")).toBe("ENODATA");
    expect(await set("user.colour", "grün", "create")).toBe("ok");
    expect(await set("user.colour", "red", "create")).toBe("EEXIST");
    expect(await set("user.large", "x".repeat(5000))).toBe("ENOSPC");
    expect(await set("user.binary", [0xff])).toBe("ENOTSUP");
    expect(await set("trusted.x", "y")).toBe("ENOTSUP");
    expect(await client.head(`${root}/f`)).toMatchObject({ version: 1, metadata: { early: "", colour: "grün" } });
    expect([await remove("user.early"), await remove("user.early")]).toEqual(["ok", "ENODATA"]);
    expect(await b.withNode("f", (files, node) => files.listXattrs(node))).toEqual(["user.colour"]);
    expect(`${await b.withNode("f", (files, node) => files.getXattr(node, "user.colour"))}`).toBe("grün");
    expect(await errnoOf(b.withNode("f", (files, node) => files.getXattr(node, "user.toString")))).toBe("ENODATA");
  });

  it("symbolic links keep their targets, also those that are too long to be inline", async ({ a, b }) => {
    for (const target of ["../x", textOf(2000)]) {
      await a.symlink(target, "link");
      await a.rename("link", `moved-${target.length}`);
      expect(await b.readlink(`moved-${target.length}`)).toBe(target);
      expect(await b.stat(`moved-${target.length}`)).toMatchObject({ type: "link", sizeBytes: target.length, mode: 0o777 });
    }
  });

  it("df shows the space of one copy", async ({ a, client }) => {
    const { totalBytes, freeBytes } = await a.files.space();
    const { nodes } = await client.status();
    expect(totalBytes).toBeGreaterThan(0);
    expect(totalBytes).toBeLessThanOrEqual(nodes[0].capacityBytes);
    expect(freeBytes).toBeLessThanOrEqual(totalBytes);
  });
});
