/** Finds out what the listed directories of this machine hold. These calls can block, so disk-helper.ts makes them. */
import { accessSync, constants, existsSync, readdirSync, realpathSync } from "node:fs";
import { dirname, join } from "node:path";
import { areClaimedElsewhere } from "../../../adapters/storage/claims/claim.ts";
import { keyOf, withClaim } from "../../../adapters/storage/data-dir.ts";
import { type Identity, readIdentity } from "../../../adapters/storage/files/identity.ts";
import type { KeyFiles } from "../../../adapters/storage/files/key-file.ts";
import { withReserve } from "../../../adapters/storage/files/reserve.ts";
import { deviceOf } from "../../../adapters/storage/files/same-disk.ts";
import { volumeOf } from "../../../adapters/storage/files/volume.ts";
import { mapInDirectory } from "../../../adapters/storage/supernode/map-repair.ts";
import { QdfsError, systemCode } from "../../../core/base/errors.ts";
import { asFailure } from "../../../core/base/failure.ts";
import type { DiskFault } from "../../../core/cluster/health/disk-problem.ts";
import type { ClusterMap } from "../../../core/wire/generated/messages.ts";
import { missingMount, noteMount } from "../../local/expected-mounts.ts";
import { hasMoveRecord } from "../../minio/migration-record.ts";
import { refusePartlyEncrypted } from "../server-directories.ts";
import { asDataDirFailure, clusterRootOf, isServerDirectory, refuseNewStoreOnForeignData, SUPER } from "../up-directory.ts";
import { LOCAL_MACHINE } from "./machine-list.ts";
import { type MachineRecord, readMachineRecord, writeMachineRecord } from "./machine-record.ts";

/** The system errors that come from a disk or its driver, and not from a mistake in the command. */
const DISK_ERRORS: readonly string[] = ["EIO", "ENXIO", "ENODEV", "ENOTCONN", "ECONNABORTED", "ESTALE", "EUCLEAN", "EBADMSG"];

/** How far the ports of a machine's further SuperNodes are above --port. */
export const FURTHER_OFFSETS: readonly number[] = [1, 2, 3, 4];

/** The data directory of one server. */
export interface ServerDirectory {
  readonly path: string;
  /** The listed directory and the server's name in it. Unlike `path`, this stays the same when the disk is replaced. */
  readonly place: string;
  /** Undefined: the directory is empty or missing. */
  readonly identity: Identity | undefined;
  /** Whether the server has got its keys, which happens before it is admitted. */
  readonly hasKeys?: boolean;
  /** Set for a further SuperNode: one of FURTHER_OFFSETS. */
  readonly portOffset?: number;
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
  /** Where the further SuperNodes would be on this disk. Usually, one of these exists at most. */
  readonly further: readonly ServerDirectory[];
  /** Why the directory cannot be read, as when its disk has failed. The other fields then describe an empty directory. */
  readonly failure?: QdfsError | undefined;
  /** Set if the cause of `failure` is the disk, so that it is worth waiting for. */
  readonly fault?: DiskFault | undefined;
  /** Why the record could not be stored, as on a full disk. */
  readonly writeFailure?: QdfsError | undefined;
  /** The path without symbolic links, if it exists. */
  readonly realPath?: string | undefined;
  /** Directories on the same file system have the same device. */
  readonly device?: number | undefined;
  /** Whether it holds servers and is on a network or FUSE volume. */
  readonly isRemote?: boolean | undefined;
}

export interface DirectoryCall {
  readonly path: string;
  readonly keyFiles: KeyFiles | undefined;
  /** The record to store there. */
  readonly record?: MachineRecord | undefined;
  /** Whether a directory without any files of the machine gets the record, too. */
  readonly evenIfEmpty?: boolean;
  /** Whether the machine has started its servers. It then stores no record where another machine holds their claims. */
  readonly isServing?: boolean;
}

export function hasData({ dataNodes, superNode }: Directory): boolean {
  return [superNode, ...dataNodes].some(isMember);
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

/** The name says which port the SuperNode has, so that follows the disk to any path. */
function furtherDirectories(read: (name: string) => ServerDirectory): readonly ServerDirectory[] {
  return FURTHER_OFFSETS.map((portOffset) => ({ ...read(`${SUPER}.${portOffset + 1}`), portOffset }));
}

export function unusableDirectory(path: string, failure: QdfsError, fault: DiskFault | undefined): Directory {
  const server = (name: string): ServerDirectory => ({ path: join(path, name), place: join(path, name), identity: undefined });
  return {
    path,
    root: path,
    record: undefined,
    dataNodes: [server("dn1")],
    superNode: server(SUPER),
    further: furtherDirectories(server),
    failure,
    fault,
  };
}

/** Returns the directory as an unusable one if it belongs to another cluster or machine than `own`. */
export function unlessForeign(directory: Directory, own: MachineRecord): Directory {
  const foreign = (owner: string): Directory =>
    unusableDirectory(directory.path, new QdfsError("WRONG_CLUSTER", `its disk belongs to ${owner}`), "foreign");
  const other = clusterIdsOf(directory).find((id) => id !== own.clusterId);
  if (other !== undefined) return foreign(`cluster ${other}, not to ${own.clusterId}`);
  const { name = own.name, disks = {} } = directory.record ?? {};
  // A disk that the machine knows may have been away when the machine got another name.
  const isIn = (id: string): boolean => directory.dataNodes.some(({ identity }) => identity?.diskId === id);
  if (name === own.name || name === LOCAL_MACHINE || Object.values(own.disks ?? {}).some(isIn)) return directory;
  const [place] = Object.entries(disks).find(([, id]) => isIn(id)) ?? [];
  return foreign(`the machine ${name}${place === undefined ? "" : `, at ${dirname(place)}`}`);
}

/** Inspects a directory. It gets the record only if it is usable and the machine's own at this moment. */
export function visitDirectory({ path, keyFiles, record, evenIfEmpty, isServing }: DirectoryCall): Directory {
  const directory = inspectDirectory(path, keyFiles);
  if (record === undefined || unlessForeign(directory, record).failure !== undefined) return directory;
  if (!evenIfEmpty && !hasData(directory) && directory.record === undefined) return directory;
  try {
    const servers = [directory.superNode, ...directory.further, ...directory.dataNodes].map((server) => server.path);
    if (isServing && directory.isRemote && areClaimedElsewhere(servers)) return directory;
    // On a full disk, the record gets its space from the reserve of a DataNode.
    withReserve(directory.dataNodes[0]?.path ?? directory.root, () => writeMachineRecord(directory.root, record, keyFiles));
    return { ...directory, record };
  } catch (error) {
    return { ...directory, writeFailure: asFailure(asDataDirFailure(error, directory.root)) };
  }
}

/** The directories whose mount points this process has noted, and whether each is remote. */
const noted = new Map<string, boolean>();

export function inspectDirectory(path: string, keyFiles: KeyFiles | undefined): Directory {
  const root = clusterRootOf(path);
  try {
    const servers = namesIn(root).filter(isServerDirectory);
    const missing = servers.length === 0 ? missingMount(path) : undefined;
    if (missing !== undefined) return unusableDirectory(path, new QdfsError("DATA_DIR_UNUSABLE", missing), "unmounted");
    refusePartlyEncrypted(root);
    refuseNewStoreOnForeignData(path);
    const isMoved = root !== path && (servers.includes("dn1") || hasMoveRecord(root));
    if (!isMoved && existsSync(join(path, ".minio.sys"))) throw minioDrive(path);
    requireWritable(root);
    if (servers.length === 0) noted.delete(path);
    else if (!noted.has(path)) {
      noteMount(path);
      noted.set(path, volumeOf(path).kind !== "local");
    }
    const more = servers.filter((name) => name.startsWith("dn") && name !== "dn1");
    const names = ["dn1", ...more.sort((a, b) => a.length - b.length || a.localeCompare(b))];
    const read = (name: string): ServerDirectory => ({
      path: join(root, name),
      place: join(path, name),
      identity: identityIn(join(root, name), keyFiles),
      hasKeys: existsSync(join(root, name, "keys.json")),
    });
    const realPath = existsSync(path) ? realpathSync(path) : undefined;
    return {
      path,
      root,
      realPath,
      device: deviceOf(path),
      isRemote: noted.get(path),
      record: readMachineRecord(root, keyFiles),
      dataNodes: names.map(read),
      superNode: read(SUPER),
      further: furtherDirectories(read),
    };
  } catch (error) {
    const failure = asFailure(error instanceof QdfsError ? error : asDataDirFailure(error, path));
    return unusableDirectory(path, failure, DISK_ERRORS.includes(systemCode(error)) ? "failed" : undefined);
  }
}

function namesIn(path: string): readonly string[] {
  try {
    return readdirSync(path);
  } catch (error) {
    if (systemCode(error) === "ENOENT") return [];
    // An unused mount point is often closed to everybody but root.
    if (systemCode(error) === "EACCES" && missingMount(path) !== undefined) return [];
    throw error;
  }
}

/** The map in a SuperNode's directory. No SuperNode may be running there. */
export function storedMapOf({ path, identity }: ServerDirectory, keyFiles: KeyFiles | undefined): ClusterMap | undefined {
  return identity && withClaim(path, () => mapInDirectory(path, keyOf(path, keyFiles)));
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
  const why = `${path} is a drive of MinIO, and qdfs starts on such drives only as a new store on one host. Nothing was changed`;
  const hint =
    "give qdfs empty directories. Then copy from the running MinIO with `qdfs mirror`, or gather its drives on one machine " +
    "and run `qdfs import DIR…`. If this is MinIO's only drive, first start `qdfs server` with that directory alone";
  return new QdfsError("DATA_DIR_UNUSABLE", why, { path, hint, isMinio: true, isDrive: true });
}
