/** Decides from the cluster map which parts of this machine have left the cluster: a disk, its SuperNode, or all of it. Pure. */
import { QdfsError } from "../../../core/base/errors.ts";
import { NO_ADDRESS } from "../../../core/cluster/map/map.ts";
import { standingOf } from "../../../core/cluster/map/standing.ts";
import { memberWith } from "../../../core/cluster/map/supernodes.ts";
import { isRemovedDisk, nodesOn } from "../../../core/cluster/membership/machines.ts";
import { type ClusterMap, Standing } from "../../../core/wire/generated/messages.ts";
import { type Directory, isMember, type ServerDirectory } from "./directories.ts";
import type { MachineState } from "./machine-state.ts";

type OwnDisks = Pick<MachineState, "record" | "directories">;

function diskIdOf({ identity }: ServerDirectory): string {
  return identity?.diskId ?? "";
}

/** Whether all DataNodes in the directory are being drained, or were removed. */
export function isLeaving(map: ClusterMap, { dataNodes }: Directory): boolean {
  return dataNodes.every((dataNode) => isLeavingDisk(map, diskIdOf(dataNode)));
}

export function isLeavingDisk(map: ClusterMap, diskId: string): boolean {
  return map.nodes.some((node) => node.diskId === diskId && standingOf(node) === Standing.DRAINING) || isRemovedDisk(map, diskId);
}

/** The paths of the DataNodes that are still listed, although they have left the map. */
export function goneDirectories({ gone }: ClusterMap, directories: readonly Directory[]): readonly string[] {
  const members = directories.flatMap(({ dataNodes }) => dataNodes.filter(isMember));
  return members.filter((one) => gone?.some(({ diskId }) => diskId === diskIdOf(one))).map(({ path }) => path);
}

/** Whether the cluster has gone on without this SuperNode, whose HOST:PORT is `address`. The map must be the leader's. */
export function isRemovedSuperNode(map: ClusterMap, superNode: ServerDirectory, address: string): boolean {
  return map.members?.length ? memberWith(map, diskIdOf(superNode)) === undefined : !map.supernodes.includes(address);
}

/**
 * Refuses a machine that still has its old disks, although all its servers were removed. An additional empty directory means that
 * the machine is only changing disks, unless its token has been revoked, too.
 * @throws QdfsError DISK_REFUSED
 */
export function refuseIfLeft(map: ClusterMap, { record, directories }: OwnDisks, isRevoked: boolean): void {
  const dataNodes = directories.flatMap((directory) => directory.dataNodes);
  const known = [...Object.values(record.disks ?? {}), ...dataNodes.filter(isMember).map(diskIdOf)];
  const hasNewDisk = directories.some((one) => one.failure === undefined && !one.dataNodes.some(isMember));
  const hasSuperNode = directories.some(
    ({ superNode }) => isMember(superNode) && (!map.members?.length || memberWith(map, diskIdOf(superNode))),
  );
  if (!dataNodes.some(isMember) || !known.every((diskId) => isRemovedDisk(map, diskId))) return;
  if (!isRevoked && (hasNewDisk || hasSuperNode)) return;
  throw new QdfsError("DISK_REFUSED", `${record.name} has left cluster ${record.clusterId}: it was retired or replaced`, {
    hint: "stop and disable this server. Wipe its disks only when you know that the cluster misses no data. With empty directories, it can join as a new machine",
  });
}

/** Whether all DataNodes at this machine's name are its own, so that any earlier machine of that name has been replaced. */
export function hasTakenOver(map: ClusterMap, { record, directories }: OwnDisks): boolean {
  const own = directories.flatMap(({ dataNodes }) => dataNodes.map(diskIdOf));
  const current = nodesOn(map, record.name).filter(({ grpc, diskId }) => grpc !== NO_ADDRESS && !isRemovedDisk(map, diskId));
  return current.length > 0 && current.every(({ diskId }) => own.includes(diskId));
}
