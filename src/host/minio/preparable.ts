/** Decides which of MinIO's content `--prepare` stores, and which it leaves to the move. */
import { inlineLimitOf } from "../../core/cluster/capacity/inline-limit.ts";
import { MIB } from "../../core/limits.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";
import { readInventory } from "./inventory.ts";
import type { Survey, SurveyParts } from "./survey.ts";

/** DataNodes keep the names of unfinished puts in memory. Beyond this many versions, only large ones are prepared. */
export const MANY_VERSIONS = { count: 500_000, sizeBytesMin: 8 * MIB };

/** Whether a version of this size may be prepared in addition to `preparedCount` others. */
export function isWithinVersionLimit(preparedCount: number, sizeBytes: number): boolean {
  return preparedCount < MANY_VERSIONS.count || sizeBytes >= MANY_VERSIONS.sizeBytesMin;
}

/** The bytes that a preparation stores in the cluster with this map. @throws QdfsError LOCAL_FILE */
export async function countPreparableBytes(
  { inventory, pace }: Pick<SurveyParts, "inventory" | "pace">,
  { buckets, unverified }: Survey,
  map: ClusterMap,
): Promise<number> {
  const inlineBytesMax = inlineLimitOf(map);
  let [count, totalBytes] = [0, 0];
  for (const { range } of buckets)
    for await (const [, , partTimesMs, details] of readInventory(inventory, range)) {
      await pace.next();
      if (partTimesMs.length === 0) continue;
      for (const sizeBytes of details?.versionBytes ?? []) {
        if (sizeBytes <= inlineBytesMax || !isWithinVersionLimit(count, sizeBytes)) continue;
        count += 1;
        totalBytes += sizeBytes;
      }
    }
  // The inventory does not say which versions of an object are inside `xl.meta`.
  return Math.min(totalBytes, unverified.sizeBytes);
}
