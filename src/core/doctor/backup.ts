/** The age of the SuperNode's newest backup. Having none is not a finding, because the DataNodes can restore the state, too. */
import { formatDuration } from "../base/units.ts";
import type { Observations } from "./observations.ts";

export interface BackupAge {
  /** Null: the SuperNode knows of no backup. */
  readonly ageMs: number | null;
  readonly words: string;
  /** The command that makes a new backup. */
  readonly make: string;
}

/** Undefined if no SuperNode answers. */
export function backupAge({ status, wallMs }: Observations): BackupAge | undefined {
  if (status === undefined) return undefined;
  const make = "qdfs backup --map-only FILE";
  const { backedUpAtMs } = status;
  if (backedUpAtMs === 0) {
    return { ageMs: null, words: "no copy of the cluster map is recorded", make };
  }
  const ageMs = Math.max(0, wallMs - backedUpAtMs); // the clocks of two machines may disagree
  return { ageMs, words: `the cluster map, without any files, was last saved ${formatDuration(ageMs)} ago`, make };
}
