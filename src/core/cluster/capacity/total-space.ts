/** How much DataNodes hold and can hold, alone and together. Pure. */
import { sumBy } from "../../base/arithmetic.ts";
import { FREE_BYTES_MIN } from "../../limits.ts";
import type { NodeStatus } from "../../wire/generated/messages.ts";

export type SpaceReport = Pick<NodeStatus, "node" | "usedBytes" | "freeBytes" | "capacityBytes" | "fileSystem">;

export interface TotalSpace {
  readonly usedBytes: number;
  /** What can still be written. */
  readonly roomBytes: number;
  /** Whether a host has several file systems. They may share their free space, as the datasets of a ZFS pool do. */
  readonly mayShareDisks: boolean;
}

/** What a DataNode can hold. Its disk may contain other data, too, so this can be far less than the size of the disk. */
export function canHoldBytes({ usedBytes, capacityBytes, freeBytes }: Omit<SpaceReport, "node">): number {
  const unused = Math.max(0, freeBytes - FREE_BYTES_MIN);
  return usedBytes + (capacityBytes === 0 ? unused : Math.max(0, Math.min(unused, capacityBytes - usedBytes)));
}

/** Counts each file system once, however many of these DataNodes use it. */
export function totalSpaceOf(nodes: readonly SpaceReport[]): TotalSpace {
  const disks = byFileSystem(nodes);
  const hosts = disks.flatMap(([first]) => first?.node.hostId || []);
  return { usedBytes: sumBy(disks, usedOn), roomBytes: sumBy(disks, roomOn), mayShareDisks: new Set(hosts).size < hosts.length };
}

/** What the DataNodes hold, and can still write. */
export function holdableBytesOf(nodes: readonly SpaceReport[]): number {
  const { usedBytes, roomBytes } = totalSpaceOf(nodes);
  return usedBytes + roomBytes;
}

export function roomBytesOf(nodes: readonly SpaceReport[]): number {
  return totalSpaceOf(nodes).roomBytes;
}

/** The size of the file systems, including other programs' data, as far as the capacities of the DataNodes allow. */
export function totalSizeBytesOf(nodes: readonly SpaceReport[]): number {
  return sumBy(byFileSystem(nodes), sizeOf);
}

/** A name that DataNodes have in common if they are known to use the same file system. */
export function fileSystemOf({ node, fileSystem }: Pick<NodeStatus, "node" | "fileSystem">): string | undefined {
  return node.hostId && fileSystem ? `${node.hostId} ${fileSystem.device}` : undefined;
}

export function byFileSystem(nodes: readonly SpaceReport[]): readonly (readonly SpaceReport[])[] {
  return [...Map.groupBy(nodes, (status) => fileSystemOf(status) ?? status.node.number).values()];
}

function sizeOf(disk: readonly SpaceReport[]): number {
  const sizes = disk.map(({ fileSystem, freeBytes, capacityBytes }) =>
    fileSystem ? fileSystem.usedBytes + freeBytes : capacityBytes,
  );
  const allowedBytes = sumBy(disk, ({ capacityBytes }) => capacityBytes || Number.POSITIVE_INFINITY);
  return Math.min(Math.max(...sizes), allowedBytes);
}

function usedOn(disk: readonly SpaceReport[]): number {
  const limitBytes = Math.max(...disk.map(({ fileSystem, usedBytes }) => fileSystem?.usedBytes ?? usedBytes));
  const reportedBytes = sumBy(disk, ({ usedBytes }) => usedBytes);
  return Math.min(limitBytes, reportedBytes);
}

function roomOn(disk: readonly SpaceReport[]): number {
  const writableBytes = Math.max(0, ...disk.map(({ freeBytes }) => freeBytes - FREE_BYTES_MIN));
  const allowedBytes = sumBy(disk, (node) => canHoldBytes(node) - node.usedBytes);
  return Math.min(writableBytes, allowedBytes);
}
