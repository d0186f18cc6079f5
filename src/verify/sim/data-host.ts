/** Starts a simulated DataNode on its disk, in the same steps as datanode/serve.ts, but without sockets. */

import { MemoryBulkClient } from "../../adapters/transport/memory/bulk.ts";
import { MemoryControlDialer } from "../../adapters/transport/memory/control.ts";
import type { MemoryNetwork } from "../../adapters/transport/memory/network.ts";
import { MemorySessionDialer } from "../../adapters/transport/memory/session.ts";
import { DataNode } from "../../datanode/datanode.ts";
import { followedIncarnation, generationOf } from "../../datanode/membership/adopted-map.ts";
import { admit } from "../../datanode/membership/joining.ts";
import { knownSuperNodes, SuperNodes } from "../../datanode/membership/supernodes.ts";
import { beginIncarnation } from "../../datanode/replica/witness.ts";
import { type Disk, filesOf, storeOf } from "./disk.ts";
import type { ClusterShape } from "./first-map.ts";
import type { SimProcess } from "./process.ts";
import { countKeyOn } from "./signed-maps.ts";

const CAPACITY_BYTES = 1e9;
/** Short enough for a few passes in every run, and for one more while the replicas converge. */
export const SCRUB_PERIOD_MS = 20_000;
/** Runs with an erasure code are shorter. */
const CODED_SCRUB_PERIOD_MS = 5_000;
/** In runs with an erasure code, a DataNode looks for work on stripes at least this often. */
const STRIPES_TICK_MS = 150;

export interface DataNodeBoot {
  readonly disk: Disk;
  readonly proc: SimProcess;
  readonly network: MemoryNetwork;
  /** The address as HOST:PORT, like `http`. */
  readonly grpc: string;
  readonly http: string;
  /** The addresses of SuperNodes that the operator gives to a member, or to a new DataNode. */
  readonly supernodes: (isMember: boolean) => readonly string[];
  readonly clusterId: string;
  readonly hostId?: string | undefined;
  readonly repairedBy: ClusterShape["repairedBy"];
  readonly rebalanceBytesPerSec?: number | undefined;
  readonly coding?: ClusterShape["coding"];
  readonly version: string;
  readonly onFatal: (error: unknown) => void;
}

/** Returns the DataNode, ready to serve. Rejects as serveDataNode does. */
export async function dataNodeOn(boot: DataNodeBoot): Promise<DataNode> {
  const { disk, proc, network, grpc, http, coding, version, onFatal } = boot;
  const { endpoint } = proc;
  const store = storeOf(disk, proc);
  const incarnations = beginIncarnation(store, endpoint);
  const given = boot.supernodes(store.diskState.map !== undefined);
  const supernodes = new SuperNodes(proc, new MemoryControlDialer(network, endpoint, proc), given, knownSuperNodes(store));
  const joined = {
    clusterId: disk.number === 0 ? "" : boot.clusterId,
    number: disk.number,
    diskId: disk.diskId,
    grpc,
    http,
    zone: "",
    ...(boot.hostId && { hostId: boot.hostId }),
    weight: 1,
    capacityBytes: CAPACITY_BYTES,
    version,
    mapGeneration: generationOf(store.diskState.map, store.diskState.followed),
    mapVersion: store.diskState.map?.version ?? 0,
    life: followedIncarnation(store.diskState.map, store.diskState.followed),
    runs: incarnations,
    alone: false,
  };
  const scrubPeriodMs = coding ? CODED_SCRUB_PERIOD_MS : SCRUB_PERIOD_MS;
  let node: DataNode | undefined;
  const map = await admit(proc, supernodes, {
    request: joined,
    store,
    admitted: ({ number }) => {
      disk.number = number;
    },
    onFatal: (error) => (node === undefined ? onFatal(error) : node.end(error)),
  });
  node = new DataNode({
    runtime: proc,
    store,
    files: filesOf(disk, proc),
    sessions: (counter, hello, disks) => new MemorySessionDialer(network, endpoint, proc, counter, hello, disks),
    bulk: new MemoryBulkClient(network, endpoint, proc),
    supernodes,
    joined,
    self: disk.number,
    diskId: disk.diskId,
    map,
    checkMap: network.checkMap,
    countKey: countKeyOn(disk.diskId),
    version,
    capacityBytes: CAPACITY_BYTES,
    scrubPeriodMs: boot.repairedBy === "comparing" ? Number.MAX_SAFE_INTEGER : scrubPeriodMs,
    rebalanceBytesPerSec: boot.rebalanceBytesPerSec,
    stripesSpeed: coding?.speed,
    onFatal,
  });
  if (boot.repairedBy === "scrub") node.repairs.antiEntropy.worker.stop();
  await node.open();
  await node.adopt(map);
  await node.enter();
  if (coding) keepTicking(proc, node);
  return node;
}

/** Triggers stripe work at random moments, so that the steps of different DataNodes interleave in every order. */
function keepTicking(proc: SimProcess, node: DataNode): void {
  proc.timers.after(STRIPES_TICK_MS * proc.random.unit(), () => {
    node.stripes.tick();
    keepTicking(proc, node);
  });
}
