/** Decides which ports the DataNodes of a machine get, and whether its empty directories may join the cluster. Pure. */
import { QdfsError } from "../../base/errors.ts";
import { formatAddress } from "../../base/units.ts";
import { holdsAddress } from "../../cluster/replacement.ts";
import { superNodesOf, votersOf } from "../../cluster/supernodes.ts";
import type { ClusterMap, Node } from "../../wire/messages.ts";
import { MACHINE_PORT_OFFSET } from "../machine-route.ts";
import { type MachineList, REDUNDANCY, superNodeMachines } from "./machine-list.ts";

/** A DataNode's HTTP port is 80 above its gRPC port, so a further DataNode would collide with the first. */
const SLOTS_MAX = 80;
const SLOTS = Array.from({ length: SLOTS_MAX }, (_, slot) => slot);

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

/**
 * Gives each new place the lowest free slot. A machine that has lost its record takes the slots of its `former` DataNodes first,
 * so that its empty directories are recognized as theirs.
 * @throws QdfsError BAD_USAGE
 */
export function assignSlots(known: Slots, places: readonly string[], former: readonly number[] = []): Slots {
  const used = new Set(Object.values(known));
  const free = [...new Set([...former, ...SLOTS])].filter((slot) => !used.has(slot));
  const added = places.filter((place) => known[place] === undefined);
  if (added.length > free.length) throw new QdfsError("BAD_USAGE", `a machine can have at most ${SLOTS_MAX} directories`);
  return { ...known, ...Object.fromEntries(added.map((place, index) => [place, free[index] ?? 0])) };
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
  return list.length >= REDUNDANCY && members.length < REDUNDANCY && superNodeMachines(list).some((one) => one.name === name);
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
