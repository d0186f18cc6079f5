/** A plan's duration holds only if nothing is in its way, so commands say what it would wait for. */
import type { Client } from "../../client/client.ts";
import { asReported } from "../../core/cluster/health/health.ts";
import { obstaclesOf } from "../../core/register/move-obstacles.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";
import { newestMap } from "./newest-map.ts";

/** What the partitions would wait for with the map that `change` returns. */
export async function waitsOf(client: Client, change: (map: ClusterMap) => ClusterMap): Promise<readonly string[]> {
  const status = await client.status({ eventual: true });
  return obstaclesOf(change(asReported(await newestMap(client, status), status)));
}

/** Further lines for a plan, each with its leading line break. */
export function formatWaits(waitsFor: readonly string[]): string {
  return waitsFor.map((what) => `\nit cannot finish now: ${what}`).join("");
}
