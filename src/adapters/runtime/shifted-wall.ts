import type { Runtime } from "../../core/ports.ts";

/** The same runtime with a wall clock that is wrong by this many ms. */
export function withShiftedWall(runtime: Runtime, shiftMs: () => number): Runtime {
  const { clock } = runtime;
  return { ...runtime, clock: { monotonicMs: () => clock.monotonicMs(), wallMs: () => clock.wallMs() + shiftMs() } };
}
