/** The engine sizes its heap by the machine's memory. This file makes it collect garbage before a process outgrows its budget. */
import { readFileSync } from "node:fs";
import { KIB, MIB } from "../../limits.ts";

const CHECK_MS = 100;
/** Garbage is collected once the process uses this part of its budget. */
const THRESHOLD = 0.6;
/** Another collection is only worthwhile after the process has grown by this much. */
const GROWTH_BYTES = 4 * MIB;
/** The pause after a collection, as a multiple of its CPU time. */
const PAUSE_FACTOR = 10;
/** A process is assumed to grow no faster than this, so one that is far below its budget is rarely checked. */
const GROWTH_BYTES_PER_MS = MIB;

/** Runs until the process ends, and does not keep it alive. It has an effect only on Linux. */
export function collectGarbageNear(budgetBytes: number): void {
  let lowestBytes = 0;
  const check = (): void => {
    const usedBytes = anonymousBytes();
    const roomBytes = THRESHOLD * budgetBytes - usedBytes;
    const before = process.cpuUsage();
    lowestBytes = Math.min(lowestBytes, usedBytes);
    if (roomBytes < 0 && usedBytes >= lowestBytes + GROWTH_BYTES) {
      Bun.gc(true);
      lowestBytes = anonymousBytes();
    }
    const pauseMs = PAUSE_FACTOR * (process.cpuUsage(before).user / 1_000);
    setTimeout(check, Math.max(CHECK_MS, pauseMs, Math.min(60_000, roomBytes / GROWTH_BYTES_PER_MS))).unref();
  };
  if (process.platform === "linux") check();
}

/** The resident memory that is not backed by files, or 0 if it cannot be read now. */
function anonymousBytes(): number {
  try {
    return Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync("/proc/self/status", "latin1"))?.[1] ?? 0) * KIB;
  } catch {
    return 0;
  }
}
