/** Asks the DataNodes for a bucket's rules on writes. This is for tokens that may not read the bucket's settings. */
import { codeOf, isOperatingFailure, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { bucketName } from "../../core/base/register-name.ts";
import { configurationOf, partitionOf, replicasOf } from "../../core/cluster/map/map.ts";
import { QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import type { MutatePorts } from "./mutate.ts";

/** @throws QdfsError ACCESS_DENIED: the token may not write in the bucket; and as a read */
export async function askBucketRules({ holder, peers, router }: MutatePorts, directory: Path): Promise<Uint8Array> {
  // `holder.configurationOf` would refuse the register, because the token does not cover it.
  const { map } = holder;
  if (map.partitions.length === 0) throw new QdfsError("CLUSTER_WAITING", "the cluster has too few DataNodes");
  const configuration = configurationOf(map, partitionOf(map, bucketName(directory)));
  let failure: unknown = new QdfsError("QUORUM_UNAVAILABLE", `no DataNode has told the rules of ${directory}`);
  for (const node of router.writeOrder(replicasOf(configuration))) {
    try {
      const { rules } = await peers.call(node, configuration, { rules: { directory } }, QUORUM_TIMEOUT_MS);
      if (rules) return rules.settings;
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      // The outage of a later replica must not hide a refusal.
      if (codeOf(failure) !== "ACCESS_DENIED") failure = error;
    }
  }
  void holder.refresh(); // the replicas may have changed
  throw failure;
}
