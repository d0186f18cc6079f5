/** The scheduled backups of `qdfs up` and `qdfs server`. */
import { QdfsError } from "../../core/base/errors.ts";
import { oneLine } from "../../core/base/text.ts";
import { parseBackupPeriod, parseExcludedBuckets, parseMonthCount } from "../flags/backup-flags.ts";
import { BACKUP_AT_DEFAULT } from "../flags/defaults.ts";
import type { Output } from "../output/output.ts";

export interface BackupFlags {
  readonly backupTo: string | undefined;
  readonly backupAt: string | undefined;
  readonly backupKeep: string | undefined;
  readonly backupKeepMonthly: string | undefined;
  readonly backupExclude: readonly string[] | undefined;
  readonly backupKey: string | undefined;
}

export interface UpBackup {
  /** `address` returns the cluster's address, or its administrator's current token. */
  start(address: () => string): Promise<void>;
  /** Interrupts a running backup. */
  stop(): Promise<void>;
}

/**
 * Checks the flags before any server starts. It does not look at the target or the key, because a missing backup disk must not
 * keep the store from starting. Returns undefined if there is no schedule. @throws QdfsError BAD_USAGE
 */
export async function prepareBackup(flags: BackupFlags, output: Output): Promise<UpBackup | undefined> {
  const { backupTo: target, backupAt: at = BACKUP_AT_DEFAULT, backupKeep: keep, backupKey: key } = flags;
  const keepMonthly = parseMonthCount(flags.backupKeepMonthly);
  const excluded = parseExcludedBuckets(flags.backupExclude ?? []);
  if (target === undefined) {
    if (keepMonthly !== undefined || excluded.length > 0)
      throw new QdfsError("BAD_USAGE", "--backup-keep-monthly and --backup-exclude need --backup-to");
    // The key alone is allowed, because QDFS_BACKUP_KEY_FILE also serves the commands that are typed in a container.
    if ((flags.backupAt ?? keep) === undefined) return undefined;
    throw new QdfsError("BAD_USAGE", "--backup-at and --backup-keep need --backup-to");
  }
  if (target === "") throw new QdfsError("BAD_USAGE", "--backup-to takes a directory, or the URL of a bucket");
  const [{ parseTimesOfDay }, { BackupSchedule }, { runBackupProcess }, { connect }, { realRuntime }] = await Promise.all([
    import("../../host/backup-schedule/due.ts"),
    import("../../host/backup-schedule/schedule.ts"),
    import("../../host/backup-schedule/backup-process.ts"),
    import("../../client/connect.ts"),
    import("../../adapters/runtime/runtime.ts"),
  ]);
  parseTimesOfDay(at);
  const keepMs = parseBackupPeriod(keep, output);
  const passedOn = [
    `--to=${target}`,
    ...(keep ? [`--keep=${keep}`] : []),
    ...(keepMonthly === undefined ? [] : [`--keep-monthly=${keepMonthly}`]),
    ...excluded.map((bucket) => `--exclude=${bucket}`),
    ...(key ? [`--backup-key=${key}`] : []),
  ];
  const say = (text: string): void => output.notice(oneLine(text), "backup");
  const stopping = new AbortController();
  const { signal } = stopping;
  let running: Promise<void> | undefined;
  return {
    start: async (address) => {
      const runtime = realRuntime("quiet");
      const client = await connect({ addresses: [address()], runtime });
      const backUp = (stop: AbortSignal): Promise<string | undefined> =>
        runBackupProcess({ flags: passedOn, address: address(), signal: stop, say });
      running = new BackupSchedule(client, runtime, { target, at, keepMs, signal, backUp, say })
        .run()
        .finally(() => client.close());
    },
    stop: async () => {
      stopping.abort();
      await running;
    },
  };
}
