import { afterEach, beforeEach, expect, jest, test } from "bun:test";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { RestartLoop } from "../../../src/host/supervisor/restart-loop.ts";

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

/** A loop whose starts fail with the codes in `failures`, and succeed once that list is empty. */
function supervised() {
  const seen = { failures: [], starts: 0, pauses: [], gaveUp: [] };
  const loop = new RestartLoop({
    policy: { pauseMs: 100, pauseMsMax: 400, steadyMs: 10_000, isFinal: ({ code }) => code === "WRONG_KEY" },
    start: async () => {
      seen.starts += 1;
      const code = seen.failures.shift();
      if (code !== undefined) throw new QdfsError(code, "it failed");
    },
    onRestart: ({ pauseMs }) => seen.pauses.push(pauseMs),
    onGiveUp: ({ code }) => seen.gaveUp.push(code),
  });
  return { loop, seen };
}

async function pass(ms) {
  for (let passed = 0; passed < ms; passed += 100) {
    jest.advanceTimersByTime(100);
    for (let tick = 0; tick < 10; tick += 1) await Promise.resolve();
  }
}

test("the pause doubles up to its maximum, and is reset only after the process has served steadily", async () => {
  const { loop, seen } = supervised();
  await loop.start();
  seen.failures.push("LOCAL_FILE", "LOCAL_FILE", "LOCAL_FILE");
  loop.exited("SIGKILL");
  await pass(2_000);
  loop.exited("SIGKILL");
  await pass(11_000);
  loop.exited("SIGKILL");
  expect(seen).toMatchObject({ starts: 6, pauses: [100, 200, 400, 400, 400, 100], gaveUp: [] });
});

test("a final error ends the restarts", async () => {
  const { loop, seen } = supervised();
  seen.failures.push("WRONG_KEY");
  loop.exited("SIGKILL");
  await pass(2_000);
  expect(seen).toMatchObject({ starts: 1, pauses: [100], gaveUp: ["WRONG_KEY"] });
});

test("a stopped loop starts nothing, not even a restart that was already scheduled", async () => {
  const { loop, seen } = supervised();
  loop.exited("SIGKILL");
  loop.stop();
  loop.exited("SIGTERM");
  loop.failed(new QdfsError("WRONG_KEY", "it failed"));
  await pass(2_000);
  expect(seen).toMatchObject({ starts: 0, pauses: [100], gaveUp: [] });
});
