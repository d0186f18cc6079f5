/** Makes a directory like a bucket of another S3 service: the work of `qdfs import`. */
import { lookup } from "node:dns/promises";
import { type Exit, QdfsError } from "../../base/errors.ts";
import type { Path } from "../../base/ids.ts";
import { inParallel, several } from "../../base/parallel.ts";
import { typedName } from "../../base/path.ts";
import { isMarker, markerOf } from "../../base/register-name.ts";
import { oneLine } from "../../base/text.ts";
import { formatCount, formatSize } from "../../base/units.ts";
import type { Client } from "../../client/connect.ts";
import type { Runtime } from "../../ports.ts";
import { loadAwsProfile } from "../../s3/import/aws-profile.ts";
import { parseBucketUrl } from "../../s3/import/bucket-url.ts";
import { copyVersion, missingVersions } from "../../s3/import/objects.ts";
import { baseOf, keyOf, type Pair, pairsOf, type Scope } from "../../s3/import/pairing.ts";
import { RemoteBucket } from "../../s3/import/remote-bucket.ts";
import { SettingsImport } from "../../s3/import/settings.ts";
import { author } from "../base-command.ts";
import { adviseIfInterrupted, RUN_AGAIN } from "../entry/signals.ts";
import { ifFound } from "../locations/existence.ts";
import { BatchReport } from "../output/batch-report.ts";
import type { Output } from "../output/output.ts";
import { type Progress, startProgress } from "../output/progress.ts";
import { REGION_DEFAULT } from "../serve/s3-access.ts";

/** Limits for the objects in flight: their number, and the sum of their bytes. */
const BOUNDS = { count: 16, weight: 256 * 1024 * 1024 };
/** Retries are reported only after this many tries, because busy services refuse single requests all the time. */
const TRIES_NOTICED = 4;

interface Source {
  readonly remote: RemoteBucket;
  readonly bucket: string;
  readonly prefix: string;
  readonly runtime: Runtime;
}

/** Sends no request yet. @throws QdfsError BAD_USAGE, LOCAL_FILE */
export async function openSource(
  url: string,
  flags: { readonly endpointUrl: string | undefined; readonly profile: string | undefined },
  output: Output,
): Promise<Source> {
  const { endpointUrl, region = REGION_DEFAULT, ...keys } = loadAwsProfile(process.env, flags.profile);
  const isKnownHost = (name: string) => lookup(name).then(Boolean, () => false);
  const context = { chosenEndpoint: flags.endpointUrl, usualEndpoint: endpointUrl, region, isKnownHost };
  const { endpoint, bucket, prefix } = await parseBucketUrl(url, context);
  output.explain(`from the bucket ${oneLine(bucket)} at ${endpoint.origin}`);
  const onRetry = ({ message }: QdfsError, tries: number) =>
    output[tries === TRIES_NOTICED ? "notice" : "explain"](`${oneLine(message)}; trying again`);
  const { realRuntime } = await import("../../runtime/runtime.ts");
  const runtime = realRuntime("quiet");
  return { remote: new RemoteBucket({ endpoint, bucket, ...keys, region, runtime, onRetry }), bucket, prefix, runtime };
}

export interface ImportOptions extends Source, Scope {
  readonly deletes: boolean;
  readonly dryRun: boolean;
}

interface Job extends ImportOptions {
  readonly client: Client;
  readonly output: Output;
  readonly report: BatchReport;
  readonly progress: Progress;
  readonly by: string;
  readonly counts: { copied: number; copiedBytes: number; same: number; deleted: number };
}

/** An object that fails is reported, and the others go on; nothing is deleted then. @throws QdfsError the worst failure */
export async function importBucket(client: Client, output: Output, options: ImportOptions): Promise<Exit> {
  const by = author();
  adviseIfInterrupted(RUN_AGAIN);
  const settings = new SettingsImport({ ...options, client, by, onSkipped: (what) => output.notice(oneLine(what)) });
  const hasVersions = await settings.begin();
  const [report, progress] = [new BatchReport(output), startProgress(output, "import", "bytes")];
  const job = { ...options, client, output, report, progress, by, counts: { copied: 0, copiedBytes: 0, same: 0, deleted: 0 } };
  const unlisted = options.deletes ? new Map<Path, number>() : undefined;
  try {
    const pairs = pairsOf(client, options.remote.list(options.prefix, hasVersions), options, unlisted);
    await inParallel(pairs, BOUNDS, weigh, (pair) => report.attempt(pair.path, () => copyObject(job, pair)));
    if (hasVersions && report.failed === 0 && !options.dryRun) await copyOmitted(job, unlisted);
    if (unlisted !== undefined && unlisted.size > 0) await deleteUnlisted(job, unlisted);
    await settings.finish();
  } finally {
    progress.stop();
  }
  sayTotals(job);
  return report.finish();
}

/** An object's weight is the size of its largest version, because its versions are copied one after the other. */
function weigh({ versions }: Pair): number {
  return versions.reduce((most, { sizeBytes }) => Math.max(most, sizeBytes), 0);
}

/** Copies objects that the version listing skipped between pages, as SeaweedFS can. They are found with a plain listing. */
async function copyOmitted(job: Job, unlisted: Map<Path, number> | undefined): Promise<void> {
  const { client, remote, report, prefix } = job;
  await inParallel(pairsOf(client, remote.list(prefix, false), job), BOUNDS, weigh, (pair) =>
    report.guard(pair.path, async () => {
      const wasUnlisted = unlisted?.delete(pair.path);
      if (!wasUnlisted && (await missingVersions(client, pair)).length === 0) return;
      const key = keyOf(job, pair.path);
      for await (const versions of remote.list(key, true))
        if (versions[0]?.key === key) return await copyObject(job, { ...pair, versions });
      throw new QdfsError("NODE_UNREACHABLE", "the other service lists this object, but none of its versions", {
        hint: RUN_AGAIN,
      });
    }),
  );
}

async function copyObject({ client, remote, output, progress, counts, dryRun, by }: Job, pair: Pair): Promise<void> {
  const { path } = pair;
  const missing = await missingVersions(client, pair);
  if (missing.length === 0) counts.same += 1;
  for (const version of missing) {
    if (!dryRun) await copyVersion(client, remote, version, path, by);
    const { sizeBytes, isDeleteMarker } = version;
    const action = isDeleteMarker ? "delete" : "copy";
    output.row({ path, action, sizeBytes }, dryRun ? `${action} ${typedName(path)}` : undefined);
    progress.advance(sizeBytes);
    counts.copied += 1;
    counts.copiedBytes += sizeBytes;
  }
}

/** Runs after the listing has ended. A listing can look whole and still lack objects, so each deletion is confirmed first. */
async function deleteUnlisted(job: Job, unlisted: Map<Path, number>): Promise<void> {
  const { client, output, report, counts, directory, dryRun, by } = job;
  if (report.failed > 0) return output.notice("nothing was deleted, because not everything could be copied");
  if (report.done === 0) {
    const hint = `if that is right, delete what is in ${typedName(directory)} yourself`;
    return report.fail(directory, new QdfsError("NOT_FOUND", "nothing was deleted, because no object was found", { hint }));
  }
  await several(unlisted.keys(), BOUNDS.count, async (path) => {
    if (report.failed > 0) return;
    await report.guard(path, async () => {
      if (!(await isGone(job, path))) unlisted.delete(path);
    });
  });
  if (report.failed > 0) return output.notice("nothing was deleted, because not every deletion could be confirmed");
  await several(unlisted, BOUNDS.count, ([path, version]) =>
    report.guard(path, async () => {
      if (!dryRun && (await ifFound(client.remove(path, { ifVersion: { version }, by }))) === undefined) return;
      output.row({ path, action: "delete" }, dryRun ? `delete ${typedName(path)}` : undefined);
      counts.deleted += 1;
    }),
  );
}

/** @throws QdfsError if the bucket has an object for this file */
async function isGone(job: Job, path: Path): Promise<boolean> {
  const { remote, bucket, prefix, directory } = job;
  // An import of one directory into /BUCKET would delete what was imported from all the others.
  if (baseOf(prefix) !== "" && directory === `/${bucket}` && (await remote.has(path.slice(markerOf(directory).length)))) {
    const hint = `name a TARGET of its own, such as ${typedName(markerOf(directory) + baseOf(prefix))}`;
    throw new QdfsError("BAD_USAGE", "the bucket has this object, outside the prefix", { hint });
  }
  if (!(await remote.has(keyOf(job, path)))) return true;
  // Services that keep objects in directories answer for a directory, but do not list it.
  if (isMarker(path)) return false;
  throw new QdfsError("NODE_UNREACHABLE", "the other service has this object, but has not listed it", { hint: RUN_AGAIN });
}

function sayTotals({ output, report, counts, deletes, dryRun }: Job): void {
  const parts = [
    `${formatCount(counts.copied)} ${dryRun ? "to copy" : "copied"} (${formatSize(counts.copiedBytes)})`,
    `${formatCount(counts.same)} the same`,
  ];
  if (deletes) parts.push(`${formatCount(counts.deleted)} ${dryRun ? "to delete" : "deleted"}`);
  if (output.options.json) output.row({ event: "done", dryRun, ...counts, failed: report.failed });
  else output.notice(parts.join(", "));
}
