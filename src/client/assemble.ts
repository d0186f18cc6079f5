import type { BufferSource } from "../core/base/memory/buffer-pool.ts";
import type {
  BulkClient,
  ChunkCache,
  ControlDialer,
  FindLocalFiles,
  LamportCounter,
  OpenSpill,
  Runtime,
  SessionDialer,
} from "../core/ports.ts";
import { HeardCounter } from "../core/register/heard-counter.ts";
import { CallerCache } from "./chunks/chunk-cache.ts";
import { ChunkStores } from "./chunks/chunk-stores.ts";
import type { DownloadPorts } from "./chunks/download.ts";
import { transferLimits } from "./chunks/transfer-limits.ts";
import { Client, type ClientPorts } from "./client.ts";
import { BadCopyReports } from "./cluster/bad-copy-reports.ts";
import type { CacheGroup } from "./cluster/cache-group.ts";
import { ControlServers } from "./cluster/control-servers.ts";
import type { MapCache } from "./cluster/map-cache.ts";
import { MapHolder, type OnWaiting } from "./cluster/map-holder.ts";
import { Peers } from "./cluster/peers.ts";
import { Router } from "./cluster/router.ts";
import { SuperNodes } from "./cluster/super-node.ts";

/** The client's connections to the servers. In a secure cluster, they also authenticate the client. */
export interface Connections {
  readonly control: ControlDialer;
  /** `clusterId` is called when a session begins. It returns "" until the map is known. */
  sessions(counter: LamportCounter, clusterId: () => string): SessionDialer;
  readonly bulk: BulkClient;
}

export interface Assembly extends Connections {
  readonly addresses: readonly string[];
  readonly cache: MapCache;
  readonly runtime: Runtime;
  readonly timeoutMs?: number;
  readonly absentMs?: number;
  readonly onWaiting?: OnWaiting | undefined;
  /**
   * How long reads, writes and chunk transfers retry without a quorum, and how long calls wait for a SuperNode. An operation's
   * own timeout still applies. Default: a few seconds.
   */
  readonly retryTimeoutMs?: number | undefined;
  /** Replaces `retryTimeoutMs` while no replica can step in for a slow one: with N = 1, or if all disks may be asleep. */
  readonly soleReplicaTimeoutMs?: number | undefined;
  /** Opens a temporary file for an upload whose content arrives slowly. Without it, such uploads stay in memory. */
  readonly openSpill?: OpenSpill | undefined;
  /** Memory for uploads that the DataNodes of this machine can read without a copy. */
  readonly sharedMemory?: BufferSource | undefined;
  /** If set, all chunks are read through this cache. The caller is responsible for closing it. */
  readonly chunkCache?: ChunkCache | undefined;
  /** Only gateways have one. */
  readonly cacheGroup?: CacheGroup | undefined;
  /** Whether the DataNode with this HTTP address runs on this machine. Its chunks are then preferred. */
  readonly isLocal?: ((http: string) => boolean) | undefined;
  readonly findFiles?: FindLocalFiles | undefined;
  /** See ConnectOptions. */
  readonly traceparent?: (() => string | undefined) | undefined;
  /** Opens connections with which a gateway acts on behalf of the owner of an S3 key. Only in a secure cluster. */
  onBehalfOf?(owner: string): Connections;
}

/** Builds a client over any adapters and fetches the map. @throws QdfsError CLUSTER_UNREACHABLE */
export async function assemble(assembly: Assembly): Promise<Client> {
  const { addresses, cache, runtime, timeoutMs, retryTimeoutMs, soleReplicaTimeoutMs, traceparent } = assembly;
  const counter = new HeardCounter();
  const servers = new ControlServers(assembly.control);
  const holder = new MapHolder(servers, addresses, cache, counter, runtime, timeoutMs, retryTimeoutMs, soleReplicaTimeoutMs);
  holder.onWaiting = assembly.onWaiting;
  const limits = transferLimits(runtime);
  limits.memory.openDiskSpill ??= assembly.openSpill;
  if (assembly.sharedMemory !== undefined) limits.sendFrom(assembly.sharedMemory);
  const portsOver = (connections: Connections, servers: ControlServers, spokenFor?: string): ClientPorts & DownloadPorts => {
    const { bulk } = connections;
    const dialer = connections.sessions(counter, () => holder.clusterId);
    const peers = new Peers(dialer, holder);
    const stores = new ChunkStores(bulk, peers, holder, runtime, assembly.isLocal, assembly.findFiles);
    const close = async () => {
      await stores.finishCopies();
      dialer.close();
      bulk.close();
      servers.close();
    };
    const router = new Router(peers, holder, runtime);
    const badCopies = new BadCopyReports(runtime, peers);
    const superNodes = new SuperNodes(holder, servers, runtime, assembly.absentMs ?? retryTimeoutMs);
    const chunkCache = assembly.chunkCache && new CallerCache(assembly.chunkCache, holder, spokenFor);
    const shared = { holder, counter, runtime, limits, traceparent, cacheGroup: assembly.cacheGroup };
    return { ...shared, peers, router, stores, badCopies, chunkCache, superNodes, servers, close };
  };
  const own = portsOver(assembly, servers);
  const others = new Set<ClientPorts>();
  const close = async () => {
    await Promise.all([...others].map((ports) => ports.close()));
    await holder.close();
    await own.close();
  };
  try {
    await holder.start();
  } catch (error) {
    await close();
    throw error;
  }
  const onBehalfOf = (owner: string): ClientPorts | undefined => {
    const connections = assembly.onBehalfOf?.(owner);
    if (connections === undefined) return undefined;
    const made = portsOver(connections, new ControlServers(connections.control), owner);
    const ports = {
      ...made,
      close: async () => {
        others.delete(ports);
        await made.close();
      },
    };
    others.add(ports);
    return ports;
  };
  return new Client({ ...own, close, onBehalfOf }, { timeoutMs });
}
