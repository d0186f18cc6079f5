/**
 * The cluster map that this replica uses. A newer map is adopted by writing it to disk first (P5). Requests of another
 * configuration are refused (P5).
 *
 * Which maps may be adopted:
 * * In a secure cluster, only maps that the SuperNode has signed. So another DataNode can pass on a map, but not invent one.
 * * Only newer maps, and none with a lower store level (P45).
 * * No map of an older generation than the one that this node follows (P17). Within that generation, only maps of the SuperNode
 *   incarnation that it follows (P36). The promise to follow counts once it is on disk.
 * * No map that lists another disk under this node's number. It can happen when a SuperNode admits this node and is lost, and its
 *   successor assigns the number again. Two disks with one number would issue the same ballots (I3).
 *
 * A replica joins a partition with nothing (P15). Each configuration records the configuration number with which each of its
 * replicas joined. If the last configuration that this node adopted is older than that, it may hold data from an earlier
 * membership. The others have gone on without it since then, and may have deleted and erased files. So the commit that adopts the
 * map drops this data, before the first vote. This is also correct when a new generation renumbers the configurations: see
 * cluster/map/generation.ts.
 */

import { QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName, type Path } from "../../core/base/ids.ts";
import { thinBytesMin } from "../../core/cluster/capacity/thin-rows.ts";
import { checkedMap } from "../../core/cluster/levels/check-map.ts";
import { storeLevelOf } from "../../core/cluster/levels/store-level.ts";
import {
  formatDiskRefusal,
  heardOf,
  isAnotherIncarnation,
  type LineageError,
  validateLineage,
} from "../../core/cluster/map/lineage.ts";
import { configurationOf, isNewerMap, isReplica, joinedWith, partitionOf, replicasOf } from "../../core/cluster/map/map.ts";
import { areOfTwoRestores, awaitsComparison } from "../../core/cluster/map/snapshot.ts";
import { staleError } from "../../core/cluster/map/stale.ts";
import { START_AS_NEW } from "../../core/cluster/new-directory.ts";
import type { FollowedSuperNode } from "../../core/datanode-ports.ts";
import type { Credentials } from "../../core/ports.ts";
import { mapCodec } from "../../core/wire/codec.ts";
import type { Ballot, ClusterMap, Configuration, Run } from "../../core/wire/generated/messages.ts";

/** Writes the adopted map and the followed generation to disk. */
export interface MapDisk {
  readonly diskId: string;
  /** The incarnations of this disk, oldest first. The last one is this process (P33). */
  readonly incarnations: readonly Run[];
  /**
   * Writes the map, and drops what this node holds of the partitions that it joins. `inForce` is called when both are durable,
   * before any answer is sent.
   */
  readonly adopt: (map: ClusterMap, joined: ReadonlySet<number>, inForce: () => void) => Promise<void>;
  readonly follow: (claim: FollowedSuperNode) => Promise<void>;
  /** Verifies the SuperNode's signature on a map. Undefined in a cluster without authentication. */
  readonly checkMap?: Credentials["checkMap"] | undefined;
}

/** The generation that a node with this map and this promise follows; 0 if none. */
export function generationOf(map: ClusterMap | undefined, followed: FollowedSuperNode | undefined): number {
  return Math.max(map?.generation ?? 0, followed?.generation ?? 0);
}

/** Whether the SuperNode that this node has promised to follow is newer than the map that the node has. */
export function isAhead({ generation, incarnation }: FollowedSuperNode, map: ClusterMap | undefined): boolean {
  if (generation !== map?.generation) return generation > (map?.generation ?? 0);
  return isAnotherIncarnation(map, incarnation);
}

/**
 * The SuperNode incarnation that a node with this map and this promise follows (P36). Empty if there is none, or if the map comes
 * from a version without incarnations.
 *
 * A recovery that has no map yet is no incarnation. Only one recovery can open a generation (P17), so if another one has done so,
 * the recovery that this node follows has failed permanently, and the node may take the other one's maps.
 */
export function followedIncarnation(map: ClusterMap | undefined, followed: FollowedSuperNode | undefined): string {
  if (followed?.isRecovery && followed.generation > (map?.generation ?? 0)) return "";
  if (followed !== undefined && isAhead(followed, map)) return followed.incarnation;
  return map?.lives?.at(-1)?.id ?? followed?.incarnation ?? "";
}

export class AdoptedMap {
  readonly self: NodeNumber;
  #map: ClusterMap;
  #followed: FollowedSuperNode | undefined;
  readonly #disk: MapDisk;
  /** The most recently queued change of the map or the followed SuperNode. These changes run one at a time. */
  #last: Promise<unknown> = Promise.resolve();
  readonly #watchers: ((map: ClusterMap, before: ClusterMap) => void)[] = [];
  #seek: () => Promise<void> = async () => undefined;
  #onDisplaced: (error: QdfsError) => void = () => undefined;
  #onForged: (from: NodeNumber) => void = () => undefined;

  /** `map` and `followed` are as stored on disk. */
  constructor(self: NodeNumber, map: ClusterMap, disk: MapDisk, followed?: FollowedSuperNode) {
    this.self = self;
    this.#map = map;
    this.#disk = disk;
    this.#followed = followed;
  }

  get map(): ClusterMap {
    return this.#map;
  }

  /** The generation that this replica follows. Its map may still be of an older one. */
  get generation(): number {
    return generationOf(this.#map, this.#followed);
  }

  /** The SuperNode incarnation that this replica follows (P36). */
  get incarnation(): string {
    return followedIncarnation(this.#map, this.#followed);
  }

  /** `run` is called after every adoption. */
  watch(run: (map: ClusterMap, before: ClusterMap) => void): void {
    this.#watchers.push(run);
  }

  /**
   * Follows a SuperNode that was rebuilt (P17) or started again (P36: `incarnations`). Resolves with the newest adopted map when
   * the promise is durable. The same incarnation may ask again.
   * @throws QdfsError SUPERSEDED if this replica follows another incarnation of this generation, or a newer generation. Details:
   * `generation` and `flaw`
   */
  follow(claim: FollowedSuperNode, incarnations: readonly Run[] = [], dryRun = false): Promise<ClusterMap> {
    return this.#serialized(async () => {
      const again = claim.generation === this.#followed?.generation && claim.incarnation === this.#followed.incarnation;
      const problem = this.#validateLineage(claim.generation, incarnations);
      const succeeds = incarnations.length > 0 && problem === undefined;
      if (claim.generation < this.generation || (claim.generation === this.generation && !again && !succeeds)) {
        throw new QdfsError("SUPERSEDED", `${nodeName(this.self)} follows generation ${this.generation} of another SuperNode`, {
          generation: this.generation,
          issued: this.#map.generation,
          flaw: problem,
          ...this.#promiseWithoutMap(),
        });
      }
      if (dryRun) return this.#map;
      if (again && claim.supernode === this.#followed?.supernode) return this.#map;
      const promise = incarnations.length === 0 ? { ...claim, isRecovery: true } : claim;
      await this.#disk.follow(promise);
      this.#followed = promise;
      return this.#map;
    });
  }

  /** The incarnation that this replica follows, and its address, if no map from it has arrived yet (P32). */
  #promiseWithoutMap(): { readonly promised: string; readonly promisedTo: string } | undefined {
    const followed = this.#followed;
    if (followed === undefined || followed.isRecovery || !isAhead(followed, this.#map)) return undefined;
    return { promised: followed.incarnation, promisedTo: followed.supernode };
  }

  /**
   * Why the last of these incarnations may not succeed the one that this replica follows. Undefined if it may, or if it belongs
   * to another generation.
   */
  #validateLineage(generation: number, incarnations: readonly Run[]): LineageError | undefined {
    if (generation !== this.generation || incarnations.length === 0) return undefined;
    const commits = this.#map.generation === generation ? this.#map.version : 0;
    return validateLineage({ run: this.incarnation, commits }, incarnations);
  }

  /**
   * Decodes, verifies and adopts a map that another node has sent. `from` is the DataNode that was asked for it.
   * @throws QdfsError BAD_REQUEST if the map is not genuine
   */
  take(bytes: Uint8Array, from?: NodeNumber): Promise<void> {
    const map = mapCodec.decode(bytes);
    try {
      this.#disk.checkMap?.(map);
    } catch (error) {
      if (from !== undefined) this.#onForged(from);
      throw error;
    }
    return this.adopt(checkedMap(map));
  }

  /** `run` is called when a DataNode has answered with a map that the SuperNode has not signed. */
  onForged(run: (from: NodeNumber) => void): void {
    this.#onForged = run;
  }

  /** Adopts a checked map if it is newer and allowed. Resolves when the newest map received so far is durable and in force. */
  adopt(map: ClusterMap): Promise<void> {
    return this.#serialized(async () => {
      if (map.clusterId !== this.#map.clusterId) {
        throw new QdfsError(
          "WRONG_CLUSTER",
          `a map of cluster ${map.clusterId} was offered to a node of cluster ${this.#map.clusterId}`,
        );
      }
      if (map.generation < this.generation || !isNewerMap(map, this.#map) || areOfTwoRestores(map, this.#map)) return;
      // Ignore the map if its SuperNode has been succeeded by another, or was restored to an older state (P36).
      if (this.#validateLineage(map.generation, map.lives ?? []) !== undefined) return;
      if (storeLevelOf(map) < storeLevelOf(this.#map)) return;
      const [now, then] = [this.#map.partitions.length, map.partitions.length];
      if (now !== 0 && then !== now) throw new QdfsError("BAD_REQUEST", `the new map has ${then} partitions instead of ${now}`);
      this.#refuseOther(map);
      await this.#followOn(map);
      const before = this.#map;
      await this.#disk.adopt(map, this.#joinedBy(map), () => {
        this.#map = map;
      });
      for (const run of this.#watchers) run(map, before);
    });
  }

  /**
   * A map may not list the SuperNode that this node has promised to follow: it lists only the latest incarnations, and no
   * recovery that has failed. That promise would look like one to a rival of the map (`isAhead`). So it passes to the
   * incarnation that has issued the map.
   */
  async #followOn(map: ClusterMap): Promise<void> {
    const followed = this.#followed;
    if (followed?.generation !== map.generation || !isAnotherIncarnation(map, followed.incarnation)) return;
    const claim = {
      generation: map.generation,
      incarnation: followedIncarnation(map, undefined),
      supernode: map.supernodes[0] ?? followed.supernode,
    };
    await this.#disk.follow(claim);
    this.#followed = claim;
  }

  /** `run` is called when another disk, or another incarnation of this one, has taken this node's place in the cluster. */
  onDisplaced(run: (error: QdfsError) => void): void {
    this.#onDisplaced = run;
  }

  #refuseOther(map: ClusterMap): void {
    const { nodes, clusterId } = map;
    const member = nodes.find(({ number }) => number === this.self);
    if (member === undefined) return;
    const { diskId, incarnations } = this.#disk;
    const name = nodeName(this.self);
    let words: string;
    if (member.diskId !== diskId) {
      words = `${name} is refused: the SuperNode that admitted it was lost, and the next one of cluster ${clusterId} gave its number to another disk. This DataNode cannot continue. ${START_AS_NEW}`;
    } else {
      const problem = validateLineage(heardOf(member.run), incarnations);
      if (problem === undefined) return;
      words = formatDiskRefusal(map, this.self, problem);
    }
    const error = new QdfsError("DISK_REFUSED", words);
    this.#onDisplaced(error);
    throw error;
  }

  /** The partitions that this node joins with a map (P15). */
  #joinedBy(map: ClusterMap): ReadonlySet<number> {
    const joined = new Set<number>();
    map.partitions.forEach((configuration, partition) => {
      const adopted = this.#map.partitions[partition]?.number ?? 0;
      if (isReplica(configuration, this.self) && adopted < joinedWith(configuration, this.self)) joined.add(partition);
    });
    return joined;
  }

  #serialized<T>(run: () => Promise<T>): Promise<T> {
    const done = this.#last.then(run);
    this.#last = done.catch(() => undefined);
    return done;
  }

  /** Sets the function that looks for a newer map. It is called when a request uses one. */
  onBehind(seek: () => Promise<void>): void {
    this.#seek = seek;
  }

  /** Looks for a newer map. Resolves when one is in force, or when none can be found now. */
  seekNewer(): Promise<void> {
    return this.#seek();
  }

  /** The number of the file's adopted configuration. Undefined if this node is not a replica of the file. */
  numberOf(path: Path): number | undefined {
    return this.numberOfPartition(partitionOf(this.#map, path));
  }

  get thinBytesMin(): number {
    return thinBytesMin(this.map.policy);
  }

  awaitsComparison(path: Path, ballot: Ballot): boolean {
    return awaitsComparison(this.#map, path, ballot);
  }

  /** Whether this node is the file's home, which coordinates its changes. */
  isHome(path: Path): boolean {
    const configuration = this.#map.partitions[this.partitionOf(path)];
    return configuration !== undefined && replicasOf(configuration)[0] === this.self;
  }

  /** The partition of a file. NaN while the cluster has no partitions. */
  partitionOf(path: Path): number {
    return partitionOf(this.#map, path);
  }

  /** The number of a partition's adopted configuration. Undefined if this node is not a replica of the partition. */
  numberOfPartition(partition: number): number | undefined {
    const configuration = this.#map.partitions[partition];
    return configuration !== undefined && isReplica(configuration, this.self) ? configuration.number : undefined;
  }

  /** The adopted configuration of a file. @throws QdfsError CLUSTER_WAITING, CONFIGURATION_STALE (this node is not a replica) */
  configurationOf(path: Path): Configuration {
    const configuration = configurationOf(this.#map, partitionOf(this.#map, path));
    if (isReplica(configuration, this.self)) return configuration;
    throw this.#noReplicaOf(path);
  }

  #noReplicaOf(what: string): QdfsError {
    return staleError(`${nodeName(this.self)} is not a replica of ${what}`, this.#map, false);
  }

  /** Returns the file's adopted configuration. @throws QdfsError CONFIGURATION_STALE unless `number` is its number */
  check(path: Path, number: number): Configuration {
    return this.checkPartition(this.partitionOf(path), number, path);
  }

  /**
   * Returns a partition's adopted configuration. `what` names the partition in the error.
   * @throws QdfsError CONFIGURATION_STALE unless `number` is the number of that configuration
   */
  checkPartition(partition: number, number: number, what = `partition ${partition}`): Configuration {
    this.#checkNumber(partition, number);
    const configuration = configurationOf(this.#map, partition);
    if (isReplica(configuration, this.self)) return configuration;
    throw this.#noReplicaOf(what);
  }

  #checkNumber(partition: number, number: number): void {
    const adopted = this.#map.partitions[partition]?.number;
    if (adopted === undefined) {
      if (number === 0 || this.#map.partitions.length > 0) return;
      const why = `${nodeName(this.self)} has not received the cluster's partitions yet`;
      throw staleError(why, this.#map, true);
    }
    if (number === adopted) return;
    const relation = number < adopted ? "older" : "newer";
    throw staleError(
      `the request's configuration is ${relation} than that of ${nodeName(this.self)}: ${number} instead of ${adopted}`,
      this.#map,
      number > adopted,
    );
  }
}
