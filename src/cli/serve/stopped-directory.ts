/** Finds the directories of stopped servers and their keys, for the commands that work on them directly. */
import { readdirSync, realpathSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import type { KeyFiles } from "../../adapters/storage/files/key-file.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { asDataDirFailure, clusterRootOf, isServerDirectory } from "../../host/supervisor/up-directory.ts";
import { keyFilesOf } from "../flags/encryption-flags.ts";

const identities = () => import("../../adapters/storage/files/identity.ts");

/** The directory if it is a DataNode's, or those of the DataNodes in it. @throws QdfsError LOCAL_FILE, DATA_DIR_UNUSABLE */
export async function dataNodesIn(directory: string): Promise<readonly string[]> {
  const { readIdentity } = await identities();
  const roots = [...new Set([directory, clusterRootOf(directory)])];
  try {
    const servers = roots.flatMap((root) =>
      readdirSync(root)
        .filter(isServerDirectory)
        .map((name) => join(root, name)),
    );
    const found = [directory, ...servers.sort()].filter((path) => readIdentity(path)?.role === "datanode");
    if (found.length > 0) return found;
  } catch (error) {
    throw asDataDirFailure(error, directory);
  }
  throw new QdfsError("DATA_DIR_UNUSABLE", `${directory} holds no data of a DataNode`, { path: directory });
}

/** The directories of this cluster's SuperNodes beside the DataNode's, and in the named places. */
export async function superNodesOf(dataNode: string, named: readonly string[]): Promise<readonly string[]> {
  const { readIdentity } = await identities();
  const clusterId = readIdentity(dataNode)?.clusterId;
  const isOurs = (path: string): boolean => {
    const identity = readIdentity(path);
    return identity?.role === "supernode" && identity.clusterId === clusterId;
  };
  const within = (place: string): string[] => {
    try {
      const root = clusterRootOf(place);
      const inner = readdirSync(root).filter((name) => /^super\.?\d*$/.test(name));
      return [place, ...inner.map((name) => join(root, name))].filter(isOurs).map((path) => realpathSync(path));
    } catch (error) {
      throw asDataDirFailure(error, place);
    }
  };
  const wrong = named.find((place) => within(place).length === 0);
  if (wrong !== undefined) throw new QdfsError("BAD_USAGE", `${wrong} holds no SuperNode of the cluster of ${dataNode}`);
  const beside = isServerDirectory(basename(dataNode)) ? [dirname(dataNode)] : [];
  return [...new Set([...beside, ...named].flatMap(within))];
}

/** @throws QdfsError DATA_DIR_LOCKED */
export async function requireStopped(paths: readonly string[]): Promise<void> {
  const { isInUse } = await import("../../adapters/storage/data-dir.ts");
  const used = paths.find((path) => isInUse(path));
  if (used !== undefined)
    throw new QdfsError("DATA_DIR_LOCKED", `a server uses ${used}`, { path: used, hint: "stop the server first" });
}

interface KeyFlags {
  readonly encrypt: boolean | undefined;
  readonly keyFile: string | undefined;
}

export async function keyFilesFor(path: string, flags: KeyFlags): Promise<KeyFiles | undefined> {
  const [{ readIdentity }, { minioKmsOf }] = await Promise.all([identities(), import("./minio-encryption.ts")]);
  const keyFile = flags.keyFile ?? (readIdentity(path)?.dataKey ? minioKmsOf(process.env)?.keyFile : undefined);
  return keyFilesOf({ encrypt: flags.encrypt || keyFile !== undefined, keyFile, oldKeyFile: undefined });
}
