/** `--remove-minio`: deletes the files of MinIO that the inventory lists as copied, if they are unchanged. */
import { readdirSync, rmdirSync, unlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { withDetails } from "../base/errors.ts";
import { shellCommand } from "../base/shell.ts";
import { asLocalFailure, isMissing, systemCodeOf } from "../local/local-failure.ts";
import { bucketsIn, hasObject } from "./directory.ts";
import { type Item, modifiedMs, partFilesOf, readInventory } from "./inventory.ts";
import { type DoneRecord, SYSTEM } from "./move-record.ts";
import type { Pace } from "./pace.ts";
import { readObject, type StoredObject } from "./stored-object.ts";
import { reasonOf } from "./unreadable.ts";
import { walk, XL_META } from "./walk.ts";

export interface Removed {
  readonly deletedObjects: number;
  /** Objects that were left out, or that are new or changed. */
  readonly keptObjects: number;
  /** The records of users and bucket settings stay as long as MinIO has something that qdfs lacks. */
  readonly areRecordsKept: boolean;
}

/** An interrupted removal can be repeated. @throws QdfsError LOCAL_FILE */
export async function removeCopied(root: string, inventory: string, record: DoneRecord, pace: Pace): Promise<Removed> {
  const isRecord = ([path]: Item) => path.startsWith(`${SYSTEM}/`);
  const records: Item[] = [];
  let deletedObjects = 0;
  for await (const item of readInventory(inventory)) {
    await pace.next();
    if (isRecord(item)) records.push(item);
    else if (removeIfUnchanged(root, item)) deletedObjects += 1;
  }
  let keptObjects = 0;
  const buckets = bucketsIn(root).filter(({ name, isLink }) => !isLink && record.buckets.includes(name));
  for (const { name, isLink } of bucketsIn(root))
    for (const { kind } of isLink ? [] : walk(root, name)) {
      await pace.next();
      if (kind !== "stray") keptObjects += 1;
    }
  // If a changed policy lost the records around it, MinIO would give its users other rights.
  const isChanged = (item: Item) => hasObject(root, item[0]) && unchanged(root, item) === undefined;
  const areRecordsKept = keptObjects > 0 || record.leftOut > 0 || records.some(isChanged);
  if (areRecordsKept) return { deletedObjects, keptObjects, areRecordsKept };
  for (const item of records) removeIfUnchanged(root, item);
  for (const { name } of buckets) if (readdirSync(join(root, name)).length === 0) remove(root, join(root, name), rmdirSync);
  return { deletedObjects, keptObjects, areRecordsKept };
}

/** Undefined if the object is gone, unreadable or changed. Parts may be missing after an interrupted removal. */
function unchanged(root: string, [path, checksum, partTimesMs]: Item): StoredObject | undefined {
  try {
    const object = readObject(root, path);
    const isSame = (file: string, index: number) => [0, partTimesMs[index]].includes(modifiedMs(file));
    return object.checksum === checksum && partFilesOf(object).every(isSame) ? object : undefined;
  } catch (error) {
    reasonOf(error);
    return undefined;
  }
}

/** `xl.meta` goes last, because it names the parts. Directories go once they are empty, except for the bucket's own. */
function removeIfUnchanged(root: string, item: Item): boolean {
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
