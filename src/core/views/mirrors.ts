/** The state of mirrors, as text and as JSON. */
import { shellCommand } from "../base/shell.ts";
import { oneLine } from "../base/text.ts";
import { formatCount, formatDuration, formatTime, isoTime } from "../base/units.ts";
import type { MirrorStatus } from "../cluster/health/mirror-status.ts";
import { formatCompleteness, makeRoom } from "../doctor/mirrors.ts";

/** One line, for `qdfs status` and `qdfs doctor`. */
export function formatMirrorLine(status: MirrorStatus): string {
  const { bucket, source, state } = status;
  return oneLine(`mirror of ${source} in ${bucket}: ${formatCompleteness(status)}${state === "running" ? "" : `; ${state}`}`);
}

/** `keepVersions`: how many earlier versions the cluster keeps without versioning. */
export function formatMirror(status: MirrorStatus, keepVersions: number): string {
  const { bucket, source, state, comparedAtMs, everyMs, hasVersions, failedCount, failed, problem, keepMs, isFull } = status;
  if (state === "cannot begin")
    return [`${bucket}: nothing is copied`, `  the mirror of ${source} cannot begin`, `  ! ${problem}`].map(oneLine).join("\n");
  const unnamed = failedCount - failed.length;
  const compared = comparedAtMs === 0 ? "not compared yet" : `compared at ${formatTime(comparedAtMs)}`;
  const how = everyMs === undefined ? "" : `, which has no change feed and is listed every ${formatDuration(everyMs)}`;
  return [
    `${bucket}: ${formatCompleteness(status)}; ${compared}; ${formatCount(failedCount)} failed`,
    `  ${state}; a copy of ${source}${how}`,
    ...(keepMs ? [`  what the source deletes or overwrites is kept for at least ${formatDuration(keepMs)}`] : []),
    ...(hasVersions || keepMs
      ? []
      : [`  no versioning: only ${keepVersions} earlier versions of an object are kept, and deleted ones leave the trash`]),
    ...(problem === undefined ? [] : [`  ! ${problem}`]),
    ...(isFull ? makeRoom(status).map((line) => `  > ${line}`) : []),
    ...(state === "stopped" && !isFull
      ? [shellCommand`  > qdfs mirror accept ${bucket}   # only if the source is right as it is`]
      : []),
    ...status.unreadable.map((what) => `  ! the key may not read ${what}`),
    ...failed.map(({ key, why }) => `  ! ${key}: ${why}`),
    ...(unnamed > 0
      ? [
          `  ! and ${formatCount(unnamed)} more, which the mirror's log names`,
          shellCommand`  > qdfs mirror verify ${bucket}   # lists all objects that differ`,
        ]
      : []),
  ]
    .map(oneLine)
    .join("\n");
}

export function mirrorRow({ completeAtMs, comparedAtMs, everyMs, problem, ageMs, ...rest }: MirrorStatus): object {
  return {
    ...rest,
    completeAt: completeAtMs === 0 ? null : isoTime(completeAtMs),
    comparedAt: comparedAtMs === 0 ? null : isoTime(comparedAtMs),
    ageMs: Math.round(ageMs),
    everyMs: everyMs ?? null,
    keepMs: rest.keepMs ?? null,
    problem: problem ?? null,
  };
}
