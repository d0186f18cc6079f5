import { expect, spyOn, test } from "bun:test";
import { realTimers } from "../../../src/adapters/runtime/runtime.ts";
import { processTimers } from "../../../src/host/supervisor/time-limit.ts";

test.each([
  ["a runtime", realTimers],
  ["a command", processTimers],
])("a timer of %s whose deadline has passed runs without the negative delay that Bun warns of", async (_, timers) => {
  using set = spyOn(globalThis, "setTimeout");
  await new Promise<void>((resolve) => timers.after(-0.5, resolve));
  expect(set.mock.calls[0][1]).toBe(0);
});
