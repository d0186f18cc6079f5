/** The paths of the disks. A gateway's map lacks them, so it asks a SuperNode, and remembers them for when none answers. */
import type { Client } from "../../client/client.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import type { Place } from "../../core/cluster/membership/places.ts";
import type { Runtime } from "../../core/ports.ts";
import { BackgroundRead } from "../buckets/background-read.ts";

/** How long the paths are cached, and how long a scrape waits for new ones. */
const CACHED_MS = 30_000;
const WAIT_MS = 1_000;

export function knownPlaces(client: Client, runtime: Runtime): () => Promise<readonly Place[]> {
  const places = new BackgroundRead<readonly Place[]>(runtime);
  const read = async (): Promise<readonly Place[] | undefined> =>
    (await client.status({ eventual: true }).catch(ignoreFailure))?.nodes;
  return async () => {
    await places.refresh(read, CACHED_MS, WAIT_MS);
    return places.latest()?.value ?? [];
  };
}
