/** Commands that move data check first whether it fits (cluster/room.ts). */
import { Option } from "clipanion";
import type { Client } from "../../client/client.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { nodeName } from "../../core/base/ids.ts";
import { formatSize } from "../../core/base/units.ts";
import { ADDING_GUIDE } from "../../core/cluster/capacity/adding-guide.ts";
import { type Shortage, shortagesOf } from "../../core/cluster/capacity/room.ts";
import type { ClusterMap } from "../../core/wire/messages.ts";
import type { Output } from "../output/output.ts";
import { newestMap } from "./newest-map.ts";

const DISKS_SHOWN_MAX = 3;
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
  const shortages = shortagesOf(map, change(map), status.nodes);
  if (shortages.length === 0) return;
  const before = new Map(shortagesOf(map, map, status.nodes).map(({ node, needBytes }) => [node, needBytes]));
  const isWorse = shortages.some(({ node, needBytes }) => needBytes > (before.get(node) ?? 0));
  const more = shortages.length > DISKS_SHOWN_MAX ? `; and ${shortages.length - DISKS_SHOWN_MAX} more` : "";
  const why = `there is not enough room: ${shortages.slice(0, DISKS_SHOWN_MAX).map(formatShortage).join("; ")}${more}`;
  const noRoom = shortages.map(({ node }) => nodeName(node));
  const purging = map.policy.autoPurge ? `. ${PURGING}` : "";
  if (onlyWarn || !isWorse) return output.warning(`${why}. The rest waits until you ${MAKE_ROOM}${purging}`, { noRoom });
  const hint = `first ${MAKE_ROOM}. With --ignore-space, the cluster copies what fits, and then waits${purging}`;
  throw new QdfsError("STORAGE_FULL", `${why}. Nothing was changed`, { hint });
}

function formatShortage({ node, needBytes, roomBytes }: Shortage): string {
  return `${nodeName(node)} would get about ${formatSize(needBytes)}, but can take ${formatSize(roomBytes)}`;
}
