/** Whether a change that moves data may begin, and what its owner should know first. Pure. */
import { QdfsError } from "../../base/errors.ts";
import { nodeName } from "../../base/ids.ts";
import type { ClusterMap } from "../../wire/generated/messages.ts";
import { ADDING_GUIDE } from "./adding-guide.ts";
import { type DiskReport, formatPurging, formatShortages, purgingByMoves, type Shortage, shortagesOf } from "./room.ts";

const MAKE_ROOM = `add a disk or a machine (${ADDING_GUIDE}), or free space (see \`qdfs du --reclaimable\`)`;
export const PURGING =
  "A disk that runs low makes the cluster purge its trash and old versions early, unless you restart with --auto-purge off";

export interface RoomWarning {
  readonly words: string;
  readonly details: Readonly<Record<string, readonly string[]>>;
}

/**
 * A shortage that the change does not make worse is only a warning, so that a command can be repeated or undone.
 * @throws QdfsError STORAGE_FULL, unless `onlyWarn` is set
 */
export function requireRoom(
  map: ClusterMap,
  target: ClusterMap,
  reports: readonly DiskReport[],
  { onlyWarn }: { readonly onlyWarn: boolean },
): RoomWarning | undefined {
  const shortages = shortagesOf(map, target, reports);
  if (shortages.length === 0) return purgingWarning(purgingByMoves(map, target, reports));
  const before = new Map(shortagesOf(map, map, reports).map(({ node, needBytes }) => [node, needBytes]));
  const isWorse = shortages.some(({ node, needBytes }) => needBytes > (before.get(node) ?? 0));
  const why = `there is not enough room: ${formatShortages(shortages)}`;
  const noRoom = shortages.map(({ node }) => nodeName(node));
  const purging = map.policy.autoPurge ? `. ${PURGING}` : "";
  if (onlyWarn || !isWorse) return { words: `${why}. The rest waits until you ${MAKE_ROOM}${purging}`, details: { noRoom } };
  const hint = `first ${MAKE_ROOM}. With --ignore-space, the cluster copies what fits, and then waits${purging}`;
  throw new QdfsError("STORAGE_FULL", `${why}. Nothing was changed`, { hint });
}

/** @throws QdfsError STORAGE_FULL if there is a shortage */
export function requireRoomForLayout(shortages: readonly Shortage[]): void {
  if (shortages.length === 0) return;
  const why = `there is not enough room for the new layout: ${formatShortages(shortages)}`;
  throw new QdfsError("STORAGE_FULL", `${why}. Nothing was changed`, { hint: `first ${MAKE_ROOM}` });
}

export function purgingWarning(shortages: readonly Shortage[]): RoomWarning | undefined {
  if (shortages.length === 0) return undefined;
  return { words: formatPurging(shortages), details: { willPurge: shortages.map(({ node }) => nodeName(node)) } };
}
