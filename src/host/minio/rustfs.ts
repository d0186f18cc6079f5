/**
 * RustFS takes over a MinIO volume by copying from `.minio.sys`, and never updates the original. A migration of such a volume
 * would bring back the users and policies that have been deleted since.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { QdfsError } from "../../core/base/errors.ts";

const RUSTFS_SYSTEM = ".rustfs.sys";

export function isRustfsVolume(directory: string): boolean {
  return existsSync(join(directory, RUSTFS_SYSTEM));
}

/** Call this before a migration or a new store begins in the directory. @throws QdfsError DATA_DIR_UNUSABLE */
export function refuseRustfsVolume(directory: string): void {
  if (!isRustfsVolume(directory)) return;
  const advice = "give qdfs an empty directory, keep RustFS running beside it, and copy each bucket with `qdfs import URL`";
  const hint = `${advice}. If you have gone back to MinIO, move ${RUSTFS_SYSTEM} out of the volume instead`;
  const message = `${directory} is a volume of RustFS, whose users and settings qdfs cannot read. Nothing was changed`;
  throw new QdfsError("DATA_DIR_UNUSABLE", message, { hint });
}
