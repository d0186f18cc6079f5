import { expect, spyOn, test } from "bun:test";
import { chunkId, chunksFrom, extentsOf } from "../../src/core/wire/extents.ts";

/** Twenty parts of ten bytes, each in chunks of 4, 4 and 2 bytes. */
const CHUNKS = Array.from({ length: 60 }, (_, index) => {
  const [part, at] = [Math.floor(index / 3), index % 3];
  const [upload, checksum] = [part, index].map((number) => number.toString(16).padStart(16, "0"));
  return {
    chunk: chunkId(upload, 5 + at),
    checksum: `xxh3:${checksum}`,
    sizeBytes: at === 2 ? 2 : 4,
    index,
    startByte: 10 * part + 4 * at,
  };
});
const VERSION = { sizeBytes: 200, extents: extentsOf(CHUNKS, 4) };

test("a read from any offset gets the remaining chunks with their places", () => {
  for (let offset = 0; offset <= VERSION.sizeBytes; offset++)
    expect([...chunksFrom(VERSION, offset)]).toEqual(CHUNKS.filter((one) => one.startByte + one.sizeBytes > offset));
});

test("a read decodes no checksums of the chunks before its offset", () => {
  using decoded = spyOn(DataView.prototype, "getBigUint64");
  chunksFrom(VERSION, 195).next();
  expect(decoded).toHaveBeenCalledTimes(1);
});
