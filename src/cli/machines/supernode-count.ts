/** Decides from `--supernodes`, the memory budget and the disks how many SuperNodes `qdfs server` with a list runs here. */
import { memoryBytesMin, type ProcessCounts } from "../../core/base/memory/memory-budget.ts";
import { parseCount } from "../../core/base/units.ts";
import { parseQuorumSpec } from "../../core/cluster/quorum/quorum-spec.ts";
import { type Directory, hasData } from "../../host/supervisor/machines/directories.ts";
import { type MachineList, REDUNDANCY } from "../../host/supervisor/machines/machine-list.ts";
import { newestRecord } from "../../host/supervisor/machines/own-state.ts";

export interface CountFacts {
  /** The value of --supernodes. */
  readonly typed: string | undefined;
  readonly list: MachineList;
  readonly quorum: string;
  readonly directories: readonly Directory[];
  /** The machine's other processes, and the budget that the SuperNodes share with them. */
  readonly others: ProcessCounts;
  readonly budgetBytes: number;
}

export interface SuperNodeCount {
  /** `asked` and `ofNewStore` are as in MachineOptions. */
  readonly asked: number | undefined;
  readonly ofNewStore: number;
  /** How many SuperNodes get a share of the memory budget. */
  readonly running: number;
}

/** @throws QdfsError BAD_USAGE */
export function superNodeCountOf({ typed, list, quorum, directories, others, budgetBytes }: CountFacts): SuperNodeCount {
  if (list.length > 1) return { asked: undefined, ofNewStore: 1, running: 1 };
  const asked = typed === undefined ? undefined : parseCount(typed, "--supernodes", 1, REDUNDANCY);
  const disks = list[0].directories.length;
  const fits = memoryBytesMin({ ...others, supernode: Math.min(REDUNDANCY, disks) }) <= budgetBytes;
  const ofNewStore = fits && parseQuorumSpec(quorum).n > 1 ? REDUNDANCY : 1;
  const stored = directories.some(hasData) ? (newestRecord(directories)?.superNodes ?? 1) : undefined;
  return { asked, ofNewStore, running: Math.min(disks, asked ?? stored ?? ofNewStore) };
}
