/**
 * The first half of a migration (P16): which replicas have adopted the joint configuration, and what the old replicas hold.
 *
 * Barrier: N-min(R,W)+1 replicas of the old set have durably adopted a map at least as new as ours, so no quorum of the old
 * configuration can form any more. Every joining replica has adopted it, too. So later writes reach the joining replicas, and the
 * scan finds the earlier ones.
 *
 * Then R of the old replicas are scanned. They meet every W that accepted a value or confirmed a chunk in the old configuration,
 * because R >= N-W+1. They also meet every N-R+1 with which a read returned a value that was never chosen. Example: with N=3, W=3
 * and R=3, a read may return a file that only one replica holds. Scanning one of the others alone would lose it. A replica is
 * scanned only after it has adopted the new configuration, so whatever it accepted in the old one came before its scan.
 */
import { isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName, type Path } from "../../core/base/ids.ts";
import { chunkPartitionOf, isNewerMap, partitionOf, replicasOf } from "../../core/cluster/map/map.ts";
import { mustCopy } from "../../core/cluster/map/must-copy.ts";
import { mustVerify } from "../../core/cluster/map/must-verify.ts";
import { joiningIn } from "../../core/cluster/map/rebalance-plan.ts";
import { CONTROL_CALL_MS, QUORUM_TIMEOUT_MS, SCAN_PAGE_MAX } from "../../core/limits.ts";
import { barrierNeed, reachesIn, scanNeed } from "../../core/register/quorum.ts";
import type {
  ChunkAt,
  ClusterMap,
  Configuration,
  Moving,
  ReplicaSet,
  Scan,
  Scanned,
} from "../../core/wire/generated/messages.ts";
import { rowName } from "../../core/wire/owned-chunk.ts";
import type { TimeSlice } from "../../core/workers/time-slice.ts";
import type { AdoptedMap } from "../membership/adopted-map.ts";
import type { Peers } from "../membership/peers.ts";
import { InventorySet } from "./inventory-set.ts";

/** A partition whose replicas change from one set to another. */
export interface Change {
  readonly of: Moving;
  readonly configuration: Configuration;
  readonly from: ReplicaSet;
  readonly to: ReplicaSet;
  readonly joining: readonly NodeNumber[];
}

/** What must be copied, or the reason why it is not known yet. */
export type Inventory =
  | {
      readonly paths: InventorySet<Path>;
      /** By row name (wire/owned-chunk.ts). */
      readonly chunks: InventorySet<ChunkAt>;
      /** The highest `forgotten` stamp of the partition's absent files (P14). 0 if nothing was erased. */
      readonly forgotten: number;
    }
  | { readonly waitsFor: string };

/** Undefined if the configuration is not joint. */
export function changeOf(of: Moving, configuration: Configuration): Change | undefined {
  const [from, to] = configuration.sets;
  if (from === undefined || to === undefined) return undefined;
  return { of, configuration, from, to, joining: joiningIn(configuration) };
}

/** Takes the inventory of several partitions together, so that each replica is scanned once. */
export async function takeInventory(
  changes: readonly Change[],
  maps: AdoptedMap,
  peers: Peers,
  slice: TimeSlice,
): Promise<ReadonlyMap<Change, Inventory>> {
  const adopters = await adoptersAmong(new Set(changes.flatMap(({ configuration }) => replicasOf(configuration))), maps, peers);
  const results = new Map<Change, Inventory>();
  const ready: Change[] = [];
  for (const change of changes) {
    const waitsFor = whyWait(change, adopters);
    if (waitsFor !== undefined) results.set(change, { waitsFor });
    else if (mustCopy(change.from, change.to) || mustVerify(maps.map, change.configuration)) ready.push(change);
    else results.set(change, new Found());
  }
  const scanned = new Map(ready.map((change) => [change, new Found()]));
  for (const node of peers.inOrder([...adopters])) {
    // A replica that gives up its copies is always scanned, because the others may have lost rows (P65).
    const leaves = ({ to, configuration }: Change): boolean => !to.nodes.includes(node) && mustVerify(maps.map, configuration);
    const wanted = ready.filter(
      (change) => change.from.nodes.includes(node) && (leaves(change) || scanned.get(change)?.enough(change.from) === false),
    );
    if (wanted.length > 0) await scan(node, wanted, scanned, peers, maps.map, slice);
  }
  for (const [change, found] of scanned) {
    const { paths, chunks, forgotten } = found;
    const need = scanNeed(change.from);
    const waitsFor = `${found.by.size} of ${need} required replicas could be scanned${found.why === "" ? "" : ` (${found.why})`}`;
    results.set(change, found.enough(change.from) ? { paths, chunks, forgotten } : { waitsFor });
  }
  return results;
}

/** What the scans have found in one partition. */
class Found {
  readonly paths = new InventorySet<Path>((path) => path);
  readonly chunks = new InventorySet<ChunkAt>(rowName);
  forgotten = 0;
  /** Replicas whose scan is complete. */
  readonly by = new Set<NodeNumber>();
  why = "";

  /** Adds the result of a replica's complete scan. */
  add(node: NodeNumber, { paths, chunks, forgotten }: Found): void {
    this.paths.merge(paths);
    this.chunks.merge(chunks);
    this.forgotten = Math.max(this.forgotten, forgotten);
    this.by.add(node);
  }

  enough(set: ReplicaSet): boolean {
    return reachesIn(set, scanNeed, this.by);
  }
}

function whyWait({ from, joining }: Change, adopters: ReadonlySet<NodeNumber>): string | undefined {
  const late = [...from.nodes, ...joining].filter((node) => !adopters.has(node)).map(nodeName);
  const joined = joining.every((node) => adopters.has(node));
  if (joined && reachesIn(from, barrierNeed, adopters)) return undefined;
  return `the newest map is not adopted yet by ${late.join(", ")}`;
}

/** The nodes that have durably adopted a map at least as new as ours. */
async function adoptersAmong(nodes: ReadonlySet<NodeNumber>, maps: AdoptedMap, peers: Peers): Promise<ReadonlySet<NodeNumber>> {
  const adopters = new Set<NodeNumber>();
  const ours = maps.map;
  const { generation, version } = ours;
  const ask = async (node: NodeNumber): Promise<void> => {
    try {
      const { map } = await peers.call(node, 0, { map: { generation, version } }, QUORUM_TIMEOUT_MS);
      if (map && !isNewerMap(ours, { ...ours, generation: map.generation, version: map.version })) adopters.add(node);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
    }
  };
  await Promise.all([...nodes].map(ask));
  return adopters;
}

/** Scans a replica, and adds what it holds of the partitions. An incomplete scan adds nothing. */
async function scan(
  node: NodeNumber,
  changes: readonly Change[],
  scanned: ReadonlyMap<Change, Found>,
  peers: Peers,
  map: ClusterMap,
  slice: TimeSlice,
): Promise<void> {
  const of = changes.map((change) => change.of);
  const byPartition = new Map(of.map(({ partition }) => [partition, new Found()]));
  try {
    for (const chunks of [false, true]) {
      for (let after: string | undefined = ""; after !== undefined;) {
        const request: Scan = { of, chunks, after, limit: SCAN_PAGE_MAX };
        const answer = await peers.call(node, 0, { scan: request }, CONTROL_CALL_MS);
        if (answer.scanned) addPage(answer.scanned, byPartition, map);
        after = answer.scanned?.next || undefined;
      }
    }
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    for (const change of changes) {
      const found = scanned.get(change);
      if (found !== undefined) found.why = `${nodeName(node)}: ${messageOf(error)}`;
    }
    return;
  }
  for (const change of changes) {
    const found = byPartition.get(change.of.partition);
    byPartition.delete(change.of.partition);
    if (found !== undefined) await slice.run(() => scanned.get(change)?.add(node, found));
  }
}

function addPage({ paths, chunks, memories = [] }: Scanned, byPartition: ReadonlyMap<number, Found>, map: ClusterMap): void {
  for (const { partition, forgotten } of memories) {
    const found = byPartition.get(partition);
    if (found !== undefined) found.forgotten = Math.max(found.forgotten, forgotten);
  }
  for (const path of paths) byPartition.get(partitionOf(map, path))?.paths.append(path);
  for (const { chunk, owner, checksum } of chunks)
    byPartition.get(chunkPartitionOf(map, chunk))?.chunks.append({ chunk, owner, checksum });
}
