/** Refuses writes that some DataNodes would lose, reject or store unencrypted, until the cluster map allows them (formats.md). */

import { codeOf, messageOf, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { isPlain } from "../../core/base/path.ts";
import { fileOf, isInternalName, isMarker, isMultipart } from "../../core/base/register-name.ts";
import { requireMembersEncrypted } from "../../core/cluster/levels/encryption.ts";
import { type Feature, hasFeature, isStoreFeature, levelFor } from "../../core/cluster/levels/features.ts";
import { refuseImplicitUpgrade, requireMembersKnow } from "../../core/cluster/levels/store-level.ts";
import type { MapHolder } from "../cluster/map-holder.ts";
import type { SuperNodes } from "../cluster/super-node.ts";

/** The longest name without the feature `objects`, in UTF-8 bytes. */
const PLAIN_BYTES_MAX = 1024;

/** The feature that a register with this name needs, or undefined if every cluster can store the name. */
export function featureOfName(name: Path): Feature | undefined {
  const file = fileOf(name);
  if (isInternalName(file) || isMultipart(name) || !isPlain(file) || Buffer.byteLength(file) > PLAIN_BYTES_MAX) return "objects";
  return isMarker(name) ? "sharedChunks" : undefined;
}

export interface LevelPorts {
  readonly holder: MapHolder;
  readonly superNodes: SuperNodes;
}

/** See Client.requireFeature. */
export async function requireFeature(
  { holder, superNodes }: LevelPorts,
  feature: Feature,
  what: string,
  reachMs?: number,
): Promise<void> {
  if (hasFeature(holder.map, feature)) return;
  await (isStoreFeature(feature) ? holder.refreshAnew() : holder.refresh());
  if (hasFeature(holder.map, feature)) return;
  if (!isStoreFeature(feature))
    throw new QdfsError("WRONG_STATE", `${what} once all DataNodes run this version of qdfs (qdfs nodes)`);
  const level = levelFor(feature);
  refuseImplicitUpgrade(holder.map, level, what);
  requireMembersKnow(holder.map, feature, what); // an older SuperNode does not know the call, and lists all members with level 0
  await superNodes.call((server) => server.raiseStoreLevel({ level }), { reachMs });
  await holder.refreshAnew();
  if (!hasFeature(holder.map, feature))
    throw new QdfsError("CLUSTER_UNREACHABLE", `no server has answered with the map that has store level ${level}`);
}

/** See Client.requireCustomerKeys. */
export async function requireCustomerKeys(ports: LevelPorts): Promise<void> {
  try {
    await requireFeature(ports, "customerKeys", "objects that are encrypted with a client's key (SSE-C) can be stored");
  } catch (error) {
    throw codeOf(error) === "WRONG_STATE" ? new QdfsError("NOT_ALLOWED", messageOf(error)) : error;
  }
}

/** See Client.requireEncryption. */
export async function requireEncryption({ holder, superNodes }: LevelPorts): Promise<void> {
  if (!holder.map.encrypted) await holder.refreshAnew();
  if (holder.map.encrypted) return;
  requireMembersEncrypted(holder.map); // an older SuperNode does not know the call
  await superNodes.call((server) => server.requireEncryption({}));
  await holder.refreshAnew();
}
