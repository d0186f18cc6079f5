/** Findings about the mirrors that copy buckets into this cluster. */

import { shellCommand } from "../base/shell.ts";
import { formatDuration, formatMany, formatTime } from "../base/units.ts";
import { ADDING_GUIDE } from "../cluster/capacity/adding-guide.ts";
import type { MirrorStatus } from "../cluster/health/mirror-status.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import type { FindingKind } from "./kinds.ts";
import type { Observations } from "./observations.ts";

/** As in "complete as of TIME, 4 s ago". */
export function formatCompleteness({ state, completeAtMs, ageMs, unreadable }: MirrorStatus): string {
  if (state === "cannot begin") return "nothing is copied";
  const except = unreadable.length > 0 ? ", except for what the key may not read" : "";
  const age = formatDuration(Math.round(ageMs));
  return completeAtMs === 0
    ? `not complete yet, begun ${age} ago`
    : `complete as of ${formatTime(completeAtMs)}, ${age} ago${except}`;
}

export function mirrorFindings({ mirrors = [] }: Observations): readonly DoctorFinding[] {
  return mirrors.flatMap((mirror) => mirrorTrouble(mirror) ?? []).concat(mirrors.flatMap(withoutKeep));
}

/** What an operator can do about a copy that has no free space. */
export function makeRoom({ bucket }: MirrorStatus): readonly string[] {
  return [
    `qdfs du --reclaimable   # free space elsewhere, or add a disk (${ADDING_GUIDE}); the mirror then goes on by itself`,
    shellCommand`qdfs purge ${`/${bucket}`} --versioned ${bucket} --older 7d   # only if the source is intact: permanently deletes what was replaced or deleted over 7 days ago`,
  ];
}

function withoutKeep({ bucket, source, state, keepMs, hasVersions }: MirrorStatus): readonly DoctorFinding[] {
  if (keepMs !== undefined || state === "ended" || state === "cannot begin") return [];
  const limits = hasVersions ? "lifecycle rules" : "the number of versions, the expiry of the trash and lifecycle rules";
  const what = `the mirror of the bucket ${bucket} has no --keep, so ${limits} can drop what its source deletes or overwrites`;
  const fix = shellCommand`qdfs mirror --keep 30d ${source} ${bucket}   # in a server: --mirror-keep 30d`;
  return [finding("mirror-without-keep", "note", what, { fix: [fix] })];
}

/** Returns undefined if the mirror runs, and copies everything in time. */
export function mirrorTrouble(mirror: MirrorStatus): DoctorFinding | undefined {
  const { bucket, source, state, problem, failedCount, failed, ageMs, ageMsMax } = mirror;
  const warning = (kind: FindingKind, what: string, rest: Parameters<typeof finding>[3] = {}) =>
    finding(kind, "warning", `the mirror of the bucket ${bucket} ${what}. The copy is ${formatCompleteness(mirror)}`, rest);
  const end = shellCommand`qdfs mirror end ${bucket}   # or make the copy an ordinary bucket`;
  if (state === "cannot begin")
    return finding("mirror-cannot-begin", "warning", `${source} has no copy, because its mirror cannot begin: ${problem}`);
  if (state === "ended") return warning("mirror-ending", "has ended, but the bucket still refuses writes", { fix: [end] });
  if (mirror.isFull) return warning("mirror-full", `has stopped, because ${problem}`, { fix: makeRoom(mirror) });
  if (state === "stopped") {
    const accept = shellCommand`qdfs mirror accept ${bucket}   # only if the source is right as it is`;
    return warning("mirror-stopped", `has stopped, because ${problem}`, { fix: [accept, end] });
  }
  if (state === "not running")
    return warning("mirror-not-running", "does not run", { fix: [shellCommand`qdfs mirror ${source} ${bucket}`, end] });
  if (failedCount > 0) {
    const examples = failed.map(({ key, why }) => `${bucket}/${key}: ${why}`);
    return warning("mirror-failing", `cannot copy ${formatMany(failedCount, "object")}`, { count: failedCount, examples });
  }
  if (problem !== undefined) return warning("mirror-behind", `makes no progress: ${problem}`);
  if (ageMs > ageMsMax) return warning("mirror-behind", "is behind");
  if (mirror.unreadable.length === 0) return undefined;
  return warning("mirror-unreadable", `needs more permissions at the source, to read ${mirror.unreadable.join(", ")}`);
}
