/** How many seconds each file took in one run of the gate, the slowest first. A new checkout starts its files in that order. */
import { readFileSync, writeFileSync } from "node:fs";
import type { FileResult } from "./results.ts";

export const GATE_TIMINGS = "test/gate-timings.json";

type Timings = Readonly<Record<string, number>>;

export function readTimings(path: string): Timings {
  return JSON.parse(readFileSync(path, "utf8"));
}

/** A file that is not listed counts as the slowest, because a slow file that starts last prolongs the whole run. */
export function expectedMs(timings: Timings, file: string): number {
  return (timings[file] ?? Number.MAX_SAFE_INTEGER) * 1_000;
}

/** Lists `files` with their times in `results`, or else with their earlier times. A failed file may have ended early. */
export function updateTimings(path: string, files: readonly string[], results: ReadonlyMap<string, FileResult>): void {
  const earlier = readTimings(path);
  const entries = files.flatMap((file): [string, number][] => {
    const result = results.get(file);
    const seconds = result?.failures.length === 0 ? Math.round(result.durationMs / 1_000) : earlier[file];
    return seconds === undefined ? [] : [[file, seconds]];
  });
  writeFileSync(path, `${JSON.stringify(Object.fromEntries(entries.sort((a, b) => b[1] - a[1])), null, 2)}\n`);
}
