import { expect, test } from "bun:test";
import { again, backoff, deadline, retry } from "../../../src/core/base/concurrency/retry.ts";
import { ignoreFailure, lostRace, QdfsError } from "../../../src/core/base/errors.ts";

const race = new QdfsError("VERSION_DIFFERS", "another writer came first");

/** Timers that fire at once, and a clock that they advance. */
function virtualTime() {
  const pausesMs = [];
  const after = (delayMs, run) => {
    pausesMs.push(delayMs);
    queueMicrotask(run);
    return () => {};
  };
  const clock = { monotonicMs: () => pausesMs.reduce((sum, one) => sum + one, 0) };
  return { pausesMs, clock, timers: { after }, random: { unit: () => 1 } };
}

test("an attempt is repeated until it succeeds, with pauses that double up to their maximum", async () => {
  const time = virtualTime();
  const result = await retry({ limit: 9, on: lostRace, between: backoff(time, 10, 30) }, async (tries) => {
    if (tries < 3) throw race;
    return tries < 5 ? again() : tries;
  });
  expect([result, time.pausesMs]).toEqual([5, [10, 20, 30, 30]]);
});

test("at the limit, the last failure is thrown without another pause", async () => {
  const time = virtualTime();
  const policy = { limit: 3, between: backoff(time, 10, 100) };
  await expect(retry(policy, async (tries) => again(new Error(`attempt ${tries}`)))).rejects.toThrow("attempt 3");
  expect(time.pausesMs).toEqual([10, 20]);
});

test("a deadline ends the retries, and the policy can replace the error", async () => {
  const time = virtualTime();
  const exhausted = (failure, tries) => new Error(`${failure.code} ${tries} times`);
  const policy = { limit: deadline(time.clock, 25), on: lostRace, between: backoff(time, 10, 10), exhausted };
  await expect(retry(policy, () => Promise.reject(race))).rejects.toThrow("VERSION_DIFFERS 4 times");
});

test("an error that the policy does not name is thrown at once", async () => {
  for (const on of [lostRace, undefined]) {
    const unknown = new QdfsError("OUTCOME_UNKNOWN", "it may have been done");
    const attempt = async (tries) => (tries === 1 ? Promise.reject(unknown) : "repeated");
    await expect(retry({ limit: 3, on }, attempt)).rejects.toBe(unknown);
  }
});

test("ignoring failures does not hide a bug", () => {
  expect(ignoreFailure(race)).toBeUndefined();
  expect(() => ignoreFailure(new TypeError("a bug"))).toThrow("a bug");
});
