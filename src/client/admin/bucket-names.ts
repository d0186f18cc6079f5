/** Asks the DataNodes which buckets have stored settings. Unlike a listing, this also finds buckets without a directory. */

import { withTimeout } from "../../core/base/concurrency/timeout.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import { isGone } from "../../core/cluster/map/standing.ts";
import type { BucketNamesReply, Node } from "../../core/wire/generated/messages.ts";
import type { ControlServers } from "../cluster/control-servers.ts";
import type { ReadPorts } from "../files/read.ts";

/** How long the DataNodes are waited for if too few of them answer. */
const TIMEOUT_MS = 2_000;

/**
 * A replica may be stale, so the caller must read the settings to know that they exist. Every register is on W DataNodes, so the
 * answers of the last W - 1 are not waited for. DataNodes that fail are skipped.
 */
export async function bucketNames({
  holder,
  runtime,
  servers,
}: ReadPorts & { readonly servers: ControlServers }): Promise<readonly string[]> {
  const found = new Set<string>();
  const nodes = holder.map.nodes.filter((node) => !isGone(node));
  let unanswered = nodes.length;
  const collect = async ({ grpc }: Node): Promise<void> => {
    for (let after: string | undefined = ""; after !== undefined; ) {
      const page: BucketNamesReply = await servers.at(grpc).bucketNames({ after });
      for (const name of page.names) found.add(name);
      after = page.more ? page.names.at(-1) : undefined;
    }
    unanswered -= 1;
  };
  const enough = new Promise<unknown>((resolve, reject) => {
    const check = (): unknown => unanswered < holder.map.policy.w && resolve(undefined);
    Promise.all(nodes.map((node) => collect(node).then(check, ignoreFailure))).then(resolve, reject);
  });
  await withTimeout(runtime.timers, TIMEOUT_MS, enough);
  return [...found];
}
