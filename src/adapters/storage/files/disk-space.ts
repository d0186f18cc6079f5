/** How much room the disk of a directory has. */
import { randomBytes } from "node:crypto";
import { rmSync, type StatsFs, statfsSync, writeFileSync } from "node:fs";
import { isOutOfSpace } from "./file-failure.ts";

export interface DiskSpace {
  readonly sizeBytes: number;
  /** What a user without privileges can still write. Quotas of users and groups do not show here. */
  readonly freeBytes: number;
}

/** The size of the probe file, which is more than a database writes at once. */
const PROBE_BYTES = 2 ** 20;

export function diskSpace(path: string): DiskSpace {
  return spaceIn(statfsSync(path));
}

/** What all programs use of the file system. Undefined if it does not say, like some network and FUSE file systems. */
export function usedBytesIn(stats: StatsFs): number | undefined {
  const usedBytes = (Number(stats.blocks) - Number(stats.bfree)) * blockBytesOf(stats);
  return usedBytes > 0 && Number.isSafeInteger(usedBytes) ? usedBytes : undefined;
}

/** Blocks are counted in frsize. bsize is the best size of a transfer: 256 times as much on virtiofs and some NFS mounts. */
function blockBytesOf(stats: StatsFs & { readonly frsize?: number }): number {
  return Number(stats.frsize || stats.bsize);
}

export function spaceIn(stats: StatsFs): DiskSpace {
  const blockBytes = blockBytesOf(stats);
  return { sizeBytes: Number(stats.blocks) * blockBytes, freeBytes: Number(stats.bavail) * blockBytes };
}

/** Whether the disk or a quota refuses new bytes now. Tries it with a file of this name, which is removed again. */
export function refusesBytes(probe: string): boolean {
  try {
    writeFileSync(probe, randomBytes(PROBE_BYTES)); // zeros take no room where data is compressed
    return false;
  } catch (error) {
    return isOutOfSpace(error);
  } finally {
    try {
      rmSync(probe, { force: true });
    } catch {
      // If the probe file cannot be removed, the disk is failing, which the caller reports.
    }
  }
}
