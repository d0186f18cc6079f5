/** Background workers that do not keep up with their work. */
import { nodeName } from "../base/ids.ts";
import { formatDuration } from "../base/units.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import type { Observations } from "./observations.ts";

/** A worker may take this long for a burst of work, such as the deletion of a large bucket. */
export const OVERDUE_MS_MAX: number = 6 * 3_600_000;

export function workerFindings({ status }: Observations): readonly DoctorFinding[] {
  const examples = (status?.nodes ?? []).flatMap(({ node, workers = [] }) =>
    workers.flatMap(({ name, unit, remaining, overdueMs = 0, lastError, lastErrorAgeMs = 0 }) => {
      if (overdueMs <= OVERDUE_MS_MAX) return [];
      const cause = lastError && lastErrorAgeMs < OVERDUE_MS_MAX ? `; its last error: ${lastError}` : "";
      return `${nodeName(node.number)}: ${name} has been behind for ${formatDuration(overdueMs)} (${unit} left: ${remaining})${cause}`;
    }),
  );
  if (examples.length === 0) return [];
  const what = "background work is not keeping up, so space is freed or data is repaired later than it should be";
  const fix = ["qdfs status --workers   # if `remaining` keeps growing without failures, reduce the load or add disks"];
  return [finding("worker-behind", "warning", what, { examples, fix })];
}
