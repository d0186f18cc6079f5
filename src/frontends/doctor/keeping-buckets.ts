/** Finds the buckets that have their own `--keep`, for `qdfs doctor`. */

import type { Client } from "../../client/client.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import { asQdfsError } from "../../core/bucket-settings/bucket-error.ts";
import { ownKeepMs } from "../../core/cluster/retention/mirror-keep.ts";
import type { KeepingBucket } from "../../core/doctor/observations.ts";
import type { Runtime } from "../../core/ports.ts";
import { type BucketLister, Buckets } from "../buckets/buckets.ts";
import { versionedUsage } from "../buckets/usage.ts";

/** Undefined: the client may not list the buckets, or a part of the cluster does not answer. */
export async function keepingBuckets(
  client: Client,
  runtime: Runtime,
  lister: BucketLister = new Buckets(client, runtime),
): Promise<readonly KeepingBucket[] | undefined> {
  const found: KeepingBucket[] = [];
  try {
    for (const { name, keep, copyOf } of await lister.list()) {
      const forMs = ownKeepMs(keep);
      if (forMs === undefined) continue;
      const { noncurrentBytes } = await versionedUsage(client, `/${name}`, [{ fromMs: 0 }]);
      const isClosed = keep?.sinceMs === undefined && copyOf === undefined;
      const reachMs = Math.min(forMs, client.timeMs() - (keep?.sinceMs ?? keep?.beganAtMs ?? 0));
      found.push({ bucket: name, forMs, reachMs, isClosed, keptBytes: noncurrentBytes });
    }
    return found;
  } catch (error) {
    return ignoreFailure(asQdfsError(error));
  }
}
