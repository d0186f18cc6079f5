/** For tests on real clocks, which must not fail because a machine is slow. */

import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import type { Runtime } from "../../src/core/ports.ts";

/** Resolves when the condition holds. After the deadline it rejects with `what`, which defaults to the condition's source. */
export async function until(holds: () => boolean | Promise<boolean>, what = String(holds), timeoutMs = 180_000): Promise<void> {
  const endMs = performance.now() + timeoutMs;
  while (!(await holds())) {
    if (performance.now() >= endMs) throw new Error(`not within ${timeoutMs / 1000} s: ${what}`);
    await Bun.sleep(5);
  }
}

/**
 * Time limit for something that must happen at once. In virtual time this is `virtualMs`. On a real clock it is half of
 * `insteadMs`, the time that it would take if it did not happen at once.
 */
export function atOnceMs({ runtime }: { readonly runtime: Runtime }, virtualMs: number, insteadMs: number): number {
  return runtime instanceof FakeRuntime ? virtualMs : insteadMs / 2;
}
