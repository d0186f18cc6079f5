/** The top level of a MinIO directory: its buckets, and the signs that MinIO has run. */
import { createHash } from "node:crypto";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { QdfsError, systemCode } from "../../core/base/errors.ts";
import { isVolumeEntry } from "../../core/base/volume-entries.ts";
import { isBucketName } from "../../frontends/buckets/bucket-name.ts";
import { asLocalFailure } from "../local/local-failure.ts";
import type { Drives } from "./drives.ts";
import { metadataFileIn, XL_META } from "./metadata-file.ts";
import { SYSTEM } from "./migration-record.ts";
import type { Pace } from "./pace.ts";
import { RUN_AS_OWNER } from "./unreadable.ts";
import { walkDrives, walkIfThere } from "./walk.ts";

export const IAM = `${SYSTEM}/config/iam`;
export const SERVER_CONFIG = `${SYSTEM}/config/config.json`;

/** Whether a directory at the top of a drive can be MinIO's. A NAS's recycle bin and snapshots hold only copies of objects. */
export function mayBeBucket(name: string): boolean {
  return isBucketName(name) || !(name.startsWith(".") || isVolumeEntry(name));
}

/** The directories and symbolic links that MinIO takes for buckets, sorted. @throws QdfsError LOCAL_FILE */
export function bucketsIn(root: string): readonly { readonly name: string; readonly isLink: boolean }[] {
  try {
    return readdirSync(root, { withFileTypes: true })
      .filter(({ name }) => mayBeBucket(name))
      .filter((entry) => entry.isDirectory() || entry.isSymbolicLink())
      .map((entry) => ({ name: entry.name, isLink: entry.isSymbolicLink() }))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  } catch (error) {
    throw asLocalFailure(error, root);
  }
}

/** The buckets on any drive, sorted, each with the drives that have it. @throws QdfsError LOCAL_FILE */
export function bucketsOn({ roots }: Drives): readonly { name: string; isLink: boolean; holders: readonly string[] }[] {
  const found = roots.flatMap((root) => bucketsIn(root).map((bucket) => ({ ...bucket, root })));
  return [...Map.groupBy(found, ({ name }) => name)]
    .map(([name, all]) => ({ name, isLink: all.some(({ isLink }) => isLink), holders: all.map(({ root }) => root) }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

export function bucketRecordPath(bucket: string): string {
  return `${SYSTEM}/buckets/${bucket}/.metadata.bin`;
}

export function hasObject(root: string, path: string): boolean {
  return statOf(metadataFileIn(join(root, path))) !== undefined;
}

/** MinIO holds no lock, but it changes its directory for temporary files at each start and each write. 0: there is none. */
export function lastRunMs(root: string): number {
  return statOf(join(root, SYSTEM, "tmp"))?.mtimeMs ?? 0;
}

/** The latest `lastRunMs` of any drive. */
export function lastRunOf({ roots }: Drives): number {
  return Math.max(...roots.map(lastRunMs));
}

/** `runMs`: an earlier result of `lastRunMs`. Deleting MinIO's temporary files is no sign of a run. */
export function hasRunSince(root: string, runMs: number): boolean {
  return isModifiedSince(lastRunMs(root), runMs);
}

/**
 * Compares a file's modification time, which is 0 if the file is missing, with a recorded one. Backup tools such as tar round
 * times to seconds or microseconds, which is no modification.
 */
export function isModifiedSince(currentMs: number, recordedMs: number): boolean {
  const precisionMs = currentMs % 1_000 === 0 ? 1_000 : 0.002;
  return currentMs !== 0 && Math.abs(currentMs - recordedMs) >= precisionMs;
}

/** MinIO writes `format.json` once. If that is newer than a recorded run, the volume was copied without its times. */
export function hasLostTimes(root: string, runMs: number): boolean {
  return runMs > 0 && (statOf(join(root, SYSTEM, "format.json"))?.mtimeMs ?? 0) > runMs + 1_000;
}

/** A hash that changes when an object, a bucket's settings or a user is added, changed or deleted. */
export class Fingerprint {
  readonly #drives: Drives;
  readonly #hash = createHash("sha256");

  constructor(drives: Drives) {
    this.#drives = drives;
  }

  /** Adds the object at this path, or its absence. MinIO replaces `xl.meta` with every change, and never rewrites `xl.json`. */
  add(path: string): void {
    for (const root of this.#drives.roots) {
      let stamp: string;
      try {
        const found = statSync(`${root}/${path}/${XL_META}`);
        stamp = `${found.size} ${found.mtimeMs}`;
      } catch (error) {
        stamp = systemCode(error);
      }
      this.#hash.update(`${path}\0${stamp}\0`);
    }
  }

  /** Adds the users and settings, after the objects of all buckets. */
  finish(): string {
    for (const { name } of bucketsOn(this.#drives)) this.add(bucketRecordPath(name));
    for (const { path } of walkIfThere(this.#drives, IAM)) if (!path.startsWith(`${IAM}/sts/`)) this.add(path);
    return this.#hash.digest("hex");
  }
}

export async function fingerprintOf(drives: Drives, pace: Pace): Promise<string> {
  const fingerprint = new Fingerprint(drives);
  for (const { name, isLink } of bucketsOn(drives))
    for (const { kind, path } of isLink ? [] : walkDrives(drives, name)) {
      if (kind !== "stray") fingerprint.add(path);
      await pace.next();
    }
  return fingerprint.finish();
}

/** Undefined only if the file does not exist: a record that cannot be looked up must not count as absent. */
function statOf(file: string): { readonly mtimeMs: number } | undefined {
  try {
    return statSync(file, { throwIfNoEntry: false });
  } catch (error) {
    const { message, details } = asLocalFailure(error, file);
    throw new QdfsError("LOCAL_FILE", message, { ...details, ...(systemCode(error) === "EACCES" && { hint: RUN_AS_OWNER }) });
  }
}
