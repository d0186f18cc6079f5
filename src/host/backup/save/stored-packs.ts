/** The packs that a run finds in the target, and which of them a new generation may use. */
import { DAMAGED, type Generation, PACKS, type Piece } from "../format/records.ts";
import type { Target } from "../target/target.ts";

export interface StoredPacks {
  readonly sizes: ReadonlyMap<string, number>;
  /** How many packs of the previous generation are missing, cut or damaged. */
  readonly brokenCount: number;
  exists(piece: Piece): boolean;
  /** False if the piece's pack is broken or less than half used. Its content is then saved again, and the pack can expire. */
  isReusable(piece: Piece): boolean;
}

export async function readStoredPacks(target: Target, previous: Generation | undefined): Promise<StoredPacks> {
  const sizes = await sizesIn(target, PACKS);
  const retired = new Set((await sizesIn(target, DAMAGED)).keys());
  let brokenCount = 0;
  for (const { id, sizeBytes, usedBytes } of previous?.packs ?? []) {
    const isBroken = retired.has(id) || sizes.get(id) !== sizeBytes;
    if (isBroken) brokenCount += 1;
    if (isBroken || 2 * usedBytes < sizeBytes) retired.add(id);
  }
  const exists = ({ pack, offset, length }: Piece): boolean => offset + length <= (sizes.get(pack) ?? 0);
  return { sizes, brokenCount, exists, isReusable: (piece) => exists(piece) && !retired.has(piece.pack) };
}

/** The sizes of the files in a folder, by their names within it. */
export async function sizesIn(target: Target, folder: string): Promise<ReadonlyMap<string, number>> {
  const sizes = new Map<string, number>();
  for await (const { name, sizeBytes } of target.list(folder)) sizes.set(name.slice(folder.length), sizeBytes);
  return sizes;
}
