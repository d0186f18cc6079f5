/**
 * Makes one tree like another: the work of `put -r`, `get -r` and `sync`. Files that are already identical are skipped, so the
 * same command resumes after an interruption.
 */

import { inParallel } from "../../core/base/concurrency/parallel.ts";
import { assert, QdfsError } from "../../core/base/errors.ts";
import { ifFound } from "../../core/base/if-found.ts";
import { typedName } from "../../core/base/path.ts";
import { directoriesAbove } from "../../core/base/register-name.ts";
import type { Batch } from "../../core/base/reporter.ts";
import { oneLine } from "../../core/base/text.ts";
import { CHUNK_BYTES_DEFAULT, FILES_IN_FLIGHT } from "../../core/limits.ts";
import { KEY_ENVELOPE, refuseCustomerKey } from "../../core/register/customer-key.ts";
import { actionFor, isSameMode, isUnchanged, type Pair, pairs, requireReadable, type Sameness } from "./compare.ts";
import { extras } from "./extras.ts";
import { type KnownCopies, settledStamp, writtenStamp } from "./known-copies.ts";
import { withProgress } from "./large-file.ts";
import { withLocalNames } from "./local-names.ts";
import type { Progress } from "./progress.ts";
import { carried, type LackingProperties, NO_PROPERTIES, type Properties, updateFor } from "./properties.ts";
import type { OnFailure, Sides, TreeItem, TreeSide } from "./side.ts";

/** Bytes of files in flight. Even with the buffers of one large upload, the process then stays under 200 MiB. */
const BYTES_IN_FLIGHT = 16 * 2 ** 20;
const BOUNDS = { count: FILES_IN_FLIGHT, weight: BYTES_IN_FLIGHT };
/** A transfer holds only a few chunks in memory, however large the file is. */
const WEIGHT_MAX = 4 * CHUNK_BYTES_DEFAULT;
/** Of the files that a local copy does not read, so many are examined for what it lacks. Each costs a request. */
const SAMPLES_MAX = 100;

export interface CopyTreeOptions {
  /** Default: content. */
  readonly same?: Sameness;
  /** Learns from this run. With "content and time", it also spares the reading of files that an earlier run has compared. */
  readonly known?: KnownCopies | undefined;
  /** Also copy files that are already identical. */
  readonly always?: boolean;
  /** Do not replace a file that has a client's key (SSE-C): its content is unknown, and the new one would be plain. */
  readonly keepsCustomerKeyFiles?: boolean;
  /** Delete what the source does not have. */
  readonly delete?: boolean;
  /** Rename files that have the same name as a local directory. By default, they are left out. */
  readonly renames?: boolean;
  /** Only report what would be done. */
  readonly dryRun?: boolean;
  /** Collects what the copies lack. */
  readonly lacks?: LackingProperties;
}

/** Receives what a copy between trees does. */
export interface TreeObserver {
  /** Runs the work for each item, and collects the failures. */
  readonly batch: Batch;
  readonly onFailure: OnFailure;
  /** A file was copied. `row` is the result of the cluster operation. */
  copied(item: TreeItem, row: object, elapsedMs: number): void;
  /** The target already had the content of a file. */
  kept(action: "skip" | "touch", item: TreeItem, existing: TreeItem): void;
  /** A directory was created. */
  made(item: TreeItem): void;
  deleted(item: TreeItem): void;
  notice(text: string): void;
}

interface Job extends Sides {
  readonly options: CopyTreeOptions;
  readonly writer: TreeWriter;
  readonly progress: Progress;
  readonly report: TreeObserver;
  /** The work on the items in flight. */
  readonly running: Set<Promise<void>>;
  samplesLeft: number;
}

/** A file that fails is reported, and the others continue; nothing is deleted then. */
export async function syncTree(sides: Sides, options: CopyTreeOptions, report: TreeObserver, progress: Progress): Promise<void> {
  const writer = options.dryRun ? DRY_RUN : writerOf(sides, progress, options);
  const job = {
    ...sides,
    options,
    writer,
    progress,
    report,
    running: new Set<Promise<void>>(),
    samplesLeft: options.lacks ? SAMPLES_MAX : 0,
  };
  await sides.source.reportLeftOut?.(report.onFailure);
  await (options.delete ? mirror(job) : copy(job, pairs(sourceItems(job), job.target, report.onFailure)));
  await writer.finish(report.onFailure);
}

/** Everything in the source that the target can have. */
function sourceItems(job: Job): AsyncIterable<TreeItem> {
  const { source, target, options, progress, report } = job;
  const items = progress.ahead(source.items(report.onFailure), ({ kind, sizeBytes }) => (kind === "directory" ? 0 : sizeBytes));
  if (!target.isLocal) return items;
  const renamed = ({ location }: TreeItem, name: string) =>
    report.notice(`${typedName(location)} becomes ${target.locationOf(name)}, because a directory has the same name`);
  return claimed(job, withLocalNames(items, report.onFailure, options.renames ? renamed : undefined));
}

/** Leaves out items that would overwrite an earlier one, because the target file system treats their names as equal. */
async function* claimed({ target, options, report, running }: Job, items: AsyncIterable<TreeItem>): AsyncIterable<TreeItem> {
  const claim = { written: () => Promise.allSettled(running), dryRun: options.dryRun === true };
  for await (const item of items) {
    try {
      await target.claim(item.name, claim);
      yield item;
    } catch (error) {
      if (!(error instanceof QdfsError)) throw error;
      report.onFailure(item.location, error);
    }
  }
}

async function copy(job: Job, found: AsyncIterable<Pair>): Promise<void> {
  const { batch } = job.report;
  const weigh = ({ item }: Pair) => Math.min(item.sizeBytes, WEIGHT_MAX);
  await inParallel(found, BOUNDS, weigh, async (pair) => {
    const { kind, location } = pair.item;
    const work =
      kind === "directory"
        ? batch.guard(location, () => copyDirectory(job, pair))
        : batch.attempt(location, () => copyFile(job, pair));
    if (!job.target.isLocal) return await work; // only a local target has claims that wait for it
    job.running.add(work);
    await work.finally(() => job.running.delete(work));
  });
}

/** A local directory is always written, because copying into it changes its time. */
async function copyDirectory({ source, target, options, writer, report }: Job, { item, existing }: Pair): Promise<void> {
  const isSameTime = !target.isLocal && item.modifiedAtMs === existing?.modifiedAtMs;
  if (isSameTime && (options.same !== "content and mode" || (await isSameMode(source, item, target, existing)))) return;
  await writer.copyDirectory(item);
  if (existing === undefined && item.name !== "") report.made(item);
}

async function copyFile(job: Job, { item, existing }: Pair): Promise<void> {
  const { source, target, options, writer, progress, report } = job;
  if (existing !== undefined && !options.always) {
    const isKnown = options.known && options.same === "content and time" && isUnchanged(item, existing, options.known);
    const action = isKnown ? "skip" : await compareAndTouch(job, item, existing);
    if (action !== "copy") {
      progress.spare(item.sizeBytes);
      const isUpdated = mayHaveProperties(job) && (await syncProperties(job, item, existing));
      return report.kept(isUpdated ? "touch" : action, item, existing);
    }
  }
  if (existing !== undefined && options.keepsCustomerKeyFiles) await requireReadable(target, existing);
  if (options.dryRun) {
    await requireReadable(source, item);
    if (mayHaveProperties(job)) await syncProperties(job, item, undefined);
  }
  const beganMs = performance.now();
  const row = await writer.copyFile(item);
  if (row === undefined) report.notice(`${oneLine(item.location)}: deleted since it was listed, skipped`);
  else report.copied(item, row, performance.now() - beganMs);
}

/** Compares two files by their content. If that is the same, it gives `existing` what it lacks, and remembers the result. */
async function compareAndTouch(job: Job, item: TreeItem, existing: TreeItem): Promise<"skip" | "touch" | "copy"> {
  const { target, options, writer } = job;
  const [stamp, existingStamp] = [settledStamp(item), settledStamp(existing)];
  const action = await actionFor(job, item, existing, options.same ?? "content");
  if (action === "touch") await writer.touch(item, existing);
  const hasNewStamp = action === "touch" && target.isLocal;
  if (action !== "copy") options.known?.add(stamp, hasNewStamp ? writtenStamp(existing.location, item) : existingStamp);
  return action;
}

function mayHaveProperties({ source, target, samplesLeft }: Job): boolean {
  return !source.isLocal && (!target.isLocal || samplesLeft > 0);
}

/**
 * For a file whose content is not copied, updates its properties, and notes those that it lacks. Resolves with whether it needed
 * the update. Tags change without a new version or time, so between clusters both files are read in every run.
 */
async function syncProperties(job: Job, item: TreeItem, existing: TreeItem | undefined): Promise<boolean> {
  const { source, target, options, writer } = job;
  job.samplesLeft -= 1;
  const [wanted, found] = await Promise.all([source.properties?.(item), existing && target.properties?.(existing)]);
  if (wanted === undefined) return false;
  // A copy that a restore or a mirror has made is the same only while it has the same key.
  if (found !== undefined && found.headers[KEY_ENVELOPE] !== wanted.headers[KEY_ENVELOPE])
    refuseCustomerKey(item.location, { ...item, ...wanted });
  const isStale = existing !== undefined && found !== undefined && updateFor(wanted, found) !== "none";
  if (isStale) await writer.setProperties(existing, wanted);
  options.lacks?.compare(item.location, wanted, found && !isStale ? found : copyIn(target, wanted));
  return isStale;
}

function copyIn(target: TreeSide, properties: Properties): Properties {
  return target.isLocal ? NO_PROPERTIES : carried(properties);
}

/** Copies, then deletes. A file that replaces a directory, or the other way round, can only be copied after that. */
async function mirror(job: Job): Promise<void> {
  const { source, target, options, report } = job;
  const obstacles = new Set<string>();
  let isSourceEmpty = true;
  async function* items(): AsyncIterable<TreeItem> {
    for await (const item of sourceItems(job)) {
      if (item.kind !== "directory") isSourceEmpty = false; // even a new disk has lost+found
      yield item;
    }
  }
  const unobstructed = pairs(items(), target, report.onFailure, (_, { name }) => obstacles.add(name));
  await copy(job, unobstructed);
  const deletes = report.batch.failed === 0;
  if (deletes) await deleteExtras(job, isSourceEmpty);
  else report.notice("nothing was deleted, because not everything could be copied");
  if (obstacles.size === 0) return;
  const behind = (names: readonly string[]) => claimed(job, obstructed(source.items(report.onFailure), new Set(names)));
  // After a dry run, the obstacles that would have been deleted are still there.
  const { spared = [], others = [] } = Object.groupBy(obstacles, (name) =>
    options.dryRun && deletes && !target.occupied.has(name) ? "spared" : "others",
  );
  if (spared.length > 0) await copy(job, asNew(behind(spared)));
  if (others.length > 0) await copy(job, pairs(behind(others), target, report.onFailure));
}

/** Deletes the target's items that the source lacks. Directories are deleted last, when they are empty. */
async function deleteExtras(job: Job, wasSourceEmpty: boolean): Promise<void> {
  const { target, options, writer, report } = job;
  assert(options.delete === true, "a copy between trees deletes only if it was asked to");
  assert(report.batch.failed === 0, "a sync begins to delete only after everything has been copied");
  if (options.dryRun && !(await target.exists())) return; // a real run has created it by now
  const remove = (item: TreeItem) =>
    report.batch.guard(item.location, async () => {
      if (await writer.remove(item)) report.deleted(item);
    });
  const directories: TreeItem[] = [];
  const weigh = () => 1;
  await inParallel(extras(job, wasSourceEmpty, report.onFailure), BOUNDS, weigh, async (item) => {
    if (item.kind === "directory") directories.push(item);
    else await remove(item);
  });
  for (const directory of directories.reverse()) if (!target.occupied.has(directory.name)) await remove(directory);
}

/** The items that have one of these names, or are below it. */
async function* obstructed(items: AsyncIterable<TreeItem>, obstacles: ReadonlySet<string>): AsyncIterable<TreeItem> {
  for await (const item of items) if ([...directoriesAbove(item.name), item.name].some((name) => obstacles.has(name))) yield item;
}

async function* asNew(items: AsyncIterable<TreeItem>): AsyncIterable<Pair> {
  for await (const item of items) yield { item, existing: undefined };
}

/** A copy between trees makes all its changes through a writer. In a dry run, the writer does nothing. */
interface TreeWriter extends Pick<TreeSide, "remove" | "finish"> {
  copyDirectory(item: TreeItem): Promise<unknown>;
  /** Copies a file. Resolves with the result for the output, or with undefined if the source no longer has the file. */
  copyFile(item: TreeItem): Promise<object | undefined>;
  /** Gives `existing` the mode and times of `item`. */
  touch(item: TreeItem, existing: TreeItem): Promise<unknown>;
  setProperties(existing: TreeItem, properties: Properties): Promise<unknown>;
}

function writerOf({ source, target }: Sides, progress: Progress, { lacks, known }: CopyTreeOptions): TreeWriter {
  return {
    copyDirectory: (item) => source.read(item, (read) => target.write(item, read)),
    copyFile: (item) => {
      const listedStamp = known && settledStamp(item);
      return ifFound(
        source.read(item, async (read) => {
          if (read.properties) lacks?.compare(item.location, read.properties, copyIn(target, read.properties));
          const [content, large] = [progress.through(read.content), withProgress(read.large, progress)];
          const row = await target.write(item, { ...read, content, large });
          known?.add(
            read.stamp ?? listedStamp,
            target.isLocal ? writtenStamp(target.locationOf(item.name), item) : row?.checksum,
          );
          return row ?? read.row ?? {};
        }),
      );
    },
    touch: (item, existing) =>
      ifFound(source.read(item, async ({ attributes }) => attributes && (await target.touch(existing, attributes)))),
    setProperties: async (existing, properties) => await target.setProperties?.(existing, properties),
    remove: (item) => target.remove(item),
    finish: (failed) => target.finish(failed),
  };
}

const DRY_RUN: TreeWriter = {
  copyDirectory: async () => {},
  copyFile: async () => ({}),
  touch: async () => {},
  setProperties: async () => {},
  remove: async () => true,
  finish: async () => {},
};
