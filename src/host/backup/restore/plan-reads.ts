/** Combines the reads of small pieces into few ranges of their packs, and bounds the bytes that are read in vain. Pure. */
import { KIB } from "../../../core/limits.ts";
import type { Piece } from "../format/records.ts";

const READ_BYTES_MAX = 512 * KIB;
/** The gaps between pieces may add this share to the bytes that are read. The smallest gaps are bridged first. */
const GAP_SHARE = 1 / 4;

export interface PlannedRead {
  readonly pack: string;
  readonly offset: number;
  length: number;
  readonly pieces: Piece[];
}

export function planReads(pieces: readonly Piece[]): readonly PlannedRead[] {
  const steps = [...Map.groupBy(pieces, ({ pack }) => pack).values()].flatMap((inPack) => {
    let end = Number.NEGATIVE_INFINITY;
    return inPack
      .sort((a, b) => a.offset - b.offset)
      .map((piece) => {
        const gapBytes = Math.max(0, piece.offset - end);
        end = piece.offset + piece.length;
        return { piece, gapBytes, isBridged: false };
      });
  });
  let spareBytes = GAP_SHARE * pieces.reduce((sum, { length }) => sum + length, 0);
  for (const step of steps.filter(({ gapBytes }) => gapBytes <= spareBytes).sort((a, b) => a.gapBytes - b.gapBytes)) {
    spareBytes -= step.gapBytes;
    step.isBridged = spareBytes >= 0;
  }
  const reads: PlannedRead[] = [];
  for (const { piece, isBridged } of steps) {
    const { pack, offset, length } = piece;
    const last = reads.at(-1);
    if (last !== undefined && isBridged && offset + length - last.offset <= READ_BYTES_MAX) {
      last.length = offset + length - last.offset;
      last.pieces.push(piece);
    } else reads.push({ pack, offset, length, pieces: [piece] });
  }
  return reads;
}
