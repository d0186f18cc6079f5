/** Asks the DataNodes which buckets have stored settings. Unlike a listing, this also finds buckets without a directory. */
import { ignoreFailure } from "../../core/base/errors.ts";
import { isGone } from "../../core/cluster/map/standing.ts";
import type { BucketNamesReply, Node } from "../../core/wire/generated/messages.ts";
import type { ReadPorts } from "../files/read.ts";

/**
 * A replica may be stale, so the caller must read the settings to know that they exist. DataNodes that fail are skipped, as are
 * those before 0.7.0, which lack the call.
 */
export async function bucketNames({ holder }: ReadPorts): Promise<readonly string[]> {
  const found = new Set<string>();
  const collect = async ({ grpc }: Node): Promise<void> => {
    for (let after: string | undefined = ""; after !== undefined; ) {
      const page: BucketNamesReply = await holder.server(grpc).bucketNames({ after });
      for (const name of page.names) found.add(name);
      after = page.more ? page.names.at(-1) : undefined;
    }
  };
  await Promise.all(holder.map.nodes.filter((node) => !isGone(node)).map((node) => collect(node).catch(ignoreFailure)));
  return [...found];
}
