/** Something that a run has noticed about its backup, and that did not make it fail. */
export interface BackupFinding {
  /** The kind of the doctor's finding, such as `backup-damaged`. */
  readonly kind: string;
  readonly what: string;
}

export const RULES_UNKNOWN = "backup-rules-unknown";

/**
 * Some kinds are only notes: versioning with a lifecycle rule protects a backup, a cache may be inexact every night, and many
 * keys may not read a bucket's settings.
 */
export function needsAttention({ kind }: BackupFinding): boolean {
  return kind !== "backup-versioned" && kind !== "backup-inexact" && kind !== RULES_UNKNOWN;
}

/** The state of the backups to one target, as `doctor`, the web console and the metrics report it. */
export interface BackupStatus {
  readonly target: string;
  /** `--endpoint-url` and `--profile` with their values, if the target needs them. */
  readonly targetFlags?: readonly string[] | undefined;
  /** When the latest successful run began. Null: no run has succeeded. */
  readonly successAtMs: number | null;
  /** The time since then. Without a success, it is the time since the schedule was set up, or since the latest run. */
  readonly ageMs: number;
  /** Above this age, the backup is overdue. */
  readonly ageMsMax: number;
  /** The value of `--backup-at`. Null: no server has recently had a schedule for this target. */
  readonly schedule: string | null;
  /** No running server has that schedule any more. The backup still becomes overdue. */
  readonly hasScheduleEnded?: boolean;
  /** The cron expression of a job that makes these backups, such as the chart's CronJob. */
  readonly cron?: string | undefined;
  /** The buckets whose files the newest generation leaves out, as in `/cache/`. */
  readonly excluded?: readonly string[] | undefined;
  /** Why old generations do not expire. */
  readonly heldBack?: string | undefined;
  /** Why the latest run has failed. */
  readonly problem: string | null;
  /** What the latest run that added a generation has noticed. */
  readonly findings: readonly BackupFinding[];
  /** Why generations are kept until an operator accepts a loss of objects, with one line for each pin. */
  readonly pinned: string | null;
}

/** The words that name the target in a suggested command. Without its flags, `s3://BUCKET` would lead to another service. */
export function targetWords({ target, targetFlags = [] }: BackupStatus): readonly string[] {
  return [target, ...targetFlags];
}

/** The target that has the newest complete backup. */
export function newestBackup(backups: readonly BackupStatus[]): BackupStatus | undefined {
  return backups.filter(({ successAtMs }) => successAtMs !== null).toSorted((a, b) => a.ageMs - b.ageMs)[0];
}

/** The predicate of a sentence about a backup or a generation. */
export function formatExcluded(buckets: readonly string[]): string {
  return `leaves out the files of ${buckets.map((bucket) => JSON.stringify(bucket)).join(", ")}`;
}
