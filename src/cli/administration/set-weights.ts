/** Plans new weights, checks that the data fits, and sets them. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "../../client/client.ts";
import { retry } from "../../core/base/concurrency/retry.ts";
import { codeOf } from "../../core/base/errors.ts";
import { withWeights } from "../../core/cluster/capacity/weights.ts";
import { HEARTBEAT_MS } from "../../core/limits.ts";
import type { ClusterMap, SetWeightsReply, SetWeightsRequest } from "../../core/wire/generated/messages.ts";
import type { Output } from "../output/output.ts";
import { checkRoom } from "./room-check.ts";

/** The SuperNode learns the size of a disk with its first heartbeat, which may come shortly after the server is ready. */
const UNTIL_SIZES_ARE_KNOWN = {
  limit: 8,
  on: (error: unknown): boolean => codeOf(error) === "CLUSTER_WAITING" || codeOf(error) === "CLUSTER_UNREACHABLE",
  between: (): Promise<void> => sleep(HEARTBEAT_MS),
};

/**
 * All steps are retried together, because a new disk may join after the plan, which is then outdated.
 * @throws QdfsError like Client.setWeights and checkRoom
 */
export function setWeights(
  client: Client,
  output: Pick<Output, "warning">,
  request: SetWeightsRequest,
  room: { readonly onlyWarn: boolean },
): Promise<SetWeightsReply> {
  return retry(UNTIL_SIZES_ARE_KNOWN, async () => {
    const plan = await client.setWeights({ ...request, dryRun: true });
    await checkRoom(client, output, (map) => withWeightsOf(plan, map), room);
    return request.dryRun ? plan : await client.setWeights(request);
  });
}

export function withWeightsOf(plan: SetWeightsReply, map: ClusterMap): ClusterMap {
  const weights = new Map(plan.nodes.map(({ node, weight }) => [node, weight]));
  return withWeights(map, ({ number, weight }) => weights.get(number) ?? weight);
}
