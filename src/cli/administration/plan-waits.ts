/** A plan's duration holds only if nothing is in its way, so commands say what it would wait for. */
import type { Client } from "../../client/client.ts";
import { isSameCode } from "../../core/cluster/capacity/storage.ts";
import { asReported } from "../../core/cluster/health/health.ts";
import { conversionObstaclesOf, obstaclesOf } from "../../core/register/move-obstacles.ts";
import type { ClusterMap, SetStorageReply } from "../../core/wire/generated/messages.ts";
import { newestMap } from "./newest-map.ts";

/** What the partitions would wait for with the map that `change` returns. */
export async function waitsOf(client: Client, change: (map: ClusterMap) => ClusterMap): Promise<readonly string[]> {
  return obstaclesOf(change(await reportedMap(client)));
}

/** What the conversion of the files to another erasure code, or to copies, would wait for. */
export async function conversionWaitsOf(client: Client, plan: SetStorageReply): Promise<readonly string[]> {
  // While a DataNode is silent, the size of the chunks may be unknown.
  const { before, after, sizeBytes, chunkBytes = 0 } = plan;
  return sizeBytes + chunkBytes === 0 || isSameCode(before, after) ? [] : conversionObstaclesOf(await reportedMap(client));
}

async function reportedMap(client: Client): Promise<ClusterMap> {
  const status = await client.status({ eventual: true });
  return asReported(await newestMap(client, status), status);
}

/** Further lines for a plan, each with its leading line break. */
export function formatWaits(waitsFor: readonly string[]): string {
  return waitsFor.map((what) => `\nit cannot finish now: ${what}`).join("");
}
