/** Commands that move data check first whether it fits, and whether it will cost the trash (capacity/room.ts). */

import { Option } from "clipanion";
import type { Client } from "../../client/client.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { formatSize } from "../../core/base/units.ts";
import { ADDING_GUIDE } from "../../core/cluster/capacity/adding-guide.ts";
import { freeBytesToHold } from "../../core/cluster/capacity/headroom.ts";
import { withHolders } from "../../core/cluster/capacity/holders.ts";
import {
  formatPurging,
  formatShortages,
  growthByRecoding,
  purgingAfter,
  purgingByMoves,
  type Shortage,
  shareBytesOf,
  shortagesOf,
} from "../../core/cluster/capacity/room.ts";
import { placeable } from "../../core/cluster/map/standing.ts";
import type { ClusterMap, SetStorageRequest } from "../../core/wire/generated/messages.ts";
import type { Output } from "../output/output.ts";
import { newestMap } from "./newest-map.ts";

const MAKE_ROOM = `add a disk or a machine (${ADDING_GUIDE}), or free space (see \`qdfs du --reclaimable\`)`;
const PURGING =
  "A disk that runs low makes the cluster purge its trash and old versions early, unless you restart with --auto-purge off";

export function ignoreSpaceFlag(): boolean {
  return Option.Boolean("--ignore-space", false, { description: "begin even if the data does not seem to fit" });
}

/**
 * Checks the room for the map that `change` returns. A shortage that the change does not make worse is only a warning, so that a
 * command can be repeated or undone.
 * @throws QdfsError STORAGE_FULL, unless `onlyWarn` is set
 */
export async function checkRoom(
  client: Client,
  output: Pick<Output, "warning">,
  change: (map: ClusterMap) => ClusterMap,
  { onlyWarn }: { readonly onlyWarn: boolean },
): Promise<void> {
  const status = await client.status({ eventual: true });
  const map = await newestMap(client, status);
  const target = change(map);
  const shortages = shortagesOf(map, target, status.nodes);
  if (shortages.length === 0) return warnOfPurging(output, purgingByMoves(map, target, status.nodes));
  const before = new Map(shortagesOf(map, map, status.nodes).map(({ node, needBytes }) => [node, needBytes]));
  const isWorse = shortages.some(({ node, needBytes }) => needBytes > (before.get(node) ?? 0));
  const why = `there is not enough room: ${formatShortages(shortages)}`;
  const noRoom = shortages.map(({ node }) => nodeName(node));
  const purging = map.policy.autoPurge ? `. ${PURGING}` : "";
  if (onlyWarn || !isWorse) return output.warning(`${why}. The rest waits until you ${MAKE_ROOM}${purging}`, { noRoom });
  const hint = `first ${MAKE_ROOM}. With --ignore-space, the cluster copies what fits, and then waits${purging}`;
  throw new QdfsError("STORAGE_FULL", `${why}. Nothing was changed`, { hint });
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
  const target = withHolders({ ...map, storage: after.k === 0 ? null : { ...after, holders: [] } });
  warnOfPurging(output, purgingAfter(map, status.nodes, growthByRecoding(map, target, chunkBytes || sizeBytes)));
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

function warnOfPurging(output: Pick<Output, "warning">, shortages: readonly Shortage[]): void {
  if (shortages.length === 0) return;
  output.warning(formatPurging(shortages), { willPurge: shortages.map(({ node }) => nodeName(node)) });
}
