/** `--remove-minio`: deletes the files of MinIO that the inventory lists, if they are unchanged and their copy is intact. */
import { existsSync, readdirSync, realpathSync, rmdirSync, unlinkSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import type { Client } from "../../client/client.ts";
import { inParallel } from "../../core/base/concurrency/parallel.ts";
import { assert, QdfsError, withDetails } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { asLocalFailure, isMissing, systemCodeOf } from "../local/local-failure.ts";
import { isLocalName } from "../local/local-tree.ts";
import { bucketsIn, hasObject, hasRunSince, isModifiedSince } from "./directory.ts";
import { type Item, modifiedMs, partFilesOf, readInventory } from "./inventory.ts";
import { type DoneRecord, SYSTEM } from "./migration-record.ts";
import type { Pace } from "./pace.ts";
import { isCopyIntact, isFetched, leftOutPaths } from "./read-back.ts";
import { requireMinioStopped } from "./running.ts";
import { readObject, type StoredObject } from "./stored-object.ts";
import { reasonOf } from "./unreadable.ts";
import { userRecordsIn } from "./users.ts";
import { keyAt, walk, XL_META } from "./walk.ts";

/** The server answers clients meanwhile, so only a few copies are read at a time. */
const READERS = { count: 4, weight: 0 };

export interface RemoveParts {
  readonly root: string;
  readonly inventory: string;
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
  /** Those of the kept objects that were left out and fetched later. The inventory cannot say whether they have changed since. */
  readonly fetched: number;
  /** The records of users and bucket settings stay as long as MinIO has something that qdfs lacks. */
  readonly areRecordsKept: boolean;
}

/**
 * An interrupted removal can be repeated.
 * @throws QdfsError LOCAL_FILE; DATA_DIR_UNUSABLE, WRONG_STATE: MinIO is running; errors of the cluster
 */
export async function removeCopied(parts: RemoveParts): Promise<RemovalCounts> {
  const { root, inventory, record, client, pace } = parts;
  assert(record.cluster === client.map.clusterId, "MinIO's files are compared only with the cluster that has their copy");
  requireMinioStopped(root);
  const records: Item[] = [];
  const counts = { deletedObjects: 0, keptObjects: 0, withoutCopy: 0, fetched: 0 };
  const visit = async (item: Item): Promise<void> => {
    await pace.next();
    if (item[0].startsWith(`${SYSTEM}/`)) return void records.push(item);
    const object = unchanged(root, item);
    if (object === undefined) return;
    if (!(await isCopyIntact(client, item[0], object, pace))) counts.withoutCopy += 1;
    else if (removeIfUnchanged(parts, item)) counts.deletedObjects += 1;
  };
  await inParallel(readInventory(inventory), READERS, () => 0, visit);
  const buckets = bucketsIn(root);
  for (const { name, isLink } of buckets) {
    const leftOut = new Set(record.leftOut > 0 ? await leftOutPaths(client, name) : []);
    for (const { kind, path } of isLink ? [] : walk(root, name)) {
      await pace.next();
      if (kind !== "stray") counts.keptObjects += 1;
      const file = `/${name}/${keyAt(path)}`;
      if (kind === "object" && leftOut.has(file) && (await isFetched(client, file))) counts.fetched += 1;
    }
  }
  const hasMore = counts.keptObjects > 0 || record.leftOut > 0 || buckets.some(({ isLink }) => isLink);
  if (hasMore || haveChanged(root, records)) return { ...counts, areRecordsKept: true };
  for (const item of records) removeIfUnchanged(parts, item);
  for (const { name } of buckets)
    if (record.buckets.includes(name) && readdirSync(join(root, name)).length === 0) remove(root, join(root, name), rmdirSync);
  return { ...counts, areRecordsKept: false };
}

/** If a new or changed record lost the records around it, MinIO would give its users other rights. */
function haveChanged(root: string, records: readonly Item[]): boolean {
  const paths = new Set(records.map(([path]) => path));
  if (userRecordsIn(root).some(({ path }) => !paths.has(path))) return true;
  return records.some((item) => hasObject(root, item[0]) && unchanged(root, item) === undefined);
}

/** Undefined if the object is gone, unreadable or changed. Parts may be missing after an interrupted removal. */
function unchanged(root: string, [path, checksum, partTimesMs]: Item): StoredObject | undefined {
  try {
    const object = readObject(root, path);
    const parts = partFilesOf(object);
    const isSame = (file: string, index: number) => !isModifiedSince(modifiedMs(file), partTimesMs[index] ?? 0);
    const isInside = [object.directory, ...new Set(parts.map(dirname))].every((directory) => !isBehindLink(root, directory));
    return object.checksum === checksum && isInside && parts.every(isSame) ? object : undefined;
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

/** `xl.meta` goes last, because it names the parts. Directories go once they are empty, except for the bucket's own. */
function removeIfUnchanged({ root, record }: RemoveParts, item: Item): boolean {
  if (hasRunSince(root, record.minioRunMs))
    throw new QdfsError("WRONG_STATE", `MinIO is running on ${root}`, { hint: "stop it, and start again with --ignore-minio" });
  const object = unchanged(root, item);
  if (object === undefined) return false;
  const parts = partFilesOf(object);
  for (const file of parts) remove(root, file, unlinkSync);
  for (const directory of new Set(parts.map(dirname))) remove(root, directory, rmdirSync);
  remove(root, join(object.directory, XL_META), unlinkSync);
  for (let path = item[0]; path.includes("/") && remove(root, join(root, path), rmdirSync); ) path = dirname(path);
  return true;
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
    if (["ENOTEMPTY", "EEXIST", "EBUSY"].includes(systemCodeOf(error) ?? "") && call === rmdirSync) return false;
    const chown = shellCommand`chown -R ${String(process.getuid?.())} ${root}`;
    const hint = `give MinIO's files to the user of this process: ${chown} (for a container, on its host)`;
    throw withDetails(asLocalFailure(error, file), systemCodeOf(error) === "EACCES" ? { hint } : {});
  }
}
