/** The engine sizes its heap by the machine's memory. This file makes it collect garbage before a process outgrows its budget. */
import { readFileSync } from "node:fs";
import { KIB, MIB } from "../../core/limits.ts";
import { processRest } from "./process-rest.ts";

const CHECK_MS = 100;
/** Garbage is collected once the process uses this part of its budget. */
const THRESHOLD = 0.7;
/** Another collection is only worthwhile after the process has grown by this part of its budget. */
const GROWTH = 0.06;
/** The pause after a collection, as a multiple of its CPU time. It is shorter for a process close to its budget. */
const PAUSE_FACTOR = 20;
const URGENT = { threshold: 0.85, pauseFactor: 2 };
/** A process is assumed to grow no faster than this, so one that is far below its budget is rarely checked. */
const GROWTH_BYTES_PER_MS = MIB;
/** A process that has used this share of a core since the last check may be making garbage, even if it rests. */
const AT_WORK = 0.05;

/** Runs until the process ends, and does not keep it alive. It has an effect only on Linux. */
export function collectGarbageNear(budgetBytes: number): void {
  let lowestBytes = 0;
  let checked = { atMs: 0, cpuMs: 0 };
  let last = { endedMs: 0, tookMs: 0 };
  const check = (): void => {
    const usedBytes = anonymousBytes();
    const roomBytes = THRESHOLD * budgetBytes - usedBytes;
    const pauseMs = last.tookMs * (usedBytes > URGENT.threshold * budgetBytes ? URGENT.pauseFactor : PAUSE_FACTOR);
    lowestBytes = Math.min(lowestBytes, usedBytes);
    if (roomBytes < 0 && usedBytes >= lowestBytes + GROWTH * budgetBytes && performance.now() >= last.endedMs + pauseMs) {
      const before = process.cpuUsage();
      Bun.gc(true);
      last = { endedMs: performance.now(), tookMs: process.cpuUsage(before).user / 1_000 };
      lowestBytes = anonymousBytes();
    }
    const now = { atMs: performance.now(), cpuMs: process.cpuUsage().user / 1_000 };
    const isAtWork = now.cpuMs - checked.cpuMs >= AT_WORK * (now.atMs - checked.atMs);
    checked = now;
    const delayMs = Math.max(CHECK_MS, Math.min(60_000, roomBytes / GROWTH_BYTES_PER_MS));
    if (isAtWork || !processRest()?.postpone(delayMs, check)) setTimeout(check, delayMs).unref();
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
