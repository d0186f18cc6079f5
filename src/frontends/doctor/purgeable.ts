/** Estimates for `qdfs doctor` how much space automatic purging could free. */

import type { Client } from "../../client/client.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { isExpected } from "../../core/base/errors.ts";
import { countsOldVersions } from "../../core/cluster/retention/mirror-keep.ts";
import type { Runtime } from "../../core/ports.ts";
import { Buckets } from "../buckets/buckets.ts";
import { Mirrors } from "../buckets/mirrors.ts";

const PURGEABLE: readonly string[] = ["old-versions", "trash", "orphan-chunks"];
const BUCKETS_AT_ONCE = 8;

/** A lower bound: all copies outside the buckets with versioning, `--keep` or a mirror. Undefined if the cluster cannot say. */
export async function purgeableBytes(client: Client, runtime: Runtime): Promise<number | undefined> {
  const bytesBelow = async (prefix: string): Promise<number> => {
    const { reclaimable = [] } = await client.usage(prefix, { reclaimable: true });
    return reclaimable.reduce((sum, { why, sizeBytes }) => sum + (PURGEABLE.includes(why) ? sizeBytes : 0), 0);
  };
  const [buckets, mirrors] = [new Buckets(client, runtime), new Mirrors(client, runtime)];
  try {
    let exemptBytes = 0;
    await forEachConcurrently(await buckets.list(), BUCKETS_AT_ONCE, async ({ name, ...settings }) => {
      if (!countsOldVersions(settings) && (await mirrors.state(name)) === undefined) return;
      const sizeBytes = await bytesBelow(`/${name}`);
      exemptBytes += sizeBytes;
    });
    return (await bytesBelow("/")) - exemptBytes;
  } catch (error) {
    if (!isExpected(error)) throw error;
    return undefined;
  }
}
