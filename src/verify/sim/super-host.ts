/**
 * The machine of a simulated SuperNode: the state that outlives its process, and how a SuperNode starts on it. The steps are the
 * same as in serve.ts, but without sockets.
 */

import { MemoryCatalogueStore, MemoryEventStore, MemoryMapStore } from "../../adapters/storage/memory/memory-super-store.ts";
import { MemoryControlDialer } from "../../adapters/transport/memory/control.ts";
import type { MemoryNetwork } from "../../adapters/transport/memory/network.ts";
import { MemorySessionDialer } from "../../adapters/transport/memory/session.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { HeardCounter } from "../../core/register/heard-counter.ts";
import type { CatalogueStore, MapStore } from "../../core/supernode-ports.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";
import type { SuperNodeParts } from "../../supernode/assemble.ts";
import type { SuperNodeFront } from "../../supernode/front.ts";
import { firstMap } from "../../supernode/membership/first-map.ts";
import { beginMap } from "../../supernode/recovery/begin.ts";
import { SuperNode } from "../../supernode/supernode.ts";
import type { SimProcess } from "./process.ts";
import { clusterKey, signed } from "./signed-maps.ts";

export interface SuperDisk {
  readonly maps: MemoryMapStore;
  catalogue: MemoryCatalogueStore;
  /** Distinguishes its processes from those of other machines. */
  readonly diskId: string;
  /** Addresses of DataNodes from its operator. Used while the disk has no state of its own. */
  recoverFrom: readonly string[];
  /** True for a copy of another machine's disk, whose process may still be running. */
  isCopy: boolean;
  /** True if the directory was put back to an older state, and has not served since. */
  isPutBack: boolean;
  /** The operator says at the next start that all disks came from a snapshot (P39). */
  isRestored: boolean;
  /** The operator says at the next start that the other members are gone (P32). */
  withoutOthers: boolean;
  isFull: boolean;
}

export interface SuperNodeBoot {
  readonly disk: SuperDisk;
  readonly proc: SimProcess;
  readonly network: MemoryNetwork;
  /** HOST:PORT. */
  readonly address: string;
  /** Listens from the start. */
  readonly front: SuperNodeFront;
  /** HOST:PORT of the members that an empty directory joins. Undefined: it recovers the map instead. */
  readonly join?: readonly string[] | undefined;
  readonly version: string;
  readonly rebalance: SuperNodeParts["rebalance"];
  readonly replaceAfterMs: number | null;
  readonly onFatal: (error: unknown) => void;
  /** Called when it stores a map. */
  readonly onIssued: (map: ClusterMap) => void;
  readonly onSigned: (map: ClusterMap) => void;
  /** Called when it stores a vote for a map. */
  readonly onAccepted: (map: ClusterMap) => void;
}

const SAVE_MS_MAX = 200;
/** How long an operator lets a recovery wait before starting it again. */
const TIMEOUT_MS = 60_000;

/** The SuperNode on this disk, not started yet. Rejects as `serveSuperNode` does. */
export async function recoveredSuperNode(boot: SuperNodeBoot): Promise<SuperNode> {
  const { disk, proc, network, address } = boot;
  // Maps that it stores before it may serve are not reported.
  const maps = mapsOf({ ...boot, onIssued: () => {} });
  const map = await beginMap({
    runtime: proc,
    control: new MemoryControlDialer(network, proc.endpoint, proc),
    maps,
    recoverFrom: maps.load() === undefined && boot.join === undefined ? disk.recoverFrom : undefined, // as its operator would do
    restored: disk.isRestored,
    join: boot.join && { addresses: boot.join },
    withoutOthers: disk.withoutOthers,
    diskId: disk.diskId,
    incarnation: proc.endpoint,
    alone: !disk.isCopy,
    early: boot.front,
    address,
    timeoutMs: TIMEOUT_MS,
  });
  disk.isRestored = false;
  disk.withoutOthers = false;
  if (!proc.over) boot.onIssued(map);
  return superNodeOn(boot);
}

/** Like `recoveredSuperNode`, for a disk whose state is certainly the current one. */
export function superNodeOn(boot: SuperNodeBoot): SuperNode {
  const { disk, proc, network, onFatal, onSigned, version, rebalance, replaceAfterMs } = boot;
  const maps = mapsOf(boot);
  const map = firstMap(maps, undefined, proc.random);
  const { clusterId } = map;
  const counter = new HeardCounter();
  const sign = (chosen: ClusterMap): ClusterMap => {
    onSigned(chosen);
    return signed(chosen);
  };
  return new SuperNode({
    runtime: proc,
    diskId: disk.diskId,
    maps,
    catalogue: catalogueOf(disk.catalogue, proc),
    events: new MemoryEventStore(),
    dialer: new MemorySessionDialer(network, proc.endpoint, proc, counter, () => ({
      clusterId,
      node: 0,
      version,
    })),
    control: new MemoryControlDialer(network, proc.endpoint, proc),
    counter,
    map,
    ...(network.checkMap && { sign, clusterKey: clusterKey(proc.random) }),
    checkMap: network.checkMap,
    rebalance,
    replaceAfterMs,
    onFatal,
  });
}

/**
 * The stores as one process sees them. After its death, nothing it does has an effect. Storing a map takes some time,
 * occasionally a long time.
 */
function mapsOf({ disk, proc, onIssued, onAccepted }: SuperNodeBoot): MapStore {
  const store = disk.maps;
  /** Writes end in the order in which they began. */
  let lastWrite: Promise<unknown> | undefined;
  const written = async (): Promise<void> => {
    const write = sleep(proc.timers, SAVE_MS_MAX * proc.random.unit() ** 8);
    lastWrite = lastWrite === undefined ? write : Promise.all([lastWrite, write]);
    await lastWrite;
    if (disk.isFull) throw new QdfsError("STORAGE_FULL", "the disk of this SuperNode is full");
  };
  return {
    load: () => store.load(),
    save: async (map) => {
      await written();
      onIssued(map);
      await store.save(map);
    },
    loadVote: () => store.loadVote(),
    saveVote: async (vote) => {
      await written();
      if (vote.accepted) onAccepted(vote.accepted);
      await store.saveVote(vote);
    },
    get isBackup() {
      return store.isBackup;
    },
    close: () => {},
  };
}

function catalogueOf(store: CatalogueStore, proc: SimProcess): CatalogueStore {
  return {
    apply: (writes) => {
      if (!proc.over) store.apply(writes);
    },
    entry: (path) => store.entry(path),
    list: (query) => store.list(query),
    names: (query) => store.names(query),
    subdirectories: (marker, limit) => store.subdirectories(marker, limit),
    changedAtUs: (marker) => store.changedAtUs(marker),
    usage: (prefix) => store.usage(prefix),
    movedUsage: (prefix) => store.movedUsage(prefix),
    trashUsage: (prefix, beforeMs) => store.trashUsage(prefix, beforeMs),
    totals: () => store.totals(),
    get log() {
      return store.log;
    },
    changes: (after, base, limit) => store.changes(after, base, limit),
    cursor: (diskId) => store.cursor(diskId),
    heard: (diskId) => store.heard(diskId),
    wholeSince: () => store.wholeSince(),
    clear: () => store.clear(),
    maintain: () => store.maintain(),
    get hasWorkLeft() {
      return store.hasWorkLeft === true;
    },
    close: () => {},
  };
}

/** Catalogues with different names have different logs. */
export function emptyCatalogue(name: string): MemoryCatalogueStore {
  return new MemoryCatalogueStore(Bun.hash.xxHash32(name).toString(16).padStart(8, "0"));
}

export function emptySuperDisk(host: string, recoverFrom: readonly string[]): SuperDisk {
  return {
    maps: new MemoryMapStore(),
    catalogue: emptyCatalogue(host),
    diskId: `${host}-disk`,
    recoverFrom,
    isCopy: false,
    isPutBack: false,
    isRestored: false,
    withoutOthers: false,
    isFull: false,
  };
}
