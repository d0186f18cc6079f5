/** How much DataNodes hold and can hold, alone and together. Pure. */
import { sumBy } from "../../base/arithmetic.ts";
import { groupBy } from "../../base/group-by.ts";
import { FREE_BYTES_MIN } from "../../limits.ts";
import type { NodeStatus } from "../../wire/messages.ts";

export interface TotalSpace {
  readonly usedBytes: number;
  /** What can still be written. */
  readonly roomBytes: number;
  /** Whether a host has several file systems. They may share their free space, as the datasets of a ZFS pool do. */
  readonly mayShareDisks: boolean;
}

/** What a DataNode can hold. Its disk may contain other data, too, so this can be far less than the size of the disk. */
export function canHoldBytes({ usedBytes, capacityBytes, freeBytes }: NodeStatus): number {
  const unused = Math.max(0, freeBytes - FREE_BYTES_MIN);
  return usedBytes + (capacityBytes === 0 ? unused : Math.max(0, Math.min(unused, capacityBytes - usedBytes)));
}

/** Counts each file system once, however many of these DataNodes use it. */
export function totalSpaceOf(nodes: readonly NodeStatus[]): TotalSpace {
  const disks = [...groupBy(nodes, (status) => fileSystemOf(status) ?? status.node.number).values()];
  const hosts = disks.flatMap(([first]) => first?.node.hostId || []);
  return { usedBytes: sumBy(disks, usedOn), roomBytes: sumBy(disks, roomOn), mayShareDisks: new Set(hosts).size < hosts.length };
}

/** A name that DataNodes have in common if they are known to use the same file system. */
export function fileSystemOf({ node, fileSystem }: Pick<NodeStatus, "node" | "fileSystem">): string | undefined {
  return node.hostId && fileSystem ? `${node.hostId} ${fileSystem.device}` : undefined;
}

function usedOn(disk: readonly NodeStatus[]): number {
  const limitBytes = Math.max(...disk.map(({ fileSystem, usedBytes }) => fileSystem?.usedBytes ?? usedBytes));
  const reportedBytes = sumBy(disk, ({ usedBytes }) => usedBytes);
  return Math.min(limitBytes, reportedBytes);
}

function roomOn(disk: readonly NodeStatus[]): number {
  const writableBytes = Math.max(0, ...disk.map(({ freeBytes }) => freeBytes - FREE_BYTES_MIN));
  const allowedBytes = sumBy(disk, (node) => canHoldBytes(node) - node.usedBytes);
  return Math.min(writableBytes, allowedBytes);
}
