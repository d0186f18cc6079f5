/** Finds the buckets with the most old data for `qdfs doctor`, and which of them could do without a trash. */

import type { Client } from "../../client/client.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import { asQdfsError } from "../../core/bucket-settings/bucket-error.ts";
import { type BucketSettings, trashNeededBy } from "../../core/bucket-settings/settings.ts";
import { isKeeping } from "../../core/cluster/retention/mirror-keep.ts";
import { DOCTOR_EXAMPLES_MAX } from "../../core/doctor/finding.ts";
import type { BucketTrash } from "../../core/doctor/observations.ts";
import { MIB } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { type BucketLister, Buckets } from "../buckets/buckets.ts";
import { hasChurn, TURNOVERS_MIN } from "../buckets/churn.ts";
import { Mirrors } from "../buckets/mirrors.ts";
import { oldBytesOf, oldDataOf } from "../buckets/old-data.ts";

const LARGE_BYTES = 64 * MIB;

/** The largest come first. Undefined if the client may not list the buckets, or a part of the cluster does not answer. */
export async function trashOfBuckets(
  client: Client,
  runtime: Runtime,
  lister: BucketLister = new Buckets(client, runtime),
  largeBytes: number = LARGE_BYTES,
): Promise<readonly BucketTrash[] | undefined> {
  try {
    const settings = new Map((await lister.list()).map((bucket) => [bucket.name, bucket]));
    const mirrors = new Mirrors(client, runtime);
    const found: BucketTrash[] = [];
    let examined = 0;
    for (const sizes of (await oldDataOf(client, [...settings.keys()], settings.size)).buckets) {
      const { name, currentBytes } = sizes;
      const oldBytes = oldBytesOf(sizes);
      const isLarge = oldBytes >= Math.max(largeBytes, TURNOVERS_MIN * currentBytes);
      const isSuspect = isLarge && mayDropTrash(settings.get(name), client.timeMs());
      const isUnchecked = isSuspect && examined++ >= DOCTOR_EXAMPLES_MAX;
      const isWasteful =
        isSuspect && !isUnchecked && (await mirrors.state(name)) === undefined && (await hasChurn(client, `/${name}`));
      found.push({ bucket: name, currentBytes, oldBytes, isWasteful, isUnchecked });
    }
    return found;
  } catch (error) {
    return ignoreFailure(asQdfsError(error));
  }
}

function mayDropTrash(settings: BucketSettings | undefined, nowMs: number): boolean {
  if (settings === undefined || settings.hasNoTrash) return false;
  return trashNeededBy(settings) === undefined && !isKeeping(settings.keep, nowMs);
}
