/** Messages about copies: whether a file is safe, and how many copies are bad. */
import { formatCount } from "../base/units.ts";

interface FoundCopies {
  /** What the replicas of the file hold. */
  readonly copies: readonly { readonly state: string }[];
  /** Large files are in chunks, which have other replicas. Copies of the chunk with the fewest; null: no chunks. */
  readonly chunkCopies: number | null;
}

/** `need`: how many copies reads and writes need. */
export function formatSafety({ copies, chunkCopies }: FoundCopies, need: number): string {
  const held = copies.filter(({ state }) => state === "current").length;
  const current = Math.min(held, chunkCopies ?? held);
  if (current === 1 && copies.length === 1) return "Its only copy is current";
  if (current === copies.length) return `Safe: all ${current} copies are current`;
  const spare = current > need ? "" : current === need ? ", none to spare" : `, and ${need} are needed`;
  return `${current} of ${copies.length} copies are current${spare}`;
}

/** `1 bad copy`, `3 bad copies` */
export function badCopies(count: number): string {
  return `${formatCount(count)} bad ${count === 1 ? "copy" : "copies"}`;
}
