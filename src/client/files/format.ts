/** Refuses writes that some DataNodes would lose, reject or store unencrypted, until the cluster map allows them (formats.md). */

import { QdfsError } from "../../base/errors.ts";
import type { Path } from "../../base/ids.ts";
import { isPlain } from "../../base/path.ts";
import { fileOf, isMarker, isMultipart, isOwn } from "../../base/register-name.ts";
import { requireMembersEncrypted } from "../../cluster/encryption.ts";
import { levelOf, OBJECTS_LEVEL, SHARING_LEVEL } from "../../cluster/format-level.ts";
import { FILE_SYSTEM_LEVEL, requireMembersKnow, storeLevelOf } from "../../cluster/store-level.ts";
import type { MapHolder } from "../cluster/map-holder.ts";
import type { SuperNodes } from "../cluster/super-node.ts";

/** The longest name before OBJECTS_LEVEL, in UTF-8 bytes. */
const PLAIN_BYTES_MAX = 1024;

/** The lowest format level at which a register can have this name. */
export function levelOfName(name: Path): number {
  const file = fileOf(name);
  if (isOwn(file) || isMultipart(name) || !isPlain(file) || Buffer.byteLength(file) > PLAIN_BYTES_MAX) return OBJECTS_LEVEL;
  return isMarker(name) ? SHARING_LEVEL : 1;
}

/** Checks the cluster's format level. `what` starts the error message, as in "/a can be stored". @throws QdfsError WRONG_STATE */
export async function requireLevel({ holder }: { readonly holder: MapHolder }, level: number, what: string): Promise<void> {
  if (levelOf(holder.map) < level) await holder.refresh();
  if (levelOf(holder.map) >= level) return;
  throw new QdfsError("WRONG_STATE", `${what} once all DataNodes run this version of qdfs (qdfs nodes)`);
}

export interface LevelPorts {
  readonly holder: MapHolder;
  readonly superNodes: SuperNodes;
}

/** @throws as Client.requireStoreLevel */
export async function requireFileSystemLevel(ports: LevelPorts, what: string): Promise<void> {
  if (storeLevelOf(ports.holder.map) < FILE_SYSTEM_LEVEL) await requireStoreLevel(ports, FILE_SYSTEM_LEVEL, what);
}

/** See Client.requireStoreLevel. `reachMs`: how long to look for a SuperNode. */
export async function requireStoreLevel(
  { holder, superNodes }: LevelPorts,
  level: number,
  what: string,
  reachMs?: number,
): Promise<void> {
  if (storeLevelOf(holder.map) < level) await holder.refreshAnew();
  if (storeLevelOf(holder.map) >= level) return;
  requireMembersKnow(holder.map, level, what); // an older SuperNode does not know the call, and lists all members with level 0
  await superNodes.call((server) => server.raiseStoreLevel({ level }), { reachMs });
  await holder.refreshAnew();
  if (storeLevelOf(holder.map) < level)
    throw new QdfsError("CLUSTER_UNREACHABLE", `no server has answered with the map that has store level ${level}`);
}

/** See Client.requireEncryption. */
export async function requireEncryption({ holder, superNodes }: LevelPorts): Promise<void> {
  if (!holder.map.encrypted) await holder.refreshAnew();
  if (holder.map.encrypted) return;
  requireMembersEncrypted(holder.map); // an older SuperNode does not know the call
  await superNodes.call((server) => server.requireEncryption({}));
  await holder.refreshAnew();
}
