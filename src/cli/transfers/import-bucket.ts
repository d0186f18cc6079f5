/** Connects `qdfs import` to the other service, and prints what the import does. */

import type { Client } from "../../client/connect.ts";
import { type Exit, QdfsError } from "../../core/base/errors.ts";
import { RUN_AGAIN } from "../../core/base/reporter.ts";
import { oneLine } from "../../core/base/text.ts";
import { formatCount, formatSize } from "../../core/base/units.ts";
import { copyBucket, type ImportCounts, type ImportOptions, type Source } from "../../frontends/s3/import/copy-bucket.ts";
import type { Keep } from "../../frontends/s3/import/settings.ts";
import { serviceAddress } from "../../frontends/s3-client/bucket-url.ts";
import { type BucketFlags, locateBucket } from "../../frontends/s3-client/locate-bucket.ts";
import { RemoteBucket } from "../../frontends/s3-client/remote-bucket.ts";
import { author } from "../../host/local/author.ts";
import { locateOptions } from "../locations/locate-options.ts";
import { BatchReport } from "../output/batch-report.ts";
import type { Output } from "../output/output.ts";
import { startProgress } from "../output/progress.ts";
import { adviseIfInterrupted } from "../process/signals.ts";

/** Retries are reported only after this many tries, because busy services refuse single requests all the time. */
const TRIES_NOTICED = 4;

const PRESERVED: readonly string[] = ["times", "ids", "policy", "quota", "tags", "all"];

/** @throws QdfsError BAD_USAGE */
export function parsePreserve(text: string | undefined): Keep {
  const names = text?.split(",") ?? [];
  const unknown = names.find((name) => !PRESERVED.includes(name));
  if (unknown !== undefined)
    throw new QdfsError("BAD_USAGE", `--preserve takes ${PRESERVED.join(", ")}, not ${JSON.stringify(unknown)}`);
  const has = (name: string): boolean => names.includes(name) || names.includes("all");
  return { times: has("times"), versionIds: has("ids"), policy: has("policy"), quota: has("quota"), tags: has("tags") };
}

export interface OpenedSource extends Source {
  /** Opens another bucket of the same service. */
  open(bucket: string): RemoteBucket;
}

export function retryReporter(output: Output): (failure: QdfsError, tries: number) => void {
  return ({ message }, tries) => output[tries === TRIES_NOTICED ? "notice" : "explain"](`${oneLine(message)}; trying again`);
}

/** Sends no request yet. @throws QdfsError BAD_USAGE, LOCAL_FILE */
export async function openSource(url: string, flags: BucketFlags, output: Output, mayLackBucket = false): Promise<OpenedSource> {
  const located = await locateBucket(url, flags, locateOptions(output, mayLackBucket));
  const { endpoint, bucket, prefix } = located;
  if (bucket !== "") output.explain(`from the bucket ${oneLine(bucket)} at ${serviceAddress(endpoint)}`);
  const onRetry = retryReporter(output);
  const { realRuntime } = await import("../../adapters/runtime/runtime.ts");
  const runtime = realRuntime("quiet");
  const open = (name: string) => new RemoteBucket({ ...located, bucket: name, runtime, onRetry });
  return { remote: open(bucket), open, bucket, prefix, runtime };
}

/** Imports a bucket with a progress bar, and prints the totals. @throws QdfsError the worst failure */
export async function importBucket(client: Client, output: Output, options: ImportOptions): Promise<Exit> {
  adviseIfInterrupted(RUN_AGAIN);
  const [report, progress] = [new BatchReport(output), startProgress(output, "import", "bytes")];
  const counts = await copyBucket(client, options, { output, report, progress, by: author() }).finally(progress.stop);
  sayTotals(output, options, counts, report.failed);
  return report.finish();
}

function sayTotals(output: Output, { deletes, dryRun }: ImportOptions, counts: ImportCounts, failed: number): void {
  const parts = [
    `${formatCount(counts.copied)} ${dryRun ? "to copy" : "copied"} (${formatSize(counts.copiedBytes)})`,
    `${formatCount(counts.same)} the same`,
  ];
  if (counts.updated > 0) parts.push(`${formatCount(counts.updated)} ${dryRun ? "to update" : "updated"}`);
  if (counts.leftAlone > 0) parts.push(`${formatCount(counts.leftAlone)} left alone`);
  if (deletes) parts.push(`${formatCount(counts.deleted)} ${dryRun ? "to delete" : "deleted"}`);
  if (output.options.json) output.row({ event: "done", dryRun, ...counts, failed });
  else output.notice(parts.join(", "));
}
