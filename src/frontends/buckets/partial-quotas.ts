/** Finds the quotas that miss stored versions because an older release has set them, for `qdfs doctor`. */

import type { Client } from "../../client/client.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import { asQdfsError } from "../../core/bucket-settings/bucket-error.ts";
import type { Runtime } from "../../core/ports.ts";
import { hasPartialQuota } from "./bucket-sizes.ts";
import { type BucketLister, Buckets } from "./buckets.ts";
import { versionedUsage } from "./usage.ts";

interface PartialQuota {
  readonly bucket: string;
  readonly quotaBytes: number;
  /** All versions of the bucket, and those of them that the quota leaves out. */
  readonly usedBytes: number;
  readonly uncountedBytes: number;
}

/** Undefined: the client may not list the buckets, or a part of the cluster does not answer. */
export async function partialQuotas(
  client: Client,
  runtime: Runtime,
  lister: BucketLister = new Buckets(client, runtime),
): Promise<readonly PartialQuota[] | undefined> {
  const found: PartialQuota[] = [];
  try {
    for (const { name, versioned, quotaBytes = 0 } of (await lister.list()).filter(hasPartialQuota)) {
      const {
        currentBytes,
        noncurrentBytes,
        behindMarkersBytes: uncountedBytes,
      } = await versionedUsage(client, `/${name}`, versioned);
      if (uncountedBytes > 0) found.push({ bucket: name, quotaBytes, usedBytes: currentBytes + noncurrentBytes, uncountedBytes });
    }
    return found;
  } catch (error) {
    return ignoreFailure(asQdfsError(error));
  }
}
