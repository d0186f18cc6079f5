/** Tells the owner of a new or grown store how much space it has, and how many of its disks may fail. */
import { connect } from "../../client/connect.ts";
import { deadline } from "../../core/base/concurrency/retry.ts";
import { isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import { HEARTBEAT_MS } from "../../core/limits.ts";
import { statusTolerance } from "../../core/register/tolerance.ts";
import { formatLayout } from "../../core/views/layout.ts";
import { layoutOf } from "../../core/views/layout-figures.ts";
import { shouldOfferDirectShards } from "../../frontends/buckets/direct-shards-offer.ts";
import { newestMap } from "../administration/newest-map.ts";
import type { StartedCluster } from "../serve/started-cluster.ts";

/** A DataNode reports its disk with its first heartbeat. */
const REPORTS_MS = 5 * HEARTBEAT_MS;
const POLL_MS = 200;

/** The figures come from the running cluster and not from the plan, because a SuperNode may have failed to start. */
export async function describeLayout(
  { address, runtime, signal }: Pick<StartedCluster, "address" | "runtime"> & { readonly signal?: AbortSignal },
  variables: string,
): Promise<readonly string[]> {
  try {
    const client = await connect({ addresses: [address], runtime, cacheDir: null });
    try {
      for (const isLate = deadline(runtime.clock, REPORTS_MS); ; await Bun.sleep(POLL_MS)) {
        const status = await client.status({ eventual: true });
        const map = await newestMap(client, status);
        const layout = layoutOf(map, status);
        if (layout === undefined && !isLate() && !signal?.aborted) continue;
        const offersDirectShards = layout !== undefined && (await shouldOfferDirectShards(client, map));
        return formatLayout(layout, {
          code: map.storage,
          offersDirectShards,
          variables,
          tolerance: statusTolerance(map, status),
        });
      }
    } finally {
      await client.close();
    }
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    return [`the usable space is not known yet (${messageOf(error)}). \`qdfs storage\` shows it`];
  }
}
