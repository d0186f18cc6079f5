/** Findings about the backups of the whole store. Having none is not a finding, because a mirror or snapshots may protect it. */

import { shellCommand } from "../base/shell.ts";
import { oneLine } from "../base/text.ts";
import { formatDuration } from "../base/units.ts";
import { type BackupStatus, formatExcluded, needsAttention, targetWords } from "../cluster/health/backup-status.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import type { FindingKind } from "./kinds.ts";
import type { Observations } from "./observations.ts";

export function backupFindings({ backups = [] }: Pick<Observations, "backups">): readonly DoctorFinding[] {
  return backups.flatMap((backup) =>
    [runFinding(backup) ?? [], targetFindings(backup), pinFinding(backup) ?? [], expiryFinding(backup) ?? []].flat(),
  );
}

/** One line for each target. There is none if the state of the backups is unknown. `aim` adds the store's address. */
export function formatBackups(
  { backups }: Pick<Observations, "backups">,
  aim = (command: string): string => command,
): readonly string[] {
  if (backups?.length === 0) return [`no backup of the files is recorded   # ${aim("qdfs backup --to TARGET")}`];
  return (backups ?? []).map((backup) =>
    oneLine(`backup to ${backup.target}${formatSchedule(backup)}: ${formatSuccess(backup)}${formatExclusions(backup)}`),
  );
}

function formatSchedule({ schedule, hasScheduleEnded, cron }: BackupStatus): string {
  if (schedule !== null && !hasScheduleEnded) return `, daily at ${schedule}`;
  if (cron !== undefined) return `, on the cron schedule ${JSON.stringify(cron)}`;
  return hasScheduleEnded ? ", no longer scheduled" : "";
}

function formatExclusions({ excluded = [] }: BackupStatus): string {
  return excluded.length === 0 ? "" : `; it ${formatExcluded(excluded)}`;
}

function formatSuccess({ successAtMs, ageMs }: BackupStatus): string {
  return successAtMs === null ? "no run has succeeded yet" : `the last success was ${formatDuration(Math.round(ageMs))} ago`;
}

function runFinding(backup: BackupStatus): DoctorFinding | undefined {
  const { target, schedule, cron, problem, successAtMs, ageMs, ageMsMax } = backup;
  const isManual = schedule === null && cron === undefined;
  const command = shellCommand`qdfs backup --to ${targetWords(backup)} --backup-key FILE`;
  const firstRun = `${command}   # add --init if the target is new, or --adopt if this store replaces the one saved there`;
  const fix = [successAtMs === null ? firstRun : command];
  if (problem !== null) {
    const what = `the latest backup to ${target} has failed, and ${formatSuccess(backup)}`;
    return finding("backup-failed", isManual && successAtMs === null ? "note" : "warning", what, {
      examples: [problem],
      fix,
    });
  }
  if (ageMs <= ageMsMax) return undefined;
  const age = formatDuration(Math.round(ageMs));
  if (isManual) return finding("backup-old", "note", `the newest backup in ${target} is ${age} old`, { fix });
  const state = successAtMs === null ? `no run has finished in the ${age} since it was scheduled` : formatSuccess(backup);
  const runner = cron === undefined ? "a server with --backup-to" : "its cron job";
  const what = `the backup to ${target} is overdue: ${state}. Check that ${runner} runs, and read its log`;
  return finding("backup-overdue", "warning", what, { fix });
}

function targetFindings(backup: BackupStatus): readonly DoctorFinding[] {
  const { target, findings } = backup;
  const verify = shellCommand`qdfs backup --verify ${targetWords(backup)} --backup-key FILE   # names the files that cannot be restored`;
  const rerun = shellCommand`qdfs backup --to ${targetWords(backup)} --backup-key FILE   # checks the target again`;
  // These kinds were stored by a run of the backup, which may have been of another version.
  return findings.map((found) =>
    finding(
      found.kind as FindingKind,
      needsAttention(found) ? "warning" : "note",
      oneLine(`the backup in ${target}: ${found.what}`),
      {
        fix: needsAttention(found) ? [found.kind === "backup-damaged" ? verify : rerun] : [],
      },
    ),
  );
}

function expiryFinding(backup: BackupStatus): DoctorFinding | undefined {
  const { target, heldBack } = backup;
  if (heldBack === undefined) return undefined;
  return finding("backup-expiry-held", "note", `the expiry of old generations in ${target} is held back`, {
    examples: [heldBack],
    fix: [
      shellCommand`qdfs backup --list ${targetWords(backup)} --backup-key FILE   # shows the recorded times`,
      shellCommand`qdfs backup --expire ${targetWords(backup)} --backup-key FILE --keep DURATION   # only if those times are right`,
    ],
  });
}

function pinFinding(backup: BackupStatus): DoctorFinding | undefined {
  const { target, pinned } = backup;
  if (pinned === null) return undefined;
  return finding("backup-pinned", "warning", `the backup in ${target} has a pinned generation, because data may have been lost`, {
    examples: pinned.split("\n"),
    fix: [
      shellCommand`qdfs backup --list ${targetWords(backup)} --backup-key FILE   # shows the generation to restore from`,
      shellCommand`qdfs backup --to ${targetWords(backup)} --backup-key FILE --release GENERATION   # if that one change was intended`,
      shellCommand`qdfs backup --to ${targetWords(backup)} --backup-key FILE --accept   # only if the store is right as it is`,
    ],
  });
}
