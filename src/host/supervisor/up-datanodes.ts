/** Decides which DataNodes a start of `qdfs up` runs, and which of them are new. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import type { KeyFiles } from "../../adapters/storage/files/key-file.ts";
import { storedSuperNodes } from "./up-supernodes.ts";

export interface UpDataNodes {
  /** The directories of DataNodes that were removed from the cluster, which would refuse them. */
  readonly removed: readonly string[];
  /** The directories in which a new DataNode joins. */
  readonly fresh: readonly string[];
}

export async function upDataNodes(
  dataDir: string,
  names: readonly string[],
  keyFiles: KeyFiles | undefined,
): Promise<UpDataNodes> {
  const absent = names.filter((name) => !existsSync(join(dataDir, name)));
  const asFound = { removed: [], fresh: absent };
  if (names.length === 1 || absent.length === names.length) return asFound;
  const { readIdentity } = await import("../../adapters/storage/files/identity.ts");
  try {
    const maps = (await storedSuperNodes(dataDir, keyFiles)).map(({ map }) => map);
    const diskIds = names.map((name) => readIdentity(join(dataDir, name))?.diskId);
    const gone = new Set<string | undefined>(maps.flatMap((map) => map.gone ?? []).map(({ diskId }) => diskId));
    // An empty directory is a new disk only if no member is missing. Otherwise it may be a disk that is not mounted.
    const isComplete = maps.length > 0 && maps.every(({ nodes }) => nodes.every(({ diskId }) => diskIds.includes(diskId)));
    return {
      removed: names.filter((_, index) => gone.has(diskIds[index])),
      fresh: isComplete ? names.filter((_, index) => diskIds[index] === undefined) : absent,
    };
  } catch {
    return asFound; // A server whose directory is unreadable or in use reports that itself.
  }
}
