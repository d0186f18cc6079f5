/** The top level of a MinIO directory: its format, its buckets, and the signs that MinIO has run. */
import { createHash } from "node:crypto";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import { QdfsError } from "../../core/base/errors.ts";
import { parseJson } from "../../core/base/json.ts";
import { asLocalFailure, systemCodeOf } from "../local/local-failure.ts";
import { readSmallFile } from "../local/small-file.ts";
import { SYSTEM } from "./migration-record.ts";
import type { Pace } from "./pace.ts";
import { refuseRustfsVolume } from "./rustfs.ts";
import { RUN_AS_OWNER } from "./unreadable.ts";
import { type FoundPath, walk, XL_META } from "./walk.ts";

export const IAM = `${SYSTEM}/config/iam`;
export const SERVER_CONFIG = `${SYSTEM}/config/config.json`;

const FORMAT = "xl-single";
const OTHER_FORMATS: Readonly<Record<string, string>> = {
  fs: 'has the format "fs" (plain files and fs.json) of MinIO before June 2022, which qdfs cannot read',
  xl: 'is one of several drives of a MinIO with erasure coding (format "xl"). qdfs reads only a single drive',
};
const FormatFile = v.object({ format: v.string(), xl: v.nullish(v.object({ objectNaming: v.optional(v.unknown()) })) });

/** @throws QdfsError DATA_DIR_UNUSABLE, LOCAL_FILE */
export function requireSingleDrive(root: string): void {
  refuseRustfsVolume(root);
  const file = join(root, SYSTEM, "format.json");
  const parsed = statOf(file) === undefined ? undefined : parseJson(readSmallFile(file));
  const why = whyUnreadable(parsed);
  if (why === undefined) return;
  const hint = "give qdfs an empty directory, keep MinIO running beside it, and copy each bucket with `qdfs import URL`";
  throw new QdfsError("DATA_DIR_UNUSABLE", `${root} ${why}. Nothing was changed`, { hint });
}

function whyUnreadable(formatFile: unknown): string | undefined {
  if (!v.is(FormatFile, formatFile)) return `has no valid ${SYSTEM}/format.json, so it is not a complete directory of MinIO`;
  const { format, xl } = formatFile;
  if (format !== FORMAT) return OTHER_FORMATS[format] ?? `has MinIO's format ${JSON.stringify(format)}, which qdfs does not know`;
  const naming = xl?.objectNaming ?? "safe";
  return naming === "safe" ? undefined : `has Silo's object naming mode ${JSON.stringify(naming)}, which qdfs cannot read`;
}

/** The directories and symbolic links that MinIO takes for buckets, sorted. @throws QdfsError LOCAL_FILE */
export function bucketsIn(root: string): readonly { readonly name: string; readonly isLink: boolean }[] {
  try {
    return readdirSync(root, { withFileTypes: true })
      .filter((entry) => !entry.name.startsWith(".") && entry.name !== "lost+found")
      .filter((entry) => entry.isDirectory() || entry.isSymbolicLink())
      .map((entry) => ({ name: entry.name, isLink: entry.isSymbolicLink() }))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  } catch (error) {
    throw asLocalFailure(error, root);
  }
}

export function bucketRecordPath(bucket: string): string {
  return `${SYSTEM}/buckets/${bucket}/.metadata.bin`;
}

/** As `walk`, but a missing directory has no objects. */
export function walkIfThere(root: string, path: string): Iterable<FoundPath> {
  return statOf(join(root, path)) === undefined ? [] : walk(root, path);
}

export function hasObject(root: string, path: string): boolean {
  return statOf(join(root, path, XL_META)) !== undefined;
}

/** MinIO holds no lock, but it changes its directory for temporary files at each start and each write. 0: there is none. */
export function lastRunMs(root: string): number {
  return statOf(join(root, SYSTEM, "tmp"))?.mtimeMs ?? 0;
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
  readonly #root: string;
  readonly #hash = createHash("sha256");

  constructor(root: string) {
    this.#root = root;
  }

  /** Adds the object at this path, or its absence. MinIO replaces `xl.meta` with every change. */
  add(path: string): void {
    let stamp: string;
    try {
      const found = statSync(`${this.#root}/${path}/${XL_META}`);
      stamp = `${found.size} ${found.mtimeMs}`;
    } catch (error) {
      stamp = systemCodeOf(error) ?? "";
    }
    this.#hash.update(`${path}\0${stamp}\0`);
  }

  /** Adds the users and settings, after the objects of all buckets. */
  finish(): string {
    for (const { name } of bucketsIn(this.#root)) this.add(bucketRecordPath(name));
    for (const { path } of walkIfThere(this.#root, IAM)) if (!path.startsWith(`${IAM}/sts/`)) this.add(path);
    return this.#hash.digest("hex");
  }
}

export async function fingerprintOf(root: string, pace: Pace): Promise<string> {
  const fingerprint = new Fingerprint(root);
  for (const { name, isLink } of bucketsIn(root))
    for (const { kind, path } of isLink ? [] : walk(root, name)) {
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
    throw new QdfsError("LOCAL_FILE", message, { ...details, ...(systemCodeOf(error) === "EACCES" && { hint: RUN_AS_OWNER }) });
  }
}
