/** Sends inline content that is larger than the one piece for which every download has reserved memory (memory-needs.ts). */
import type { FoundFile } from "../../../client/files/get.ts";
import type { ByteRange } from "../../../core/base/byte-range.ts";
import { DOWNLOAD_PIECE_BYTES } from "../../../core/limits.ts";
import type { Reservation } from "../request-memory.ts";

/**
 * While memory is plentiful, the content is sent in one piece. Otherwise it is kept in borrowed memory, and sent in copies, so
 * that a write to a slow client does not hold on to it. Without that memory, it is read again for each further piece.
 */
export async function* largeInlineBody(
  found: FoundFile,
  { start, end }: ByteRange,
  memory: Reservation,
): AsyncGenerator<Uint8Array, undefined> {
  const { sizeBytes } = found.version;
  if (memory.addIfPlentiful(sizeBytes - DOWNLOAD_PIECE_BYTES)) return yield* found.withRange({ start, end }).body;
  for (let at = start; at <= end; at += DOWNLOAD_PIECE_BYTES) {
    const last = Math.min(end, at + DOWNLOAD_PIECE_BYTES - 1);
    const piece = await copyOfRange(found, { start: at, end: last });
    if (last === end || (at === start && !memory.borrow(sizeBytes, found.dropContent))) found.dropContent();
    yield piece;
  }
}

async function copyOfRange(found: FoundFile, range: ByteRange): Promise<Uint8Array> {
  return Buffer.concat(await Array.fromAsync(found.withRange(range).body));
}
