/** Estimates the space that a copy of MinIO's objects takes in a cluster, and on each of its file systems. Pure. */

import { chunkSizeFor } from "../../client/chunks/upload.ts";
import { sumBy } from "../../core/base/arithmetic.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { nodeName } from "../../core/base/ids.ts";
import { andList } from "../../core/base/text.ts";
import { formatSize } from "../../core/base/units.ts";
import { inlineLimitOf } from "../../core/cluster/capacity/inline-limit.ts";
import { codeFor, diskBytesOfChunk } from "../../core/cluster/capacity/storage.ts";
import { inlineBytesPerReplica } from "../../core/cluster/capacity/thin-rows.ts";
import { fileSystemOf, totalSpaceOf } from "../../core/cluster/capacity/total-space.ts";
import { replicasOf } from "../../core/cluster/map/map.ts";
import { KIB, MIB } from "../../core/limits.ts";
import type { ClusterMap, NodeStatus } from "../../core/wire/generated/messages.ts";

/** What a version takes at each replica beyond its content: its head, and its entries in the indexes. */
export const VERSION_OVERHEAD_BYTES = 2_048;
/** A chunk or shard is a file of whole blocks, with a row in an index. Encryption adds a tag to each of its segments. */
const FILE = { blockBytes: 4 * KIB, rowBytes: 512, growth: 1.001 };
/** A row with inline content can leave as much of its page unused as it takes, up to half a page. */
const PAGE_SLACK_BYTES_MAX = 8 * KIB;
/** Any file system may have a SuperNode, which lists all versions. */
const CATALOGUE_ENTRY_BYTES = 512;
/** How the write-ahead logs grow with each version or chunk, until they are reused. */
const DATANODE_LOG = { stepBytes: 64 * KIB, bytesMax: 16 * MIB };
const CATALOGUE_LOG = { stepBytes: 8 * KIB, bytesMax: 64 * MIB };
/** Chunks are placed at random, so a disk can get more than its share. This many standard deviations are allowed for. */
const DEVIATIONS = 4;

/** The bytes on all disks together, if the client saves space (`Client.savingSpace`). */
export class SpaceEstimate {
  readonly #map: ClusterMap;
  #copyBytes = 0;
  #shardBytes = 0;
  /** The copies of chunks that the DataNodes encode later. They stay beside the shards for a while. */
  #temporaryBytes = 0;
  /** What compression saves in one copy. */
  savedBytes = 0;
  #versions = 0;
  #chunks = 0;
  /** The sums of the squared sizes of one copy, and of one shard, of each chunk. */
  readonly #squares = { copies: 0, shards: 0 };

  constructor(map: ClusterMap) {
    this.#map = map;
  }

  get finalBytes(): number {
    return Math.ceil(this.#copyBytes + this.#shardBytes);
  }

  get peakBytes(): number {
    return Math.ceil(this.#copyBytes + this.#shardBytes + this.#temporaryBytes);
  }

  /** `count` may be a fraction. `share` is what compression leaves of a chunk. */
  addVersions(sizeBytes: number, count = 1, share = 1): void {
    const { n, chunkSizeBytes } = this.#map.policy;
    this.#versions += count;
    this.#copyBytes += count * n * VERSION_OVERHEAD_BYTES;
    if (sizeBytes <= inlineLimitOf(this.#map)) {
      const rowBytes = inlineBytesPerReplica(this.#map, sizeBytes);
      this.#copyBytes += count * n * (rowBytes + Math.min(rowBytes, PAGE_SLACK_BYTES_MAX));
      return;
    }
    const chunkBytes = chunkSizeFor(sizeBytes, chunkSizeBytes);
    this.#addChunks(chunkBytes, count * Math.floor(sizeBytes / chunkBytes), share);
    if (sizeBytes % chunkBytes > 0) this.#addChunks(sizeBytes % chunkBytes, count, share);
  }

  #addChunks(plainBytes: number, count: number, share: number): void {
    // A chunk that would shrink below the minimum of the erasure code can stay plain.
    const isSmaller = share < 1 && diskBytesOfChunk(this.#map, share * plainBytes) < diskBytesOfChunk(this.#map, plainBytes);
    const sizeBytes = isSmaller ? share * plainBytes : plainBytes;
    this.savedBytes += count * (plainBytes - sizeBytes);
    const code = codeFor(this.#map, sizeBytes);
    this.#chunks += count;
    if (code !== undefined) {
      this.#shardBytes += count * (code.k + code.m) * fileBytesOf(sizeBytes / code.k);
      this.#squares.shards += count * (sizeBytes / code.k) ** 2;
      if (this.#map.storage?.directShards) return;
    }
    const copyBytes = count * this.#map.policy.n * fileBytesOf(sizeBytes);
    if (code === undefined) this.#copyBytes += copyBytes;
    else this.#temporaryBytes += copyBytes;
    this.#squares.copies += count * sizeBytes ** 2;
  }

  /** The peak on the file system of these DataNodes, without the logs. `placement` must have the same quorum and code. */
  bytesOn(numbers: readonly number[], placement: ClusterMap = this.#map): number {
    const { partitions, storage, policy } = placement;
    const partOf = (places: readonly number[], perChunk: number, totalBytes: number, squares: number): number => {
      const share = sumBy(places, (node) => Number(numbers.includes(node))) / Math.max(1, places.length);
      // The chance that one of these DataNodes gets a piece of a chunk. What they get, the other DataNodes do not.
      const chance = Math.min(1, (share * perChunk) / numbers.length);
      const variance = share === 1 ? 0 : squares * numbers.length * chance * (1 - chance);
      const mostBytes = totalBytes * Math.min(1, numbers.length / perChunk);
      return Math.min(mostBytes, totalBytes * share + DEVIATIONS * Math.sqrt(variance));
    };
    const replicas = partitions.flatMap((configuration) => replicasOf(configuration));
    const copyBytes = partOf(replicas, policy.n, this.#copyBytes + this.#temporaryBytes, this.#squares.copies);
    const shardBytes = storage ? partOf(storage.holders, storage.k + storage.m, this.#shardBytes, this.#squares.shards) : 0;
    return Math.ceil(copyBytes + shardBytes + this.superNodesBeside(numbers.length) * this.#versions * CATALOGUE_ENTRY_BYTES);
  }

  /** The most SuperNodes that share a file system with this many DataNodes. */
  superNodesBeside(dataNodes: number): number {
    return Math.min(dataNodes, this.#map.policy.n < 5 ? 3 : 5);
  }

  /** How much the write-ahead logs of a new cluster grow on a file system with this many DataNodes. */
  logBytesOn(dataNodes: number): number {
    const grown = ({ stepBytes, bytesMax }: typeof DATANODE_LOG, steps: number): number => Math.min(bytesMax, steps * stepBytes);
    const catalogueBytes = this.superNodesBeside(dataNodes) * grown(CATALOGUE_LOG, this.#versions);
    return Math.ceil(dataNodes * grown(DATANODE_LOG, this.#versions + this.#chunks) + catalogueBytes);
  }

  /**
   * Checks each file system of these DataNodes against its share of the peak.
   * @param keepBytes what must stay free in addition, on the file system of a DataNode
   * @throws QdfsError STORAGE_FULL
   */
  requireRoomOn(nodes: readonly NodeStatus[], hint: string, keepBytes: (status: NodeStatus) => number = () => 0): void {
    const { storage } = this.#map;
    const fileSystems = Map.groupBy(nodes, (status) => fileSystemOf(status) ?? status.node.number);
    for (const sharing of fileSystems.values()) {
      const numbers = sharing.map(({ node }) => node.number);
      const space = totalSpaceOf(sharing);
      // The logs of servers that hold data have grown already.
      const neededBytes = this.bytesOn(numbers) + Math.max(0, this.logBytesOn(numbers.length) - space.usedBytes);
      const keptBytes = Math.max(...sharing.map((status) => keepBytes(status)));
      const roomBytes = Math.max(0, space.roomBytes - keptBytes);
      if (neededBytes <= roomBytes) continue;
      const where = fileSystems.size > 1 ? ` on the file system of ${andList(numbers.map((number) => nodeName(number)))}` : "";
      const kept = keptBytes > 0 ? `, and the ${formatSize(keptBytes)} that are left to MinIO` : "";
      const room = `${formatSize(roomBytes)} are free beyond the reserve that a DataNode keeps on its disk${kept}`;
      const message = `the copy needs ${formatSize(neededBytes)}${where}, but only ${room}. Nothing was copied`;
      const direct = this.#temporaryBytes > 0 && !storage?.directShards ? ". With --direct-shards, large objects need less" : "";
      throw new QdfsError("STORAGE_FULL", message, { hint: `${hint}${direct}`, neededBytes, roomBytes });
    }
  }
}

function fileBytesOf(sizeBytes: number): number {
  return Math.ceil((sizeBytes * FILE.growth) / FILE.blockBytes) * FILE.blockBytes + FILE.rowBytes;
}
