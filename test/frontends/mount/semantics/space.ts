/** Small writes and holes with real DataNodes, which have to confirm and share a chunk that a version names many times. */
import { describe, expect } from "bun:test";
import { chunksOf } from "../../../../src/core/wire/extents.ts";
import { CHUNK, it, textOf } from "../mounted.ts";

describe("small writes and holes", () => {
  const chunksIn = async (client, path) => [...chunksOf(await client.head(path))];
  const distinctBytes = (chunks) => new Map(chunks.map((one) => [one.chunk, one.sizeBytes])).values().reduce((a, b) => a + b);

  it("a hole names one chunk many times, and can be renamed and written to", async ({ a, b, client, root, text }) => {
    await a.withFile("f", "w", (file) => file.truncate(64 * CHUNK));
    const chunks = await chunksIn(client, `${root}/f`);
    expect([chunks.length, distinctBytes(chunks)]).toEqual([256, CHUNK / 4]);
    await a.rename("f", "g");
    await b.withFile("g", "r+", (file) => file.write("middle", 9 * CHUNK + 1));
    expect(await text("g")).toBe(`${"\0".repeat(9 * CHUNK + 1)}middle`.padEnd(64 * CHUNK, "\0"));
    expect(distinctBytes(await chunksIn(client, `${root}/g`))).toBeLessThanOrEqual(CHUNK / 2);
  });

  it("every reader gets the content of a file that uses ranges of its chunks", async ({ a, b, client, root, text }) => {
    const [path, model] = [`${root}/g`, Buffer.from(textOf(9 * CHUNK))];
    await a.withFile("f", "w", (file) => file.write(model.toString(), 0));
    const before = distinctBytes(await chunksIn(client, `${root}/f`));
    await b.withFile("f", "r+", async (file) => {
      for (const offset of [0, CHUNK / 2, CHUNK - 1, 2.5 * CHUNK, 3.25 * CHUNK, 9 * CHUNK - 2]) {
        model.write("<>", offset);
        await file.write("<>", offset);
      }
    });
    await b.rename("f", "g");
    expect(distinctBytes(await chunksIn(client, path)) - before).toBe((7 * CHUNK) / 32);
    expect(await text("g")).toBe(model.toString());
    const { body } = await client.get(path, { range: { start: CHUNK / 2 + 1, end: 3 * CHUNK } });
    expect(Buffer.concat(await Array.fromAsync(body))).toEqual(model.subarray(CHUNK / 2 + 1, 3 * CHUNK + 1));
    const version = await client.head(path);
    for (let offset = 0; offset < model.length; ) {
      const piece = await client.readChunkAt(path, version, offset);
      expect([piece.offset, Buffer.from(piece.bytes)]).toEqual([offset, model.subarray(offset, offset + piece.bytes.length)]);
      offset += piece.bytes.length;
    }
    model.write("patch", 2.75 * CHUNK);
    await client.patch(path, [{ offset: 2.75 * CHUNK, bytes: Buffer.from("patch") }]);
    expect((await client.purge(path, { versions: true, noWait: true })).ranged).toEqual([path]);
    expect(await text("g")).toBe(model.toString());

    await client.put(path, model);
    expect((await client.purge(path, { versions: true, noWait: true })).ranged).toBeUndefined();
    expect(distinctBytes(await chunksIn(client, path))).toBe(before);
    expect(await text("g")).toBe(model.toString());
  });

  it("two mounts that append in turn keep a log in few chunks", async ({ a, b, client, root, text }) => {
    const lines = [textOf(CHUNK / 2), ...Array.from({ length: 40 }, (_, at) => `${at}\n`)];
    for (const [at, line] of lines.entries()) await [a, b][at % 2].append("log", line);
    expect(await text("log")).toBe(lines.join(""));
    const chunks = await chunksIn(client, `${root}/log`);
    expect([chunks[0].sizeBytes, chunks.length <= 3]).toEqual([CHUNK / 2, true]);
  });
});
