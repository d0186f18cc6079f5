/** Reads a cluster map: partitions, configurations and nodes. Pure. */
import { assert, QdfsError } from "../../base/errors.ts";
import type { ChunkId } from "../../base/ids.ts";
import { type NodeNumber, nodeName, type Path } from "../../base/ids.ts";
import { fileOf } from "../../base/register-name.ts";
import { xxHash32 } from "../../base/xxhash.ts";
import { type ClusterMap, type Configuration, type Node, NodeState } from "../../wire/generated/messages.ts";

/** The part of a map that decides the number of partitions. This number never changes in the life of a cluster. */
export type PartitionedMap = Pick<ClusterMap, "partitions">;

/** The partition of a register; NaN while none is assigned. Part of the on-disk contract: never change it. */
export function partitionOf({ partitions }: PartitionedMap, name: Path): number {
  return xxHash32(fileOf(name)) % partitions.length;
}

/** The partition of a chunk. The chunks of one file spread over the cluster. */
export function chunkPartitionOf({ partitions }: PartitionedMap, chunk: ChunkId): number {
  return xxHash32(`chunk ${chunk}`) % partitions.length;
}

/**
 * The configuration of a partition.
 * @throws QdfsError CLUSTER_WAITING while the partitions are not assigned
 */
export function configurationOf(map: ClusterMap, partition: number): Configuration {
  const configuration = map.partitions[partition];
  if (configuration !== undefined) return configuration;
  assert(map.partitions.length === 0, "a map assigns all partitions or none");
  throw new QdfsError("CLUSTER_WAITING", map.waitingFor || "the cluster has not assigned its partitions yet");
}

/** Every replica of a configuration once, home first. */
export function replicasOf(configuration: Configuration): readonly NodeNumber[] {
  const [first, second] = configuration.sets;
  assert(first !== undefined, "a configuration has a replica set");
  return second === undefined ? first.nodes : [...new Set([...first.nodes, ...second.nodes])];
}

/** True if the node is a replica in any of the sets. */
export function isReplica({ sets }: Configuration, node: NodeNumber): boolean {
  for (const { nodes } of sets) if (nodes.includes(node)) return true;
  return false;
}

/** The number of the configuration with which a replica joined the partition, empty (P15); 0: it was a replica from the start. */
export function joinedWith({ sets }: Configuration, node: NodeNumber): number {
  // In a joint configuration, a replica that stays is in both sets.
  const [set] = sets.filter(({ nodes }) => nodes.includes(node));
  return set?.since?.[set.nodes.indexOf(node)] ?? 0;
}

/** Replaces a DataNode's addresses when another node is found there, so that no client confuses the two. */
export const NO_ADDRESS = "0.0.0.0:0";

/**
 * The node with this number. If it was removed since the caller read the number in an older map, a placeholder that
 * cannot be reached.
 */
export function nodeOf(map: ClusterMap, number: NodeNumber): Node {
  for (const node of map.nodes) if (node.number === number) return node;
  return { number, grpc: NO_ADDRESS, http: NO_ADDRESS, zone: "", weight: 1, state: NodeState.DOWN, diskId: nodeName(number) };
}

/** Maps are ordered by (generation, version) (P17). */
export function isNewerMap(candidate: ClusterMap, than: ClusterMap | undefined): boolean {
  if (than === undefined) return true;
  if (candidate.generation !== than.generation) return candidate.generation > than.generation;
  return candidate.version > than.version;
}
