/**
 * The connections of a DataNode. Shards travel between the DataNodes of one machine as chunks do between them and a gateway:
 * through shared memory and the page cache (cached-chunks.ts), which saves their encryption and the socket.
 */
import { resolve } from "node:path";
import { hostOf } from "../../../core/cluster/map/hosts.ts";
import type { ReadResident, Timers } from "../../../core/ports.ts";
import { isShardName } from "../../../core/wire/stripe.ts";
import { parseChunkPath } from "./bulk-wire.ts";
import { CachedChunkConnections } from "./cached-chunks.ts";
import type { HttpConnections } from "./connections.ts";
import { SharedBodies } from "./shared-bodies.ts";

export interface OwnDataNode {
  /** Its HTTP address in the cluster map. */
  readonly http: string;
  readonly dataDir: string;
}

export function localShardConnections(own: OwnDataNode, timers: Timers, read: ReadResident | undefined): HttpConnections {
  const ownChunks = `${resolve(own.dataDir, "chunks")}/`;
  return new CachedChunkConnections(
    (http, target) => hostOf(http) === hostOf(own.http) && isShardName(parseChunkPath(target)?.chunk ?? ""),
    read,
    new SharedBodies(timers),
    // DataNodes in containers may use the same path for different disks. Our own shard must not pass for that of another holder.
    (http, path) => http === own.http || !path.startsWith(ownChunks),
  );
}
