/**
 * What must hold whenever a DataNode with a share adopts a cluster map (P17, I8). A map that no such DataNode has adopted may be
 * lost with the SuperNode's disk, even if a newcomer was admitted with it.
 *
 * - There is only one map for each generation, version and incarnation of the SuperNode. Two incarnations may issue the same
 * version: if an
 *   operator put the directory back to an older copy, and only DataNodes that it does not know had the newer maps (P36, Limits).
 * - Within a generation, a node number belongs to one disk: a disk must not vote on what another one has lost (I2). A number may
 *   be given again if only a lost incarnation of the SuperNode had given it, and no other node has heard of it. Then none of that
 * disk's
 *   votes has counted.
 * - For each partition, a configuration number stands for one list of replica sets.
 * - A disk never adopts a map of an older generation than it follows, and never a lower configuration number for a partition.
 */
import { nodeName } from "../../../core/base/ids.ts";
import type { NodeWrites } from "../../../core/datanode-ports.ts";
import { mapCodec } from "../../../core/wire/codec.ts";
import type { ClusterMap } from "../../../core/wire/generated/messages.ts";
import type { Disk } from "../disk.ts";
import type { Violations } from "../violation.ts";

interface Known {
  readonly generation: number;
  readonly numbers: readonly number[];
}

export class MapInvariants {
  readonly #violations: Violations;
  /** Hashes of maps, by generation, version and incarnation. */
  readonly #maps = new Map<string, bigint>();
  /** Configurations, by partition and configuration number. */
  readonly #configurations = new Map<string, string>();
  readonly #disks = new Map<string, Known>();
  /** Disk ids of members, by generation and node. */
  readonly #members = new Map<string, string>();

  constructor(violations: Violations) {
    this.#violations = violations;
  }

  #adopted(map: ClusterMap): void {
    const name = `${map.generation}.${map.version} of life ${map.lives?.at(-1)?.id}`;
    // Each SuperNode signs the map with which it starts.
    const sent = mapCodec.decode(mapCodec.encode({ ...map, signature: null })); // the network fills in fields that may be left out
    const hash = Bun.hash.xxHash64(mapCodec.encode(sent));
    const before = this.#maps.get(name) ?? hash;
    this.#maps.set(name, before);
    this.#violations.check(before === hash, "P17", () => `there are two maps ${name}`);
    for (const { number, diskId } of map.nodes) this.#member(map.generation, number, diskId);
    map.partitions.forEach(({ number, sets }, partition) => {
      const key = `${partition} ${number}`;
      const words = JSON.stringify(sets.map(({ nodes, w, r, since = [] }) => [nodes, w, r, since]));
      const known = this.#configurations.get(key) ?? words;
      this.#configurations.set(key, known);
      this.#violations.check(known === words, "P17", () => `partition ${partition} has two configurations ${number}`);
    });
  }

  /** Called when a DataNode begins to serve. */
  serves({ number, diskId, store }: Disk): void {
    const map = store.diskState.map;
    if (map !== undefined && hasShare(map, diskId)) this.#member(map.generation, number, diskId);
  }

  #member(generation: number, number: number, diskId: string): void {
    const key = `${generation} ${number}`;
    const before = this.#members.get(key) ?? diskId;
    this.#members.set(key, before);
    this.#violations.check(
      before === diskId,
      "I2",
      () => `${nodeName(number)} of generation ${generation} is ${diskId}, but was ${before} before`,
    );
  }

  durable({ key, diskId }: Disk, { map, followed }: NodeWrites): void {
    if (map === undefined && followed === undefined) return;
    const before = this.#disks.get(key) ?? { generation: 0, numbers: [] };
    const generation = followed?.generation ?? 0;
    let { numbers } = before;
    if (map !== undefined) {
      if (hasShare(map, diskId)) this.#adopted(map);
      this.#violations.check(
        map.generation >= before.generation,
        "P17",
        () => `${key} adopts map ${map.generation}.${map.version} although it follows generation ${before.generation}`,
      );
      numbers = map.partitions.map(({ number }) => number);
      const fallen = numbers.findIndex((number, partition) => number < (before.numbers[partition] ?? 0));
      this.#violations.check(
        fallen === -1,
        "I8",
        () => `${key} goes back to configuration ${numbers[fallen]} of partition ${fallen}, from ${before.numbers[fallen]}`,
      );
    }
    this.#disks.set(key, { generation: Math.max(before.generation, generation, map?.generation ?? 0), numbers });
  }
}

/** Whether a DataNode is a replica of some partition. Otherwise it has no vote. */
function hasShare({ nodes, partitions }: ClusterMap, diskId: string): boolean {
  const number = nodes.find((node) => node.diskId === diskId)?.number;
  return number !== undefined && partitions.some(({ sets }) => sets.some((set) => set.nodes.includes(number)));
}
