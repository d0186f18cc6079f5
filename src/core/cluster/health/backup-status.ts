/** The state of the backups to one target, as `doctor`, the web console and the metrics report it. */
export interface BackupStatus {
  readonly target: string;
  /** When the latest successful run began. Null: no run has succeeded. */
  readonly successAtMs: number | null;
  /** The time since then. Without a success, it is the time since the schedule was set up, or since the latest run. */
  readonly ageMs: number;
  /** Above this age, the backup is overdue. */
  readonly ageMsMax: number;
  /** The value of `--backup-at`. Null: no server has a schedule for this target. */
  readonly schedule: string | null;
  /** Why the latest run has failed. */
  readonly problem: string | null;
  /** Why a generation is kept until an operator accepts a loss of objects. */
  readonly pinned: string | null;
}

/** The target that has the newest complete backup. */
export function newestBackup(backups: readonly BackupStatus[]): BackupStatus | undefined {
  return backups.filter(({ successAtMs }) => successAtMs !== null).toSorted((a, b) => a.ageMs - b.ageMs)[0];
}
