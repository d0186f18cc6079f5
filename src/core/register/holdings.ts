/** What a node should hold of a file. The reconciler, `doctor`, `qdfs repair` and the simulator all ask here. Pure. */
import { CHECKSUM_BYTES } from "../base/checksum.ts";
import type { ChunkId, NodeNumber, Path } from "../base/ids.ts";
import { isUpload } from "../base/register-name.ts";
import {
  chunkPartitionOf,
  configurationOf,
  isReplica,
  type PartitionedMap,
  partitionOf,
  replicasOf,
} from "../cluster/map/map.ts";
import { isJoining } from "../cluster/map/rebalance-plan.ts";
import {
  asStored,
  chunkCountOf,
  chunkId,
  chunkIn,
  chunksOf,
  partsOfId,
  type StoredChunk,
  sizedExtents,
} from "../wire/extents.ts";
import type { ClusterMap, Configuration, Confirm, Extent, Head, Version } from "../wire/generated/messages.ts";
import { isInline, isLive } from "./head.ts";

/**
 * What a node is to a partition. A `joining` replica holds what the migration has copied so far, so it may lack data without
 * having lost any.
 */
export type ReplicaRole = "serving" | "joining" | "none";

/** A chunk of the file, and the node's role in the chunk's partition. */
export interface ChunkHolding extends StoredChunk {
  readonly role: ReplicaRole;
}

export interface Holdings {
  /** The node's role in the partition of the file's register. */
  readonly register: ReplicaRole;
  /** The versions whose inline bytes belong beside the register, newest first. */
  readonly contents: readonly Version[];
  /** Every chunk of a kept version. They are worked out one by one, because a file can have 100,000. */
  readonly chunks: Iterable<ChunkHolding>;
}

export function holdingsOf(map: PartitionedMap, node: NodeNumber, path: Path, head: Head): Holdings {
  const register = roleForRegister(map, node, path);
  const versions = versionsOf(head);
  return {
    register,
    contents: register === "none" ? [] : versions.filter(isInline),
    chunks: { [Symbol.iterator]: () => chunksFor(map, node, versions) },
  };
}

function* chunksFor(map: PartitionedMap, node: NodeNumber, versions: readonly Version[]): Generator<ChunkHolding> {
  for (const version of versions) {
    for (const named of chunksOf(version)) yield { ...asStored(named), role: roleForChunk(map, node, named.chunk) };
  }
}

/** Every node that should hold something of the file, joining ones included. */
export function holdersOf(map: ClusterMap, path: Path, head: Head): ReadonlySet<NodeNumber> {
  const partitions = new Set([partitionOf(map, path)]);
  for (const version of versionsOf(head)) for (const { chunk } of chunksOf(version)) partitions.add(chunkPartitionOf(map, chunk));
  return new Set([...partitions].flatMap((partition) => replicasOf(configurationOf(map, partition))));
}

export function roleForRegister(map: PartitionedMap, node: NodeNumber, path: Path): ReplicaRole {
  return roleIn(map.partitions[partitionOf(map, path)], node);
}

export function roleForChunk(map: PartitionedMap, node: NodeNumber, chunk: ChunkId): ReplicaRole {
  return roleIn(map.partitions[chunkPartitionOf(map, chunk)], node);
}

export function roleIn(configuration: Configuration | undefined, node: NodeNumber): ReplicaRole {
  if (configuration === undefined || !isReplica(configuration, node)) return "none";
  return isJoining(configuration, node) ? "joining" : "serving";
}

/** Every version in the head that has bytes, newest first. */
export function versionsOf(head: Head): readonly Version[] {
  return [head.current, ...head.history].filter(({ tombstone, version }) => !tombstone && version > 0);
}

/** Up to this many chunks, it is cheap enough to read a head once for each of them. */
const FEW_CHUNKS_MAX = 32;

/** Whether work on the chunks of this head must be done for the whole file at once, because it would be quadratic otherwise. */
export function hasManyChunks(head: Head): boolean {
  return versionsOf(head).reduce((sum, version) => sum + chunkCountOf(version), 0) > FEW_CHUNKS_MAX;
}

/** Looks up what the kept versions of a head say about a chunk. Undefined if none of them has it. */
export function namedIn(head: Head): (chunk: ChunkId) => StoredChunk | undefined {
  const byUpload = new Map<string, Extent[]>();
  for (const version of versionsOf(head)) {
    for (const extent of sizedExtents(version)) {
      const extents = byUpload.get(extent.upload);
      if (extents === undefined) byUpload.set(extent.upload, [extent]);
      else extents.push(extent);
    }
  }
  return (chunk) => {
    const { upload, index } = partsOfId(chunk);
    for (const extent of byUpload.get(upload) ?? []) {
      const named = chunkIn(extent, index);
      if (named !== undefined) return asStored(named);
    }
    return undefined;
  };
}

/**
 * Whether a register owns a chunk: a file by a kept version that names it, an unfinished upload for as long as it exists. `head`
 * is the head of that register.
 */
export function ownedIn(register: Path, head: Head): (chunk: ChunkId) => boolean {
  if (isUpload(register)) return () => isLive(head);
  const named = namedIn(head);
  return (chunk) => named(chunk) !== undefined;
}

/** The requests that ask the stores of a version's chunks what they hold: one for each store and upload. */
export function confirmsOf(map: ClusterMap, path: Path, version: Pick<Version, "extents">): readonly AtStore[] {
  const all = new Map<string, AtStore & { readonly confirm: { indexes: number[]; configurations: number[] } }>();
  for (const { upload, first, checksums } of version.extents) {
    for (let index = first; index < first + checksums.length / CHECKSUM_BYTES; index += 1) {
      const configuration = configurationOf(map, chunkPartitionOf(map, chunkId(upload, index)));
      for (const node of replicasOf(configuration)) {
        const key = `${node} ${upload}`;
        const one = all.get(key) ?? { node, confirm: { path, upload, indexes: [], configurations: [] } };
        all.set(key, one);
        one.confirm.indexes.push(index);
        one.confirm.configurations.push(configuration.number);
      }
    }
  }
  return [...all.values()];
}

interface AtStore {
  readonly node: NodeNumber;
  readonly confirm: Confirm;
}
