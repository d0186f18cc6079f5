/** Messages about copies: whether a file is safe, and how many copies are bad. */
import { formatCount, formatMany } from "../base/units.ts";

interface FoundCopies {
  /** What the replicas of the file hold. */
  readonly copies: readonly { readonly state: string }[];
  /** The number of copies of the file's chunk with the fewest copies. Null if the file has no chunks. */
  readonly chunkCopies: number | null;
  readonly shards?: FoundShards | null | undefined;
}

/** How many chunks of a file are coded, and the code and the shards within reach of the worst of them. */
interface FoundShards {
  readonly chunks: number;
  readonly k: number;
  readonly m: number;
  readonly fewest: number;
}

export function formatShards({ chunks, k, m, fewest }: FoundShards): string {
  const count = fewest === k + m ? `all ${fewest} shards` : `at least ${formatMany(fewest, "shard")} within reach`;
  return `${formatMany(chunks, "chunk")} of it ${chunks === 1 ? "is" : "are"} coded as ${k}+${m}, with ${count}`;
}

/** `need`: how many copies reads and writes need. */
export function formatSafety({ copies, chunkCopies, shards }: FoundCopies, need: number): string {
  if (shards && shards.fewest < shards.k + shards.m) {
    const { k, m, fewest } = shards;
    return `${fewest} of ${k + m} shards are within reach${fewest > k ? "" : fewest === k ? ", none to spare" : `, and ${k} are needed`}`;
  }
  const held = copies.filter(({ state }) => state === "current").length;
  const current = Math.min(held, chunkCopies ?? held);
  if (current === 1 && copies.length === 1) return "Its only copy is current";
  if (current === copies.length && shards) return "Safe: all copies and shards are there";
  if (current === copies.length) return `Safe: all ${current} copies are current`;
  const spare = current > need ? "" : current === need ? ", none to spare" : `, and ${need} are needed`;
  return `${current} of ${copies.length} copies are current${spare}`;
}

/** `1 bad copy`, `3 bad copies` */
export function badCopies(count: number): string {
  return `${formatCount(count)} bad ${count === 1 ? "copy" : "copies"}`;
}
