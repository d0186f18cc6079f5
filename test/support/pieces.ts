import { chunksFrom, usedBytesOf, type VersionExtents } from "../../src/core/wire/extents.ts";

/** The content of a version whose chunks are in a map. */
export function contentFrom(chunks: ReadonlyMap<string, Uint8Array>, version: VersionExtents): Buffer {
  return Buffer.concat(
    Array.from(chunksFrom(version, 0), (piece) =>
      chunks.get(piece.chunk).subarray(piece.used?.start).subarray(0, usedBytesOf(piece)),
    ),
  );
}
