/** Runs `qdfs backup --list`, `--verify` and `--expire`, which need no cluster. */

import { realRuntime } from "../../adapters/runtime/runtime.ts";
import { codeOf, Exit, messageOf, QdfsError } from "../../core/base/errors.ts";
import { oneLine } from "../../core/base/text.ts";
import { formatCount, formatDuration, formatFiles, formatMany, formatSize, formatTime } from "../../core/base/units.ts";
import { formatExcluded } from "../../core/cluster/health/backup-status.ts";
import type { Backup } from "../../host/backup/format/backup.ts";
import { excludedFrom, type InexactDirectory, notesOf } from "../../host/backup/format/notes.ts";
import { type Generation, numberOf } from "../../host/backup/format/records.ts";
import { type Retention, readRetention } from "../../host/backup/format/retention.ts";
import { type ExpiryResult, expireOnly } from "../../host/backup/save/expire.ts";
import { GENERATIONS_MIN } from "../../host/backup/save/expiry-plan.ts";
import { formatInexact } from "../../host/backup/save/inexact.ts";
import { BackupLock } from "../../host/backup/save/lock.ts";
import { MonthlyGenerations } from "../../host/backup/save/monthly.ts";
import { type Damage, verifyBackup } from "../../host/backup/save/verify.ts";
import { type Output, table } from "../output/output.ts";
import { startProgress } from "../output/progress.ts";
import { cleanUpIfInterrupted } from "../process/signals.ts";

interface GenerationRow extends Omit<Generation, "problems" | "pins" | "lists" | "packs" | "settings" | "writtenBy"> {
  readonly generation: number;
  readonly complete: boolean;
  /** Null for an old generation that saved no particular moment. */
  readonly inexact: readonly InexactDirectory[] | null;
  readonly excluded: readonly string[];
}

interface ListedRow extends GenerationRow {
  readonly pinned: string | null;
  readonly monthly: boolean;
}

export function generationRow(generation: Generation): GenerationRow {
  const { name, startedAtMs, finishedAtMs, clusterId, files, versions, sizeBytes, problemCount } = generation;
  const counts = { files, versions, sizeBytes, problemCount };
  const state = {
    complete: problemCount === 0,
    inexact: notesOf(generation).inexact ?? null,
    excluded: excludedFrom(generation),
  };
  return { generation: numberOf(name), name, startedAtMs, finishedAtMs, clusterId, ...counts, ...state };
}

export function warn(output: Output, text: string): void {
  output.warning(`warning: ${oneLine(text)}`, { message: text });
}

/** @throws QdfsError CORRUPT after the intact generations were printed */
export async function listGenerations(output: Output, backup: Backup): Promise<Exit> {
  const names = await backup.generationNames();
  const found: Omit<ListedRow, "monthly">[] = [];
  let newest: Generation | undefined;
  for (const name of names.toReversed()) {
    try {
      const generation = await backup.readGeneration(name);
      newest ??= generation;
      const reasons = newest.pins.filter((pin) => pin.generation === name).map(({ why }) => why);
      found.push({ ...generationRow(generation), pinned: reasons.join("; ") || null });
    } catch (error) {
      if (codeOf(error) !== "CORRUPT") throw error;
      warn(output, messageOf(error));
    }
  }
  const retention = await readRetention(backup, newest);
  const months = new MonthlyGenerations(retention.keepMonthly);
  const rows = found.map((row) => ({ ...row, monthly: months.add(row) === "monthly" })).reverse();
  if (names.length === 0) output.notice(noGeneration(backup));
  else if (output.options.json) for (const row of rows) output.row(row);
  else {
    const text = table(rows, [
      { title: "GENERATION", cell: (row) => String(row.generation), right: true },
      { title: "STARTED", cell: (row) => formatTime(row.startedAtMs) },
      { title: "FILES", cell: (row) => formatCount(row.files), right: true },
      { title: "VERSIONS", cell: (row) => formatCount(row.versions), right: true },
      { title: "SIZE", cell: (row) => formatSize(row.sizeBytes), right: true },
      { title: "STATE", cell: formatState },
    ]);
    output.text(text);
    output.notice(formatRetention(retention));
  }
  if (rows.length === names.length) return Exit.DONE;
  throw new QdfsError("CORRUPT", `${formatMany(names.length - rows.length, "generation")} cannot be read`);
}

function formatState({ complete, problemCount, monthly, pinned, inexact, excluded }: ListedRow): string {
  const states = [complete ? "complete" : `lacks ${formatFiles(problemCount)}`];
  if (monthly) states.push("monthly");
  if (pinned !== null) states.push(`pinned: ${oneLine(pinned)}`);
  const parts = [states.join(", "), ...formatInexact(inexact ?? [])];
  if (excluded.length > 0) parts.push(formatExcluded(excluded));
  return parts.join("; ");
}

/** @throws QdfsError CORRUPT; NOT_FOUND if there is nothing to restore */
export async function verifyGenerations(output: Output, backup: Backup, percent: number): Promise<Exit> {
  const onDamage = (damage: Damage): void => {
    const generation = numberOf(damage.generation);
    const path = damage.path === undefined ? "" : `${JSON.stringify(damage.path)}: `;
    output.row({ event: "damaged", ...damage, generation }, oneLine(`generation ${generation}: ${path}${damage.why}`));
  };
  const progress = startProgress(output, "verify", "bytes", 0);
  const options = { share: percent / 100, progress, onDamage, warn: (text: string) => warn(output, text) };
  const { generations, readBytes, ...found } = await verifyBackup(backup, options).finally(progress.stop);
  if (generations === 0) throw new QdfsError("NOT_FOUND", noGeneration(backup));
  const [damaged, incomplete] = [found.damaged.map(numberOf).reverse(), found.incomplete.map(numberOf).reverse()];
  if (incomplete.length > 0) warn(output, `these generations were incomplete when they were written: ${incomplete.join(", ")}`);
  const read = `${percent === 100 ? "all content" : `${percent}% of the packs`} (${formatSize(readBytes)})`;
  output.row(
    { event: "done", generations, damaged, incomplete, readBytes, samplePercent: percent },
    `checked ${formatMany(generations, "generation")} and ${read}${damaged.length === 0 ? ": no damage found" : ""}`,
  );
  if (damaged.length === 0) return Exit.DONE;
  throw new QdfsError("CORRUPT", `the backup is damaged in generation${damaged.length > 1 ? "s" : ""} ${damaged.join(", ")}`, {
    hint: found.isRecorded
      ? "the next `qdfs backup --to` writes an intact generation, and a restore returns everything that is not damaged"
      : "repeat this check as the backup's owner and with write access, so that the next backup saves that content again",
  });
}

export async function expireGenerations(
  output: Output,
  backup: Backup,
  keepMs: number | undefined,
  keepMonthly: number | undefined,
): Promise<Exit> {
  const lock = new BackupLock(backup.target, realRuntime("quiet").timers);
  cleanUpIfInterrupted(() => lock.release());
  const expired = await expireOnly(backup, lock, keepMs, keepMonthly);
  output.row({ event: "done", ...expired }, formatExpired(expired));
  if (expired.heldBack) output.failLater(new QdfsError("INCOMPLETE", expired.heldBack));
  else if (expired.expiredGenerations === 0 && !output.options.json)
    output.notice(
      `the last ${GENERATIONS_MIN} complete generations, monthly ones and pinned ones stay, whatever --keep says. To give one up, delete its file in ${backup.target.address}/generations, and run this command again`,
    );
  return Exit.DONE;
}

export function formatExpired({ expiredGenerations, freedBytes, retainedBytes = 0 }: ExpiryResult): string {
  const space =
    retainedBytes > 0
      ? `but the bucket keeps ${formatSize(retainedBytes)} as old versions until a lifecycle rule deletes them`
      : `${formatSize(freedBytes)} freed`;
  return `${formatMany(expiredGenerations, "generation")} expired, ${space}`;
}

function formatPeriod(keepMs: Retention["keepMs"]): string {
  if (keepMs === 0) return `only the last ${GENERATIONS_MIN} complete generations and pinned ones are kept`;
  return typeof keepMs === "number" ? `generations are kept for ${formatDuration(keepMs)}` : "no period is remembered";
}

function formatRetention({ keepMs, keepMonthly, exempt, excluded = [] }: Retention): string {
  const parts = [formatPeriod(keepMs)];
  if (keepMonthly)
    parts.push(`monthly generations are kept for ${keepMonthly === "lost" ? "all months" : formatMany(keepMonthly, "month")}`);
  if (exempt.length > 0) parts.push(`exempt from pins: ${exempt.map((name) => JSON.stringify(name)).join(", ")}`);
  if (excluded.length > 0) parts.push(`the next run ${formatExcluded(excluded)}`);
  return parts.join("; ");
}

function noGeneration({ target }: Backup): string {
  return `the backup in ${target.address} has no generation, because no run has finished yet`;
}
