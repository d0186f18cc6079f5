/** Estimates how long a move of partitions takes. */
import { MIB, MIGRATION_FILES_PER_SEC, PARTITIONS_CHANGING_MAX } from "../../core/limits.ts";

/** Partitions that change, files that are copied, and bytes. */
export interface Work {
  readonly partitions: number;
  readonly files: number;
  readonly sizeBytes: number;
}

/** A gigabit network allows this rate, beside some traffic of clients. */
const TYPICAL_BYTES_PER_SEC = 64 * MIB;
/** Shorter measurements are ignored. */
const MEASURED_MS_MIN = 2_000;

/** The duration on typical hardware. New plans use this, because an earlier move may have stood still or done other work. */
export function typicalMs({ partitions, files, sizeBytes }: Work): number {
  const copyingSec = Math.max(files / MIGRATION_FILES_PER_SEC, sizeBytes / TYPICAL_BYTES_PER_SEC);
  return Math.ceil(1_000 * (copyingSec + partitions / PARTITIONS_CHANGING_MAX));
}

/** How many times longer than typical the finished work has taken. It is 1 until that can be measured. */
export function slowdownOf(done: Work, forMs: number): number {
  return forMs >= MEASURED_MS_MIN && done.partitions > 0 ? forMs / typicalMs(done) : 1;
}
