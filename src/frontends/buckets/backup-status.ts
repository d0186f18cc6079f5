/** Decides which of the recorded backup targets are still in use, and how old their backups are. */
import type { Client } from "../../client/client.ts";
import { isExpected } from "../../core/base/errors.ts";
import { HOUR_MS } from "../../core/base/units.ts";
import { type BackupStatus, newestBackup } from "../../core/cluster/health/backup-status.ts";
import { backupRuns, CLOCK_SKEW_MS_MAX, type TargetRecord } from "./backup-runs.ts";

/** A daily run may take half a day before it is overdue. */
const SCHEDULED_AGE_MS_MAX = 36 * HOUR_MS;
/** A target or a schedule counts as given up after this time without use. It leaves a day's margin for weekly runs. */
const UNUSED_MS = 8 * 24 * HOUR_MS;
const READ_TIMEOUT_MS = 2_000;
/** How often a server confirms that it still has its schedule. */
export const CONFIRM_EVERY_MS: number = HOUR_MS;
/** The cron expressions that run at least once on every day. */
const DAILY_CRON = /^\s*(\S+\s+\S+(\s+[*?]){3}|@(hourly|daily|midnight))\s*$/;

/** A schedule still counts for some days after it has ended, because its flags may have been forgotten. */
export function hasRecentSchedule({ schedule }: TargetRecord, nowMs: number): boolean {
  return schedule !== undefined && nowMs - schedule.seenAtMs < UNUSED_MS;
}

/** A server that was killed could not record its stop, so missing confirmations also end a schedule. */
export function hasRunningSchedule({ schedule }: TargetRecord, nowMs: number): boolean {
  if (schedule === undefined) return false;
  return schedule.stoppedAfterMs !== schedule.seenAtMs && nowMs - schedule.seenAtMs < 2 * CONFIRM_EVERY_MS;
}

/** Returns undefined if the cluster cannot answer now, or the client may not ask. */
export async function readBackups(client: Client, nowMs: number): Promise<readonly BackupStatus[] | undefined> {
  try {
    return backupStatuses((await backupRuns(client).read(READ_TIMEOUT_MS))?.value ?? [], nowMs);
  } catch (error) {
    if (!isExpected(error)) throw error;
    return undefined;
  }
}

/** The targets that are in use, and the one with the newest backup, however old that is. */
export function backupStatuses(records: readonly TargetRecord[], nowMs: number): readonly BackupStatus[] {
  const lastStartMs = Math.max(...records.map(({ schedule }) => schedule?.startedAtMs ?? 0).filter((atMs) => atMs <= nowMs));
  const all = records.map((record, index) => {
    const { target, ranAtMs = 0, heldBack, successAtMs, schedule, findings = [], problem, pinned } = record;
    // A server that was restarted with another target no longer confirms its former schedule.
    const isScheduled = schedule !== undefined && schedule.seenAtMs >= lastStartMs && hasRecentSchedule(record, nowMs);
    const cron = record.cron && nowMs - record.cron.seenAtMs < UNUSED_MS ? record.cron.expression : undefined;
    const ageMs = nowMs - (successAtMs ?? schedule?.sinceMs ?? ranAtMs);
    const status: BackupStatus = {
      target,
      targetFlags: record.targetFlags,
      successAtMs: successAtMs ?? null,
      ageMs: Math.max(0, ageMs),
      ageMsMax: isScheduled || DAILY_CRON.test(cron ?? "") ? SCHEDULED_AGE_MS_MAX : UNUSED_MS,
      schedule: isScheduled ? schedule.at : null,
      hasScheduleEnded: isScheduled && !hasRunningSchedule(record, nowMs),
      cron,
      heldBack,
      excluded: record.newest?.excluded,
      problem: problem ?? (ageMs < -CLOCK_SKEW_MS_MAX ? "its time is in the future, so a clock is or was wrong" : null),
      findings,
      pinned: pinned ?? null,
    };
    // A target that has never worked was probably mistyped, if another one was used after it.
    return { status, isInUse: isScheduled || (nowMs - ranAtMs < UNUSED_MS && (successAtMs !== undefined || index === 0)) };
  });
  const newest = newestBackup(all.map(({ status }) => status));
  return all.filter(({ status, isInUse }) => isInUse || status === newest).map(({ status }) => status);
}
