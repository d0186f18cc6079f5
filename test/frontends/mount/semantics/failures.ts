import { describe, expect, test } from "bun:test";
import { QdfsError } from "../../../../src/core/base/errors.ts";
import { FRESH_MS } from "../../../../src/frontends/mount/tree.ts";
import { LISTING_WAIT_MS } from "../../../../src/supernode/catalogue/listing-wait.ts";
import { before, CHUNK, errnoOf, it, Stage, TIMEOUT_MS, textOf } from "../mounted.ts";

const alone = (name, play) => test(name, new Stage().scene(play));
const refuse = (code) => () => Promise.reject(new QdfsError(code, "refused"));

describe("DataNodes", () => {
  alone("programs notice nothing of one that is killed, and get EIO after the time-out without a quorum", async (scene) => {
    const { a, b, cluster, log } = scene;
    const { clock } = cluster.runtime;
    const file = await a.open("f", "w");
    await file.write(textOf(2 * CHUNK + 1));
    cluster.crash(1);
    await file.close();
    await a.rename("f", "g");
    expect([await b.readText("g"), await b.readdir()]).toEqual([textOf(2 * CHUNK + 1), ["g"]]);

    const unsaved = await a.open("unsaved", "w");
    await unsaved.write("precious");
    cluster.crash(2);
    const beganMs = clock.monotonicMs();
    // Calls that queue for one name do not each wait for the whole time.
    const calls = [unsaved.close(), ...Array.from({ length: 9 }, () => b.another().open("g"))];
    expect(await Promise.all(calls.map(errnoOf))).toEqual(calls.map(() => "EIO"));
    expect(clock.monotonicMs() - beganMs).toBeWithin(TIMEOUT_MS, 4 * TIMEOUT_MS);
    expect(Buffer.from(a.spool.kept.get(`${scene.root}/unsaved`)).toString()).toBe("precious");
    expect(log()).toMatch(/could not be stored.*kept/);
  });

  it("calls go on when a quorum is back in time", async ({ a, cluster, wait, text }) => {
    const file = await a.open("f", "w");
    await file.write(textOf(CHUNK + 1));
    for (const node of ["dn-1", "dn-2"]) cluster.network.hold(node);
    const closed = errnoOf(file.close());
    await wait(TIMEOUT_MS / 2);
    for (const node of ["dn-1", "dn-2"]) cluster.network.release(node);
    expect([await closed, await text("f")]).toEqual(["ok", textOf(CHUNK + 1)]);
  });

  it("a failed commit is never sent later, and its handles keep failing", async ({ a, text }) => {
    await a.writeFile("f", "old");
    const [file, reader] = [await a.open("f", "a"), await a.another().open("f")];
    await file.write("lost");
    before(a.client, "put", refuse("QUORUM_UNAVAILABLE"));
    expect(await errnoOf(file.sync())).toBe("EIO");
    for (const call of [() => file.write("x"), () => file.truncate(1), () => reader.readAll(), () => file.close()])
      expect(await errnoOf(call())).toBe("EIO");
    await reader.close();
    await a.kernel.idle();
    expect([await text("f"), await a.readText("f"), a.spool.files]).toEqual(["old", "old", 0]);
  });

  it("the spool is kept even if only the last step of a commit fails", async ({ a, root }) => {
    const chunkUpload = a.client.chunkUpload.bind(a.client);
    a.client.chunkUpload = (...inputs) => Object.assign(chunkUpload(...inputs), { commit: refuse("QUORUM_UNAVAILABLE") });
    const closed = await errnoOf(a.writeFile("f", textOf(CHUNK - 1)));
    delete a.client.chunkUpload;
    expect([closed, Buffer.from(a.spool.kept.get(`${root}/f`)).toString()]).toEqual(["EIO", textOf(CHUNK - 1)]);
  });

  for (const isReadable of [true, false])
    it(`a rescue file gets chunks that were sent early, or names their ranges (readable: ${isReadable})`, async (scene) => {
      const a = await scene.mount({ spoolBytes: CHUNK });
      const content = textOf(3 * CHUNK + 5);
      const chunkUpload = a.client.chunkUpload.bind(a.client);
      a.client.chunkUpload = (...inputs) => Object.assign(chunkUpload(...inputs), { commit: refuse("QUORUM_UNAVAILABLE") });
      const file = await a.open("f", "w");
      await file.write(content.slice(0, 2 * CHUNK));
      await file.write(content.slice(2 * CHUNK));
      a.spool.sizeBytesMax = 4 * CHUNK;
      if (!isReadable) a.client.readChunk = refuse("QUORUM_UNAVAILABLE");
      const closed = await errnoOf(file.close());
      delete a.client.chunkUpload;
      delete a.client.readChunk;
      const kept = Buffer.from(a.spool.kept.get(`${scene.root}/f`)).toString();
      expect([closed, kept.length, kept === content]).toEqual(["EIO", content.length, isReadable]);
      expect(scene.log()).toMatch(isReadable ? /complete/ : /missing="bytes 8192-12292"/);
    });

  it("after an unknown outcome, the head decides", async ({ a, client, text }) => {
    const unknown = (operation) => Promise.reject(new QdfsError("OUTCOME_UNKNOWN", "no answer", { operation }));
    await a.writeFile("f", "1");
    before(a.client, "put", async (...inputs) => unknown((await client.put(...inputs)).random));
    await a.append("f", "2");
    before(a.client, "put", () => unknown("0123456789abcdef"));
    expect([await errnoOf(a.append("f", "3")), await text("f")]).toEqual(["EIO", "12"]);
  });

  for (const [code, errno] of [
    ["STORAGE_FULL", "ENOSPC"],
    ["ACCESS_DENIED", "EACCES"],
  ])
    it(`${code} is ${errno}`, async ({ a }) => {
      for (const call of [() => a.writeFile("f", "x"), () => a.mkdir("d")]) {
        before(a.client, "put", refuse(code));
        expect(await errnoOf(call())).toBe(errno);
      }
      expect(await a.readdir()).toEqual([]);
    });

  it("a rename that has happened does not fail, and open files go with it", async ({ a, names, text }) => {
    await a.mkdir("d");
    const file = await a.open("d/f", "a");
    await file.write("1");
    before(a.client, "moveDirectory", async () => before(a.client, "head", refuse("QUORUM_UNAVAILABLE")));
    await a.rename("d", "e");
    await file.write("2");
    await file.close();
    expect([await names(), await text("e/f")]).toEqual([["e/", "e/f"], "12"]);
  });
});

describe("SuperNodes", () => {
  alone("without one, files and marked directories work, and listings get EIO", async ({ a, b, client, root, cluster, wait }) => {
    await a.mkdir("marked");
    for (const name of ["known/f", "unknown/f"]) await client.put(`${root}/${name}`, Buffer.from("x"));
    await b.stat("known");
    await b.stat(".versions");
    const space = await b.files.space();
    cluster.crashSuperNode();
    await wait(FRESH_MS);
    await a.writeFile("marked/f", textOf(2 * CHUNK));
    await a.rename("marked/f", "f");
    const listed = [errnoOf(b.another().readdir("marked")), errnoOf(a.another().rmdir("marked"))];
    expect([await b.readText("f"), await b.readText("known/f")]).toEqual([textOf(2 * CHUNK), "x"]);
    expect(await errnoOf(b.stat("unknown"))).toBe("ENOENT");
    expect(await b.readText(".versions/f/1")).toBe(textOf(2 * CHUNK));
    expect(await Promise.all(listed)).toEqual(["EIO", "EIO"]);
    expect(await b.files.space()).toEqual(space);
  });

  alone("one that waits for the change logs does not count as absent", async ({ a, client, root, cluster, wait, log }) => {
    await client.put(`${root}/unmarked/f`, Buffer.from("x"));
    await client.names(`${root}/`);
    await wait(FRESH_MS);
    await a.stat("");
    cluster.network.hold("super");
    void wait(LISTING_WAIT_MS + 1).then(() => cluster.network.release("super"));
    expect(await errnoOf(a.stat("unmarked"))).toBe("ok");
    expect(log()).not.toContain("no SuperNode answers");
  });

  it("an incomplete listing is waited for, and is EIO if it stays so", async ({ a, names }) => {
    await a.mkdir("d");
    await a.writeFile("d/f", "x");
    const complete = a.client.names.bind(a.client);
    const short = async () => ({ entries: [], more: false, incomplete: "dn-2 has not reported" });
    a.client.names = short;
    expect(await Promise.all([errnoOf(a.readdir("d")), errnoOf(a.another().rmdir("d"))])).toEqual(["EIO", "EIO"]);
    let calls = 0;
    a.client.names = (...inputs) => (++calls <= 2 ? short() : complete(...inputs));
    expect(await a.readdir("d")).toEqual(["f"]);
    delete a.client.names;
    expect(await names()).toEqual(["d/", "d/f"]);
  });

  it("a listing is EIO if the head of one entry cannot be read", async ({ a }) => {
    for (const name of ["1", "2"]) await a.writeFile(name, "x");
    await a.kernel.idle();
    before(a.client, "head", refuse("CORRUPT"));
    expect(await errnoOf(a.readdir())).toBe("EIO");
    expect(await a.readdir()).toEqual(["1", "2"]);
  });
});

alone("a killed mount loses only what was not closed or synced", async ({ a, b, cluster }) => {
  await a.writeFile("closed", "closed");
  const [synced, open] = [await a.open("synced", "w"), await a.open("open", "w")];
  await synced.write("synced");
  await synced.sync();
  await synced.write(", and more");
  await open.write(textOf(3 * CHUNK));
  await a.kernel.idle();
  cluster.crashClient("a");
  expect([await b.readdir(), await b.readText("synced")]).toEqual([["closed", "synced"], "synced"]);
});
