/**
 * Notices that a network or FUSE volume refuses new files, which its free space does not show. For example, mergerfs keeps
 * `minfreespace` free on each disk, and by default uses only the disks that already have the directory.
 */
import { unlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isOperatingFailure, systemCode } from "../../../core/base/errors.ts";
import type { Clock } from "../../../core/ports.ts";
import { isOutOfSpace } from "../files/file-failure.ts";
import { requireClaim } from "../files/held-claims.ts";
import { volumeOf } from "../files/volume.ts";

export const NEW_FILE_PROBE_MS = 5_000;

/** Says whether new files are refused. `writeCount` must change with each attempt to store a chunk. */
export type NewFileProbe = (writeCount: number) => boolean;

/** Returns undefined for a local disk. */
export function watchNewFiles(clock: Clock, dataDir: string): NewFileProbe | undefined {
  return volumeOf(dataDir).kind === "local" ? undefined : limitProbes(clock, () => refusesFile(dataDir));
}

/** Probes only after writes and during a refusal, so that idle disks can sleep. */
export function limitProbes(clock: Pick<Clock, "monotonicMs">, probe: () => boolean): NewFileProbe {
  let last = { atMs: Number.NEGATIVE_INFINITY, writeCount: -1, isRefused: false };
  return (writeCount) => {
    const atMs = clock.monotonicMs();
    if (atMs - last.atMs >= NEW_FILE_PROBE_MS && (last.isRefused || writeCount !== last.writeCount))
      last = { atMs, writeCount, isRefused: probe() };
    return last.isRefused;
  };
}

function refusesFile(dataDir: string): boolean {
  const path = join(dataDir, "chunks", "incoming", "probe");
  try {
    requireClaim(dataDir);
    writeFileSync(path, "");
    unlinkSync(path);
    return false;
  } catch (error) {
    if (!isOperatingFailure(error) && systemCode(error) === "") throw error;
    return isOutOfSpace(error); // the next write reports other failures
  }
}
