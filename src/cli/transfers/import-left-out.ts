/** `qdfs import --left-out`: fetches the objects that a move from MinIO's directory has left out. */

import type { Client } from "../../client/connect.ts";
import { type Exit, QdfsError } from "../../core/base/errors.ts";
import { RUN_AGAIN } from "../../core/base/reporter.ts";
import { formatCount, formatSize } from "../../core/base/units.ts";
import { asQdfsError } from "../../core/bucket-settings/bucket-error.ts";
import { Buckets } from "../../frontends/buckets/buckets.ts";
import { fetchLeftOut } from "../../frontends/s3/import/left-out.ts";
import { refusePublicTarget } from "../../frontends/s3/import/public-target.ts";
import { author } from "../../host/local/author.ts";
import { BatchReport } from "../output/batch-report.ts";
import type { Output } from "../output/output.ts";
import { startProgress } from "../output/progress.ts";
import { adviseIfInterrupted } from "../process/signals.ts";
import type { OpenedSource } from "./import-bucket.ts";

/** @throws QdfsError BAD_USAGE; NOT_FOUND: there is no record; the worst failure */
export async function importLeftOut(
  client: Client,
  output: Output,
  source: OpenedSource,
  {
    dryRun,
    acceptsWiderAccess,
    acceptsUnencrypted,
  }: Readonly<Record<"dryRun" | "acceptsWiderAccess" | "acceptsUnencrypted", boolean>>,
): Promise<Exit> {
  if (source.prefix !== "")
    throw new QdfsError("BAD_USAGE", "--left-out takes the URL of MinIO or of a bucket, without a prefix");
  adviseIfInterrupted(RUN_AGAIN);
  const [report, progress] = [new BatchReport(output), startProgress(output, "import", "bytes")];
  const parts = { client, runtime: source.runtime, output, report, progress, dryRun, acceptsUnencrypted, by: author() };
  const total = { copied: 0, copiedBytes: 0, skipped: 0 };
  try {
    for (const bucket of await bucketsWithRecord(client, source))
      await report.guard(`/${bucket}`, async () => {
        const copy = { ...parts, bucket, remote: source.open(bucket) };
        if (!acceptsWiderAccess) await refusePublicTarget({ ...copy, prefix: "", directory: `/${bucket}` }, `/${bucket}/`);
        const counts = await fetchLeftOut(copy).catch(rethrow);
        for (const name of ["copied", "copiedBytes", "skipped"] as const) total[name] += counts[name];
      });
  } finally {
    progress.stop();
  }
  const copied = `${formatCount(total.copied)} ${dryRun ? "to copy" : "copied"} (${formatSize(total.copiedBytes)})`;
  if (output.options.json) output.row({ event: "done", dryRun, ...total, failed: report.failed });
  else output.notice(`${copied}, ${formatCount(total.skipped)} skipped (written, deleted or fetched since the move)`);
  return report.finish();
}

async function bucketsWithRecord(client: Client, { bucket, runtime }: OpenedSource): Promise<readonly string[]> {
  const all = await new Buckets(client, runtime).list().catch(rethrow);
  const found = all.filter(({ name, leftOut }) => leftOut !== undefined && (bucket === "" || name === bucket));
  if (found.length > 0) return found.map(({ name }) => name);
  const where = bucket === "" ? "this cluster" : `the bucket ${JSON.stringify(bucket)}`;
  const hint =
    "without a record, as for a bucket that stayed behind as a whole, it is unknown what was deleted since. " +
    "Import into a new bucket (qdfs import URL/BUCKET /NEW-BUCKET), and copy what you need from there";
  throw new QdfsError("NOT_FOUND", `${where} has no record of objects that a move has left out`, { hint });
}

function rethrow(error: unknown): never {
  throw asQdfsError(error);
}
