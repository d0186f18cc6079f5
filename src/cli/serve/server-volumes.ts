/** Chooses the directories of `qdfs server`. It follows MinIO and Bitnami's image, unless that would leave a store behind. */
import { existsSync, readdirSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { missingMount } from "../../host/local/expected-mounts.ts";
import { isMissing } from "../../host/local/local-failure.ts";
import { isMinioVolume } from "../../host/minio/migration-record.ts";
import { clusterRootOf, isServerDirectory } from "../../host/supervisor/up-directory.ts";
import { hasRunIn } from "./late-boot.ts";
import { isDirectoryList } from "./minio-settings.ts";

type Volumes = readonly string[];

/** The places in which directories or URLs can be named. */
export interface VolumeSources {
  readonly args?: Volumes | undefined;
  /** --volumes or --data. */
  readonly flags?: Volumes | undefined;
  /** MINIO_VOLUMES, which MinIO prefers to its arguments. */
  readonly minio?: Volumes | undefined;
  /** MINIO_DATA_DIR, which Bitnami's image uses if it has no command. */
  readonly bitnami?: Volumes | undefined;
  /** The directory in the default command of the image. */
  readonly fallback?: Volumes | undefined;
  /** What the variables name without MINIO_ARGS and MINIO_ENDPOINTS. */
  readonly former?: Volumes | undefined;
}

export interface VolumeChoice {
  readonly volumes: Volumes;
  /** Other directories, in which the user may expect the data. */
  readonly unserved?: Volumes;
  readonly notice?: string;
}

export async function chooseVolumes({ args, flags, minio, bitnami, fallback, former }: VolumeSources): Promise<VolumeChoice> {
  const wanted = (args === undefined ? (flags ?? minio ?? bitnami ?? fallback) : (minio ?? args)) ?? [];
  // An old store may be in this directory, and must not be hidden.
  const earlier = args ?? fallback ?? flags ?? former ?? wanted;
  if (isSame(wanted, earlier)) {
    const isOverlooked = minio === undefined && bitnami?.some(hasStore) && !isSame(bitnami, wanted);
    return { volumes: wanted, ...(isOverlooked && { unserved: bitnami }) };
  }
  const hasOnlyData = earlier.some(isMinioVolume) && !wanted.some(hasStore);
  if (hasOnlyData || (await mayBeInUse(earlier))) return { volumes: earlier, unserved: wanted };
  const notice = `serving ${wanted.join(" ")} instead of ${earlier.join(" ")}, because MINIO_VOLUMES overrides the arguments`;
  return { volumes: wanted, ...(args !== undefined && { notice }) };
}

export function hasStore(directory: string): boolean {
  return isMinioVolume(directory) || hasRunIn(directory);
}

/** One volume can be linked or mounted at two paths. */
function isSame(first: Volumes, second: Volumes): boolean {
  const identityOf = (path: string): string => {
    if (!existsSync(path)) return resolve(path);
    const { dev, ino } = statSync(path, { bigint: true });
    return `${dev}:${ino}`;
  };
  return first.map(identityOf).join("\0") === second.map(identityOf).join("\0");
}

/** False only if it is certain that no qdfs store with objects, versions or users is there. */
async function mayBeInUse(volumes: Volumes): Promise<boolean> {
  const [directory = ""] = volumes;
  if (isDirectoryList(volumes) || (!hasRunIn(directory) && missingMount(directory) !== undefined)) return true;
  const root = clusterRootOf(directory);
  // MinIO's buckets may have the names of servers.
  if (root === directory && isMinioVolume(directory)) return false;
  const { isUnusedNode } = await import("../../adapters/storage/datanode/unused-node.ts");
  try {
    const nodes = readdirSync(root).filter((name) => isServerDirectory(name) && name.startsWith("dn"));
    return !nodes.every((name) => isUnusedNode(join(root, name, "node.db")));
  } catch (error) {
    return !isMissing(error);
  }
}
