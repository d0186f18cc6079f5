/**
 * `--remove-minio`: deletes the files of MinIO that the inventory lists, if they are unchanged, and their copy is intact and
 * fully redundant. The drives never vote again, because an interrupted removal would change the result.
 */
import { existsSync, readdirSync, realpathSync, rmdirSync, unlinkSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import type { Client } from "../../client/client.ts";
import { inParallel } from "../../core/base/concurrency/parallel.ts";
import { adviseWriteAccess } from "../../core/base/container-advice.ts";
import { assert, QdfsError, systemCode, withDetails } from "../../core/base/errors.ts";
import { asLocalFailure, isMissing } from "../local/local-failure.ts";
import { isLocalName } from "../local/local-tree.ts";
import { bucketsIn, hasObject, hasRunSince, isModifiedSince } from "./directory.ts";
import { type DriveCopy, type Item, modifiedMs, partFilesOf, readInventory } from "./inventory.ts";
import { metadataFileIn } from "./metadata-file.ts";
import { type DoneRecord, SYSTEM } from "./migration-record.ts";
import type { Pace } from "./pace.ts";
import { isCopyIntact, isCopyRedundant, isFetched, leftOutPaths, nameOf } from "./read-back.ts";
import { requireMinioStopped } from "./running.ts";
import { readObject, type StoredObject } from "./stored-object.ts";
import { reasonOf } from "./unreadable.ts";
import { userRecordsIn } from "./users.ts";
import { type FoundPath, keyAt, walk } from "./walk.ts";

/** The server answers clients meanwhile, so only a few copies are read at a time. */
const READERS = { count: 4, weight: 0 };

const EXAMPLES_MAX = 5;
/** While one of these alarms is raised, a version that the cluster lacks may be lost, and not deleted by a client. */
const ALARMS_OF_LOSS: readonly string[] = ["restored", "damaged-database", "missing-log"];

export interface RemoveParts {
  /** Each drive, with the time of MinIO's last run on it. */
  readonly drives: ReadonlyMap<string, number>;
  readonly inventory: string;
  /** The inventory of deleted objects and records that stale drives still have. */
  readonly remnants: string;
  readonly record: DoneRecord;
  readonly client: Client;
  readonly pace: Pace;
}

export interface RemovalCounts {
  readonly deletedObjects: number;
  /** Objects that were left out, that are new or changed, or whose copy is missing or damaged. */
  readonly keptObjects: number;
  /** Those of the kept objects whose copy is missing or damaged. */
  readonly withoutCopy: number;
  /** The first of them, as BUCKET/KEY. */
  readonly examplesWithoutCopy: readonly string[];
  /** Those of the kept objects whose copy lacks a replica, a shard, or the check of its parity. */
  readonly notRedundant: number;
  /** Those of the kept objects that were left out and fetched later. The inventory cannot say whether they have changed since. */
  readonly fetched: number;
  /** The records of users and bucket settings stay as long as MinIO has something that qdfs lacks. */
  readonly areRecordsKept: boolean;
}

interface DriveObject extends StoredObject {
  readonly root: string;
  readonly isStale: boolean;
}

/**
 * An interrupted removal can be repeated.
 * @throws QdfsError LOCAL_FILE; DATA_DIR_UNUSABLE, WRONG_STATE: MinIO is running, or the store may have lost data; errors of the
 * cluster
 */
export async function removeCopied(parts: RemoveParts): Promise<RemovalCounts> {
  const { drives, inventory, remnants, record, client, pace } = parts;
  const roots = [...drives.keys()];
  assert(record.cluster === client.map.clusterId, "MinIO's files are compared only with the cluster that has their copy");
  for (const root of roots) requireMinioStopped(root);
  await requireNoRecentLoss(client);
  for await (const item of existsSync(remnants) ? readInventory(remnants) : []) {
    await pace.next();
    removeIfUnchanged(parts, item);
  }
  const records: Item[] = [];
  const counts = { deletedObjects: 0, withoutCopy: 0, examplesWithoutCopy: [] as string[], notRedundant: 0 };
  const visit = async (item: Item): Promise<void> => {
    await pace.next();
    if (item[0].startsWith(`${SYSTEM}/`)) return void records.push(item);
    const copies = findRemovable(roots, item);
    if (!copies?.length) return;
    if (!(await isCopyIntact(client, item[0], copies, pace))) {
      counts.withoutCopy += 1;
      if (counts.withoutCopy <= EXAMPLES_MAX) counts.examplesWithoutCopy.push(nameOf(item[0]).slice(1));
    } else if (!(await isCopyRedundant(client, item[0]))) counts.notRedundant += 1;
    else if (removeIfUnchanged(parts, item)) counts.deletedObjects += 1;
  };
  await inParallel(readInventory(inventory), READERS, () => 0, visit);
  const buckets = roots.flatMap((root) => bucketsIn(root).map((bucket) => ({ ...bucket, root })));
  const kept = await countKept(
    parts,
    buckets.filter(({ isLink }) => !isLink),
  );
  const hasMore = kept.keptObjects > 0 || record.leftOut > 0 || buckets.some(({ isLink }) => isLink);
  if (hasMore || haveChanged(roots, records)) return { ...counts, ...kept, areRecordsKept: true };
  for (const item of records) removeIfUnchanged(parts, item);
  for (const { root, name } of buckets)
    if (record.buckets.includes(name) && readdirSync(join(root, name)).length === 0) remove(root, join(root, name), rmdirSync);
  return { ...counts, ...kept, areRecordsKept: false };
}

async function requireNoRecentLoss(client: Client): Promise<void> {
  if (!(await client.status()).raised.some(({ alarm }) => ALARMS_OF_LOSS.includes(alarm.kind))) return;
  const message =
    "the store is damaged, salvaged or restored, so MinIO's files may be the only copies of some versions. Nothing was deleted";
  throw new QdfsError("WRONG_STATE", message, { hint: "bring back what is lost, and follow `qdfs doctor`" });
}

async function countKept(
  { record, client, pace }: RemoveParts,
  buckets: readonly Record<"root" | "name", string>[],
): Promise<Pick<RemovalCounts, "keptObjects" | "fetched">> {
  const counts = { keptObjects: 0, fetched: 0 };
  for (const [name, places] of Map.groupBy(buckets, (bucket) => bucket.name)) {
    const leftOut = new Set(record.leftOut > 0 ? await leftOutPaths(client, name) : []);
    const roots = places.map(({ root }) => root);
    for (const { kind, path } of walkEachOnce(roots, name)) {
      await pace.next();
      if (kind !== "stray") counts.keptObjects += 1;
      const file = `/${name}/${keyAt(path)}`;
      if (kind === "object" && leftOut.has(file) && (await isFetched(client, file))) counts.fetched += 1;
    }
  }
  return counts;
}

function* walkEachOnce(roots: readonly string[], bucket: string): Generator<FoundPath> {
  for (const [index, root] of roots.entries())
    for (const found of walk(root, bucket))
      if (found.kind !== "object" || !roots.slice(0, index).some((earlier) => hasObject(earlier, found.path))) yield found;
}

/** If a new or changed record lost the records around it, MinIO would give its users other rights. */
function haveChanged(roots: readonly string[], records: readonly Item[]): boolean {
  const paths = new Set(records.map(([path]) => path));
  for (const root of roots) if (userRecordsIn(root).some(({ path }) => !paths.has(path))) return true;
  return records.some((item) => findRemovable(roots, item) === undefined);
}

/**
 * The object on each drive that still has it. Outdated drives come first, so that an interruption does not leave only them.
 * Undefined if one drive's files must stay, because they are useless without the shards on the others.
 */
function findRemovable(
  roots: readonly string[],
  [path, checksum, partTimesMs, details]: Item,
): readonly DriveObject[] | undefined {
  const listed = details?.copies ?? [{ checksum, partTimesMs: [...partTimesMs], isStale: false }];
  if (!details?.hasEveryVote && listed.some(({ isStale }) => isStale)) return undefined;
  const found = roots.filter((root) => hasObject(root, path)).map((root) => readIfUnchanged(root, path, listed));
  const copies = found.filter((copy) => copy !== undefined);
  if (copies.length < found.length) return undefined;
  return copies.sort((a, b) => Number(b.isStale) - Number(a.isStale) || a.versions.length - b.versions.length);
}

/** Undefined if the object is unreadable or changed. Parts may be missing after an interrupted removal. */
function readIfUnchanged(root: string, path: string, listed: readonly DriveCopy[]): DriveObject | undefined {
  try {
    const object = readObject(root, path);
    const parts = partFilesOf(object);
    const isInside = [object.directory, ...new Set(parts.map(dirname))].every((directory) => !isBehindLink(root, directory));
    const same = listed.find(({ checksum, partTimesMs }) => {
      const isSame = (file: string, index: number) => !isModifiedSince(modifiedMs(file), partTimesMs[index] ?? 0);
      return object.checksum === checksum && isInside && parts.every(isSame);
    });
    return same && { ...object, root, isStale: same.isStale };
  } catch (error) {
    reasonOf(error);
    return undefined;
  }
}

/** The check has refused symbolic links. A newer one leads to files that somebody has moved elsewhere to keep them. */
function isBehindLink(root: string, directory: string): boolean {
  try {
    return existsSync(directory) && realpathSync(directory) !== join(realpathSync(root), relative(root, directory));
  } catch (error) {
    throw asLocalFailure(error, directory);
  }
}

function removeIfUnchanged({ drives }: RemoveParts, item: Item): boolean {
  for (const [root, runMs] of drives)
    if (hasRunSince(root, runMs))
      throw new QdfsError("WRONG_STATE", `MinIO is running on ${root}`, { hint: "stop it, and start again with --ignore-minio" });
  const copies = findRemovable([...drives.keys()], item) ?? [];
  for (const copy of copies) removeFromDrive(copy.root, item, copy);
  return copies.length > 0;
}

/** `xl.meta` goes last, because it names the parts. Directories go once they are empty, except for the bucket's own. */
function removeFromDrive(root: string, item: Item, object: StoredObject): void {
  const parts = partFilesOf(object);
  for (const file of parts) remove(root, file, unlinkSync);
  for (const directory of new Set(parts.map(dirname))) remove(root, directory, rmdirSync);
  remove(root, metadataFileIn(object.directory), unlinkSync);
  for (let path = item[0]; path.includes("/") && remove(root, join(root, path), rmdirSync);) path = dirname(path);
}

/** False for a directory that is not empty. */
function remove(root: string, file: string, call: (file: string) => void): boolean {
  const name = relative(root, file);
  assert(name !== "" && isLocalName(name), "--remove-minio deletes only what is below MinIO's directory");
  try {
    call(file);
    return true;
  } catch (error) {
    if (isMissing(error)) return true;
    if (["ENOTEMPTY", "EEXIST", "EBUSY"].includes(systemCode(error)) && call === rmdirSync) return false;
    throw withDetails(asLocalFailure(error, file), systemCode(error) === "EACCES" ? { hint: adviseWriteAccess(root) } : {});
  }
}
