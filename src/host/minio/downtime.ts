/** Estimates how long S3 is down during a move. The speeds come from the benchmark `switch`. Pure. */
import { formatMany, formatSize } from "../../core/base/units.ts";
import { MIB } from "../../core/limits.ts";
import { type Amount, formatEstimate } from "./progress.ts";

/** This covers both passes over the content: verifying and copying. */
const BYTES_PER_SEC = 75 * MIB;
/** Each further drive has a file to read for every version, and holds a copy or shard of it. */
const VERSION_MS = { base: 0.15, perDrive: 0.39 };
/** What a version takes in addition if its content is in separate files, whether or not that was prepared. */
const IN_FILES_MS = { base: 1, perDrive: 1 };
/** The time to start the servers, and to store users and settings. */
const START_MS = { base: 3_000, perDrive: 2_000 };
/** The share of the content that is assumed to change between the preparation and the start. */
const CHANGED_PERCENT = 1;

export interface Workload {
  readonly all: Amount;
  /** The versions whose content is in separate files. */
  readonly inFiles: Amount;
  /** The part of that content which `--prepare` stores. */
  readonly preparableBytes: number;
  readonly drives: number;
  /** How long it has taken to read the metadata, if that was measured. */
  readonly scanMs?: number;
}

export interface Downtime {
  readonly unpreparedMs: number;
  readonly preparedMs: number;
}

export function estimateDowntime(workload: Workload): Downtime {
  const { all, preparableBytes, drives } = workload;
  const totalMs = (sizeBytes: number): number =>
    Math.ceil(costMs(START_MS, drives) + versionsMs(workload) + (1_000 * sizeBytes) / BYTES_PER_SEC);
  const preparedBytes = preparableBytes * (1 - CHANGED_PERCENT / 100);
  return { unpreparedMs: totalMs(all.sizeBytes), preparedMs: totalMs(all.sizeBytes - preparedBytes) };
}

/** The estimate and its assumptions, as lines. */
export function describeDowntime(workload: Workload): readonly string[] {
  const { unpreparedMs, preparedMs } = estimateDowntime(workload);
  const { versions } = workload.all;
  const perSec = versions === 0 ? 1_000 / costMs(VERSION_MS, workload.drives) : (1_000 * versions) / versionsMs(workload);
  const speeds = `${formatSize(BYTES_PER_SEC)} and ${formatMany(Math.ceil(perSec), "version")} per second`;
  return [
    `S3 is down for about ${formatEstimate(unpreparedMs)} without --prepare, and about ${formatEstimate(preparedMs)} after it`,
    `this assumes ${speeds}, as with two cores and SSDs, and that ${CHANGED_PERCENT}% of the content changes after --prepare`,
  ];
}

/** A move reads the metadata for the survey, and again for the copy. On hard disks, that takes longer than anything else. */
function versionsMs({ all, inFiles, drives, scanMs = 0 }: Workload): number {
  const usualMs = all.versions * costMs(VERSION_MS, drives) + inFiles.versions * costMs(IN_FILES_MS, drives);
  return scanMs < 1_000 ? usualMs : Math.max(usualMs, 2 * scanMs);
}

function costMs({ base, perDrive }: typeof VERSION_MS, drives: number): number {
  return base + perDrive * drives;
}
