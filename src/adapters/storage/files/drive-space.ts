/** Measures the file system of a directory in the terms in which DataNodes report theirs. */
import { statfsSync, statSync } from "node:fs";
import { spaceIn, usedBytesIn } from "./disk-space.ts";
import { fileFailure } from "./file-failure.ts";

export interface DriveSpace {
  readonly device: string;
  readonly freeBytes: number;
  /** The used and the free space, without the blocks that are reserved for root. */
  readonly totalBytes: number;
}

/** @throws QdfsError as `fileFailure` */
export function measureDrive(root: string): DriveSpace {
  try {
    const stats = statfsSync(root);
    const { freeBytes } = spaceIn(stats);
    return { device: String(statSync(root).dev), freeBytes, totalBytes: freeBytes + (usedBytesIn(stats) ?? 0) };
  } catch (error) {
    throw fileFailure(error, root);
  }
}
