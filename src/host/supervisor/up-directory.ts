/** The data directory of `qdfs up`. It has a directory for each server. */
import { accessSync, constants, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { adviseWriteAccess } from "../../core/base/container-advice.ts";
import { messageOf, QdfsError, systemCode, withDetails } from "../../core/base/errors.ts";
import type { Reporter } from "../../core/base/reporter.ts";
import { SUPERNODE_PORT } from "../../core/base/units.ts";
import { asLocalFailure, localFailure } from "../local/local-failure.ts";
import { writeDurably } from "../local/replace-file.ts";
import { readSmallFile } from "../local/small-file.ts";
import { refuseBareObjects } from "../minio/bare-objects.ts";
import { refuseRustfsVolume } from "../minio/rustfs.ts";

export const DATA_DEFAULT = "qdfs-data";
/** The first SuperNode's directory. */
export const SUPER = "super";
export const NODES_MAX = 32;
/** Holds the number of DataNodes of the last start. No bucket can have this name. */
export const NODE_COUNT = "node_count";
/** Holds the port that `qdfs server` chose because the default one was in use. No bucket can have this name. */
export const CHOSEN_PORT = "chosen_port";
/** Holds the administrator's token of a secure store (own-token.ts). No bucket can have this name. */
export const OWN_TOKEN = "own_token";
/** Holds the secrets that a server has generated while it had no terminal. No bucket can have this name. */
export const GENERATED_SECRETS = "generated_secrets";

/** A directory with this file belongs to a machine of a cluster with several directories (machines/machine-record.ts). */
export const MACHINE_FILE = "machine.json";

/** Where the servers' directories are. In a directory that was MinIO's, they are apart from its files. */
export function clusterRootOf(dataDir: string): string {
  const inner = join(dataDir, ".qdfs");
  if (!existsSync(inner) || [NODE_COUNT, MACHINE_FILE].some((name) => isFile(join(dataDir, name)))) return dataDir;
  // Any folder can have this name. It counts only beside MinIO's files, or with the record of a move or of a machine.
  const hasRecord = ["moved.json", MACHINE_FILE].some((name) => isFile(join(inner, name)) ?? true);
  return hasRecord || existsSync(join(dataDir, ".minio.sys")) ? inner : dataDir;
}

/** Undefined if this cannot be found out, as in a directory of another user. */
function isFile(path: string): boolean | undefined {
  try {
    return statSync(path).isFile();
  } catch (error) {
    return ["ENOENT", "ENOTDIR"].includes(systemCode(error)) ? false : undefined;
  }
}

/** Whether `qdfs server` has run on this directory with a list. */
export function isMachineDirectory(dataDir: string): boolean {
  return existsSync(join(clusterRootOf(dataDir), MACHINE_FILE));
}

/** `qdfs up` would move the servers of such a directory to other addresses, and add DataNodes. @throws QdfsError BAD_USAGE */
export function refuseMachineDirectory(dataDir: string): void {
  if (!isMachineDirectory(dataDir)) return;
  const hint = "start it with `qdfs server` and the list of all directories";
  throw new QdfsError("BAD_USAGE", `${dataDir} is one directory of a larger cluster. Nothing was changed`, { hint });
}

/** Whether a directory of this name, in the data directory of the cluster, is that of a server. */
export function isServerDirectory(name: string): boolean {
  return /^(super\d*|dn\d+)$/.test(name);
}

/**
 * Adds the cure to a permission error: Docker creates mounted directories as root, but containers often use another user.
 */
export function asDataDirFailure(error: unknown, dataDir: string): unknown {
  const failure = asLocalFailure(error, dataDir);
  if (systemCode(error) !== "EACCES") return failure;
  return withDetails(failure, { hint: adviseWriteAccess(dataDir) });
}

/** @throws QdfsError LOCAL_FILE */
export function makeDataDir(data: string | undefined, isTemporary: boolean): string {
  const wanted = resolve(data ?? DATA_DEFAULT);
  try {
    if (isTemporary) return mkdtempSync(join(tmpdir(), "qdfs-up-"));
    mkdirSync(wanted, { recursive: true });
    if (readdirSync(wanted).every((name) => !isServerDirectory(name))) accessSync(wanted, constants.W_OK);
    return wanted;
  } catch (error) {
    throw isTemporary ? asLocalFailure(error, tmpdir()) : asDataDirFailure(error, wanted);
  }
}

/** How many DataNodes the last start had, or undefined if that was not recorded. @throws QdfsError LOCAL_FILE */
export function readNodeCount(dataDir: string): number | undefined {
  const file = join(dataDir, NODE_COUNT);
  if (!existsSync(file)) return undefined;
  const count = Number(readSmallFile(file));
  if (Number.isInteger(count) && count >= 1 && count <= NODES_MAX) return count;
  throw localFailure(file, "it does not hold a number of DataNodes. Start once with --nodes");
}

/** Records the number of DataNodes. A failure, as on a full disk, does not stop the cluster. */
export function noteNodeCount(output: Reporter, dataDir: string, count: number): void {
  noteFlag(output, join(dataDir, NODE_COUNT), "--nodes", count);
}

/** The port of the store if --port is not given, or undefined if it has never started. @throws QdfsError LOCAL_FILE */
export function readChosenPort(dataDir: string, portMax: number): number | undefined {
  const file = join(dataDir, CHOSEN_PORT);
  if (!existsSync(file)) return existsSync(join(dataDir, NODE_COUNT)) ? SUPERNODE_PORT : undefined;
  const port = Number(readSmallFile(file));
  if (Number.isInteger(port) && port >= 1 && port <= portMax) return port;
  throw localFailure(file, "it does not hold a port. Correct it, or give --port");
}

export function noteChosenPort(output: Reporter, dataDir: string, port: number): void {
  if (port !== SUPERNODE_PORT) noteFlag(output, join(dataDir, CHOSEN_PORT), "--port", port);
}

function noteFlag(output: Reporter, file: string, flag: string, value: number): void {
  const text = `${value}\n`;
  try {
    if (!existsSync(file) || readSmallFile(file) !== text) writeDurably(file, Buffer.from(text));
  } catch (error) {
    output.notice(`${messageOf(error)}. Give ${flag} ${value} to the next start, too`);
  }
}

/** The directories of DataNodes that a start with `count` of them leaves out. */
export function unstartedNodes(dataDir: string, count: number): readonly string[] {
  const names = Array.from({ length: NODES_MAX - count }, (_, index) => `dn${count + index + 1}`);
  return names.filter((name) => existsSync(join(dataDir, name)));
}

/** Returns a function that says whether a DataNode keeps its data in this directory. It stores its disk ID before it joins. */
export async function ownNodeFilter(dataDir: string): Promise<(node: { readonly diskId: string }) => boolean> {
  const { readIdentity } = await import("../../adapters/storage/files/identity.ts");
  return ({ diskId }) => {
    try {
      return readdirSync(dataDir).some((name) => isServerDirectory(name) && readIdentity(join(dataDir, name))?.diskId === diskId);
    } catch {
      return true; // a server whose directory is unreadable reports that itself
    }
  };
}

/** Removes the data, unless a manually started server still uses part of it. */
export async function removeUnused(output: Reporter, dataDir: string): Promise<void> {
  const { isInUse } = await import("../../adapters/storage/data-dir.ts");
  if (!existsSync(dataDir)) return;
  const used = readdirSync(dataDir, { withFileTypes: true })
    .filter((entry) => !entry.isFile())
    .map(({ name }) => join(dataDir, name))
    .find(isInUse);
  if (used === undefined) rmSync(dataDir, { recursive: true, force: true });
  else output.notice(`another process uses ${used}, so ${dataDir} stays`);
}

/** A store that is already beside the files of RustFS or MinIO still starts. @throws QdfsError DATA_DIR_UNUSABLE */
export function refuseNewStoreOnForeignData(dataDir: string): void {
  // Only files count, because buckets and objects are directories, and may have the same names.
  const signs = [NODE_COUNT, MACHINE_FILE, "dn1/identity.json", `${SUPER}/identity.json`];
  if (signs.some((name) => isFile(join(clusterRootOf(dataDir), name)))) return;
  refuseRustfsVolume(dataDir);
  refuseBareObjects(dataDir);
}
