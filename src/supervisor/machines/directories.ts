/** Finds out what the listed directories of this machine hold. It changes nothing. */
import { accessSync, constants, existsSync, readdirSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import { QdfsError } from "../../base/errors.ts";
import { asFailure } from "../../base/failure.ts";
import { keyOf } from "../../storage/data-dir.ts";
import { type Identity, readIdentity } from "../../storage/files/identity.ts";
import type { KeyFiles } from "../../storage/files/key-file.ts";
import { SqliteMapStore } from "../../storage/supernode/map-store.ts";
import type { ClusterMap } from "../../wire/messages.ts";
import { asDataDirFailure, clusterRootOf, SUPER } from "../up-directory.ts";
import { type MachineRecord, readMachineRecord } from "./machine-record.ts";

/** The data directory of one server. */
export interface ServerDirectory {
  readonly path: string;
  /** The listed directory and the server's name in it. Unlike `path`, this stays the same when the disk is replaced. */
  readonly place: string;
  /** Undefined: the directory is empty or missing. */
  readonly identity: Identity | undefined;
}

export interface Directory {
  /** The path in the list. */
  readonly path: string;
  /** Where the servers' directories and the machine's record are. */
  readonly root: string;
  readonly record: MachineRecord | undefined;
  /** There is one, unless the directory comes from `qdfs up --nodes`. */
  readonly dataNodes: readonly ServerDirectory[];
  readonly superNode: ServerDirectory;
  /** Why the directory cannot be read, as when its disk has failed. The other fields then describe an empty directory. */
  readonly failure?: QdfsError | undefined;
}

/** Whether a cluster has admitted the server of this directory. */
export function isMember({ identity }: ServerDirectory): boolean {
  return identity !== undefined && identity.clusterId !== "";
}

/** The IDs of all clusters that something in the directory belongs to. */
export function clusterIdsOf({ record, dataNodes, superNode }: Directory): readonly string[] {
  const ids = [record, ...[superNode, ...dataNodes].map(({ identity }) => identity)].map((one) => one?.clusterId ?? "");
  return [...new Set(ids)].filter((id) => id !== "");
}

export function inspectDirectory(path: string, keyFiles: KeyFiles | undefined): Directory {
  const root = clusterRootOf(path);
  const server = (name: string, identity?: Identity) => ({ path: join(root, name), place: join(path, name), identity });
  try {
    const isMoved = root !== path && existsSync(join(root, "dn1"));
    if (!isMoved && existsSync(join(path, ".minio.sys"))) throw minioDrive(path);
    requireWritable(root);
    const more = existsSync(root) ? readdirSync(root).filter((name) => /^dn\d+$/.test(name) && name !== "dn1") : [];
    const names = ["dn1", ...more.sort((a, b) => a.length - b.length || a.localeCompare(b))];
    const read = (name: string): ServerDirectory => server(name, identityIn(join(root, name), keyFiles));
    return { path, root, record: readMachineRecord(root, keyFiles), dataNodes: names.map(read), superNode: read(SUPER) };
  } catch (error) {
    const failure = asFailure(error instanceof QdfsError ? error : asDataDirFailure(error, path));
    return { path, root, record: undefined, dataNodes: [server("dn1")], superNode: server(SUPER), failure };
  }
}

/**
 * Inspects the directories at the start of a machine. A failed disk must not keep the others from serving, but a mistake in the
 * command stops the start.
 * @throws QdfsError BAD_USAGE, WRONG_KEY; LOCAL_FILE or DATA_DIR_UNUSABLE, unless the other directories belong to a member
 */
export function inspectDirectories(paths: readonly string[], keyFiles: KeyFiles | undefined): readonly Directory[] {
  const directories = paths.map((path) => inspectDirectory(path, keyFiles));
  const hasRecord = directories.some(({ record }) => record !== undefined);
  for (const { failure } of directories)
    if (failure !== undefined && (!hasRecord || failure.code === "WRONG_KEY" || failure.details.isMinio)) throw failure;
  const existing = directories.filter(({ path, failure }) => failure === undefined && existsSync(path));
  for (const [one, other] of Map.groupBy(existing, ({ path }) => realpathSync(path)).values())
    if (one && other) throw new QdfsError("BAD_USAGE", `${one.path} and ${other.path} are the same directory`);
  return directories;
}

/** The map in a SuperNode's directory. No SuperNode may be running there. */
export function storedMapOf({ path, identity }: ServerDirectory, keyFiles: KeyFiles | undefined): ClusterMap | undefined {
  if (identity === undefined || !existsSync(join(path, "map.db"))) return undefined;
  const maps = new SqliteMapStore(join(path, "map.db"), keyOf(path, keyFiles));
  try {
    return maps.load();
  } finally {
    maps.close();
  }
}

function identityIn(path: string, keyFiles: KeyFiles | undefined): Identity | undefined {
  const identity = readIdentity(path);
  if (identity === undefined && ["node.db", "map.db"].some((name) => existsSync(join(path, name))))
    throw new QdfsError("DATA_DIR_UNUSABLE", `${path} has data, but its identity.json is missing`, { path });
  keyOf(path, keyFiles); // throws if the key file does not fit
  return identity;
}

/** A missing directory is created later, so its nearest existing parent must be writable. */
function requireWritable(path: string): void {
  if (existsSync(path)) accessSync(path, constants.W_OK);
  else requireWritable(dirname(path));
}

function minioDrive(path: string): QdfsError {
  const why = `${path} is a drive of MinIO, and qdfs cannot read MinIO's erasure-coded data. Nothing was changed`;
  const single = "If it is MinIO's only drive, first start `qdfs server` with that directory alone, which copies the data";
  const hint = `give qdfs empty directories, keep MinIO running beside it, and copy the data with \`qdfs mirror\`. ${single}`;
  return new QdfsError("DATA_DIR_UNUSABLE", why, { path, hint, isMinio: true });
}
