/**
 * How much space a DataNode's data really takes. The index knows only the sizes before compression, and Btrfs reports the same
 * for each file. But the data cannot take more than the whole file system has in use. That figure is right for a disk of its own,
 * and an upper limit for a shared one.
 */

import type { DiskUsage } from "../../core/cluster/capacity/headroom.ts";
import type { FileSystemSpace } from "../../core/cluster/capacity/keep-free.ts";
import type { ChunkFiles, NodeStore } from "../../core/datanode-ports.ts";
import type { FileSystemUse } from "../../core/wire/generated/messages.ts";

export interface DiskUsageParts {
  readonly store: Pick<NodeStore, "usage">;
  readonly files: Pick<ChunkFiles, "freeBytes" | "fileSystem">;
}

/** The result of the last periodic check of the disk. Heartbeats use it, so that they never access the disk. */
export interface DiskCheck {
  readonly freeBytes: number;
  readonly fileSystem: FileSystemUse | undefined;
}

/** `extraBytes` are counted in addition to the stored data, such as the free pages of the database. */
export function diskUsageOf({ files, store }: DiskUsageParts, extraBytes = 0): DiskUsage {
  return { ...usedSpaceOf(store.usage().bytes + extraBytes, files.fileSystem?.()), freeBytes: files.freeBytes() };
}

export function fileSystemSpaceOf({ files, store }: DiskUsageParts): FileSystemSpace {
  const freeBytes = files.freeBytes();
  return { sizeBytes: (files.fileSystem?.()?.usedBytes ?? store.usage().bytes) + freeBytes, freeBytes };
}

export function usedSpaceOf(logicalBytes: number, fileSystem: FileSystemUse | undefined): Omit<DiskUsage, "freeBytes"> {
  if (fileSystem === undefined || logicalBytes <= fileSystem.usedBytes) return { usedBytes: logicalBytes };
  return { usedBytes: fileSystem.usedBytes, savedBytes: logicalBytes - fileSystem.usedBytes };
}
