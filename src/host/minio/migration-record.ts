/** `moved.json`, in which `qdfs server` records how far the move out of a MinIO directory has got. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import * as v from "valibot";
import { QdfsError, systemCode, withDetails } from "../../core/base/errors.ts";
import { parseJson } from "../../core/base/json.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { asLocalFailure } from "../local/local-failure.ts";
import { writeDurably } from "../local/replace-file.ts";

/** The directory in which MinIO keeps everything but the objects. */
export const SYSTEM = ".minio.sys";
/** The cluster's directory inside MinIO's. The servers cannot be beside the buckets, which may be called `super` or `dn1`. */
export const CLUSTER_DIRECTORY = ".qdfs";
const FILE = "moved.json";

const Protection = v.object({ isSecure: v.boolean(), isEncrypted: v.boolean(), replicas: v.number() });
export type Protection = v.InferOutput<typeof Protection>;

const Copying = v.object({
  state: v.literal("copying"),
  /** The move was begun with a list of directories, each of which has this record. */
  isList: v.optional(v.boolean()),
  /** The number of directories with which `--prepare` has founded the cluster. */
  preparedDirectories: v.optional(v.number()),
  /** The protection of the cluster that `--prepare` has founded. */
  preparedProtection: v.optional(Protection),
  /** That of MinIO's directory. It is missing until the check has passed, and nothing is copied before. */
  fingerprint: v.optional(v.string()),
  /** No object was left out, so a resumed copy need not verify the content in advance again. */
  isAllVerified: v.optional(v.boolean()),
  /** Finished buckets, each with the hash of its part of the inventory. */
  copied: v.optional(v.array(v.tuple([v.string(), v.string()]))),
  cluster: v.optional(v.string()),
});
const Done = v.object({
  state: v.literal("done"),
  /** The ID of the cluster that has the copy. */
  cluster: v.string(),
  /** The modification time of `.minio.sys/tmp` on this drive. */
  minioRunMs: v.number(),
  /** All of MinIO's buckets, also those that stayed behind. */
  buckets: v.array(v.string()),
  leftOut: v.number(),
});
const Record = v.variant("state", [Copying, Done]);
export type MoveRecord = v.InferOutput<typeof Record>;
export type DoneRecord = v.InferOutput<typeof Done>;

export function hasMoveRecord(clusterDir: string): boolean {
  return existsSync(join(clusterDir, FILE));
}

/** Whether this is a directory of MinIO, or was one before the move. */
export function isMinioVolume(directory: string): boolean {
  return existsSync(join(directory, SYSTEM)) || hasMoveRecord(join(directory, CLUSTER_DIRECTORY));
}

/** Only `qdfs server` knows how to start on such a directory, or to finish a copy. @throws QdfsError DATA_DIR_UNUSABLE */
export function refuseMinioVolume(directory: string): void {
  const isCopying = readMoveRecord(directory)?.state === "copying";
  if (!isCopying && !isMinioVolume(directory)) return;
  const what = isCopying ? "an unfinished copy of MinIO's data" : "MinIO's data, or the cluster that was made from it";
  const hint = shellCommand`start it with: qdfs server ${isCopying ? dirname(resolve(directory)) : directory}`;
  throw new QdfsError("DATA_DIR_UNUSABLE", `${directory} holds ${what}. Nothing was changed`, { hint });
}

/** @throws QdfsError LOCAL_FILE, DATA_DIR_UNUSABLE */
export function readMoveRecord(clusterDir: string): MoveRecord | undefined {
  if (!hasMoveRecord(clusterDir)) return undefined;
  const file = join(clusterDir, FILE);
  try {
    const result = v.safeParse(Record, parseJson(readFileSync(file, "utf8")));
    if (result.success) return result.output;
  } catch (error) {
    if (systemCode(error) !== "EACCES") throw asLocalFailure(error, file);
    const chown = shellCommand`chown -R ${String(process.getuid?.())} ${clusterDir}`;
    const hint = `another user has run qdfs here, perhaps with --prepare. Run it as that user, or stop it and run as root: ${chown}`;
    throw withDetails(asLocalFailure(error, file), { hint });
  }
  throw new QdfsError("DATA_DIR_UNUSABLE", `${file} is damaged, so it is unknown whether MinIO's data has been copied`);
}

/** @throws QdfsError LOCAL_FILE */
export function writeMoveRecord(clusterDir: string, record: MoveRecord): void {
  writeDurably(join(clusterDir, FILE), Buffer.from(`${JSON.stringify(record)}\n`));
}
