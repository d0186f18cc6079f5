/** Decides which routes (route.ts) the chunks and shards of a process may take. */
import { resolve } from "node:path";
import type { BufferSource } from "../../core/base/memory/buffer-pool.ts";
import { hostOf } from "../../core/cluster/map/hosts.ts";
import type { FindLocalFiles, ReadResident, Timers } from "../../core/ports.ts";
import { isShardName } from "../../core/wire/stripe.ts";
import { parseChunkPath } from "../transport/http/bulk-wire.ts";
import { HttpConnections } from "../transport/http/connections.ts";
import { OwnFilesRoute } from "./own-files-route.ts";
import { PageCacheRoute } from "./page-cache-route.ts";
import { type IsLocal, RoutedConnections } from "./route.ts";
import { mappedBuffers } from "./shared-memory-files.ts";
import { SharedBodies, sharedMemoryRoute } from "./shared-memory-route.ts";

/** What a client knows of its machine. A command knows nothing. */
export interface ClientMachine {
  /** Set in the gateway of a server with one DataNode. */
  readonly findFiles: FindLocalFiles | undefined;
  readonly isLocal: IsLocal | undefined;
  readonly readResident: ReadResident | undefined;
}

export interface ClientRoutes {
  /** Each set of credentials needs connections of its own. */
  connections(): HttpConnections;
  /** The buffers in which the client should gather chunks, so that they need no copy. Undefined: any will do. */
  readonly sharedMemory?: BufferSource;
}

export function clientRoutes({ findFiles, isLocal, readResident }: ClientMachine, timers: Timers): ClientRoutes {
  if (findFiles !== undefined) return { connections: () => new RoutedConnections([new OwnFilesRoute(findFiles)]) };
  if (isLocal === undefined) return { connections: () => new HttpConnections() };
  const routes = [sharedMemoryRoute(isLocal, new SharedBodies(timers)), new PageCacheRoute(isLocal, readResident)];
  return { connections: () => new RoutedConnections(routes), sharedMemory: mappedBuffers };
}

export interface OwnDataNode {
  /** Its HTTP address in the cluster map. */
  readonly http: string;
  readonly dataDir: string;
}

/** Shards travel between the DataNodes of one machine as chunks do between them and a gateway. */
export function dataNodeConnections(own: OwnDataNode, timers: Timers, read: ReadResident | undefined): HttpConnections {
  const isLocal: IsLocal = (http, target) =>
    hostOf(http) === hostOf(own.http) && isShardName(parseChunkPath(target)?.chunk ?? "");
  const ownChunks = `${resolve(own.dataDir, "chunks")}/`;
  return new RoutedConnections([
    sharedMemoryRoute(isLocal, new SharedBodies(timers)),
    // DataNodes in containers may use the same path for different disks. Our own shard must not pass for that of another holder.
    new PageCacheRoute(isLocal, read, (http, path) => http === own.http || !path.startsWith(ownChunks)),
  ]);
}
