import { expect, test } from "bun:test";
import { FakeRuntime } from "../../../src/adapters/runtime/fake-runtime.ts";
import { NEVER_MS, REST_AFTER_MS, REST_PERIOD_MS, Rest, routine } from "../../../src/core/base/concurrency/rest.ts";
import { ReportedTime } from "../../../src/core/cluster/time/reported-time.ts";
import { LEAD_MS, Peers } from "../../../src/supernode/voting/peers.ts";

function scene(needsNoConsent = false) {
  const fake = new FakeRuntime();
  const rest = new Rest({ clock: fake.clock, timers: fake.timers, log: fake.log, needsNoConsent });
  /** Starts a routine, and returns the times of its runs. */
  const repeat = (periodMs: number) => {
    const runs: number[] = [];
    const arm = () =>
      routine({ timers: fake.timers, rest }, periodMs, () => {
        runs.push(fake.clock.monotonicMs());
        arm();
      });
    arm();
    return runs;
  };
  const doze = () => {
    fake.advance(REST_AFTER_MS);
    rest.begin();
  };
  return { fake, rest, repeat, doze };
}

test("a server rests only if it is unused, and has the leader's consent", () => {
  const { fake, rest, repeat } = scene();
  repeat(500);
  rest.follow(REST_PERIOD_MS);
  fake.advance(2 * REST_AFTER_MS);
  expect(rest.isResting).toBe(false);
  rest.follow(undefined);
  expect(rest.isUnused).toBe(true);
  rest.follow(60_000);
  expect(rest.periodMs).toBe(REST_PERIOD_MS);
  rest.follow(0);
  expect([rest.isResting, rest.isUnused]).toEqual([false, false]);
});

test("a gateway rests without consent", () => {
  const { fake, rest, repeat } = scene(true);
  repeat(500);
  fake.advance(REST_AFTER_MS - 1);
  expect(rest.isResting).toBe(false);
  fake.advance(500);
  expect(rest.isResting).toBe(true);
});

test("routines share one wake-up for each period, while work in progress and rare work keep their times", () => {
  const { fake, repeat, doze } = scene();
  doze();
  const [often, seldom, working, rare] = [500, 2_000, 100, 7_000].map(repeat);
  fake.advance(3 * REST_PERIOD_MS);
  expect(often).toEqual([15_000, 20_000, 25_000]);
  expect(seldom).toEqual(often);
  expect(working).toHaveLength(150);
  expect(rare).toEqual([17_000, 24_000]);
});

test.each([-86_400_000, -1_234, 1_234, 86_400_000])("a jump of the clock by %d ms lengthens no period", (jumpMs) => {
  const { fake, repeat, doze } = scene();
  doze();
  const runs = repeat(500);
  fake.advance(7_000);
  fake.wallSkewMs = jumpMs;
  fake.advance(4 * REST_PERIOD_MS);
  expect(runs.length).toBeGreaterThanOrEqual(5);
  for (const [at, timeMs] of runs.entries()) expect(timeMs - (runs[at - 1] ?? timeMs)).toBeLessThanOrEqual(REST_PERIOD_MS);
});

test("overdue routines run soon after a use, and a cancelled one never runs", () => {
  const { fake, rest, repeat, doze } = scene();
  doze();
  const runs = repeat(500);
  const cancel = routine({ timers: fake.timers, rest }, 500, () => runs.push(-1));
  fake.advance(2_000);
  rest.use("a test");
  cancel();
  fake.advance(1_100);
  expect(runs).toEqual([12_100, 12_600, 13_100]);
});

test("a rest excuses the silence of others for less than one period, and only until the waking", () => {
  const { fake, rest, doze } = scene();
  doze();
  const heardMs = fake.clock.monotonicMs();
  fake.advance(60_000);
  expect(rest.silenceSince(heardMs, 500)).toBe(60_000 - (REST_PERIOD_MS - 500));
  rest.use("a test");
  fake.advance(3_000);
  expect(rest.silenceSince(heardMs + 59_000, 500)).toBe(3_000);
  expect(rest.silenceSince(heardMs + 61_000, 500)).toBe(2_000);
});

test("a process that must stay awake never asks to rest, ignores the leader's consent, and counts all silence", () => {
  const fake = new FakeRuntime();
  const rest = new Rest({ ...fake, afterMs: NEVER_MS });
  fake.advance(100 * REST_AFTER_MS);
  rest.follow(REST_PERIOD_MS);
  expect(rest).toMatchObject({ isUnused: false, isResting: false, periodMs: 0 });
  expect(rest.silenceSince(0, 500)).toBe(100 * REST_AFTER_MS);
});

test("bursts of queries do not end a rest, but a client that keeps asking does", () => {
  const { fake, rest, doze } = scene();
  doze();
  const ask = (count: number, pauseMs: number) => {
    for (let asked = 0; asked < count; asked += 1, fake.advance(pauseMs)) rest.noteQuery();
  };
  ask(300, 2);
  fake.advance(1_000);
  ask(20, 1_000);
  expect(rest.isResting).toBe(true);
  ask(12, 100);
  expect(rest.isResting).toBe(false);
});

test("a call that takes long ends a rest, and a quick one does not", () => {
  const { fake, rest, doze } = scene();
  doze();
  rest.expect(Promise.resolve(), "a test");
  fake.advance(1_000);
  expect(rest.isResting).toBe(true);
  rest.expect(new Promise(() => {}), "a test");
  fake.advance(500);
  expect(rest.isResting).toBe(false);
});

test("at rest, the time of a SuperNode is still the median of all DataNodes, although they answer seconds apart", () => {
  const fake = new FakeRuntime();
  const time = new ReportedTime(fake.clock);
  const [HOUR_MS, DAY_MS] = [3_600_000, 86_400_000];
  const [first, second, liar] = [1, 2, 3].map((node) => time.expect(node, REST_PERIOD_MS));
  fake.advance(500);
  for (const note of [first, second]) note(fake.clock.wallMs() + HOUR_MS, undefined, 500);
  fake.advance(4_400);
  liar(fake.clock.wallMs() + DAY_MS, undefined, 4_900);
  expect(time.nowMs()).toBe(fake.clock.wallMs() + HOUR_MS);
});

test("the time in an answer that was held counts, unless the answer was slow, too", () => {
  const fake = new FakeRuntime();
  const time = new ReportedTime(fake.clock);
  const [slow, held] = [1, 2].map((node) => time.expect(node, REST_PERIOD_MS));
  fake.advance(5_000);
  slow(fake.clock.wallMs(), undefined, 1_000);
  expect(time.isKnown).toBe(false);
  held(fake.clock.wallMs(), undefined, 4_990);
  expect(time.isKnown).toBe(true);
});

test("a standby that answers once in each period of a rest is never silent for long, even if the leader's timer is late", () => {
  const { fake, rest, doze } = scene();
  const known = { map: { members: [] }, onChange: () => {} };
  const peers = new Peers({ runtime: { clock: fake.clock, rest }, known, diskId: "own" });
  doze();
  peers.heard(2);
  fake.advance(REST_PERIOD_MS + 50);
  expect([peers.isUp(2), peers.silentMs(2)]).toEqual([true, LEAD_MS + 50]);
  fake.advance(1_000);
  expect(peers.isUp(2)).toBe(false);
});
