/** Decides for how long generations are kept, and whether one is older than that. Pure. */
import { formatDuration, formatMany } from "../../../core/base/units.ts";
import type { TargetRecord } from "../../../frontends/buckets/backup-runs.ts";
import { hasRecentSchedule, hasRunningSchedule } from "../../../frontends/buckets/backup-status.ts";
import type { Retention } from "../format/retention.ts";

/** Ages that differ by less than this are not reported. File times on FAT move by an hour with daylight saving time. */
const AGE_TOLERANCE_MS = 2 * 3_600_000;

export interface PeriodSources {
  readonly remembered: Retention["keepMs"];
  readonly defaultKeepMs: number;
  readonly adopts: boolean;
  /** The store's records of all targets, and the name that this target has there. */
  readonly records: readonly TargetRecord[];
  readonly target: string;
  readonly nowMs: number;
}

/** The period of a run without `--keep`, which is never shorter than the remembered one. Only a number lets anything expire. */
export function impliedPeriod({ remembered, defaultKeepMs, adopts, records, target, nowMs }: PeriodSources): Retention["keepMs"] {
  const scheduled = records.filter((record) => hasRecentSchedule(record, nowMs));
  const own = scheduled.find((record) => record.target === target);
  if (typeof remembered === "number")
    return Math.max(remembered, (own && hasRunningSchedule(own, nowMs) && own.schedule?.keepMs) || 0);
  if (adopts || remembered === "lost") return remembered;
  // Another schedule may mean this target under another name, such as its path in a container.
  const periods = (own === undefined ? scheduled : [own]).map(({ schedule }) => schedule?.keepMs);
  if (periods.includes(undefined)) return undefined; // an old record lacks the period
  return Math.max(own === undefined ? defaultKeepMs : 0, ...periods.map((keepMs) => keepMs ?? defaultKeepMs));
}

export interface ExpiryRule {
  readonly keepMs: Retention["keepMs"];
  readonly keepMonthly?: Retention["keepMonthly"];
  /** Only the recorded times count. This is for an operator who names the period to `--expire`. */
  readonly ignoresFileTimes?: boolean;
}

/** Both ages count from the newest generation. "disputed" means that only one clock calls the generation old. */
export function judgeAge(rule: ExpiryRule, recordedAgeMs: number, fileAgeMs: number): "young" | "disputed" | "old" {
  const { keepMs, ignoresFileTimes } = rule;
  if (typeof keepMs !== "number") return "young";
  const isOld = recordedAgeMs >= keepMs;
  if (ignoresFileTimes || isOld === fileAgeMs >= keepMs) return isOld ? "old" : "young";
  return agesAgree(recordedAgeMs, fileAgeMs) ? "young" : "disputed";
}

export function agesAgree(recordedAgeMs: number, fileAgeMs: number): boolean {
  return Math.abs(recordedAgeMs - fileAgeMs) <= AGE_TOLERANCE_MS;
}

/** Why generations stay that might have to expire, or null if none does. */
export function whyHeldBack({ keepMs, keepMonthly }: ExpiryRule, disputedCount: number): string | null {
  if (keepMs === undefined)
    return "no generation has expired, because the backup has no period yet. Give the next backup --keep, or it takes the period of the schedule or the default";
  if (keepMs === "lost")
    return "no generation has expired, because the backup's file `retention` was lost or damaged. Back up once with --keep, and repeat any --exempt";
  if (keepMonthly === "lost")
    return "no monthly generation has expired, because their number was lost with the backup's file `retention`. Back up once with --keep-monthly";
  if (disputedCount === 0) return null;
  return `the expiry of ${formatMany(disputedCount, "generation")} after ${formatDuration(keepMs)} is held back, because the recorded times and the target's file times disagree. A clock has jumped, or the backup was copied`;
}
