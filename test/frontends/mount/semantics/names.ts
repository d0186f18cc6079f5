/** Times of directories, one winner for each name, renames that cross, and inode numbers. */
import { describe, expect, test } from "bun:test";
import { FRESH_MS } from "../../../../src/frontends/mount/tree.ts";
import { LONG } from "../../../support/long.ts";
import { before, CHUNK, errnoOf, it, Stage, textOf } from "../mounted.ts";

/** A change is in the catalogue within 100 ms, and a mount keeps attributes for a second. */
const SEEN_MS = FRESH_MS + 100;
const LONG_AGO = { ms: 1_000_000, ns: 7 };

const usOf = ({ modified }) => modified.ms * 1000 + Math.floor(modified.ns / 1000);

/** The options of each request for names that a client makes during `work`. */
async function requestsOf(client, work) {
  const requests = [];
  const own = client.names.bind(client);
  client.names = (prefix, options) => {
    requests.push(options);
    return own(prefix, options);
  };
  await work().finally(() => delete client.names);
  return requests;
}

describe("the mtime of a directory", () => {
  it("follows its entries on every mount, and nothing else", async ({ a, b, client, root, wait }) => {
    for (const name of ["d", "d/sub", "other"]) await a.mkdir(name);
    for (const name of ["d/f", "other/g", "other/h"]) await a.writeFile(name, "x");
    await wait(SEEN_MS);
    const moves = async (change) => {
      const first = await Promise.all([a, b].map((one) => one.stat("d")));
      await change();
      await wait(SEEN_MS);
      return await Promise.all([a, b].map(async (one, at) => usOf(await one.stat("d")) > usOf(first[at])));
    };
    const changes = {
      create: () => a.writeFile("d/new", "x"),
      unlink: () => b.unlink("d/new"),
      "mkdir and rmdir": () => a.mkdir("d/e").then(() => a.rmdir("d/e")),
      "rename over a file": () => a.rename("other/g", "d/f"),
      "a put into a new subdirectory": () => client.put(`${root}/d/implied/deep/f`, Buffer.from("x")),
    };
    const others = {
      append: () => a.append("d/f", "more"),
      chmod: () => a.setAttributes("d/f", { mode: 0o600 }),
      "create in a subdirectory": () => a.writeFile("d/sub/f", "x"),
      "chmod of a subdirectory without a marker": () => a.setAttributes("d/implied", { mode: 0o700 }),
    };
    for (const [what, change] of Object.entries(changes)) expect([what, await moves(change)]).toEqual([what, [true, true]]);
    expect(await moves(() => Promise.all(Object.values(others).map((change) => change())))).toEqual([false, false]);
  });

  it("also follows for the mount point, and in a listing", async ({ a, b, wait }) => {
    await a.mkdir("d");
    await wait(SEEN_MS);
    const [top, below] = [usOf(await b.stat("")), usOf(await b.stat("d"))];
    for (const name of ["f", "d/f"]) await a.writeFile(name, "x");
    await wait(SEEN_MS);
    b.kernel.dropCaches();
    expect(usOf(await b.stat(""))).toBeGreaterThan(top);
    const requests = await requestsOf(b.client, () => b.readdir());
    expect([usOf(await b.stat("d")) > below, requests.length]).toEqual([true, 1]);
  });

  it("stays as it was set, as by tar, until the next change", async ({ a, b, wait }) => {
    await a.mkdir("d");
    for (const name of ["1", "2"]) {
      await wait(5);
      await a.writeFile(`d/${name}`, "x");
      await a.setAttributes("d", { modified: LONG_AGO });
      await wait(SEEN_MS);
      expect([(await a.stat("d")).modified, (await b.stat("d")).modified]).toEqual([LONG_AGO, LONG_AGO]);
    }
    await b.unlink("d/1");
    await wait(SEEN_MS);
    expect((await a.stat("d")).modified.ms).toBeGreaterThan(LONG_AGO.ms);
  });

  it("is kept by a rename, also in subdirectories", async ({ a, b, wait }) => {
    for (const name of ["d", "d/set", "d/sub"]) await a.mkdir(name);
    await wait(5);
    for (const name of ["d/f", "d/set/f", "d/sub/f"]) await a.writeFile(name, "x");
    await a.setAttributes("d/set", { modified: LONG_AGO });
    const times = async (top) => {
      await wait(SEEN_MS);
      const stats = [a, b].flatMap((one) => ["", "/set", "/sub"].map((name) => one.stat(top + name)));
      return (await Promise.all(stats)).map(({ modified }) => modified);
    };
    const first = await times("d");
    await a.rename("d", "e");
    expect(await times("e")).toEqual(first);
  });

  test(
    "is the last known one while no SuperNode answers, and only one call waits for that",
    new Stage().scene(async ({ a, cluster, wait }) => {
      await a.mkdir("d");
      await wait(FRESH_MS);
      const { modified } = await a.stat("d");
      a.client.names = () => wait(30_000).then(() => ({ entries: [], more: false, incomplete: "" }));
      const { clock } = cluster.runtime;
      const beganMs = clock.monotonicMs();
      for (let count = 0; count < 2; count += 1) {
        await wait(FRESH_MS);
        expect((await a.stat("d")).modified).toEqual(modified);
      }
      expect(clock.monotonicMs() - beganMs).toBeLessThan(3.5 * FRESH_MS);
    }),
  );
});

describe("missing names", () => {
  it("only one per directory and second waits for the DataNodes", async ({ a, wait }) => {
    const requests = await requestsOf(a.client, async () => {
      for (let count = 0; count < 20; count += 1) {
        expect(await errnoOf(a.stat(`missing-${count}`))).toBe("ENOENT");
        await wait(20);
      }
      await a.mkdir("d");
      await a.writeFile("d/f", "x");
    });
    expect(requests.filter(({ eventual }) => !eventual).length).toBe(1);
    expect(requests.length).toBeLessThan(8);
  });

  it("a directory without a marker appears soon, and at once in a directory that is new to the mount", async (scene) => {
    const { a, b, client, root, wait } = scene;
    expect(await errnoOf(a.stat("implied"))).toBe("ENOENT");
    await client.put(`${root}/implied/deep/f`, Buffer.from("x"));
    expect(await b.readText("implied/deep/f")).toBe("x");
    await wait(200);
    expect(await a.readText("implied/deep/f")).toBe("x");
    await b.rename("implied", "moved");
    expect(await a.readText("moved/deep/f")).toBe("x");
  });
});

describe("a name that a file and a directory want at the same time", () => {
  /** Each prepares a call that creates `x`. */
  const FILES = {
    O_EXCL: async (one) => () => one.writeFile("x", "", "wx"),
    symlink: async (one) => () => one.symlink("target", "x"),
    "rename of a file": async (one) => one.writeFile("file", "").then(() => () => one.rename("file", "x")),
    "first close of a large file": async (one) => {
      const file = await one.open("x", "w");
      await file.write(textOf(2 * CHUNK));
      return () => file.close();
    },
  };
  const DIRECTORIES = {
    mkdir: async (one) => () => one.mkdir("x"),
    "rename of a directory": async (one) => one.mkdir("directory").then(() => () => one.rename("directory", "x")),
  };

  for (const [file, prepareFile] of Object.entries(FILES))
    for (const [directory, prepareDirectory] of Object.entries(DIRECTORIES))
      it(`has one winner: ${file} against ${directory}`, async ({ a, b, names, wait }) => {
        const calls = [await prepareFile(a), await prepareDirectory(b)];
        // Each waits a moment for the other before it reads the other's register, so that their steps interleave.
        let arrived = 0;
        const meet = (client, rival) => {
          const own = client.head.bind(client);
          client.head = async (path, ...rest) => {
            if (path.endsWith(rival)) arrived += 1;
            for (let ms = 0; path.endsWith(rival) && arrived % 2 === 1 && ms < 20; ms += 1) await wait(1);
            return await own(path, ...rest);
          };
        };
        meet(a.client, "/x/");
        meet(b.client, "/x");
        const ended = await Promise.all(calls.map((call) => errnoOf(call())));
        for (const { client } of [a, b]) delete client.head;
        const all = await names();
        expect(ended.filter((one) => one === "ok").length).toBe(1);
        expect(all.filter((name) => name === "x" || name === "x/")).toEqual([ended[0] === "ok" ? "x" : "x/"]);
        // The loser still has what it wanted to put there.
        if (ended[0] !== "ok" && file.startsWith("rename")) expect(all).toContain("file");
        if (ended[0] !== "ok" && file.startsWith("first")) expect(all.join()).toContain("x.conflict-");
        if (ended[1] !== "ok" && directory.startsWith("rename")) expect(all).toContain("directory/");
      });

  it("the call that comes second loses, and leaves nothing in the trash", async ({ a, b, client, root, names }) => {
    before(a.client, "put", () => b.mkdir("1"));
    expect(await errnoOf(a.open("1", "wx"))).toBe("EEXIST");
    before(a.client, "put", () => b.writeFile("2", "x"));
    expect(await errnoOf(a.mkdir("2"))).toBe("EEXIST");
    before(a.client, "move", () => b.mkdir("3"));
    expect(await errnoOf(a.rename("2", "3"))).toBe("EISDIR");
    expect([await names(), await Array.fromAsync(client.trash(root, { withMoved: true }))]).toEqual([["1/", "2", "3/"], []]);
  });

  it("a large file that has backed off for a directory that then does the same is stored", async ({ a, client, root, text }) => {
    const file = await a.open("x", "w");
    await file.write(textOf(2 * CHUNK));
    await client.makeDirectory(`${root}/x`);
    before(a.client, "removeVersion", () => client.remove(`${root}/x/`));
    await file.close();
    expect(await text("x")).toBe(textOf(2 * CHUNK));
  });

  it("a file that comes while a directory is renamed to its name wins", async ({ a, client, root, cluster, names, wait }) => {
    await a.mkdir("d");
    const seen = cluster.accepts.length;
    const renamed = errnoOf(a.rename("d", "x"));
    while (!cluster.accepts.slice(seen).some(({ path }) => path === `${root}/d/`)) await wait(0.05);
    cluster.network.hold(a.name);
    await client.put(`${root}/x`, Buffer.from("x"));
    cluster.network.release(a.name);
    expect([await renamed, await names()]).toEqual(["ENOTEMPTY", ["d/", "x"]]);
  });
});

describe("renames of directories on two mounts", () => {
  async function plant({ a, b, names }, top) {
    for (const name of ["", "/a", "/a/c", "/b", "/b/d", "/b/d/e", "/z"]) await a.mkdir(top + name);
    for (const name of ["a/c/one", "b/d/e/two"]) await a.writeFile(`${top}/${name}`, "x");
    for (const name of ["a/c", "b/d/e", "z"]) await b.stat(`${top}/${name}`);
    const files = async () => (await names()).filter((name) => name.startsWith(`${top}/`) && !name.endsWith("/"));
    return async () => (await files()).map((name) => name.slice(top.length + 1)).join(" ");
  }

  for (const delayMs of LONG ? [0, 2, 500] : [0, 2])
    it(`of two that go into each other ${delayMs} ms apart, one wins, and the other changes nothing`, async (scene) => {
      const { a, b, wait } = scene;
      const files = await plant(scene, "t");
      const ended = await Promise.all([
        errnoOf(a.rename("t/a", "t/b/d/e/a")),
        wait(delayMs).then(() => errnoOf(b.rename("t/b/d", "t/a/c/d"))),
      ]);
      expect(ended.toSorted()).toEqual(["ENOENT", "ok"]);
      expect(await files()).toBe(ended[0] === "ok" ? "b/d/e/a/c/one b/d/e/two" : "a/c/d/e/two a/c/one");
    });

  it("a directory that goes into one that is being renamed is not split", async (scene) => {
    const { a, b, wait } = scene;
    for (const delayMs of [0, 1, 2, 4, 8]) {
      const top = `t${delayMs}`;
      const files = await plant(scene, top);
      const [inner, outer] = await Promise.all([
        errnoOf(a.rename(`${top}/a`, `${top}/b/d/a`)),
        wait(delayMs).then(() => errnoOf(b.rename(`${top}/b`, `${top}/z/b`))),
      ]);
      expect([outer, await files()]).toEqual(["ok", inner === "ok" ? "z/b/d/a/c/one z/b/d/e/two" : "a/c/one z/b/d/e/two"]);
    }
  });
});

describe("after the rename of a directory", () => {
  it("a new directory under the old name has another inode number", async ({ a, b, client, root, wait }) => {
    const put = (name) => client.put(`${root}/${name}`, Buffer.from("x"));
    await put("inbox/sub/first");
    for (const name of ["inbox", "inbox/sub"]) await a.setAttributes(name, { mode: 0o775 });
    await a.rename("inbox", "done");
    await put("inbox/sub/second");
    await wait(FRESH_MS);
    const inodes = (one) =>
      Promise.all(["inbox", "inbox/sub", "done", "done/sub"].map(async (name) => (await one.stat(name)).inode));
    expect(new Set(await inodes(a)).size).toBe(4);
    expect(await inodes(b)).toEqual(await inodes(a));
  });

  it("old names are kept only for the files whose earlier versions would otherwise be lost", async ({
    a,
    client,
    root,
    text,
  }) => {
    for (const name of ["d", "d/sub"]) await a.mkdir(name);
    await a.writeFile("d/sub/exclusive", "x", "wx");
    await client.put(`${root}/d/put`, Buffer.from("x"));
    for (const content of ["first", "second"]) await a.writeFile("d/edited", content);
    await a.rename("d", "e");
    const trash = (await Array.fromAsync(client.trash(root, { withMoved: true }))).map(({ path }) => path.slice(root.length + 1));
    expect([trash, await text("d/edited", 1), await text("e/edited")]).toEqual([["d/edited"], "first", "second"]);
  });
});
