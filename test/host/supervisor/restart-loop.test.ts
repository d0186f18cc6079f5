import { afterEach, beforeEach, expect, jest, test } from "bun:test";
import { QdfsError } from "../../../src/core/base/errors.ts";
import { RestartLoop } from "../../../src/host/supervisor/restart-loop.ts";
import { isFinalFailure, ServerGroup } from "../../../src/host/supervisor/server-group.ts";

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

/** A loop whose starts fail with the codes in `failures`, and succeed once that list is empty. */
function supervised() {
  const seen = { failures: [], starts: 0, pauses: [] };
  const loop = new RestartLoop({
    policy: { pauseMs: 100, pauseMsMax: 400, steadyMs: 10_000 },
    start: async () => {
      seen.starts += 1;
      const code = seen.failures.shift();
      if (code !== undefined) throw new QdfsError(code, "it failed");
    },
    onRestart: ({ pauseMs }) => seen.pauses.push(pauseMs),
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
  expect(seen).toMatchObject({ starts: 6, pauses: [100, 200, 400, 400, 400, 100] });
});

/** A group whose starts fail with these codes, before any process exists. */
function failingGroup(codes) {
  const said = [];
  const group = new ServerGroup({
    policy: { pauseMs: 100, pauseMsMax: 400, steadyMs: 10_000 },
    isFinal: isFinalFailure,
    prepare: () => Promise.reject(new QdfsError(codes.shift(), "it failed")),
    say: (text) => said.push(text),
  });
  return { group, server: group.at("/d"), said };
}

const LAUNCH = { role: "datanode", port: 0, args: [] };

test("a server's first start is repeated only on request, and a final error ends the restarts", async () => {
  const codes = ["LOCAL_FILE", "LOCAL_FILE", "WRONG_KEY", "LOCAL_FILE"];
  const { server, said } = failingGroup(codes);
  await expect(server.keep(() => LAUNCH)).rejects.toThrow("it failed");
  await pass(2_000);
  expect(said).toEqual([]);
  server.retry();
  await pass(2_000);
  expect(said.map((line) => line.split("; ")[1])).toEqual([
    "restarting it in 100 ms",
    "restarting it in 200 ms",
    "it stays down",
  ]);
  expect(codes).toEqual(["LOCAL_FILE"]);
});

test("a watched server only becomes due, and a stopped group starts nothing, not even in another directory", async () => {
  const codes = ["LOCAL_FILE", "LOCAL_FILE"];
  const { group, server } = failingGroup(codes);
  await server.start("disk", LAUNCH);
  expect(server.isDue).toBe(false);
  await pass(200);
  expect(server.isDue).toBe(true);
  await group.stop();
  expect(server.isDue).toBe(false);
  await expect(group.at("/other").keep(() => LAUNCH)).rejects.toThrow("stopping");
  expect(codes).toEqual(["LOCAL_FILE"]);
});

test("a stopped loop starts nothing, not even a restart that was already scheduled", async () => {
  const { loop, seen } = supervised();
  loop.exited("SIGKILL");
  loop.stop();
  loop.exited("SIGTERM");
  loop.failed(new QdfsError("WRONG_KEY", "it failed"));
  await pass(2_000);
  expect(seen).toMatchObject({ starts: 0, pauses: [100] });
});
