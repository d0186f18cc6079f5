import type { Client } from "../../client/connect.ts";
import type { ClusterMap, StatusReply } from "../../core/wire/generated/messages.ts";

/** The map to which a status belongs, or a newer one. A command may have begun with an older map from its cache. */
export async function newestMap(client: Client, { mapVersion }: StatusReply): Promise<ClusterMap> {
  return client.map.version < mapVersion ? await client.refreshMap() : client.map;
}
