/** Makes a directory like a bucket of another S3 service: the work of `qdfs import`. */

import { QdfsError } from "../../base/errors.ts";
import type { Path } from "../../base/ids.ts";
import { ifFound } from "../../base/if-found.ts";
import { inParallel, several } from "../../base/parallel.ts";
import { typedName } from "../../base/path.ts";
import { isMarker, markerOf } from "../../base/register-name.ts";
import { type Batch, type Reporter, RUN_AGAIN } from "../../base/reporter.ts";
import { oneLine } from "../../base/text.ts";
import type { Client } from "../../client/connect.ts";
import type { Runtime } from "../../ports.ts";
import { copyVersion, missingVersions } from "./objects.ts";
import { baseOf, keyOf, type Pair, pairsOf, type Scope } from "./pairing.ts";
import type { RemoteBucket } from "./remote-bucket.ts";
import { SettingsImport } from "./settings.ts";

/** Limits for the objects in flight: their number, and the sum of their bytes. */
const BOUNDS = { count: 16, weight: 256 * 1024 * 1024 };

export interface Source {
  readonly remote: RemoteBucket;
  readonly bucket: string;
  readonly prefix: string;
  readonly runtime: Runtime;
}

export interface ImportOptions extends Source, Scope {
  readonly deletes: boolean;
  readonly dryRun: boolean;
}

/** Where an import reports to, and whom it records as the author. */
export interface ImportContext {
  readonly output: Reporter;
  readonly report: Batch;
  readonly progress: { advance(bytes: number): void };
  readonly by: string;
}

export interface ImportCounts {
  copied: number;
  copiedBytes: number;
  same: number;
  deleted: number;
}

interface Job extends ImportOptions, ImportContext {
  readonly client: Client;
  readonly counts: ImportCounts;
}

/** An object that fails is reported, and the others continue; nothing is deleted then. */
export async function copyBucket(client: Client, options: ImportOptions, context: ImportContext): Promise<ImportCounts> {
  const { output, report, by } = context;
  const settings = new SettingsImport({ ...options, client, by, onSkipped: (what) => output.notice(oneLine(what)) });
  const hasVersions = await settings.begin();
  const job = { ...options, ...context, client, counts: { copied: 0, copiedBytes: 0, same: 0, deleted: 0 } };
  const unlisted = options.deletes ? new Map<Path, number>() : undefined;
  const pairs = pairsOf(client, options.remote.list(options.prefix, hasVersions), options, unlisted);
  await inParallel(pairs, BOUNDS, weigh, (pair) => report.attempt(pair.path, () => copyObject(job, pair)));
  if (hasVersions && report.failed === 0 && !options.dryRun) await copyOmitted(job, unlisted);
  if (unlisted !== undefined && unlisted.size > 0) await deleteUnlisted(job, unlisted);
  await settings.finish();
  return job.counts;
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
