import { expect, test } from "bun:test";
import { FakeRuntime } from "../../src/adapters/runtime/fake-runtime.ts";
import { type ErrorCode, QdfsError } from "../../src/core/base/errors.ts";
import { quantileOf, totalOf } from "../../src/core/base/metrics/histogram.ts";
import { failureAnswer } from "../../src/core/wire/failure.ts";
import { type RequestBody, Want } from "../../src/core/wire/generated/messages.ts";
import { OperationMeter } from "../../src/datanode/health/operation-meter.ts";

const caller = { address: "10.0.0.5", node: 0 };

test("operations are timed until their answer, by outcome, and their steps are only counted", () => {
  const runtime = new FakeRuntime(1);
  const meter = new OperationMeter(runtime);
  const answers: unknown[] = [];
  const ask = (request: RequestBody, tookMs: number, answer = {}) => {
    const reply = meter.timed(request, (given) => answers.push(given), caller);
    runtime.advance(tookMs);
    reply(answer);
    expect(answers.at(-1)).toBe(answer);
  };
  const read = { path: "/a", want: Want.HEAD, version: 0 };
  ask({ settle: { path: "/a", budgetMs: 0 } }, 30, failureAnswer(new QdfsError("CONFLICT", "?")));
  ask({ read }, 3);
  ask({ read: { ...read, want: Want.BALLOT } }, 500);
  const text = meter.metrics();
  expect(text).toContain('_bucket{operation="settle",outcome="CONFLICT",le="0.016"} 0\n');
  expect(text).toContain('_bucket{operation="settle",outcome="CONFLICT",le="0.032"} 1\n');
  expect(text).toContain('_sum{operation="settle",outcome="CONFLICT"} 0.03\n');
  expect(text).toContain('_count{operation="read",outcome="done"} 1\n');
  expect(text).toContain('qdfs_requests_total{kind="read"} 2\n');
  const times = meter.timesOf("reads");
  expect([totalOf(times), totalOf(meter.timesOf("writes"))]).toEqual([1, 0]);
  expect(quantileOf(times, 0.5)).toBeWithin(2.5, 3.5);
});

test("failed and slow operations are logged with their id, but only some of many", () => {
  const runtime = new FakeRuntime(1);
  const meter = new OperationMeter(runtime);
  const operation = { stamp: 1, random: "0123456789abcdef" };
  const mutate = { path: "/a", operation, attempt: 1, budgetMs: 0, ack: 0, remove: { writtenAtMs: 0, by: "" } };
  const ask = (tookMs: number, code?: ErrorCode) => {
    const reply = meter.timed({ mutate }, () => {}, caller);
    runtime.advance(tookMs);
    reply(code === undefined ? {} : failureAnswer(new QdfsError(code, "why not")));
  };
  ask(999);
  ask(5, "CONFIGURATION_STALE");
  expect(runtime.lines).toEqual([]);
  ask(1_500);
  ask(5, "QUORUM_UNAVAILABLE");
  const words = (line: string) => line.slice(line.indexOf("warn"));
  expect(runtime.lines.map(words)).toEqual([
    "warn  an operation was slow what=remove path=/a operation=0123456789abcdef from=10.0.0.5 tookMs=1500",
    'warn  an operation failed what=remove path=/a operation=0123456789abcdef from=10.0.0.5 tookMs=5 code=QUORUM_UNAVAILABLE why="why not"',
  ]);
  for (let count = 0; count < 100; count += 1) ask(0, "OVERLOADED");
  expect(runtime.lines.length).toBe(11);
  runtime.advance(1_000);
  ask(0, "OVERLOADED");
  expect(runtime.lines.at(-1)).toEndWith(" omitted=91");
  for (let count = 0; count < 9; count += 1) ask(1_000);
  expect(runtime.lines.length).toBe(13);
  expect(runtime.lines.at(-1)).toEndWith(" omitted=6");
});
