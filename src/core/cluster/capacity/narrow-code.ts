/** Narrow stripes (P78), which keep the parity of the map's code while some of its holders take no shards. Pure. */
import { DATA_SHARDS_MIN } from "../../limits.ts";
import type { Policy } from "../../wire/generated/messages.ts";
import type { Code } from "./storage.ts";

/** Up to this many replicas, copies take hardly more space than a stripe with one data shard, and wait for fewer disks. */
const FEW_REPLICAS_MAX = 3;

/** The code with m parity shards for so many holders. Undefined if they are too few, so that the chunk is stored as copies. */
export function codeAmong(holderCount: number, m: number, { n }: Pick<Policy, "n">): Code | undefined {
  const k = holderCount - m;
  return k >= (n > FEW_REPLICAS_MAX ? 1 : DATA_SHARDS_MIN) ? { k, m } : undefined;
}
