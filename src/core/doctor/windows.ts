/** Findings about buckets that keep their past (`qdfs bucket set --keep`). */
import { nodeName } from "../base/ids.ts";
import { shellCommand } from "../base/shell.ts";
import { DAY_MS, formatFiles, formatSize } from "../base/units.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import type { KeepingBucket, Observations } from "./observations.ts";
import { isLowOnSpace } from "./trash.ts";

const UNITS_MS = { d: DAY_MS, h: 3_600_000, m: 60_000, s: 1_000 };

export function windowFindings(observations: Observations): readonly DoctorFinding[] {
  const { keeping = [] } = observations;
  const large = keeping.filter(({ keptBytes }) => keptBytes > 0);
  return [
    ...keeping.filter(({ isClosed }) => isClosed).map(closedFinding),
    ...(large.length > 0 && isLowOnSpace(observations) ? large.map(spaceFinding) : []),
    ...backlogFinding(observations),
  ];
}

function closedFinding({ bucket, forMs }: KeepingBucket): DoctorFinding {
  const what = `the bucket ${bucket} keeps its versions, but has no window: a command that changes its past runs or was interrupted`;
  const fix = [
    shellCommand`qdfs bucket set ${bucket} --keep ${typed(forMs)}   # starts the window again, if no import is running`,
  ];
  return finding("window-closed", "warning", what, { fix });
}

function spaceFinding({ bucket, reachMs, keptBytes }: KeepingBucket): DoctorFinding {
  const what = `the bucket ${bucket} keeps ${formatSize(keptBytes)} of its past (--keep), which is never purged to make room`;
  const purge = shellCommand`qdfs purge ${`/${bucket}`} --versioned ${bucket} --older ${typed(rounded(reachMs / 2))}`;
  const fix = [`${purge}   # only if the bucket is intact: permanently deletes all old versions from before then`];
  return finding("window-takes-space", "note", what, { fix });
}

function backlogFinding({ status }: Observations): readonly DoctorFinding[] {
  const examples = (status?.nodes ?? []).flatMap(({ node, workers }) => {
    const count = workers?.find(({ name }) => name === "lifecycle")?.remaining ?? 0;
    return count > 0 ? [`${nodeName(node.number)} is behind with at least ${formatFiles(count)}`] : [];
  });
  if (examples.length === 0) return [];
  const what =
    "old versions expire faster than they are deleted, so they take space for longer than --keep or a lifecycle rule says";
  const fix = [
    "qdfs purge /BUCKET --versioned BUCKET --older DURATION   # permanently deletes all old versions from before then",
  ];
  return [finding("expiry-backlog", "note", what, { examples, fix })];
}

/** Rounds a duration down to the largest unit that it contains twice, but to no less than a second. */
function rounded(ms: number): number {
  const unitMs = Object.values(UNITS_MS).find((one) => ms >= 2 * one);
  return unitMs === undefined ? UNITS_MS.s : ms - (ms % unitMs);
}

/** A duration as a flag takes it. */
function typed(ms: number): string {
  const [unit, unitMs] = Object.entries(UNITS_MS).find(([, one]) => ms % one === 0) ?? ["ms", 1];
  return `${ms / unitMs}${unit}`;
}
