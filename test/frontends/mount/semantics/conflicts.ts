import { describe, expect, test } from "bun:test";
import { FRESH_MS } from "../../../../src/frontends/mount/tree.ts";
import { before, CHUNK, errnoOf, it, Stage, textOf } from "../mounted.ts";

const CONFLICT = /^f\.conflict-a-\d{8}T\d{6}\.\d{3}Z$/;

describe("two writers", () => {
  for (const [what, old] of [
    ["created", undefined],
    ["emptied", textOf(2 * CHUNK)],
    ["emptied while it was empty", ""],
  ])
    it(`a file that was ${what} goes on top, and the other is an earlier version`, async ({ a, b, client, root, text, log }) => {
      if (old !== undefined) await a.writeFile("f", old);
      const file = await a.open("f", "w");
      await b.writeFile("f", "faster");
      const { version } = await client.head(`${root}/f`);
      await file.write(textOf(2 * CHUNK + 1, 2));
      await file.close();
      expect([await text("f", version), await b.readText("f")]).toEqual(["faster", textOf(2 * CHUNK + 1, 2)]);
      expect(log()).toContain("becomes an earlier version");
    });

  for (const how of ["a", "r+", "w"])
    it(`attributes that are changed elsewhere outlast a writer with "${how}"`, async ({ a, b, client, root, names }) => {
      const headers = { "cache-control": "no-store", etag: "old" };
      await client.put(`${root}/f`, Buffer.from("old"), { headers: () => headers });
      const file = await a.open("f", how);
      await file.write("new");
      await b.setAttributes("f", { mode: 0o600, uid: 12 });
      const { version, operation } = await client.head(`${root}/f`);
      await client.amend(`${root}/f`, { version, random: operation.random }, { "x-amz-tagging": "k=v" });
      await file.close();
      const stored = await client.head(`${root}/f`);
      expect(stored).toMatchObject({ version: 2, mode: 0o600, owner: { uid: 12 } });
      expect(stored.headers).toEqual({ "cache-control": "no-store", "x-amz-tagging": "k=v" });
      expect(await names()).toEqual(["f"]);
    });

  it("an open sees a mode that was changed elsewhere", async ({ a, b }) => {
    await a.writeFile("f", "x");
    await b.readText("f");
    await a.setAttributes("f", { mode: 0o600 });
    await b.readText("f");
    expect((await b.stat("f")).mode).toBe(0o600);
  });

  it("a file that is only created gives way", async ({ a, b }) => {
    const file = await a.open("f", "c", 0o600);
    await b.writeFile("f", "faster");
    await file.close();
    expect(await a.readText("f")).toBe("faster");
    expect((await a.stat("f")).mode).toBe(0o644);
  });

  it("appended bytes go after those of the other", async ({ a, b }) => {
    const [old, mine, theirs] = [textOf(CHUNK + 5, 1), textOf(2 * CHUNK, 2), textOf(CHUNK, 3)];
    await a.writeFile("f", old);
    const file = await a.open("f", "a");
    await file.write(mine);
    await b.append("f", theirs);
    await file.sync();
    await file.write("more");
    await b.append("f", "again");
    expect(await a.another().readText("f")).toBe(`${old + theirs + mine}again`);
    await file.close();
    for (const one of [a, b]) expect(await one.readText("f")).toBe(`${old + theirs + mine}againmore`);
  });

  it("no line is lost or doubled when four programs on two mounts append", async ({ a, b, text }) => {
    const lines = (writer) => Array.from({ length: 8 }, (_, at) => `${writer}-${at}-${"x".repeat(50)}\n`);
    const append = async (program, writer) => {
      for (const line of lines(writer)) await program.append("log", line);
    };
    await Promise.all([a, a.another(), b, b.another()].map(append));
    const stored = (await text("log")).split(/(?<=\n)/);
    for (const writer of [0, 1, 2, 3]) expect(stored.filter((line) => line.startsWith(`${writer}`))).toEqual(lines(writer));
  });

  for (const how of ["a", "w"])
    it(`a file that is renamed elsewhere is created anew by a writer with "${how}"`, async ({ a, b, wait }) => {
      await a.writeFile("f", "old");
      await a.setAttributes("f", { mode: 0o600 });
      const file = await a.open("f", how);
      await file.write("new");
      await b.rename("f", "rotated");
      await file.close();
      await wait(FRESH_MS);
      expect([await b.readText("rotated"), await b.readText("f")]).toEqual(["old", "new"]);
      const [rotated, anew] = [await b.stat("rotated"), await b.stat("f")];
      expect([anew.mode, anew.inode === rotated.inode]).toEqual([0o600, false]);
    });

  for (const sizeBytes of [10, 3 * CHUNK])
    it(`a change in place of ${sizeBytes} bytes gets ESTALE and a conflict file`, async ({ a, b, names, text, log, wait }) => {
      const old = textOf(sizeBytes);
      await a.writeFile("f", old);
      const file = await a.open("f", "r+");
      await b.withFile("f", "r+", (other) => other.write("B", sizeBytes - 1));
      await wait(FRESH_MS);
      await file.write("A", 0);
      expect(`${await file.readAll()}`).toBe(`A${old.slice(1)}`);
      expect(await errnoOf(file.sync())).toBe("ESTALE");
      const [, conflict] = await names();
      expect(conflict).toMatch(CONFLICT);
      expect(log()).toContain(conflict);
      await file.write("A", 1);
      expect(await errnoOf(file.close())).toBe("ESTALE");
      expect([await a.readText("f"), await text(conflict)]).toEqual([`${old.slice(0, -1)}B`, `AA${old.slice(2)}`]);
      expect(await names()).toEqual(["f", conflict]);
    });

  it("a change in place of a file that was removed elsewhere becomes a conflict file", async ({ a, b, names, text }) => {
    await a.writeFile("f", "old");
    const file = await a.open("f", "r+");
    await file.write("O");
    await b.unlink("f");
    expect(await errnoOf(file.close())).toBe("ESTALE");
    expect(await names()).toEqual([expect.stringMatching(CONFLICT)]);
    expect(await text((await names())[0])).toBe("Old");
  });

  it("a file that was created with O_EXCL never goes on top, and its conflict file's name fits", async ({
    a,
    b,
    names,
    text,
  }) => {
    const name = "ü".repeat(127);
    const file = await a.open(name, "wx");
    await b.writeFile(name, "other");
    await file.write("mine");
    expect(await errnoOf(file.close())).toBe("ESTALE");
    const [conflict] = await names();
    expect(conflict).toMatch(/^ü+\.conflict-a-/);
    expect(Buffer.byteLength(conflict)).toBeLessThanOrEqual(255);
    expect([await text(name), await text(conflict)]).toEqual(["other", "mine"]);
  });

  it("a conflict file may take longer than the client's time limit", async ({ a, b, names, text }) => {
    await a.writeFile("f", textOf(3 * CHUNK));
    const file = await a.open("f", "r+");
    await file.write("A");
    await b.append("f", "b");
    const put = a.client.put.bind(a.client);
    a.client.put = (path, content, options) => put(path, content, { timeoutMs: 1, ...options });
    const closed = await errnoOf(file.close());
    delete a.client.put;
    expect([closed, await text((await names())[1])]).toEqual(["ESTALE", `A${textOf(3 * CHUNK).slice(1)}`]);
  });

  it("an append that is sent again may take longer than the time limit", async ({ mount, b, text, wait }) => {
    const a = await mount({ timeoutMs: 10 });
    await a.writeFile("f", "1");
    const file = await a.open("f", "a");
    await file.write("a");
    const overtake = (line) => wait(20).then(() => b.append("f", line));
    before(a.client, "put", () => overtake("2").then(() => before(a.client, "put", () => overtake("3"))));
    await file.close();
    expect(await text("f")).toBe("123a");
  });

  it("two programs on one mount share a file, and have no conflict", async ({ a, names, text }) => {
    await a.writeFile("f", "....");
    const [one, other] = [await a.open("f", "r+"), await a.another().open("f", "r+")];
    await one.write("1", 0);
    await other.write("2", 1);
    await one.close();
    await other.write("3", 2);
    await other.close();
    expect([await text("f"), await names()]).toEqual(["123.", ["f"]]);
  });
});

describe("where no earlier versions are kept", () => {
  const stage = new Stage({ keepVersions: 0 });
  const it = (name, play) => test(name, stage.scene(play));

  it("the loser of two replacements gets a conflict file", async ({ a, b, names, text }) => {
    const file = await a.open("f", "w");
    await file.write(textOf(2 * CHUNK + 1));
    await b.writeFile("f", "faster");
    expect(await errnoOf(file.close())).toBe("ESTALE");
    const [, conflict] = await names();
    expect(conflict).toMatch(CONFLICT);
    expect([await text("f"), await text(conflict)]).toEqual(["faster", textOf(2 * CHUNK + 1)]);
  });

  it("a change in place loses against a replacement that has dropped its version", async ({ a, b, names, text }) => {
    await b.writeFile("f", textOf(3 * CHUNK));
    const file = await a.open("f", "r+");
    await file.write("A");
    await b.writeFile("f", "faster");
    expect(await errnoOf(file.close())).toBe("ESTALE");
    expect(await text((await names())[1])).toBe(`A${textOf(3 * CHUNK).slice(1)}`);
  });

  it("appends are still joined", async ({ a, b, text }) => {
    await a.writeFile("f", textOf(2 * CHUNK));
    const file = await a.open("f", "a");
    await file.write("a");
    await b.append("f", "b");
    await file.close();
    expect(await text("f")).toBe(`${textOf(2 * CHUNK)}ba`);
  });
});
