/** Asks the DataNodes which buckets have stored settings. Unlike a listing, this also finds buckets without a directory. */

import { codeOf, isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { distinctSets } from "../../core/cluster/map/replica-sets.ts";
import { isGone } from "../../core/cluster/map/standing.ts";
import { chosenNeed } from "../../core/register/quorum.ts";
import type { BucketNamesReply, Node } from "../../core/wire/generated/messages.ts";
import type { ControlServers } from "../cluster/control-servers.ts";
import type { ReadPorts } from "../files/read.ts";

/**
 * A replica may be stale, so the caller must read the settings to know that they exist. Every register is on W replicas, so
 * N - W + 1 of each set must answer, as for a listing (P20). @throws QdfsError LISTING_INCOMPLETE, ACCESS_DENIED
 */
export async function bucketNames({
  holder,
  servers,
}: ReadPorts & { readonly servers: ControlServers }): Promise<readonly string[]> {
  const { map } = holder;
  const [found, answered] = [new Set<string>(), new Set<NodeNumber>()];
  const causes: string[] = [];
  const collect = async ({ number, grpc }: Node): Promise<void> => {
    try {
      for (let after: string | undefined = ""; after !== undefined; ) {
        const page: BucketNamesReply = await servers.at(grpc).bucketNames({ after });
        for (const name of page.names) found.add(name);
        after = page.more ? page.names.at(-1) : undefined;
      }
      answered.add(number);
    } catch (error) {
      if (!isOperatingFailure(error) || codeOf(error) === "ACCESS_DENIED") throw error;
      causes.push(`${nodeName(number)}: ${messageOf(error)}`);
    }
  };
  const sets = distinctSets(map);
  const isEnough = (): boolean => sets.every((set) => set.nodes.filter((node) => answered.has(node)).length >= chosenNeed(set));
  await new Promise<unknown>((resolve, reject) => {
    const asked = map.nodes
      .filter((node) => !isGone(node))
      .map((node) => collect(node).then(() => isEnough() && resolve(undefined)));
    Promise.all(asked).then(resolve, reject);
  });
  if (isEnough()) return [...found];
  throw new QdfsError("LISTING_INCOMPLETE", `too few DataNodes have named their buckets: ${causes.sort().join("; ")}`);
}
