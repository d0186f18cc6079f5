/** Commands that move data check first whether it fits, and whether it will cost the trash (capacity/room.ts). */

import { Option } from "clipanion";
import type { Client } from "../../client/client.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { formatSize } from "../../core/base/units.ts";
import { freeBytesToHold } from "../../core/cluster/capacity/headroom.ts";
import { withHolders } from "../../core/cluster/capacity/holders.ts";
import { growthByRecoding, purgingAfter, shareBytesOf } from "../../core/cluster/capacity/room.ts";
import { PURGING, purgingWarning, type RoomWarning, requireRoom } from "../../core/cluster/capacity/room-verdict.ts";
import { placeable } from "../../core/cluster/map/standing.ts";
import type { ClusterMap, SetStorageRequest } from "../../core/wire/generated/messages.ts";
import type { Output } from "../output/output.ts";
import { newestMap } from "./newest-map.ts";

export function ignoreSpaceFlag(): boolean {
  return Option.Boolean("--ignore-space", false, { description: "begin even if the data does not seem to fit" });
}

/** Checks the room for the map that `change` returns. @throws QdfsError as `requireRoom` */
export async function checkRoom(
  client: Client,
  output: Pick<Output, "warning">,
  change: (map: ClusterMap) => ClusterMap,
  options: { readonly onlyWarn: boolean },
): Promise<void> {
  const status = await client.status({ eventual: true });
  const map = await newestMap(client, status);
  warn(output, requireRoom(map, change(map), status.nodes, options));
}

/** Warns if a change of the erasure code will cause automatic purging. @throws QdfsError like Client.setStorage */
export async function checkRoomForStorage(
  client: Client,
  output: Pick<Output, "warning">,
  wanted: SetStorageRequest,
): Promise<void> {
  const { after, chunkBytes, sizeBytes } = await client.setStorage({ ...wanted, dryRun: true });
  const status = await client.status({ eventual: true });
  const map = await newestMap(client, status);
  const target = withHolders({ ...map, storage: after.k === 0 ? null : { ...after, codesSmallFiles: true, holders: [] } });
  warn(output, purgingWarning(purgingAfter(map, status.nodes, growthByRecoding(map, target, chunkBytes || sizeBytes))));
}

/** The size of a new disk is unknown until it has joined. So this says how large the replacements of these DataNodes must be. */
export async function describeNeededDisks(client: Client, numbers: readonly NodeNumber[]): Promise<readonly string[]> {
  const status = await client.status({ eventual: true });
  const map = await newestMap(client, status);
  if (!map.policy.autoPurge) return [];
  return numbers.map((number) => {
    const size = formatSize(freeBytesToHold(shareBytesOf(map, status.nodes, number)));
    return `the new disk for ${nodeName(number)} needs at least ${size} of free space, or the cluster may purge its trash and old versions`;
  });
}

/** A recovery has no leader that knows the disks. It can only tell whether the survivors get more data, with `n` copies. */
export function warnIfSurvivorsGrow(
  output: Pick<Output, "notice">,
  map: ClusterMap,
  lost: readonly NodeNumber[],
  n: number,
): void {
  const members = placeable(map);
  const survivors = members.filter(({ number }) => !lost.includes(number));
  const grows = Boolean(map.storage) || n / survivors.length > map.policy.n / members.length;
  if (map.policy.autoPurge && lost.length > 0 && grows) output.notice(`the remaining disks will get more data. ${PURGING}`);
}

function warn(output: Pick<Output, "warning">, warning: RoomWarning | undefined): void {
  if (warning !== undefined) output.warning(warning.words, warning.details);
}
