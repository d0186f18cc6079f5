/** Decides whether a start changes the number of SuperNodes that a single machine has recorded. Pure. */
import type { Directory } from "./directories.ts";
import { copiesFor, type MachineList } from "./machine-list.ts";
import type { MachineRecord } from "./machine-record.ts";
import { newestRecord } from "./own-state.ts";

export interface SuperNodeWish {
  /** The value of --supernodes. */
  readonly asked: number | undefined;
  /** How many SuperNodes a new store with these disks and flags gets. */
  readonly ofNewStore: number;
}

export type SuperNodeCount = Pick<MachineRecord, "superNodes" | "hasDefaultSuperNodes">;

/**
 * The fields for the machine's record. A store gets the number of a new one when disks are added for more copies, unless its
 * owner has chosen a number. `directories` must have been inspected before this start has written a record.
 */
export function superNodeCountOf(
  { asked, ofNewStore }: SuperNodeWish,
  list: MachineList,
  directories: readonly Directory[],
): SuperNodeCount {
  if (list.length > 1) return {};
  if (asked !== undefined) return { superNodes: asked, hasDefaultSuperNodes: false };
  const record = newestRecord(directories);
  const { superNodes, hasDefaultSuperNodes = superNodes === undefined } = record ?? {};
  if (hasDefaultSuperNodes && ofNewStore > (superNodes ?? 1) && (record === undefined || addsCopies(record, list, directories)))
    return { superNodes: ofNewStore, hasDefaultSuperNodes };
  return superNodes === undefined ? {} : { superNodes, hasDefaultSuperNodes };
}

/** A recovery lowers `copies`, too, so the list must also have a directory that the last start lacked. */
function addsCopies({ copies, slots }: MachineRecord, list: MachineList, directories: readonly Directory[]): boolean {
  return copies < copiesFor(list) && directories.some(({ dataNodes }) => dataNodes.every(({ place }) => !(place in slots)));
}
