/** Runs `qdfs backup --to`, prints its result, and records it in the store. */

import { existsSync } from "node:fs";
import { realRuntime } from "../../adapters/runtime/runtime.ts";
import type { Client } from "../../client/connect.ts";
import { codeOf, Exit, isOperatingFailure, messageOf, QdfsError, withDetails } from "../../core/base/errors.ts";
import { oneLine } from "../../core/base/text.ts";
import { formatCount, formatDuration, formatFiles, formatSize } from "../../core/base/units.ts";
import { formatExcluded } from "../../core/cluster/health/backup-status.ts";
import type { Runtime } from "../../core/ports.ts";
import { type BackupRun, recordBackupRun } from "../../frontends/buckets/backup-runs.ts";
import { Backup } from "../../host/backup/format/backup.ts";
import { excludedFrom } from "../../host/backup/format/notes.ts";
import { LOCKS, numberOf, type Pin, type Problem } from "../../host/backup/format/records.ts";
import { initBackup } from "../../host/backup/save/init.ts";
import { BackupInUse, BackupLock } from "../../host/backup/save/lock.ts";
import { type RetentionRequest, UNCONFIRMED_RESTORE } from "../../host/backup/save/retention-policy.ts";
import { type SavedBackup, saveStore } from "../../host/backup/save/save.ts";
import { NOT_RESTORED } from "../../host/backup/save/unrestored.ts";
import type { Target } from "../../host/backup/target/target.ts";
import { reportingProgress, STALL_MS, STALLED } from "../../host/backup-schedule/stall.ts";
import { concernsAllFiles } from "../../host/local/local-failure.ts";
import type { Output } from "../output/output.ts";
import { startProgress } from "../output/progress.ts";
import { adviseIfInterrupted, cleanUpIfInterrupted } from "../process/signals.ts";
import { formatExpired, generationRow, warn } from "./backup-inspect.ts";

const HEARTBEAT_MS = 1_000;

export interface BackupRequest extends RetentionRequest, Pick<BackupRun, "targetFlags"> {
  /** The target as it was typed. */
  readonly typed: string;
  readonly locate: () => Promise<Target>;
  readonly keyFile: string | undefined;
  readonly inits: boolean;
}

/** @throws QdfsError VIOLATION if the new generation is incomplete; NOT_ONE_MOMENT */
export async function backUpStore(client: Client, output: Output, asked: BackupRequest): Promise<Exit> {
  const isScheduled = Boolean(process.env.QDFS_BACKUP_HEARTBEAT);
  const onProgress = startWatchdog(output, isScheduled);
  let address: string | undefined;
  const locate = async (): Promise<Target> => {
    const located = await asked.locate();
    address = located.address;
    // A run that hangs may still renew its lock, so that does not count as progress.
    return reportingProgress(located, LOCKS, onProgress);
  };
  const request = { ...asked, onProgress, locate };
  const runtime = realRuntime("quiet");
  const startedAtMs = runtime.clock.wallMs();
  const { typed: target, targetFlags } = request;
  const cron = process.env.QDFS_BACKUP_CRON;
  const record = (run: Omit<BackupRun, "target" | "startedAtMs">): Promise<void> =>
    recordBackupRun(client, runtime, { target, address, targetFlags, isScheduled, startedAtMs, cron, ...run }).catch(
      (error: unknown) => {
        if (!isOperatingFailure(error)) throw error;
        warn(output, `\`qdfs doctor\` will not know of this run: ${messageOf(error)}`);
      },
    );
  const created = request.inits ? await create(client, runtime, output, request) : undefined;
  const saved = await save(client, runtime, output, request, created).catch(async (error: unknown) => {
    if (!(error instanceof BackupInUse) && codeOf(error) !== "INTERRUPTED") await record({ problem: messageOf(error) });
    throw error;
  });
  const { name, problemCount, pins } = saved.generation;
  const problem =
    problemCount === 0
      ? undefined
      : `generation ${numberOf(name)} is incomplete: ${formatFiles(problemCount)} could not be saved`;
  const losses = pins.filter(({ why }) => why !== UNCONFIRMED_RESTORE).toReversed();
  const { backupId, findings } = saved;
  const newest = { backupId, number: numberOf(name), excluded: excludedFrom(saved.generation) };
  await record({ problem, newest, findings, pinned: losses.map(describePin).join("\n") || null, heldBack: saved.heldBack });
  printResult(output, saved);
  // A schedule would only repeat the run. `qdfs doctor` reports what is held back.
  if (saved.needsYes && !isScheduled && cron === undefined)
    output.failLater(new QdfsError("WRONG_STATE", "the generation was saved, but the shorter period needs --yes"));
  if (saved.missedMoment.length > 0) output.failLater(notOneMoment(saved));
  if (problem === undefined) return Exit.DONE;
  throw new QdfsError("VIOLATION", problem, { hint: "everything else was saved, and no generation was deleted" });
}

/**
 * A run that hangs would keep all later ones out. The server that has started this one takes empty lines as heartbeats, and can
 * stop it even if it is frozen. Any other run stops itself. Returns the function that reports progress.
 */
function startWatchdog(output: Output, isScheduled: boolean): () => void {
  if (isScheduled) {
    let nextAtMs = 0;
    return () => {
      if (performance.now() < nextAtMs) return;
      nextAtMs = performance.now() + HEARTBEAT_MS;
      process.stdout.write("\n");
    };
  }
  const watchdog = setTimeout(() => {
    warn(output, STALLED);
    process.kill(process.pid, "SIGTERM");
  }, STALL_MS).unref();
  return () => void watchdog.refresh();
}

async function create(client: Client, runtime: Runtime, output: Output, { locate, keyFile }: BackupRequest): Promise<Backup> {
  const isNewKey = keyFile !== undefined && !existsSync(keyFile);
  const backup = await initBackup(client, runtime, await locate(), keyFile);
  output.notice(`created a backup in ${backup.target.address}${isNewKey ? `, and its key in ${keyFile}` : ""}`);
  if (keyFile === undefined) warn(output, "this backup is not encrypted: whoever can read it gets all files and S3 secret keys");
  else output.notice(`keep a copy of ${keyFile} away from this machine: without it, nobody can read the backup`);
  return backup;
}

async function save(
  client: Client,
  runtime: Runtime,
  output: Output,
  request: BackupRequest,
  created?: Backup,
): Promise<SavedBackup> {
  const backup = created ?? (await Backup.open(await request.locate(), request.keyFile));
  const lock = new BackupLock(backup.target, runtime.timers);
  adviseIfInterrupted("run the same command again to continue");
  let isInterrupted = false;
  cleanUpIfInterrupted(() => {
    isInterrupted = true;
    return lock.release();
  });
  const onProblem = ({ path, why }: Problem): void => {
    if (output.options.json) output.row({ event: "not-saved", path, why });
    else warn(output, `${JSON.stringify(path)} was not saved: ${why}`);
  };
  const progress = startProgress(output, "backup", "bytes", 0);
  const reports = { progress, onProblem, warn: (text: string) => warn(output, text) };
  try {
    return await saveStore({ ...request, ...reports, client, runtime, backup, lock });
  } catch (error) {
    if (isInterrupted) throw new QdfsError("INTERRUPTED", "the backup was interrupted");
    const hint =
      "earlier generations are intact. If the target is full, `qdfs backup --expire TARGET --keep DURATION` makes room";
    throw error instanceof QdfsError && concernsAllFiles(error) ? withDetails(error, { hint, ...error.details }) : error;
  } finally {
    progress.stop();
  }
}

function notOneMoment({ generation, missedMoment }: SavedBackup): QdfsError {
  const [first, ...others] = missedMoment;
  const more = others.length === 0 ? "" : ` and ${formatCount(others.length)} more`;
  const message = `generation ${numberOf(generation.name)} is saved, but not as of one moment in ${first}${more}`;
  return new QdfsError("NOT_ONE_MOMENT", message, { paths: missedMoment, hint: "`qdfs backup --list` says what prevents that" });
}

function describePin({ generation, why }: Pin): string {
  return oneLine(`generation ${numberOf(generation)} is pinned, because ${why}`);
}

function adviseOnPin({ generation, why }: Pin): string {
  if (why === UNCONFIRMED_RESTORE) return "If that was intended, run `qdfs confirm-restore`";
  const number = numberOf(generation);
  const release = `back up once with --release ${number}`;
  return why.startsWith(NOT_RESTORED)
    ? `\`qdfs restore-backup\` with --generation ${number} restores from it. When you have all that you need, ${release}`
    : `If that was intended, ${release}, or with --accept to release all pins`;
}

function printResult(output: Output, { generation, missedMoment: _, ...counts }: SavedBackup): void {
  const { name, files, sizeBytes, startedAtMs, finishedAtMs } = generation;
  for (const pin of generation.pins) warn(output, `${describePin(pin)}. ${adviseOnPin(pin)}`);
  if (counts.heldBack) warn(output, counts.heldBack);
  const parts = [
    `generation ${numberOf(name)}: ${formatFiles(files)}, ${formatSize(sizeBytes)}`,
    `${formatCount(counts.changedFiles)} new or changed, ${formatSize(counts.addedBytes)} added in ${formatDuration(finishedAtMs - startedAtMs)}`,
  ];
  const excluded = excludedFrom(generation);
  if (excluded.length > 0) parts.push(formatExcluded(excluded));
  if (counts.expiredGenerations > 0) parts.push(formatExpired(counts));
  const pins = generation.pins.map((pin) => ({ ...pin, generation: numberOf(pin.generation) }));
  output.row({ event: "done", ...generationRow(generation), ...counts, pins }, parts.join("; "));
}
