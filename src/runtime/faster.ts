import type { Runtime } from "../ports.ts";

/** A runtime whose monotonic clock and timers go this many times as fast. */
export function faster({ clock, timers, random, log }: Runtime, speed: number): Runtime {
  return {
    clock: { monotonicMs: () => speed * clock.monotonicMs(), wallMs: () => clock.wallMs() },
    timers: { after: (delayMs, run) => timers.after(delayMs / speed, run), soon: (run) => timers.soon(run) },
    random,
    log,
  };
}
