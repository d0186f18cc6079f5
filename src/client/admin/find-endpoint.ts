/** Finds an S3 gateway of the cluster. */
import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import { hostOf } from "../../core/cluster/map/hosts.ts";
import { bestEndpoint, seenThrough } from "../../core/cluster/map/s3-endpoint.ts";
import { superNodesOf } from "../../core/cluster/map/supernodes.ts";
import { DOCTOR_ANSWER_MS } from "../../core/limits.ts";
import type { S3Endpoint } from "../../core/wire/generated/messages.ts";
import type { ReadPorts } from "../files/read.ts";

/** Asks all SuperNodes, because a gateway reports to only one of them. */
export async function findEndpoint({ holder, runtime: { timers } }: ReadPorts): Promise<S3Endpoint | undefined> {
  const { map } = holder;
  const answers = superNodesOf(map).map(async ({ address }) => {
    const asked = holder.server(address).getMap().catch(ignoreFailure);
    const reply = await withTimeout(timers, DOCTOR_ANSWER_MS, asked, () => undefined);
    return reply?.endpoint && reply.map.clusterId === map.clusterId ? seenThrough(reply.endpoint, hostOf(address)) : undefined;
  });
  return bestEndpoint((await Promise.all(answers)).filter((endpoint) => endpoint !== undefined));
}
