import { describe, expect } from "bun:test";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { ROOT_NODE } from "../../../../src/frontends/mount/types.ts";
import { before, CHUNK, errnoOf, it, textOf } from "../mounted.ts";

const WRITE_BACK_MS = 300;
let lastChild = 10_000;

/** The contents of the kept versions, oldest first. */
async function history({ client, root, text }, name) {
  const versions = await client.versions(`${root}/${name}`);
  return await Promise.all(versions.toReversed().map(({ version }) => text(name, version)));
}

/** A child process inherits the descriptor, perhaps writes to it, and exits. */
async function child(file, content = "") {
  lastChild += 1;
  const inherited = file.fork(lastChild);
  await inherited.write(content);
  await inherited.close();
}

describe("one save is one version", () => {
  it("each child's close is visible, and only the last one stays", async (scene) => {
    const { a, b } = scene;
    await a.writeFile("f", "yesterday");
    const file = await a.open("f", "w");
    let content = "";
    for (const piece of ["1", "2", textOf(2 * CHUNK), "4", "5", "6"]) {
      await child(file, piece);
      content += piece;
      expect(await b.readText("f")).toBe(content);
    }
    await file.close();
    await a.writeFile("f", "tomorrow");
    expect(await history(scene, "f")).toEqual(["yesterday", content, "tomorrow"]);
  });

  it("a child that has written nothing publishes nothing", async (scene) => {
    await scene.a.writeFile("f", "old");
    const file = await scene.a.open("f", "w");
    await child(file);
    await file.write("half");
    await child(file);
    expect(await history(scene, "f")).toEqual(["old"]);
    await file.close();
    expect(await history(scene, "f")).toEqual(["old", "half"]);
  });

  it("a parent that closes before its child writes publishes no empty file, and nor does another program", async (scene) => {
    const { a, text } = scene;
    await a.writeFile("f", "old");
    const file = await a.open("f", "w");
    const inherited = file.fork(9_999);
    await file.close();
    await (await a.another().open("f", "r+")).close();
    expect(await text("f")).toBe("old");
    await inherited.close();
    expect(await text("f")).toBe("");
  });

  it("a version stays if fsync has made or confirmed it", async (scene) => {
    const file = await scene.a.open("f", "w");
    await file.write("1");
    await file.sync();
    await child(file, "2");
    await file.sync();
    await child(file, "3");
    await child(file, "4");
    await file.close();
    expect(await history(scene, "f")).toEqual(["1", "12", "1234"]);
  });

  for (const where of ["a", "b"])
    it(`a version stays if another program has written on top of it (on ${where})`, async (scene) => {
      const file = await scene.a.open("f", "a");
      await child(file, "1");
      await scene[where].another().append("f", "2");
      await child(file, "3");
      await child(file, "4");
      await file.close();
      expect(await history(scene, "f")).toEqual(["1", "12", "1234"]);
    });

  it("a version stays if an object lock keeps it", async (scene) => {
    const { a, client, root } = scene;
    const file = await a.open("f", "w");
    await child(file, "1");
    const { version, operation } = await client.head(`${root}/f`);
    await client.amend(`${root}/f`, { version, random: operation.random }, { "x-amz-object-lock-legal-hold": "ON" });
    await child(file, "2");
    await file.close();
    expect(await history(scene, "f")).toEqual(["1", "12"]);
  });

  it("a put cannot replace the version of another author", async (scene) => {
    const { a, client, root } = scene;
    await a.writeFile("f", "theirs");
    const { version, operation, fileId } = await client.head(`${root}/f`);
    const ifVersion = { version, random: operation.random };
    await client.put(`${root}/f`, Buffer.from("mine"), { ifVersion, fileId, by: "somebody", replaces: true });
    expect(await history(scene, "f")).toEqual(["theirs", "mine"]);
  });

  it("O_EXCL leaves no empty version, and the past knows that the file did not exist", async (scene) => {
    const { a, client, root, cluster, wait } = scene;
    const earlierMs = cluster.runtime.clock.wallMs();
    await wait(10);
    await a.writeFile("f", "copy", "wx");
    expect(await history(scene, "f")).toEqual(["copy"]);
    expect(await client.versionAtTime(`${root}/f`, earlierMs)).toEqual({ version: undefined, isDropped: false });
  });
});

for (const sizeBytes of [3, 2 * CHUNK])
  it(`a save of ${sizeBytes} bytes through a temporary name keeps type, headers and metadata`, async ({
    a,
    client,
    root,
    text,
  }) => {
    const headers = { "cache-control": "max-age=60", "x-amz-tagging": "a=b" };
    const attributes = { contentType: "text/html", metadata: { colour: "red" } };
    await client.put(`${root}/f`, Buffer.from("old"), { ...attributes, headers: () => headers });
    await a.writeFile("sedAbc123", textOf(sizeBytes), "wx");
    await a.rename("sedAbc123", "f");
    expect([await client.head(`${root}/f`), await text("f")]).toMatchObject([{ ...attributes, headers }, textOf(sizeBytes)]);

    await a.writeFile("other", "no temporary file");
    await a.rename("other", "f");
    expect((await client.head(`${root}/f`)).metadata).toEqual({});
  });

it("a mount that stops counts a mapped page that arrives too late as not stored", async ({ a, log, text }) => {
  const flags = { writes: true, appends: false, truncates: false };
  const { handle } = await a.files.create(ROOT_NODE, "f", 0o644, flags, { pid: 99, uid: 0, gid: 0 });
  const pages = ["in time", "too late"];
  a.kernel.invalidate = () => errnoOf(a.files.write(handle, 0, Buffer.from(pages.shift()), "mapping"));
  expect([await a.files.stop(), await text("f")]).toEqual([1, "in time"]);
  expect(log()).toMatch(/mapped file was changed/);
});

it("a journal lasts only while a named file has unsaved changes", async ({ a }) => {
  const file = await a.open("f", "w");
  const counts = [];
  for (const step of [
    () => file.write("1"),
    () => file.sync(),
    () => file.write("2"),
    () => a.unlink("f"),
    () => file.write("3"),
  ]) {
    await step();
    counts.push(a.spool.journals);
  }
  await file.close();
  expect(counts).toEqual([1, 0, 1, 0, 0]);
});

describe("write-back", () => {
  const unknown = (operation) => Promise.reject(new QdfsError("OUTCOME_UNKNOWN", "no answer", { operation }));

  it("appends of several programs are stored while the file stays open, as one version; other writes are not", async (scene) => {
    const { text, wait, names } = scene;
    const a = await scene.mount({ writeBackMs: WRITE_BACK_MS });
    await a.writeFile("log", "0");
    const files = [await a.open("log", "a"), await a.another().open("log", "a"), await a.open("other", "w")];
    await files[2].write("unfinished");
    for (let line = 1; line <= 6; line += 1) {
      await files[line % 2].write(String(line));
      await wait(2 * WRITE_BACK_MS);
      expect(await text("log")).toBe("0123456".slice(0, line + 1));
    }
    expect(await names()).toEqual(["log"]);
    for (const file of files) await file.close();
    await a.kernel.idle();
    expect(await history(scene, "log")).toEqual(["0", "0123456"]);
  });

  it("two mounts that append to one open log do not evict its closed versions", async (scene) => {
    const { client, root, wait } = scene;
    const mounts = [await scene.mount({ writeBackMs: WRITE_BACK_MS }), await scene.mount({ writeBackMs: WRITE_BACK_MS })];
    const rounds = client.map.policy.keepVersions + 2;
    for (const text of ["older", "closed"]) await scene.a.writeFile("log", text);
    const files = [await mounts[0].open("log", "a"), await mounts[1].open("log", "a")];
    for (let round = 0; round < rounds; round += 1) {
      await files[round % 2].write("+");
      await wait(2 * WRITE_BACK_MS);
    }
    const all = `closed${"+".repeat(rounds)}`;
    const versions = await history(scene, "log");
    expect([...versions.slice(0, 2), versions.at(-1)]).toEqual(["older", "closed", all]);

    // The last close turns the write-back into a closed version, which the write-backs of the next open do not evict.
    for (const file of files) await file.close();
    for (const { kernel } of mounts) await kernel.idle();
    expect((await client.head(`${root}/log`)).unclosed).toBeFalsy();
    const again = await mounts[0].open("log", "a");
    await again.write("!");
    await wait(2 * WRITE_BACK_MS);
    expect((await history(scene, "log")).slice(-2)).toEqual([all, `${all}!`]);
    await again.close();
  });

  it("an unknown outcome is not mistaken for success if another mount has appended the same bytes", async (scene) => {
    const { b, text, wait } = scene;
    const a = await scene.mount({ writeBackMs: WRITE_BACK_MS });
    await a.writeFile("log", "0");
    const file = await a.open("log", "a");
    const count = scene.client.map.policy.keepVersions + 2;
    before(a.client, "put", async () => {
      for (let line = 0; line < count; line += 1) await b.append("log", "1");
      return await unknown("0123456789abcdef");
    });
    await file.write("1");
    await wait(3 * WRITE_BACK_MS);
    await file.close();
    expect(await text("log")).toBe(`0${"1".repeat(count + 1)}`);
  });

  it("a closed version of the same save stays if the file was emptied since", async (scene) => {
    const file = await (await scene.mount({ writeBackMs: WRITE_BACK_MS })).open("log", "a");
    await child(file, "closed");
    await file.truncate(0);
    await file.write("new");
    await scene.wait(2 * WRITE_BACK_MS);
    expect(await history(scene, "log")).toEqual(["closed", "new"]);
    await file.close();
  });

  it("a failure is logged once and retried, and fails no descriptor", async ({ mount, text, wait, log }) => {
    const a = await mount({ writeBackMs: WRITE_BACK_MS });
    await a.writeFile("log", "0");
    const file = await a.open("log", "a");
    a.client.put = () => Promise.reject(new QdfsError("STORAGE_FULL", "full"));
    await file.write("1");
    await wait(3 * WRITE_BACK_MS);
    await file.write("2");
    delete a.client.put;
    expect([await text("log"), log().match(/not stored yet/g).length]).toEqual(["0", 1]);
    await wait(WRITE_BACK_MS);
    expect([await text("log"), await errnoOf(file.close())]).toEqual(["012", "ok"]);
  });

  for (const isLookedUp of [false, true])
    it(`rm removes a new log whose first write-back had an unknown outcome (looked up: ${isLookedUp})`, async (scene) => {
      const { client, wait, names } = scene;
      const a = await scene.mount({ writeBackMs: WRITE_BACK_MS });
      const file = await a.open("log", "a");
      before(a.client, "put", async (...inputs) => {
        const { random } = await client.put(...inputs);
        before(a.client, "versions", () => Promise.reject(new QdfsError("QUORUM_UNAVAILABLE", "no quorum")));
        a.client.put = () => Promise.reject(new QdfsError("QUORUM_UNAVAILABLE", "no quorum"));
        return await unknown(random);
      });
      await file.write("1");
      await wait(WRITE_BACK_MS + (isLookedUp ? 1100 : 50));
      expect(await scene.text("log")).toBe("1");
      await a.unlink("log");
      delete a.client.put;
      await file.close();
      await a.kernel.idle();
      expect(await names()).toEqual([]);
    });

  for (const isApplied of [false, true])
    for (const theirs of ["", "x", "wxyz!"])
      it(`after an unknown outcome, each byte is there once (applied: ${isApplied}, others append "${theirs}")`, async (scene) => {
        const { b, client, text, wait } = scene;
        const a = await scene.mount({ writeBackMs: WRITE_BACK_MS });
        await a.writeFile("log", "0");
        const file = await a.open("log", "a");
        before(a.client, "put", async (...inputs) => {
          const operation = isApplied ? (await client.put(...inputs)).random : "0123456789abcdef";
          for (const piece of theirs) await b.append("log", piece);
          return await unknown(operation);
        });
        await file.write("1");
        await wait(WRITE_BACK_MS + 1);
        await file.write("2");
        await wait(2 * WRITE_BACK_MS);
        expect(await text("log")).toBe(isApplied ? `01${theirs}2` : `0${theirs}12`);
        await file.close();
      });
});

describe("a mount that cannot see the ids of its callers", () => {
  it("publishes no empty file for a redirection, and stores a file that is meant to be empty", async (scene) => {
    const a = await scene.mount({ hidesPids: true });
    await a.writeFile("f", "old");
    const file = await a.open("f", "w");
    await file.dup().close();
    expect(await scene.text("f")).toBe("old");
    await file.close();
    await a.kernel.idle();
    expect(await scene.text("f")).toBe("");

    const touched = await a.open("stamp", "c");
    await touched.setAttributes({ modified: "now" });
    await touched.close();
    expect(await scene.text("stamp")).toBe("");
  });

  it("opens a file that another mount keeps replacing, and always gets the newest", async ({ mount, b }) => {
    const a = await mount({ hidesPids: true });
    await b.writeFile("f", "0");
    const held = await a.open("f");
    for (let round = 1; round <= 5; round += 1) {
      await b.writeFile("next", textOf(round));
      await b.rename("next", "f");
      const texts = await Promise.all([1, 2, 3, 4].map(() => a.another().readText("f")));
      expect(texts).toEqual(texts.map(() => textOf(round)));
    }
    await held.close();
  });
});
