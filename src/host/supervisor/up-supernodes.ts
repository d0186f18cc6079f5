/** Which SuperNodes a start of `qdfs up` runs, and where. The map in their directories says which of them are members. */

import { existsSync } from "node:fs";
import { join } from "node:path";
import type { KeyFiles } from "../../adapters/storage/files/key-file.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { parseAddress } from "../../core/base/units.ts";
import { isNewerMap } from "../../core/cluster/map/map.ts";
import { memberWith, superNodeName } from "../../core/cluster/map/supernodes.ts";
import { type ClusterMap, SecurityMode } from "../../core/wire/generated/messages.ts";
import { SUPER } from "./up-directory.ts";

/** The directories of SuperNodes. Their ports must stay below the first HTTP port, which is 80 higher. */
const DIRECTORIES = Array.from({ length: 80 }, (_, index) => (index === 0 ? SUPER : `${SUPER}${index + 1}`));

export interface UpSuperNode {
  readonly directory: string;
  /** The SuperNode's port, or 0 for any free port. */
  readonly port: number;
}

export interface UpSuperNodes {
  /** The existing members, which start together. For a new cluster, this is the first SuperNode. */
  readonly members: readonly [UpSuperNode, ...UpSuperNode[]];
  /** The new SuperNodes, which join one after the other. */
  readonly newcomers: readonly UpSuperNode[];
  /** The directories of SuperNodes that were removed from the cluster. */
  readonly removed: readonly string[];
}

export interface WantedSuperNodes {
  readonly dataDir: string;
  readonly port: number;
  /** The number of SuperNodes. Default: the existing ones, or one for a new cluster. */
  readonly supernodes?: number | undefined;
  readonly keyFiles: KeyFiles | undefined;
  readonly restored: boolean;
  readonly secure?: boolean;
}

export interface StoredSuperNode {
  readonly directory: string;
  readonly diskId: string;
  readonly map: ClusterMap;
}

export function superNodeDirectories(dataDir: string): readonly string[] {
  return DIRECTORIES.filter((name) => existsSync(join(dataDir, name)));
}

/** @throws QdfsError BAD_USAGE, DATA_DIR_UNUSABLE, DATA_DIR_LOCKED */
export async function upSuperNodes(wanted: WantedSuperNodes): Promise<UpSuperNodes> {
  const { dataDir, keyFiles, supernodes = 1 } = wanted;
  const directories = superNodeDirectories(dataDir);
  if (supernodes === 1 && directories.every((name) => name === SUPER)) return planSuperNodes(wanted, []);
  return planSuperNodes(wanted, await storedSuperNodes(dataDir, keyFiles));
}

/** Reads the maps of the SuperNodes, which must not be running. */
export async function storedSuperNodes(dataDir: string, keyFiles: KeyFiles | undefined): Promise<readonly StoredSuperNode[]> {
  const [{ keyOf, withClaim }, { readIdentity }, { mapInDirectory }] = await Promise.all([
    import("../../adapters/storage/data-dir.ts"),
    import("../../adapters/storage/files/identity.ts"),
    import("../../adapters/storage/supernode/map-repair.ts"),
  ]);
  return superNodeDirectories(dataDir).flatMap((directory) => {
    const path = join(dataDir, directory);
    const identity = readIdentity(path);
    if (identity === undefined) return [];
    const map = withClaim(path, () => mapInDirectory(path, keyOf(path, keyFiles)));
    return map === undefined ? [] : [{ directory, diskId: identity.diskId, map }];
  });
}

function newestOf(stored: readonly StoredSuperNode[]): StoredSuperNode | undefined {
  return stored.toSorted((a, b) => Number(isNewerMap(b.map, a.map)) - Number(isNewerMap(a.map, b.map)))[0];
}

export function newestMapOf(stored: readonly StoredSuperNode[]): ClusterMap | undefined {
  return newestOf(stored)?.map;
}

/** `stored`: the directories that have a map. @throws QdfsError BAD_USAGE, DATA_DIR_UNUSABLE */
export function planSuperNodes(wanted: WantedSuperNodes, stored: readonly StoredSuperNode[]): UpSuperNodes {
  const { port, restored } = wanted;
  const at = (directory: string): UpSuperNode => ({ directory, port: port === 0 ? 0 : port + DIRECTORIES.indexOf(directory) });
  const newest = newestOf(stored);
  if (newest === undefined)
    return { members: [at(SUPER)], newcomers: DIRECTORIES.slice(1, wanted.supernodes ?? 1).map(at), removed: [] };
  const { map } = newest;
  const present = map.members?.length ? stored.filter(({ diskId }) => memberWith(map, diskId)) : [newest];
  const count = wanted.supernodes ?? present.length;
  refuseImpossible(wanted, count, present, map);
  // With --restored, keep one SuperNode: one that starts from a snapshot removes the others from the cluster (P32).
  const staying = restored ? [present.includes(newest) ? newest : present[0]].filter((one) => one !== undefined) : present;
  const [first, ...others] = staying.map(({ directory, diskId }) => {
    const address = staying.length > 1 && port === 0 ? memberWith(map, diskId)?.address : undefined;
    return address === undefined ? at(directory) : { directory, port: parseAddress(address).port };
  });
  if (first === undefined)
    throw new QdfsError("DATA_DIR_UNUSABLE", `all SuperNodes in ${wanted.dataDir} were removed from their cluster`);
  const unused = DIRECTORIES.filter((name) => stored.every(({ directory }) => directory !== name));
  return {
    members: [first, ...others],
    newcomers: unused.slice(0, count - staying.length).map(at),
    removed: stored.filter((one) => !staying.includes(one)).map(({ directory }) => directory),
  };
}

function refuseImpossible(
  { secure }: WantedSuperNodes,
  count: number,
  present: readonly StoredSuperNode[],
  map: ClusterMap,
): void {
  const last = memberWith(map, present.at(-1)?.diskId ?? "");
  const removal = `start it as before, and remove SuperNodes first, as in: ${shellCommand`qdfs remove ${superNodeName(last?.number ?? 2)}`}`;
  if (count < present.length)
    throw new QdfsError("BAD_USAGE", `this cluster has ${present.length} SuperNodes, not ${count}`, { hint: removal });
  if (count === 1 || !secure || map.security?.mode === SecurityMode.SECURE) return;
  const hint = present.length > 1 ? removal : "start it once with --secure alone, and then add --supernodes";
  throw new QdfsError("BAD_USAGE", "a cluster can become secure only while it has one SuperNode", { hint });
}
