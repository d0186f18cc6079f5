/**
 * An encoder's check of its own parity (P44, P68, P75). The *fold* of a shard is a weighted sum of its blocks, and has 256 bytes.
 * The code is linear, so the folds of a correct stripe are a correct stripe themselves, and a flipped bit always changes its
 * shard's fold. Their parity is computed without the kernel, so a faulty encoder does not repeat its mistake. Folds are no
 * secret, and so do not stop a writer that cheats (parity-fingerprint.ts).
 */
import { times } from "./field.ts";
import { canRunCodes, FREE_AT, kernel } from "./kernel.ts";
import { type Row, rowOf } from "./reed-solomon.ts";

const FOLD_BYTES = 256;
// A faulty loop repeats its error every 16 or 64 bytes, and XOR cancels an error that it meets twice. So the blocks have an odd
// length, a tile has an odd number of them, and each tile has another weight.
const BLOCK_BYTES = FOLD_BYTES - 1;
const BLOCKS_PER_TILE = 63;
const TILE_BYTES = BLOCKS_PER_TILE * BLOCK_BYTES;
const WEIGHTS = [2, 1];
const ONE = Uint8Array.of(1);

const WEIGHTS_AT = FREE_AT;
const FOLD_AT = WEIGHTS_AT + 64;
const TILE_SUM_AT = FOLD_AT + FOLD_BYTES;
const TILE_AT = TILE_SUM_AT + FOLD_BYTES;
/** The sum of the last block reads one byte beyond the tile. */
const TILE_END = TILE_AT + TILE_BYTES + 1;

function foldOf(shard: Uint8Array): Uint8Array {
  const { heap, sum, sumProducts } = kernel();
  heap.set(WEIGHTS, WEIGHTS_AT);
  heap.fill(0, FOLD_AT, TILE_SUM_AT);
  for (let start = 0; start < shard.length; start += TILE_BYTES) {
    const tile = shard.subarray(start, start + TILE_BYTES);
    heap.set(tile, TILE_AT);
    heap.fill(0, TILE_AT + tile.length, TILE_END);
    sum(TILE_SUM_AT, TILE_AT, BLOCK_BYTES, BLOCKS_PER_TILE, FOLD_BYTES);
    sumProducts(FOLD_AT, FOLD_AT, FOLD_BYTES, WEIGHTS.length, FOLD_BYTES, WEIGHTS_AT);
  }
  return heap.slice(FOLD_AT, TILE_SUM_AT);
}

/**
 * Whether the shards after the first k are their parity. All must have the same size. `rowAt` gives the coefficients of the shard
 * at an index. Without the kernel, the whole shards are compared.
 */
export function hasRightFolds(shards: readonly Uint8Array[], k: number, rowAt = (at: number): Row => rowOf(k, at)): boolean {
  // The kernel also computes the folds. If it gave only zeros, they would all fit.
  if (canRunCodes() && foldOf(ONE)[0] !== 1) return false;
  const folds = shards.map((shard) => (canRunCodes() ? foldOf(shard) : new Uint8Array(shard)));
  return folds.slice(k).every((difference, parity) => {
    for (const [place, factor] of rowAt(k + parity).entries()) {
      const fold = folds[place] ?? [];
      for (let at = 0; at < difference.length; at += 1) difference[at] = (difference[at] ?? 0) ^ times(factor, fold[at] ?? 0);
    }
    return !difference.some(Boolean);
  });
}
