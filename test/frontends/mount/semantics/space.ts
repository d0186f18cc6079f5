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

  it("two mounts that append in turn keep a log in few chunks", async ({ a, b, client, root, text }) => {
    const lines = [textOf(CHUNK / 2), ...Array.from({ length: 40 }, (_, at) => `${at}\n`)];
    for (const [at, line] of lines.entries()) await [a, b][at % 2].append("log", line);
    expect(await text("log")).toBe(lines.join(""));
    const chunks = await chunksIn(client, `${root}/log`);
    expect([chunks[0].sizeBytes, chunks.length <= 3]).toEqual([CHUNK / 2, true]);
  });
});
