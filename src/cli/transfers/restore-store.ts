/** Runs `qdfs restore-backup --from` and `--activate`, and prints their progress and results. */

import { codeOf, Exit, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { ROOT, typedName } from "../../core/base/path.ts";
import { markerOf } from "../../core/base/register-name.ts";
import { RUN_AGAIN } from "../../core/base/reporter.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { andList, oneLine } from "../../core/base/text.ts";
import { formatCount, formatMany, formatSize, formatTime } from "../../core/base/units.ts";
import { asQdfsError } from "../../core/bucket-settings/bucket-error.ts";
import { finishingCommand } from "../../core/doctor/restores.ts";
import { Buckets } from "../../frontends/buckets/buckets.ts";
import { countPaused, hasPausedRules } from "../../frontends/buckets/paused-rules.ts";
import { changeRestoreRecord, readRestoreRecord } from "../../frontends/buckets/restore-record.ts";
import { numberOf } from "../../host/backup/format/records.ts";
import { type RestoreOptions, type RestoreResult, restoreStore } from "../../host/backup/restore/restore.ts";
import type { Source } from "../../host/backup/restore/selection.ts";
import { activateRules } from "../../host/backup/settings/paused-rules.ts";
import type { Administrator } from "../../host/provisioning/administrator.ts";
import { BatchReport } from "../output/batch-report.ts";
import type { Output } from "../output/output.ts";
import { startProgress } from "../output/progress.ts";
import { adviseIfInterrupted } from "../process/signals.ts";

export async function runRestore(admin: Administrator, source: Source, options: RestoreOptions, output: Output): Promise<Exit> {
  const { path = ROOT, dryRun = false } = options;
  const { name, startedAtMs, finishedAtMs, sizeBytes } = source.generation;
  const generation = numberOf(name);
  output.text(`generation ${generation}, saved at ${formatTime(startedAtMs)}`);
  adviseIfInterrupted(RUN_AGAIN);
  // Every failure is shown, because this is the owner's only list of what is lost.
  const report = new BatchReport(output, Number.POSITIVE_INFINITY);
  const progress = startProgress(output, "restoring", "bytes", path === ROOT ? sizeBytes : undefined);
  const warn = (text: string): void => output.warning(text, {});
  const result = await restoreStore(admin, source, options, {
    warn,
    fail: (failed, failure) => report.fail(failed, failure),
    advance: progress.advance,
    ...(output.options.verbose && { restored: (file: Path) => output.explain(typedName(file)) }),
  })
    .catch(throwAsQdfsError)
    .finally(progress.stop);
  const { failed } = report;
  output.row({ generation, startedAtMs, savedAtMs: finishedAtMs, dryRun, ...result, failed }, summaryOf(result, dryRun));
  if (result.skippedVersions > 0) {
    const skipped = `${formatMany(result.skippedVersions, "old version")} cannot be restored below existing files, or into a bucket without versioning. --into with a new bucket restores all versions`;
    // In their own place, only the current versions are restored, and older ones may have been deleted on purpose.
    if (options.into === undefined) warn(skipped);
    else output.failLater(new QdfsError("INCOMPLETE", skipped));
  }
  // Without a bucket, --activate would also declare the whole store restored.
  const activation = shellCommand`qdfs restore-backup --activate ${path === ROOT ? [] : result.pausedBuckets.map((one) => `/${one}`)}`;
  if (result.pausedBuckets.length > 0 && !dryRun)
    output.text(
      `Lifecycle rules and notifications are paused in ${formatMany(result.pausedBuckets.length, "bucket")}. When this store goes into use, run:\n  ${activation}`,
    );
  return report.finish(result.files + result.unchanged);
}

function summaryOf({ files, versions, sizeBytes, unchanged, buckets, users, keys }: RestoreResult, dryRun: boolean): string {
  const others = Object.entries({ user: users, key: keys, bucket: buckets }).flatMap(([noun, count]) =>
    count > 0 ? `${noun === "bucket" ? "the settings of " : ""}${formatMany(count, noun)}` : [],
  );
  const all = andList([`${formatMany(files, "file")} (${formatMany(versions, "version")}, ${formatSize(sizeBytes)})`, ...others]);
  return `${dryRun ? "would restore" : "restored"} ${all}${unchanged > 0 ? `; ${formatCount(unchanged)} unchanged` : ""}`;
}

/** `path` is a bucket, or the root for all buckets. */
export async function runActivation(admin: Administrator, path: Path, dryRun: boolean, output: Output): Promise<Exit> {
  const all = await new Buckets(admin.client, admin.runtime).list().catch(throwAsQdfsError);
  const chosen = all.filter(({ name }) => path === ROOT || markerOf(path) === `/${name}/`);
  if (path !== ROOT && chosen.length === 0) throw new QdfsError("NOT_FOUND", `${JSON.stringify(path)} is not a bucket`);
  const paused = chosen.filter(hasPausedRules);
  if (paused.length === 0) output.text("no lifecycle rules or notifications are paused");
  for (const bucket of paused) {
    if (!dryRun) await activateRules(admin, bucket).catch(throwAsQdfsError);
    const counts = countPaused(bucket);
    const rules = `${formatMany(counts.lifecycleRules, "lifecycle rule")} and ${formatMany(counts.notificationRules, "notification rule")}`;
    output.row(
      { bucket: bucket.name, ...counts, dryRun },
      `${oneLine(bucket.name)}: ${dryRun ? "would activate" : "activated"} ${rules}`,
    );
  }
  if (path === ROOT) await takeOver(admin, dryRun, output);
  return Exit.DONE;
}

/** A store with an unfinished restore stays a replacement store, so that the rest is restored by the same rules. */
async function takeOver({ client }: Administrator, dryRun: boolean, output: Output): Promise<void> {
  try {
    const { unfinished } = await readRestoreRecord(client);
    for (const restore of unfinished)
      output.failLater(
        new QdfsError(
          "INCOMPLETE",
          `a restore has not finished. Run \`${finishingCommand(restore)}\`, and then --activate again`,
        ),
      );
    if (unfinished.length === 0 && !dryRun) await changeRestoreRecord(client, () => ({ hasTakenOver: true }));
  } catch (error) {
    if (codeOf(error) !== "ACCESS_DENIED") throw error;
    const message = "restores treat this store as a replacement until an administrator runs --activate or --adopt";
    output.failLater(new QdfsError("ACCESS_DENIED", message));
  }
}

function throwAsQdfsError(error: unknown): never {
  throw asQdfsError(error);
}
