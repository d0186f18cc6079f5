/** A time of day that advances with the elapsed time, whatever happens to the system clock. */
import type { Clock, Runtime } from "../../ports.ts";

/** The uptime has a resolution of up to a second, so a smaller gap to the monotonic clock does not show a suspend. */
const SUSPEND_MS_MIN = 2_000;

/** Returns a monotonic clock that also counts the time for which the machine was suspended, as a laptop is overnight. */
export function elapsedClock(clock: Clock): () => number {
  const uncountedMs = (): number => (clock.uptimeMs === undefined ? 0 : clock.uptimeMs() - clock.monotonicMs());
  let wallOffsetMs = clock.wallMs() - clock.monotonicMs();
  let knownUncountedMs = uncountedMs();
  let suspendedMs = 0;
  return () => {
    const monotonicMs = clock.monotonicMs();
    const offsetMs = clock.wallMs() - monotonicMs;
    // Reading the uptime is a system call. It is needed only after the system clock has jumped.
    if (Math.abs(offsetMs - wallOffsetMs) >= SUSPEND_MS_MIN) {
      const gapMs = uncountedMs() - knownUncountedMs;
      if (gapMs >= SUSPEND_MS_MIN) suspendedMs += gapMs;
      knownUncountedMs += gapMs;
      wallOffsetMs = offsetMs;
    }
    return monotonicMs + suspendedMs;
  };
}

/** Returns the current value of a time of day, in ms since the Unix epoch. */
export type RunningTime = () => number;

/** The time that is `timeMs` now. */
export function runningFrom(timeMs: number, elapsedMs: () => number): RunningTime {
  const offsetMs = timeMs - elapsedMs();
  return () => Math.floor(offsetMs + elapsedMs());
}

/** The same runtime, with the cluster time as its wall clock. */
export function withClusterTime(
  { clock, timers, random, log, tracer, rest, storeLevel }: Runtime,
  wallMs: RunningTime,
  signingMs: RunningTime = wallMs,
): Runtime {
  return {
    clock: { monotonicMs: () => clock.monotonicMs(), wallMs, signingMs, systemMs: () => systemTimeMs(clock) },
    ...{ timers, random, log, tracer, rest, storeLevel },
  };
}

/** The time by which signatures, links and sessions are dated and checked. */
export function signingTimeMs(clock: Clock): number {
  return clock.signingMs?.() ?? clock.wallMs();
}

/** The time on this machine's own clock. */
export function systemTimeMs(clock: Clock): number {
  return clock.systemMs?.() ?? clock.wallMs();
}
