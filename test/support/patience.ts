/** For tests on real clocks, which must not fail because a machine is slow. */

import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { codeOf } from "../../src/core/base/errors.ts";
import type { Runtime } from "../../src/core/ports.ts";

/**
 * The deadline of a wait or a call that must succeed. It only ends a hang, and does so before the runner's time limit, whose
 * message cannot say what the test was waiting for.
 */
export const HANG_MS = 180_000;

/** Resolves when the condition holds. After the deadline it rejects with `what`, which defaults to the condition's source. */
export async function until(holds: () => boolean | Promise<boolean>, what = String(holds), timeoutMs = HANG_MS): Promise<void> {
  const endMs = performance.now() + timeoutMs;
  while (!(await holds())) {
    if (performance.now() >= endMs) throw new Error(`not within ${timeoutMs / 1000} s: ${what}`);
    await Bun.sleep(5);
  }
}

/** Starts a client or a gateway of a running cluster. Both give up after a few seconds, which a busy machine may exceed. */
export async function whenReachable<Started>(start: () => Promise<Started>): Promise<Started> {
  const endMs = performance.now() + HANG_MS;
  for (;;) {
    try {
      return await start();
    } catch (error) {
      if (codeOf(error) !== "CLUSTER_UNREACHABLE" || performance.now() >= endMs) throw error;
    }
  }
}

/**
 * Time limit for something that must happen at once. In virtual time this is `virtualMs`. On a real clock it is half of
 * `insteadMs`, the time that it would take if it did not happen at once.
 */
export function atOnceMs({ runtime }: { readonly runtime: Runtime }, virtualMs: number, insteadMs: number): number {
  return runtime instanceof FakeRuntime ? virtualMs : insteadMs / 2;
}
