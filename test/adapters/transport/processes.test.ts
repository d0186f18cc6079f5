/** Sessions to a process that is killed, restarted, stopped and continued. */

import { afterAll, expect, test } from "bun:test";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { WebSocketSessionDialer } from "../../../src/adapters/transport/http/web-socket-session.ts";
import { SESSION_STALL_MS } from "../../../src/adapters/transport/session/watch.ts";
import { codeOf } from "../../../src/core/base/errors.ts";
import type { Session } from "../../../src/core/ports.ts";
import { LONG } from "../../support/long.ts";
import { until } from "../../support/patience.ts";
import { readOf, TestCounter } from "../conformance/session.ts";

/** A time-out for calls that must end sooner. */
const LONG_MS = 60_000;

const children: Bun.Subprocess[] = [];
const dialers: WebSocketSessionDialer[] = [];

afterAll(() => {
  for (const dialer of dialers.splice(0)) dialer.close();
  for (const child of children.splice(0)) child.kill("SIGKILL");
});

async function startChild(port = "0") {
  const child = Bun.spawn([process.execPath, join(import.meta.dir, "child.ts"), port], { stdout: "pipe", stderr: "inherit" });
  children.push(child);
  const reader = child.stdout.getReader();
  const { value } = await reader.read();
  reader.releaseLock();
  return { child, address: new TextDecoder().decode(value).trim() };
}

function sessionTo(address: string): Session {
  const dialer = new WebSocketSessionDialer(realRuntime("quiet"), new TestCounter(1), () => ({
    clusterId: "here",
    node: 0,
    version: "",
  }));
  dialers.push(dialer);
  return dialer.session(address);
}

/** The outcome of a call, and how long it took. */
async function timed(call: Promise<unknown>): Promise<{ outcome: string; tookMs: number }> {
  const startMs = performance.now();
  const outcome = await call.then(
    () => "answered",
    (error) => codeOf(error) ?? String(error),
  );
  return { outcome, tookMs: performance.now() - startMs };
}

// They mostly wait.
test.concurrent("when the server is killed, calls end long before their time-out, and after a restart it answers", async () => {
  const { child, address } = await startChild();
  const session = sessionTo(address);
  await session.call(1, readOf("/warm"), LONG_MS);
  const calls = Array.from({ length: 50 }, () => session.call(1, readOf("/never"), LONG_MS));
  await session.call(1, readOf("/after them"), LONG_MS);
  const outcomes = Promise.all(calls.map(timed));
  child.kill("SIGKILL");
  for (const { outcome, tookMs } of await outcomes) {
    expect(outcome).toBe("NODE_SILENT");
    expect(tookMs).toBeLessThan(LONG_MS / 2);
  }
  const outcome = async () => (await timed(session.call(1, readOf("/a"), LONG_MS))).outcome;
  await until(async () => (await outcome()) === "NODE_UNREACHABLE");

  await startChild(address.split(":")[1]);
  await until(async () => (await outcome()) === "answered");
});

test.concurrent("a stopped server is silent, its calls time out, and it answers again once it continues", async () => {
  const { child, address } = await startChild();
  const session = sessionTo(address);
  await session.call(1, readOf("/warm"), LONG_MS);
  child.kill("SIGSTOP");
  const short = timed(session.call(1, readOf("/a"), 300));
  const long = timed(session.call(1, readOf("/a"), LONG_MS));
  await until(() => session.state === "silent");
  expect(await short).toEqual({ outcome: "NODE_SILENT", tookMs: expect.any(Number) });
  expect((await short).tookMs).toBeWithin(290, LONG_MS / 2);
  child.kill("SIGCONT");
  const { outcome, tookMs } = await long;
  expect(outcome).toBe("answered");
  expect(tookMs).toBeLessThan(LONG_MS / 2);
  expect(session.state).toBe("ready");
});

test.concurrent.if(LONG)("a server that stays stopped becomes unreachable, and is found again once it continues", async () => {
  const { child, address } = await startChild();
  const session = sessionTo(address);
  await session.call(1, readOf("/warm"), LONG_MS);
  child.kill("SIGSTOP");
  const { outcome, tookMs } = await timed(session.call(1, readOf("/a"), LONG_MS));
  expect(outcome).toBe("NODE_SILENT");
  expect(tookMs).toBeWithin(SESSION_STALL_MS - 100, LONG_MS / 2);
  expect(session.state).toBe("unreachable");
  await Bun.sleep(2500); // time for reconnections, which must not count as success
  expect(session.state).toBe("unreachable");
  expect((await timed(session.call(1, readOf("/a"), LONG_MS))).tookMs).toBeLessThan(LONG_MS / 2);
  child.kill("SIGCONT");
  await until(() => session.state === "ready");
  expect((await timed(session.call(1, readOf("/a"), LONG_MS))).outcome).toBe("answered");
});
