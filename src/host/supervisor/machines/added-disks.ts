/** Tells the owner whether the disks that were added to the list give room, or hold more copies. Pure. */
import { shellCommand } from "../../../core/base/shell.ts";
import { formatCopies } from "../../../core/base/units.ts";
import { ONE_COPY_RISK } from "../../../core/doctor/disk-advice.ts";

const RUNBOOK = "docs/operations/runbooks.md#a-full-server";

export interface AddedDisks {
  readonly count: number;
  readonly copiesBefore: number;
  readonly copiesAfter: number;
  /** The number of machines in the list. */
  readonly machines: number;
}

export function formatAddedDisks({ count, copiesBefore, copiesAfter, machines }: AddedDisks): string {
  const subject = count === 1 ? "the added disk is" : `the ${count} added disks are`;
  const ending = [...(copiesBefore === 1 ? [`One copy is a risk: ${ONE_COPY_RISK}.`] : []), `See ${RUNBOOK}`];
  if (copiesAfter === copiesBefore) {
    const isLimited = machines > 1 && machines <= copiesAfter;
    return [
      `${subject} used for room: every file keeps ${formatCopies(copiesAfter)}, and a share of the data moves there.`,
      ...(isLimited ? ["Every machine stores all files, so the smallest machine limits the capacity."] : []),
      ...ending,
    ].join(" ");
  }
  const use = count > copiesAfter - copiesBefore ? "for more copies first, and only then for room" : "for copies, not for room";
  const keep = shellCommand`qdfs quorum set ${`majority,n=${copiesBefore}`}`;
  return [
    `${subject} used ${use}: every file gets ${formatCopies(copiesAfter)} instead of ${copiesBefore}.`,
    `If you need room instead, wait until the copying has begun, and run \`${keep}\` and \`qdfs weights size\`.`,
    ...ending,
  ].join(" ");
}
