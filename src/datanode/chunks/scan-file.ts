/**
 * Computes the checksum of a chunk's or shard's file in pieces, so that a large one needs no more memory than an ordinary one.
 */
import { checksumOf, streamingChecksum } from "../../core/base/checksum.ts";
import { CHUNK_BYTES_DEFAULT, MIB } from "../../core/limits.ts";

/** The size of the pieces. An ordinary chunk is one piece, because hashing it at once is several times as fast. */
export function scanBytesOf(sizeBytes: number): number {
  return sizeBytes <= CHUNK_BYTES_DEFAULT ? sizeBytes : MIB;
}

/** `buffer` has the size of a piece. `fill` reads the piece that begins at `start`. @throws what `fill` throws */
export async function scanFile(
  sizeBytes: number,
  buffer: Uint8Array,
  fill: (piece: Uint8Array, start: number) => Promise<void>,
): Promise<string> {
  const hash = buffer.length < sizeBytes ? await streamingChecksum() : undefined;
  for (let start = 0; start < sizeBytes; start += buffer.length) {
    const piece = buffer.subarray(0, sizeBytes - start);
    await fill(piece, start);
    hash?.update(piece);
  }
  return hash?.digest() ?? checksumOf(buffer);
}
