/** Makes a directory like a bucket of another S3 service: the work of `qdfs import`. */

import type { Client } from "../../../client/connect.ts";
import { forEachConcurrently, inParallel } from "../../../core/base/concurrency/parallel.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { ifFound } from "../../../core/base/if-found.ts";
import { typedName } from "../../../core/base/path.ts";
import { isMarker, markerOf } from "../../../core/base/register-name.ts";
import { type Batch, type Reporter, RUN_AGAIN } from "../../../core/base/reporter.ts";
import { oneLine } from "../../../core/base/text.ts";
import type { Runtime } from "../../../core/ports.ts";
import type { ImportedSetting } from "../../buckets/setting-traits.ts";
import { Windows } from "../../buckets/windows.ts";
import type { SourceBucket } from "../../s3-client/source.ts";
import { timeOf } from "./matching.ts";
import { type CopyOptions, copyVersion, missingVersions } from "./objects.ts";
import { baseOf, keyOf, type Pair, pairsOf, type Scope } from "./pairing.ts";
import { type Keep, type PolicyAuthor, SettingsImport } from "./settings.ts";
import { whyUnlisted } from "./unlisted.ts";

/** Limits for the objects in flight: their number, and the sum of their bytes. */
export const BOUNDS = { count: 16, weight: 256 * 1024 * 1024 };
const SMALL_BYTES_MAX = 8 * 1024;

export interface Source {
  readonly remote: SourceBucket;
  readonly bucket: string;
  readonly prefix: string;
  readonly runtime: Runtime;
  /** The objects that MinIO has encrypted may be stored in an unencrypted cluster. */
  readonly acceptsUnencrypted?: boolean | undefined;
}

export interface ImportOptions extends Source, Scope {
  readonly deletes: boolean;
  readonly dryRun: boolean;
  readonly keep?: Keep;
  /** Fill a target that is more public than the source. */
  readonly acceptsWiderAccess?: boolean | undefined;
  /** The S3 key that stores the policy. `keep.policy` needs it. */
  readonly policyAuthor?: PolicyAuthor;
  /** The number of objects that are copied at a time. */
  readonly inFlight?: number;
  /** The same for small objects, if that is higher. Their puts then share fewer and larger commits. */
  readonly smallInFlight?: number;
}

/** Where an import reports to, and whom it records as the author. */
export interface ImportContext {
  readonly output: Reporter;
  readonly report: Batch;
  readonly progress: { advance(bytes: number): void };
  readonly by: string;
  /** Called with each setting that cannot be copied. By default, a policy counts as a failure, and the others are notices. */
  readonly onSkipped?: (setting: ImportedSetting, why: string) => void;
  /** Called with each warning about the bucket's policy. By default, they are notices. */
  readonly onWarning?: (warning: string) => void;
  /** Called when all versions of an object are stored, or were there already. */
  readonly onCopied?: (pair: Pair) => void;
}

export interface ImportCounts {
  copied: number;
  copiedBytes: number;
  same: number;
  deleted: number;
}

interface Job extends ImportOptions, ImportContext, Pick<CopyOptions, "beforeRewrite"> {
  readonly client: Client;
  readonly counts: ImportCounts;
  /** No object can have a file yet, so nothing needs to be compared. */
  readonly isFirstCopy: boolean;
}

/** An object that fails is reported, and the others continue; nothing is deleted then. */
export async function copyBucket(client: Client, options: ImportOptions, context: ImportContext): Promise<ImportCounts> {
  const copy = (beforeRewrite?: Job["beforeRewrite"]): Promise<ImportCounts> =>
    copyAll(client, { ...options, beforeRewrite }, context);
  if (options.dryRun || !options.keep?.times) return await copy();
  const [, target = ""] = options.directory.split("/");
  return await new Windows(client, options.runtime).rewriting(target, context.by, (text) => context.output.notice(text), copy);
}

async function copyAll(
  client: Client,
  options: ImportOptions & Pick<Job, "beforeRewrite">,
  context: ImportContext,
): Promise<ImportCounts> {
  const { output, report, by } = context;
  const { remote, inFlight = BOUNDS.count, smallInFlight = inFlight } = options;
  const onSkipped = (why: string, setting: ImportedSetting): void => {
    if (context.onSkipped !== undefined) context.onSkipped(setting, why);
    else if (setting === "policy") report.fail(options.directory, new QdfsError("NOT_ALLOWED", why));
    else output.notice(oneLine(why));
  };
  const onWarning = context.onWarning ?? ((warning: string): void => output.notice(warning));
  const settings = new SettingsImport({ ...options, client, by, onSkipped, onWarning, onNotice: (text) => output.notice(text) });
  const hasVersions = await settings.begin();
  const isFirstCopy = remote.isListingExact === true && settings.wasEmpty;
  const job = { ...options, ...context, client, isFirstCopy, counts: { copied: 0, copiedBytes: 0, same: 0, deleted: 0 } };
  const unlisted = options.deletes ? new Map<Path, number>() : undefined;
  const pairs = pairsOf(client, remote.list(options.prefix, hasVersions), options, unlisted);
  const bounds = { ...BOUNDS, count: smallInFlight };
  const weightOf = (pair: Pair): number =>
    weigh(pair) * pair.versions.length <= SMALL_BYTES_MAX ? 0 : Math.max(weigh(pair), BOUNDS.weight / inFlight);
  await inParallel(pairs, bounds, weightOf, async (pair) => {
    await settings.prepareTarget(pair.path);
    await report.attempt(pair.path, () => copyObject(job, pair));
  });
  for (const marker of settings.bucketMarkers()) unlisted?.delete(marker);
  if (hasVersions && !remote.isListingExact && report.failed === 0 && !options.dryRun) await copyOmitted(job, unlisted);
  if (unlisted !== undefined && unlisted.size > 0) await deleteUnlisted(job, unlisted);
  await settings.finish();
  return job.counts;
}

/** An object's weight is the size of its largest version, because its versions are copied one after the other. */
export function weigh({ versions }: Pick<Pair, "versions">): number {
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

async function copyObject(job: Job, pair: Pair): Promise<void> {
  const { client, remote, output, progress, counts, dryRun, keep, by, beforeRewrite } = job;
  const { path, file } = pair;
  const writtenAtMs = typeof file === "object" ? (file.writtenAtMs ?? 0) : 0;
  const missing = job.isFirstCopy ? pair.versions : await missingVersions(client, pair);
  const acceptsUnencrypted = (): boolean => job.acceptsUnencrypted === true;
  if (missing.length === 0) counts.same += 1;
  for (const version of missing) {
    const isSetBack = (timeOf(version) ?? 0) < writtenAtMs;
    if (!dryRun)
      await copyVersion(client, remote, version, path, by, {
        keepsTime: keep?.times,
        isSetBack,
        beforeRewrite,
        acceptsUnencrypted,
      });
    const { sizeBytes, isDeleteMarker } = version;
    const action = isDeleteMarker ? "delete" : "copy";
    output.row({ path, action, sizeBytes }, dryRun ? `${action} ${typedName(path)}` : undefined);
    progress.advance(sizeBytes);
    counts.copied += 1;
    counts.copiedBytes += sizeBytes;
  }
  job.onCopied?.(pair);
}

/** Runs after the listing has ended. A listing can look whole and still lack objects, so each deletion is confirmed first. */
async function deleteUnlisted(job: Job, unlisted: Map<Path, number>): Promise<void> {
  const { client, output, report, counts, directory, dryRun, by } = job;
  if (report.failed > 0) return output.notice("nothing was deleted, because not everything could be copied");
  if (report.done === 0) {
    const hint = `if that is right, delete what is in ${typedName(directory)} yourself`;
    return report.fail(directory, new QdfsError("NOT_FOUND", "nothing was deleted, because no object was found", { hint }));
  }
  await forEachConcurrently(unlisted.keys(), BOUNDS.count, async (path) => {
    if (report.failed > 0) return;
    await report.guard(path, async () => {
      if (!(await isGone(job, path))) unlisted.delete(path);
    });
  });
  if (report.failed > 0) return output.notice("nothing was deleted, because not every deletion could be confirmed");
  await forEachConcurrently(unlisted, BOUNDS.count, ([path, version]) =>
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
  throw new QdfsError("NODE_UNREACHABLE", `the other service ${await whyUnlisted(remote, keyOf(job, path))}`, {
    hint: RUN_AGAIN,
  });
}
