/** Decides which ports the DataNodes of a machine get, and whether its empty directories may join the cluster. Pure. */
import { dirname } from "node:path";
import { formatAddress } from "../../../core/base/units.ts";
import { hostOf } from "../../../core/cluster/map/hosts.ts";
import { SUPERNODES_MAX, superNodesOf, votersOf } from "../../../core/cluster/map/supernodes.ts";
import { holdsAddress } from "../../../core/cluster/membership/replacement.ts";
import type { ClusterMap, Node } from "../../../core/wire/generated/messages.ts";
import { MACHINE_PORT_OFFSET } from "../machine-route.ts";
import {
  DIRECTORIES_MAX,
  type MachineList,
  REDUNDANCY,
  superNodeMachines,
  superNodePlaces,
  tooManyDirectories,
} from "./machine-list.ts";
import type { MachineRecord } from "./machine-record.ts";

const SLOTS = Array.from({ length: DIRECTORIES_MAX }, (_, slot) => slot);

export type Slots = Readonly<Record<string, number>>;

/** A machine's name in the list, and --port. */
export interface MachineAddress {
  readonly name: string;
  readonly port: number;
}

export function dataNodePort(port: number, slot: number): number {
  return port + MACHINE_PORT_OFFSET + 1 + slot;
}

export function dataNodeAddress({ name, port }: MachineAddress, slot: number): string {
  return formatAddress(name, dataNodePort(port, slot));
}

/** The slots at which the map has DataNodes of this machine. */
export function slotsInMap({ nodes }: ClusterMap, machine: MachineAddress): readonly number[] {
  const addresses = new Set(nodes.map(({ grpc }) => grpc));
  return SLOTS.filter((slot) => addresses.has(dataNodeAddress(machine, slot)));
}

/** Whether `qdfs server` on this machine could have given the address to one of its DataNodes. */
export function isSlotAddress(machine: MachineAddress, address: string): boolean {
  return SLOTS.some((slot) => dataNodeAddress(machine, slot) === address);
}

/**
 * Gives each new place the lowest free slot. A machine that has lost its record takes the slots of its `former` DataNodes first,
 * so that its empty directories are recognized as theirs.
 * @throws QdfsError BAD_USAGE
 */
export function assignSlots(known: Slots, places: readonly string[], former: readonly number[] = []): Slots {
  const used = new Set(Object.values(known));
  const free = [...new Set([...former, ...SLOTS])].filter((slot) => !used.has(slot));
  const added = places.filter((place) => known[place] === undefined);
  if (added.length > free.length) throw tooManyDirectories();
  return { ...known, ...Object.fromEntries(added.map((place, index) => [place, free[index] ?? 0])) };
}

export type Layout = Pick<MachineRecord, "slots" | "disks" | "superNodeIn">;

/**
 * Lets the slot of a disk, and its SuperNode, follow it to another path, as when device names have shifted after a disk has
 * failed. The two places exchange what is known of them, so the empty one stands for the missing disk, and does not look new.
 * `found`: the ID of the member's disk at each place that has one.
 */
export function followDisks(known: Layout, found: ReadonlyMap<string, string>): Layout {
  let layout = known;
  for (const [place, diskId] of found) {
    const before = Object.entries(layout.disks ?? {}).find(([, id]) => id === diskId)?.[0] ?? place;
    // A copy of a disk does not get the slot of its original.
    if (before !== place && found.get(before) === diskId) continue;
    const swapped = <Value>(values: Readonly<Record<string, Value>> = {}): Record<string, Value> =>
      Object.fromEntries(Object.entries(values).map(([at, value]) => [exchanged(at, before, place), value]));
    const { slots, disks, superNodeIn } = layout;
    layout = {
      slots: swapped(slots),
      disks: { ...swapped(disks), [place]: diskId },
      ...(superNodeIn !== undefined && { superNodeIn: exchanged(superNodeIn, dirname(before), dirname(place)) }),
    };
  }
  return layout;
}

function exchanged(path: string, a: string, b: string): string {
  return path === a ? b : path === b ? a : path;
}

/**
 * The member whose place an empty directory at this address would take. The directory must then wait, because it may be the mount
 * point of that member's disk. `diskId`: the directory's ID, if an interrupted start has given it one.
 */
export function displacedBy({ nodes }: ClusterMap, address: string, diskId: string | undefined): Node | undefined {
  return nodes.find((node) => holdsAddress(node, address) && node.diskId !== diskId);
}

/** Whether this machine, which has no SuperNode, should start one. A SuperNode at its own address is replaced by that. */
export function needsSuperNode(map: ClusterMap, list: MachineList, { name, port }: MachineAddress): boolean {
  const members = superNodesOf(map);
  if (members.some(({ address }) => address === formatAddress(name, port))) return members.length > 1;
  if (list.length < REDUNDANCY) return false;
  if (!hasSpreadSuperNodes(map) && members.length < SUPERNODES_MAX)
    return superNodeMachines(list).some((one) => one.name === name);
  const places = superNodePlaces(list, map.policy.supernodes ?? 0);
  return members.length < places.length && places.some((one) => one.name === name);
}

/** Whether three machines have a SuperNode. Only then do further ones join, so that no machine gets a majority of the votes. */
export function hasSpreadSuperNodes(map: ClusterMap): boolean {
  return new Set(superNodesOf(map).map(({ address }) => hostOf(address))).size >= REDUNDANCY;
}

/** The machines of which fewer disks have joined than the list has. */
export function incompleteMachines(map: ClusterMap, list: MachineList, port: number): readonly string[] {
  return list
    .filter(({ name, directories }) => slotsInMap(map, { name, port }).length < directories.length)
    .map(({ name }) => name);
}

/** The machines whose SuperNode does not vote yet. */
export function machinesWithoutVote(map: ClusterMap, list: MachineList, port: number): readonly string[] {
  if (list.length < REDUNDANCY) return [];
  // While the voters change, the first set is the old one.
  const [voters = []] = votersOf(map);
  if (voters.length >= REDUNDANCY) return [];
  const voting = superNodesOf(map).flatMap(({ number, address }) => (voters.includes(number) ? [address] : []));
  const present = superNodesOf(map).map(({ address }) => address);
  // Of two SuperNodes only one votes, so the second is not missing while the third is.
  const counted = present.length < REDUNDANCY ? present : voting;
  return superNodeMachines(list).flatMap(({ name }) => (counted.includes(formatAddress(name, port)) ? [] : [name]));
}
