/** Connects the client's logic to the network, the disk and the real clock. */

import { realRuntime } from "../adapters/runtime/runtime.ts";
import { clientRoutes } from "../adapters/same-machine/choose-routes.ts";
import { HttpBulkClient } from "../adapters/transport/http/bulk-client.ts";
import type { HttpConnections } from "../adapters/transport/http/connections.ts";
import { HttpControlDialer } from "../adapters/transport/http/control.ts";
import { askCertificate } from "../adapters/transport/http/introduction.ts";
import { WebSocketSessionDialer } from "../adapters/transport/http/web-socket-session.ts";
import { credentialsOf, onBehalfOf } from "../core/access/credentials.ts";
import { keyFromSeed } from "../core/access/keys.ts";
import { tokenIn } from "../core/access/token.ts";
import { parseAddresses } from "../core/base/units.ts";
import { VERSION } from "../core/base/version.ts";
import type { Credentials, FindLocalFiles, LocalChunkFiles, ReadResident, Runtime } from "../core/ports.ts";
import { SecurityMode } from "../core/wire/generated/messages.ts";
import { type Assembly, assemble, type Connections } from "./assemble.ts";
import { HeapFriendlyBulkClient } from "./chunks/heap-friendly-bulk.ts";
import type { Client } from "./client.ts";
import { certificateFor } from "./cluster/known-clusters.ts";
import { noMapCache } from "./cluster/map-cache.ts";
import { defaultCacheDir, FileMapCache } from "./cluster/map-cache-files.ts";
import { findPinnedCluster } from "./cluster/own-cluster.ts";
import type { ConnectOptions } from "./types.ts";

export type { Finding } from "../core/wire/generated/messages.ts";
export type { NodeRepair, NodeScrub } from "./admin/maintenance.ts";
export { Client } from "./client.ts";

export const DEFAULT_ADDRESS = "127.0.0.1:7000";

/** Options that are not part of the npm package. */
type InternalOptions = Partial<
  Pick<
    Assembly,
    "runtime" | "retryTimeoutMs" | "soleReplicaTimeoutMs" | "openSpill" | "chunkCache" | "cacheGroup" | "isLocal" | "onWaiting"
  >
> & {
  /** The credentials of a server, which has no token. */
  readonly credentials?: Credentials | undefined;
  /** Finds the files of the DataNode with this disk ID, if they are on this machine. */
  readonly localFiles?: ((diskId: string) => LocalChunkFiles | undefined) | undefined;
  /** Reads the cached chunks of the DataNodes that `isLocal` names. */
  readonly readResident?: ReadResident | undefined;
};

/**
 * Finds the cluster and fetches its map. The caller closes the client.
 * Without `usesPollSockets`, all control calls stay on HTTP, whose idle connections do not keep the process alive.
 * @throws QdfsError CLUSTER_UNREACHABLE after about 4.5 s
 */
export async function connect(options: ConnectOptions & InternalOptions = {}, { usesPollSockets = true } = {}): Promise<Client> {
  const runtime = options.runtime ?? realRuntime();
  const cacheDir = options.cacheDir === undefined ? defaultCacheDir(process.env) : options.cacheDir;
  const given = options.addresses?.flatMap((one) => parseAddresses(one)) ?? environmentAddresses(process.env.QDFS_SUPERNODE);
  const token = tokenIn(given);
  let client: Client | undefined;
  const credentials =
    token === undefined
      ? options.credentials
      : credentialsOf(
          await certificateFor(token, cacheDir, () => askCertificate(runtime, token)),
          keyFromSeed(token.seed),
          // Accept unauthenticated servers only if the map allows it. The first map always comes from an authenticated server.
          { allowsOpen: () => (client?.map.security?.mode ?? SecurityMode.SECURE) !== SecurityMode.SECURE },
        );
  const pinned = findPinnedCluster(given);
  const clusterId = () => client?.map.clusterId ?? pinned;
  const { localFiles, isLocal, readResident } = options;
  // With several DataNodes, the client uses none of their disks, so that one that hangs cannot block it.
  const findFiles: FindLocalFiles | undefined =
    localFiles &&
    ((http) => {
      const [node, other] = client?.map.nodes ?? [];
      return node?.http === http && other === undefined ? localFiles(node.diskId) : undefined;
    });
  const routes = clientRoutes({ findFiles, isLocal, readResident }, runtime.timers);
  client = await assemble({
    addresses: token?.addresses ?? given,
    cache: cacheDir === null ? noMapCache : new FileMapCache(cacheDir, runtime.random),
    runtime,
    timeoutMs: options.timeoutMs,
    absentMs: options.absentMs,
    onWaiting: options.onWaiting,
    retryTimeoutMs: options.retryTimeoutMs,
    soleReplicaTimeoutMs: options.soleReplicaTimeoutMs,
    openSpill: options.openSpill,
    sharedMemory: routes.sharedMemory,
    chunkCache: options.chunkCache,
    cacheGroup: options.cacheGroup,
    isLocal,
    findFiles,
    traceparent: options.traceparent,
    ...connectionsWith(runtime, credentials, clusterId, routes.connections(), usesPollSockets),
    onBehalfOf:
      credentials &&
      ((owner) => connectionsWith(runtime, onBehalfOf(owner, credentials), clusterId, routes.connections(), usesPollSockets)),
  });
  return client;
}

/** `meant` returns the id of the expected cluster, or "" while that is unknown. */
function connectionsWith(
  runtime: Runtime,
  credentials: Credentials | undefined,
  meant: () => string,
  forChunks: HttpConnections,
  usesPollSockets: boolean,
): Connections {
  const bulk = new HttpBulkClient(runtime, credentials, forChunks, meant);
  return {
    control: new HttpControlDialer(runtime, credentials, meant, usesPollSockets),
    sessions: (counter, clusterId) =>
      new WebSocketSessionDialer(
        runtime,
        counter,
        () => ({ clusterId: clusterId(), node: 0, version: VERSION }),
        undefined,
        credentials,
      ),
    bulk: new HeapFriendlyBulkClient(bulk, runtime.clock, collectGarbage),
  };
}

/** Forces a garbage collection on Bun. Node.js collects early enough by itself. */
function collectGarbage(): void {
  if (typeof Bun !== "undefined") Bun.gc(true);
}

function environmentAddresses(text = ""): readonly string[] {
  return /^[\s,]*$/.test(text) ? [DEFAULT_ADDRESS] : parseAddresses(text);
}
