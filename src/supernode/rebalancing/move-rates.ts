/** How fast partitions move: as measured since they began to move, or else as fast as is typical of one DataNode. */
import { MIB, MIGRATION_FILES_PER_SEC, PARTITIONS_CHANGING_MAX } from "../../limits.ts";

export interface Rates {
  readonly partitionsPerSec: number;
  readonly filesPerSec: number;
  readonly bytesPerSec: number;
}

/** Partitions that change, files that are copied, and bytes. */
export interface Work {
  readonly partitions: number;
  readonly files: number;
  readonly sizeBytes: number;
}

/** The approximate duration at these rates, ms. */
export function expectedMs(
  { partitions, files, sizeBytes }: Work,
  { filesPerSec, bytesPerSec, partitionsPerSec }: Rates,
): number {
  return Math.ceil(1_000 * (Math.max(files / filesPerSec, sizeBytes / bytesPerSec) + partitions / partitionsPerSec));
}

/** The rate that is assumed before anything was measured. A gigabit network allows it, beside some traffic of clients. */
const TYPICAL_BYTES_PER_SEC = 64 * MIB;
/** Shorter measurements are ignored. */
const MEASURED_MS_MIN = 2_000;

/** Estimates the rates from the work done in the last `forMs`. A count of 0 says nothing, so the default rate is used. */
export function ratesOf({ partitions, files, sizeBytes }: Work, forMs: number): Rates {
  const measured = (count: number, otherwise: number): number =>
    forMs >= MEASURED_MS_MIN && count > 0 ? (1_000 * count) / forMs : otherwise;
  return {
    partitionsPerSec: Math.min(PARTITIONS_CHANGING_MAX, measured(partitions, PARTITIONS_CHANGING_MAX)),
    filesPerSec: measured(files, MIGRATION_FILES_PER_SEC),
    bytesPerSec: measured(sizeBytes, TYPICAL_BYTES_PER_SEC),
  };
}
