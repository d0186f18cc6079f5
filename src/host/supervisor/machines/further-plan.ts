/**
 * Decides where the further SuperNodes of a machine belong. The first SuperNode listens on --port, and each further one on the
 * next port and another disk. A member is removed only because of a command, never because its disk is away. Pure.
 */
import { formatAddress } from "../../../core/base/units.ts";
import { SUPERNODES_MAX } from "../../../core/cluster/map/supernodes.ts";
import type { ClusterMap, SuperNodeMember } from "../../../core/wire/generated/messages.ts";
import { type Directory, FURTHER_OFFSETS, isMember, type ServerDirectory } from "./directories.ts";
import { hasSpreadSuperNodes, type MachineAddress } from "./disk-plan.ts";
import { isLeaving, isLeavingDisk } from "./leaving-plan.ts";
import type { MachineRecord } from "./machine-record.ts";

export interface FurtherFacts {
  /** The leader's map. */
  readonly map: ClusterMap;
  readonly machine: MachineAddress;
  /** How many SuperNodes the machine should run, including the first. */
  readonly wanted: number;
  /** Whether the list has other machines. */
  readonly isOneOfSeveral: boolean;
  readonly record: Pick<MachineRecord, "superNodeIn" | "furtherOn">;
  readonly directories: readonly Directory[];
  /** The directories whose DataNodes serve, in the order of the list. */
  readonly serving: readonly Directory[];
  readonly isFirstServing: boolean;
}

export type FurtherStep =
  | { readonly step: "remove"; readonly portOffset: number; readonly number: number }
  | { readonly step: "join"; readonly portOffset: number; readonly home: Directory };

/** The ID of the DataNode's disk, by which a listed directory is recognized at any path. */
export function diskIdIn({ dataNodes }: Directory): string | undefined {
  return dataNodes[0]?.identity?.diskId;
}

export function furtherIn({ further }: Directory, portOffset: number): ServerDirectory | undefined {
  return further.find((one) => one.portOffset === portOffset);
}

/** Whether a further SuperNode in this directory is a member. */
export function hasFurtherMember({ members = [] }: ClusterMap, { further }: Directory): boolean {
  return further.some(({ identity }) => members.some(({ diskId }) => diskId === identity?.diskId));
}

/** The steps that are possible now. The caller takes one of them, and then plans again with a newer map. */
export function planFurther(facts: FurtherFacts): readonly FurtherStep[] {
  const { map, machine } = facts;
  return FURTHER_OFFSETS.flatMap((portOffset) => {
    const member = map.members?.find(({ address }) => address === formatAddress(machine.name, machine.port + portOffset));
    return (member === undefined ? planNewcomer(facts, portOffset) : planMember(facts, portOffset, member)) ?? [];
  });
}

function planNewcomer(facts: FurtherFacts, portOffset: number): FurtherStep | undefined {
  const { map, isOneOfSeveral } = facts;
  const isNeeded = !isOneOfSeveral || (hasSpreadSuperNodes(map) && map.supernodes.length < SUPERNODES_MAX);
  return isNeeded ? planJoin(facts, portOffset) : undefined;
}

function planJoin(facts: FurtherFacts, portOffset: number): FurtherStep | undefined {
  const { map, machine, wanted, record, serving, isOneOfSeveral, isFirstServing } = facts;
  // If the first SuperNode was removed, its successor gets the next free disk.
  if (portOffset >= wanted || !map.supernodes.includes(formatAddress(machine.name, machine.port))) return undefined;
  if (isOneOfSeveral && !isFirstServing) return undefined;
  const home = serving.find((one) => one.path !== record.superNodeIn && !isLeaving(map, one) && !hasFurtherMember(map, one));
  return home && { step: "join", portOffset, home };
}

function planMember(facts: FurtherFacts, portOffset: number, { number, diskId }: SuperNodeMember): FurtherStep | undefined {
  const { map, wanted, record, directories, serving, isFirstServing } = facts;
  const holder = directories.find((one) => furtherIn(one, portOffset)?.identity?.diskId === diskId);
  const disk = (holder && diskIdIn(holder)) ?? record.furtherOn?.[portOffset];
  // It has run on a machine that this one replaces, and a join at its address removes it. Or somebody has started it by hand.
  if (disk === undefined) return facts.isOneOfSeveral ? planJoin(facts, portOffset) : undefined;
  const isSpare = portOffset >= wanted || (holder !== undefined && holder.path === record.superNodeIn);
  if ((isSpare && isFirstServing) || isLeavingDisk(map, disk))
    return map.supernodes.length > 1 ? { step: "remove", portOffset, number } : undefined;
  // Its disk is here. If its directory is empty, or its join was interrupted, it joins again.
  const home = serving.find((one) => diskIdIn(one) === disk);
  const directory = home && furtherIn(home, portOffset);
  return home && directory && !isMember(directory) ? { step: "join", portOffset, home } : undefined;
}
