/** Makes a directory like a bucket of another S3 service: the work of `qdfs import`. */

import { needsToken } from "../../../client/cluster/map-cache.ts";
import type { Client } from "../../../client/connect.ts";
import { forEachConcurrently, inParallel } from "../../../core/base/concurrency/parallel.ts";
import { codeOf, QdfsError } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { ifFound } from "../../../core/base/if-found.ts";
import { typedName } from "../../../core/base/path.ts";
import { isMarker, markerOf } from "../../../core/base/register-name.ts";
import { type Batch, type Reporter, RUN_AGAIN } from "../../../core/base/reporter.ts";
import { andList, oneLine } from "../../../core/base/text.ts";
import { formatMany } from "../../../core/base/units.ts";
import type { BucketSettings } from "../../../core/bucket-settings/settings.ts";
import type { Runtime } from "../../../core/ports.ts";
import { Buckets } from "../../buckets/buckets.ts";
import type { ImportedSetting } from "../../buckets/setting-traits.ts";
import { currentVersion } from "../../buckets/versions.ts";
import { Windows } from "../../buckets/windows.ts";
import type { RemoteObject } from "../../s3-client/listing.ts";
import type { SourceBucket } from "../../s3-client/source.ts";
import { ForeignWrites } from "./foreign-writes.ts";
import { LastImport } from "./last-import.ts";
import { isCopy } from "./matching.ts";
import { baseOf, hasTraces, keyOf, type Pair, pairsOf, type Scope } from "./pairing.ts";
import { type Keep, type PolicyAuthor, SettingsImport } from "./settings.ts";
import { whyUnlisted } from "./unlisted.ts";
import { type UpdateParts, updateObject } from "./update.ts";

/** Limits for the objects in flight: their number, and the sum of their bytes. */
export const BOUNDS = { count: 16, weight: 256 * 1024 * 1024 };
const SMALL_BYTES_MAX = 8 * 1024;
/** Of the objects that are left alone, so many are named. A dry run and --json name all. */
const NAMED_MAX = 20;
export const OVERWRITE = "to give up the changes that were made here, add --overwrite";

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
  /** Also replace and delete what others have written in the target, and bring back what they have deleted. */
  readonly overwrites?: boolean | undefined;
  /** The source withholds some of its objects, so a later import must not take them for deleted in the target. */
  readonly isPartial?: boolean;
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
  /** The objects that have only got other tags or locks. */
  updated: number;
  /** The objects that differ from the source, because others have changed them in the target. */
  leftAlone: number;
  deleted: number;
}

interface Job extends ImportOptions, Omit<ImportContext, "onCopied">, UpdateParts {
  readonly client: Client;
  readonly counts: ImportCounts;
  /** The objects that were left alone. */
  readonly foreignPaths: Set<Path>;
  readonly onDone: ImportContext["onCopied"];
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
  const onNotice = (text: string): void => output.notice(text);
  const mayStore = (setting: ImportedSetting, isThere: boolean): boolean => mayStoreSetting(job, setting, isThere);
  const settings = new SettingsImport({ ...options, client, by, onSkipped, onWarning, onNotice, mayStore });
  const hasVersions = await settings.begin();
  const { directory, prefix, dryRun } = options;
  const [buckets, [, target = ""]] = [new Buckets(client, options.runtime), directory.split("/")];
  const stored = await settingsIfReadable(buckets, target);
  const counts = { copied: 0, copiedBytes: 0, same: 0, updated: 0, leftAlone: 0, deleted: 0 };
  const job: Job = {
    ...options,
    ...context,
    client,
    counts,
    keepsTime: options.keep?.times,
    foreign: new ForeignWrites(by, needsToken(client.map)),
    foreignPaths: new Set(),
    lastImport: new LastImport([remote.address ?? "", prefix, directory], stored?.imports, client.timeMs()),
    wasEmpty: !(await hasTraces(client, options)),
    hasLeftOut: stored?.leftOut !== undefined,
    seesLocks: settings.seesLocks,
    onCopied: (path, version) => countCopied(job, path, version),
    onDone: context.onCopied,
  };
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
  // A plain directory that only takes a part of an import stays one, without settings.
  const hasSettings = stored !== undefined || directory === `/${target}`;
  if (!dryRun && !options.isPartial && report.failed === 0 && target !== "" && hasSettings)
    await job.lastImport.store(buckets, target, by);
  if (counts.leftAlone > 0) {
    const what = `${formatMany(counts.leftAlone, "object")} in ${typedName(directory)}`;
    const message = `${what} ${dryRun ? "would be left" : "left"} alone, and not made like the source`;
    output.failLater(new QdfsError("INCOMPLETE", message, { leftAlone: counts.leftAlone, hint: OVERWRITE }));
  }
  return counts;
}

/** False if somebody has removed the setting since an earlier import. A policy would publish the bucket again. */
function mayStoreSetting(
  { lastImport, overwrites, output, directory }: Job,
  setting: ImportedSetting,
  isThere: boolean,
): boolean {
  if (!lastImport.addSetting(setting) || isThere || overwrites) return true;
  const change = setting === "versioning" ? "turned on" : "removed";
  const message = `the setting "${setting}" of ${typedName(directory)} was ${change} here, and is not copied again`;
  output.failLater(new QdfsError("INCOMPLETE", message, { setting, hint: OVERWRITE }));
  return false;
}

/** Undefined: there are none, or the token is confined to a folder. */
async function settingsIfReadable(buckets: Buckets, bucket: string): Promise<BucketSettings | undefined> {
  try {
    return bucket === "" ? undefined : await buckets.readSettings(bucket);
  } catch (error) {
    if (codeOf(error) !== "ACCESS_DENIED") throw error;
    return undefined;
  }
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
      if (job.foreignPaths.has(pair.path) || (!wasUnlisted && (await hasContent(job, pair)))) return;
      const key = keyOf(job, pair.path);
      for await (const versions of remote.list(key, true))
        if (versions[0]?.key === key) return await copyObject({ ...job, wasEmpty: false }, { ...pair, versions });
      throw new QdfsError("NODE_UNREACHABLE", "the other service lists this object, but none of its versions", {
        hint: RUN_AGAIN,
      });
    }),
  );
}

/** Whether the current file has the content of the listed object. */
async function hasContent(job: Job, { path, versions: [object], file }: Pair): Promise<boolean> {
  const current = file === "unknown" ? await currentVersion(job, path) : undefined;
  const { etag, sizeBytes = 0 } = (file === "unknown" ? current && { ...current, etag: current.headers.etag } : file) ?? {};
  return object !== undefined && isCopy(etag, sizeBytes, object);
}

async function copyObject(job: Job, pair: Pair): Promise<void> {
  const { output, counts, dryRun, lastImport } = job;
  const { path, versions } = pair;
  const { isCopied, carried, leftAlone } = await updateObject(job, pair);
  const amended = carried.filter((label) => label !== "metadata");
  if (amended.length > 0)
    output.row(
      { path, action: "update", labels: amended },
      dryRun ? `update ${typedName(path)}: ${andList(amended)}` : undefined,
    );
  if (leftAlone !== undefined) leaveAlone(job, path, leftAlone);
  else if (!isCopied) counts[amended.length > 0 ? "updated" : "same"] += 1;
  for (const latest of versions.slice(-1)) lastImport.add(path, latest);
  job.onDone?.(pair);
}

function countCopied({ output, progress, counts, dryRun }: Job, path: Path, { sizeBytes, isDeleteMarker }: RemoteObject): void {
  const action = isDeleteMarker ? "delete" : "copy";
  output.row({ path, action, sizeBytes }, dryRun ? `${action} ${typedName(path)}` : undefined);
  progress.advance(sizeBytes);
  counts.copied += 1;
  counts.copiedBytes += sizeBytes;
}

function leaveAlone({ output, counts, foreignPaths, dryRun }: Job, path: Path, why: string): void {
  counts.leftAlone = foreignPaths.add(path).size;
  output.row({ path, action: "leave", why }, dryRun ? `leave ${typedName(path)}: ${why}` : undefined);
  if (!dryRun && !output.options.json && counts.leftAlone <= NAMED_MAX) output.notice(`${typedName(path)} is left alone: ${why}`);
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
      const current = job.overwrites ? undefined : await currentVersion(job, path);
      const isForeign = current !== undefined && !job.foreign.isImported(path, current);
      const isAbsent = await isGone(job, path);
      if (isForeign && isAbsent) leaveAlone(job, path, "it was written here");
      if (isForeign || !isAbsent) unlisted.delete(path);
    });
  });
  if (report.failed > 0) return output.notice("nothing was deleted, because not every deletion could be confirmed");
  await forEachConcurrently(unlisted, BOUNDS.count, ([path, version]) =>
    report.guard(path, async () => {
      if (!dryRun && (await ifFound(client.remove(path, { ifVersion: { version }, by, isImported: true }))) === undefined) return;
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
