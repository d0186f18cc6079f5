/** The real clock, timers, randomness and stderr. The deterministic twin is fake-runtime.ts. */
import { randomBytes } from "node:crypto";
import { writeSync } from "node:fs";
import { uptime } from "node:os";
import { NEVER_MS, Rest } from "../../core/base/concurrency/rest.ts";
import { type AlignedTimers, untilNextTickMs } from "../../core/base/concurrency/sleep.ts";
import type { LogFormat, LogLevel } from "../../core/base/log-line.ts";
import type { Clock, Random, Runtime, Timers } from "../../core/ports.ts";
import { lineLog } from "./log.ts";

const STDERR = 2;
/** Timers take a signed 32-bit number. A longer delay would fire at once. */
const TIMER_MS_MAX = 2 ** 31 - 1;

export const realClock: Clock = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
  uptimeMs: () => uptime() * 1_000,
};

export const realTimers: Timers & AlignedTimers = {
  after: (delayMs, run) => {
    // The runtime prints a warning about a negative delay, which is what a deadline that has just passed gives.
    const timer = setTimeout(run, Math.min(Math.max(0, delayMs), TIMER_MS_MAX));
    return () => clearTimeout(timer);
  },
  soon: (run) => void setImmediate(run),
  aligned: (periodMs) => untilNextTickMs(performance.now(), periodMs),
};

/** Random bytes are fetched in blocks, because every operation needs some, and 2 KiB cost the same as a few bytes. */
const POOL_BYTES = 2048;
/** 48 bits, which a double represents exactly. */
const UNIT_DIGITS = 12;

let pool = "";
let used = 0;

function hex(digits: number): string {
  if (used + digits > pool.length) {
    pool = randomBytes(Math.max(POOL_BYTES, Math.ceil(digits / 2))).toString("hex");
    used = 0;
  }
  const drawn = pool.slice(used, used + digits);
  used += digits;
  return drawn;
}

const random: Random = {
  unit: () => Number.parseInt(hex(UNIT_DIGITS), 16) / 16 ** UNIT_DIGITS,
  hex,
};

/** `level` selects what is logged to stderr. The runtime never rests. */
export function realRuntime(level: LogLevel = "warn", format?: LogFormat): Runtime {
  const write = (line: string) => void writeSync(STDERR, `${line}\n`);
  const parts = { clock: realClock, timers: realTimers, log: lineLog(level, realClock.wallMs, write, format) };
  return { ...parts, random, rest: new Rest({ ...parts, afterMs: NEVER_MS }) };
}

/** Ends the process with this error, for servers that cannot continue: a broken invariant, an unusable disk, another cluster. */
export function endProcess(error: unknown): void {
  queueMicrotask(() => {
    throw error;
  });
}
