/** Recognizes MinIO's objects in a directory that has lost `.minio.sys`, as after `cp -r old/* new`. */
import { type Dirent, existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { QdfsError, systemCode } from "../../core/base/errors.ts";
import { mayBeBucket } from "./directory.ts";
import { metadataFileIn } from "./metadata-file.ts";
import { isMinioVolume, SYSTEM } from "./migration-record.ts";

/** Almost every path through a bucket ends at an object, so a short search is enough. */
const DIRECTORIES_MAX = 100;

/** Whether this looks like the directory of a bucket. A whole volume of MinIO that is merely kept there does not count. */
export function hasMinioObjects(bucket: string): boolean {
  const waiting = [bucket];
  for (let count = 0; count < DIRECTORIES_MAX; count++) {
    const directory = waiting.pop();
    if (directory === undefined) break;
    if (existsSync(join(directory, SYSTEM))) continue;
    if (directory !== bucket && existsSync(metadataFileIn(directory))) return true;
    waiting.push(...listDirectories(directory).map(({ name }) => join(directory, name)));
  }
  return false;
}

/** Call this before a new store begins in the directory. @throws QdfsError DATA_DIR_UNUSABLE */
export function refuseBareObjects(path: string): void {
  if (isMinioVolume(path)) return;
  const bucket = listDirectories(path).find(({ name }) => mayBeBucket(name) && hasMinioObjects(join(path, name)));
  if (bucket === undefined) return;
  const message = `${join(path, bucket.name)} has objects of MinIO, but ${join(path, SYSTEM)} is missing. Nothing was changed`;
  const hint =
    "copy that hidden directory, too, as with `cp -a OLD/. NEW`. If it is lost, so are the users and bucket settings: " +
    "start MinIO once, which creates it again. List the drives in their original order, or it garbles the objects";
  throw new QdfsError("DATA_DIR_UNUSABLE", message, { path, hint, isMinio: true });
}

/** An unreadable directory, such as `lost+found`, counts as empty. */
function listDirectories(parent: string): readonly Dirent[] {
  try {
    return readdirSync(parent, { withFileTypes: true })
      .filter((entry) => entry.isDirectory())
      .slice(0, DIRECTORIES_MAX);
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return [];
  }
}
