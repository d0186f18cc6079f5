/** Says how many disks and machines may fail, in the same words for all commands and the web console. */
import { formatCount, formatMany } from "../base/units.ts";
import type { Figures, Tolerance } from "../register/tolerance.ts";

/** As in `2 disks may fail without loss of data, 2 for reads and listings, and 1 for writes; 1 machine may fail`. */
export function formatTolerance({ disks, machines, hasFailures, sharesFileSystems, limitedBySuperNodes }: Tolerance): string {
  const more = hasFailures ? "further " : "";
  const causes = [
    ...(sharesFileSystems ? ["DataNodes that share a file system count as one disk"] : []),
    ...(limitedBySuperNodes ? ["too few disks have a running SuperNode"] : []),
    ...(disks.loss < 0 ? ["some data may be only on the disks that are down"] : []),
  ];
  const ofMachines = machines === null ? [] : [formatFigures(machines, `${more}machine`, true)];
  return [formatFigures(disks, `${more}disk`, false), ...ofMachines, ...causes].join("; ");
}

function formatFigures(figures: Figures, unit: string, isBrief: boolean): string {
  const [loss = 0, reads = 0, writes = 0] = [figures.loss, figures.reads, figures.writes].map((count) => Math.max(0, count));
  const subject = `${loss === 0 ? `no ${unit}` : formatMany(loss, unit)} may fail`;
  if (loss === reads && reads === writes) return isBrief ? subject : `${subject} without loss of data or an outage`;
  const number = (count: number): string => (count === 0 ? "none" : formatCount(count));
  return `${subject} without loss of data, ${number(reads)} for reads and listings, and ${number(writes)} for writes`;
}

/** The further lines of a detailed report. */
export function formatToleranceDetails({ disks, disksForOlderData, limitedByStripes }: Tolerance): readonly string[] {
  return [
    ...(disksForOlderData > Math.max(0, disks.loss)
      ? [`all but the latest writes survive the loss of ${formatMany(disksForOlderData, "disk")}`]
      : []),
    ...(limitedByStripes ? ["more disks may fail once all large files have their full number of spare shards or copies"] : []),
  ];
}
