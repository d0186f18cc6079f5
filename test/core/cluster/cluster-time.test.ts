/** The rules by which a DataNode accepts or refuses the clocks' time (P59). */

import { describe, expect, test } from "bun:test";
import { DAY_MS } from "../../../src/core/base/units.ts";
import { defaultSettings } from "../../../src/core/bucket-settings/settings.ts";
import { LOCK } from "../../../src/core/cluster/retention/locks.ts";
import { agreedTimeMs, areGoneWithoutData } from "../../../src/core/cluster/time/agreement.ts";
import { ClusterTime, type Readings } from "../../../src/core/cluster/time/cluster-time.ts";
import { ReportedTime } from "../../../src/core/cluster/time/reported-time.ts";
import { NO_STEPS, STEPS_MAX, setbackOver } from "../../../src/core/cluster/time/steps.ts";
import type { StoredTime } from "../../../src/core/cluster/time/stored-time.ts";
import { ClockState, NodeState } from "../../../src/core/wire/generated/messages.ts";
import { dueByClock } from "../../../src/frontends/buckets/due-by-clock.ts";
import { testMap } from "../../client/fakes.ts";

const START_MS = Date.UTC(2027, 0, 1);
const [MINUTE_MS, HOUR_MS, YEAR_MS] = [60_000, 3_600_000, 365 * DAY_MS];
const NEW_DISK: StoredTime = { writtenAtMs: 0, clockJumpMs: 0 };

/** One of `machineCount` machines. At first, all clocks are right. */
class Machine {
  trueMs = START_MS;
  skewMs = 0;
  suspendedMs = 0;
  pausedMs = 0;
  readonly clock = {
    wallMs: () => this.trueMs + this.skewMs,
    monotonicMs: () => this.trueMs - START_MS - this.pausedMs - this.suspendedMs,
    uptimeMs: () => this.trueMs - START_MS - this.pausedMs,
  };
  time = new ClusterTime(this.clock, NEW_DISK);
  readonly #machineCount: number;

  constructor(machineCount = 1) {
    this.#machineCount = machineCount;
    this.check(Array(machineCount - 1).fill(0));
  }

  /** Checks against other clocks that are wrong by these amounts. Returns the errors of both times, rounded to minutes. */
  check(othersMs: readonly number[] = [], more: Partial<Readings> = {}): { now: number; passed: number } {
    const clocksMs = othersMs.map((skewMs) => this.trueMs + skewMs);
    this.time.check({ machineCount: this.#machineCount, clocksMs, peers: [], mayBegin: true, haveAllAnswered: true, ...more });
    const errorOf = (timeMs: number) => Math.round((timeMs - this.trueMs) / MINUTE_MS) * MINUTE_MS + 0;
    return { now: errorOf(this.time.nowMs()), passed: errorOf(this.time.passedMs()) };
  }

  /** The virtual machine stands still, and its clock is then set to the right time. */
  pause(forMs: number): void {
    this.trueMs += forMs;
    this.pausedMs += forMs;
  }

  ageOf(dateMs: number): number {
    return this.time.passedMs(dateMs) - dateMs;
  }

  reboot(offMs: number, skewMs = this.skewMs, stored = this.time.stored): void {
    this.trueMs += offMs;
    this.skewMs = skewMs;
    this.time = new ClusterTime(this.clock, stored);
  }
}

const RIGHT = { now: 0, passed: 0 };

test("the agreed time is one that a majority of all machines has reached", () => {
  const agreed = (count: number, ...skewsMs: number[]) =>
    agreedTimeMs(
      skewsMs.map((ms) => START_MS + ms),
      count,
    );
  expect([agreed(3, 0, 0, YEAR_MS), agreed(3, 0, -YEAR_MS, 0), agreed(3, 0, 50_000), agreed(5, 0, 0, 0, DAY_MS, DAY_MS)]).toEqual(
    Array(4).fill(START_MS),
  );
  expect([
    agreed(3, 0, DAY_MS),
    agreed(3, -DAY_MS, 0, DAY_MS),
    agreed(4, 0, 0, DAY_MS, DAY_MS),
    agreed(5, 0, 0),
    agreed(3, -START_MS, -START_MS),
  ]).toEqual(Array(5).fill(undefined));
});

describe("three machines", () => {
  test.each([YEAR_MS, 5 * MINUTE_MS, -HOUR_MS, -START_MS])(
    "outvote a clock that is wrong by %d ms, also after a boot",
    (skewMs) => {
      const machine = new Machine(3);
      machine.skewMs = skewMs;
      expect(machine.check([0, 0])).toEqual(RIGHT);
      machine.reboot(YEAR_MS);
      expect(machine.check([0, 0])).toEqual(RIGHT);
    },
  );

  test("without agreement, date new versions by the elapsed time, and let nothing expire", () => {
    const machine = new Machine(3);
    machine.trueMs += DAY_MS;
    expect(machine.check([YEAR_MS])).toEqual({ now: 0, passed: -DAY_MS });
    machine.reboot(DAY_MS, 30 * DAY_MS);
    const peers = [{ trackedMs: machine.trueMs, verified: true, jumpMs: 0 }];
    expect(machine.check([0], { peers })).toEqual({ now: 0, passed: -machine.trueMs });
    expect(machine.check([0, 0])).toEqual(RIGHT);
  });
});

describe.each([1, 2])("%d machine(s)", (count) => {
  /** Both clocks are wrong in the same way. */
  const check = (machine: Machine) => machine.check(Array(count - 1).fill(machine.skewMs));

  test.each([HOUR_MS, 30 * DAY_MS, YEAR_MS])(
    "date by the clock and expire by the elapsed time after a jump of %d ms, until the clock returns",
    (skewMs) => {
      const machine = new Machine(count);
      machine.skewMs = skewMs;
      machine.trueMs += 100 * DAY_MS;
      expect(check(machine)).toEqual({ now: skewMs, passed: 0 });
      machine.reboot(HOUR_MS);
      expect(check(machine)).toEqual({ now: skewMs, passed: 0 });
      expect(machine.time.report().state).toBe(ClockState.JUMPED);
      machine.skewMs = 0;
      expect(check(machine)).toEqual(RIGHT);
      machine.reboot(42 * DAY_MS);
      expect(check(machine)).toEqual(RIGHT);
    },
  );

  test.each([START_MS, YEAR_MS])("do not age new data by the correction of a clock that booted %d ms behind", (behindMs) => {
    const machine = new Machine(count);
    machine.reboot(21 * DAY_MS, -behindMs);
    expect(check(machine).now).toBe(-21 * DAY_MS);
    const dateMs = machine.time.nowMs();
    machine.skewMs = 0;
    expect([check(machine).now, machine.ageOf(dateMs)]).toEqual([0, 0]);
  });

  test("see no jump in a short reboot that resets the clock", () => {
    const machine = new Machine(count);
    machine.reboot(5 * MINUTE_MS, -START_MS);
    check(machine);
    machine.skewMs = 0;
    expect(check(machine)).toEqual(RIGHT);
  });

  test("after a year off, date new versions by the clock, but expire by it only once it is confirmed", () => {
    const machine = new Machine(count);
    for (const offMs of [YEAR_MS, 0]) {
      machine.reboot(offMs);
      expect(check(machine)).toEqual({ now: 0, passed: -YEAR_MS });
    }
    machine.time.confirm();
    expect(check(machine)).toEqual(RIGHT);
  });

  test("do not follow a clock that is set back", () => {
    const machine = new Machine(count);
    machine.trueMs += YEAR_MS;
    check(machine);
    machine.skewMs = -30 * DAY_MS;
    machine.trueMs += 60 * DAY_MS;
    expect(check(machine)).toEqual({ now: 0, passed: -30 * DAY_MS });
  });

  test("let NTP take back a wrong time of the boot", () => {
    const machine = new Machine(count);
    machine.reboot(MINUTE_MS, 8 * HOUR_MS);
    check(machine);
    machine.skewMs = 0;
    expect(check(machine)).toEqual(RIGHT);
  });

  test("count many small jumps as a large one, but follow a slow drift", () => {
    const errorAfter = (pauseMs: number): number => {
      const machine = new Machine(count);
      for (let step = 0; step < 100; step += 1) {
        machine.trueMs += pauseMs;
        machine.skewMs += MINUTE_MS;
        check(machine);
      }
      return check(machine).passed / MINUTE_MS;
    };
    expect([errorAfter(2_000), errorAfter(DAY_MS)]).toEqual([15, 100]);
  });

  test.each([
    [100, 0],
    [1_000, 6 * DAY_MS],
  ])("age data by the elapsed time through %d nightly pauses, at most %d ms late", (nights, lateMsMax) => {
    const machine = new Machine(count);
    const datesMs = Array.from({ length: nights }, (_, night) => {
      machine.pause(16 * HOUR_MS);
      const dateMs = machine.time.nowMs();
      expect(dateMs).toBe(machine.trueMs);
      check(machine);
      if (night % 7 === 0) machine.reboot(8 * HOUR_MS);
      else machine.trueMs += 8 * HOUR_MS;
      check(machine);
      return dateMs;
    });
    const lateMs = datesMs.map((dateMs, night) => (nights - night) * 8 * HOUR_MS - machine.ageOf(dateMs));
    expect(Math.min(...lateMs)).toBe(0);
    expect(Math.max(...lateMs)).toBeLessThanOrEqual(lateMsMax);
    expect(machine.ageOf(machine.time.agoMs(100 * HOUR_MS))).toBe(100 * HOUR_MS);
    expect(machine.time.report().steps?.jumps.length).toBe(Math.min(nights, STEPS_MAX));
  });

  test.each([
    ["version 0.4.0 has refused a jump", { clockJumpMs: 3 * DAY_MS }],
    ["the record is damaged", { clockJumpMs: 1, clockSteps: "{" }],
  ])("date by the clock, and expire nothing early, if %s", (_, stored) => {
    const machine = new Machine(count);
    machine.reboot(4 * DAY_MS, 0, { writtenAtMs: START_MS, ...stored });
    machine.reboot(0);
    expect(check(machine)).toEqual({ now: 0, passed: -4 * DAY_MS });
    expect([0, 1, 4].map((days) => machine.ageOf(START_MS + days * DAY_MS))).toEqual([0, 0, 0]);
  });

  test("remember a step back across a boot, and let no later jump shorten a lock that was set after it", () => {
    const machine = new Machine(count);
    machine.skewMs = DAY_MS;
    const writtenAtMs = machine.time.nowMs();
    machine.reboot(0, 0);
    expect(check(machine)).toEqual(RIGHT);
    const { steps } = machine.time.report();
    const isAmbiguous = (hours: number) => Boolean(steps && setbackOver(steps, START_MS + hours * HOUR_MS));
    expect([-1, 1, 25].map(isAmbiguous)).toEqual([false, true, false]);
    machine.skewMs = YEAR_MS;
    check(machine);
    const headers = { [LOCK.MODE]: "COMPLIANCE", [LOCK.UNTIL]: new Date(START_MS + 2 * DAY_MS).toISOString() };
    expect(machine.time.lockTimeMs({ writtenAtMs, headers })).toBe(START_MS);
  });

  test("count a suspend as elapsed time", () => {
    const machine = new Machine(count);
    machine.trueMs += DAY_MS;
    machine.suspendedMs += DAY_MS;
    expect(check(machine)).toEqual(RIGHT);
  });
});

test("one of two machines does not believe its own clock after a boot", () => {
  const machine = new Machine(2);
  machine.reboot(0, 30 * DAY_MS);
  expect([machine.check().passed, machine.check([0]).passed]).toEqual([0, 0]);
});

test.each([2, 3])("after a year off, one unset clock of %d does not make new versions a year old", (count) => {
  const machine = new Machine(count);
  machine.reboot(YEAR_MS);
  expect(machine.check([-machine.trueMs]).now).toBe(0);
});

test("after weeks off, a dead disk delays expiry only briefly", () => {
  const machine = new Machine();
  machine.reboot(21 * DAY_MS);
  expect(machine.check([], { haveAllAnswered: false })).toEqual({ now: 0, passed: -21 * DAY_MS });
  machine.trueMs += MINUTE_MS;
  expect(machine.check([], { haveAllAnswered: false })).toEqual(RIGHT);
});

test("a new disk does not accept a jump that the other disks of its machine refuse", () => {
  const machine = new Machine();
  machine.reboot(0, 30 * DAY_MS, NEW_DISK);
  expect(machine.check([], { mayBegin: false }).passed).toBe(-START_MS);
  expect(machine.check([], { peers: [{ trackedMs: START_MS, verified: false, jumpMs: 30 * DAY_MS }] }).passed).toBe(0);
});

test("a client follows the servers' time, and ignores answers that are late or have none", () => {
  const machine = new Machine();
  const time = new ReportedTime(machine.clock);
  machine.skewMs = YEAR_MS;
  time.expect("older version")(undefined);
  expect(time.nowMs()).toBe(START_MS + YEAR_MS);
  for (const [server, skewMs] of [0, 0, DAY_MS].entries()) time.expect(server)(START_MS + skewMs);
  const late = time.expect(0);
  machine.trueMs += HOUR_MS;
  late(START_MS);
  expect(time.nowMs()).toBe(START_MS + HOUR_MS);
});

test("a new disk dates versions by its corrected clock before the next check", () => {
  const machine = new Machine(2);
  machine.reboot(0, -YEAR_MS, NEW_DISK);
  machine.check();
  machine.skewMs = 0;
  expect([machine.time.nowMs(), machine.time.passedMs()]).toEqual([START_MS, 0]);
});

test("a new disk that has reached no other machine does not follow its clock backwards", () => {
  const machine = new Machine(2);
  machine.reboot(0, 0, NEW_DISK);
  machine.skewMs = -DAY_MS;
  expect(machine.check().now).toBe(0);
});

test("the preview of a confirmation names the dates that only the jump keeps", () => {
  const steps = { ...NO_STEPS, jumps: [{ fromMs: START_MS, toMs: START_MS + 3 * DAY_MS }] };
  const lifecycle = [1, 10].map((days) => ({ id: `${days} days`, prefix: "", tags: {}, expireAfterMs: days * DAY_MS }));
  const lines = dueByClock(steps, START_MS + 5 * DAY_MS, testMap().policy, [{ ...defaultSettings(0), name: "logs", lifecycle }]);
  expect(lines.filter((line) => line.includes("logs"))).toEqual([
    expect.stringMatching(/"10 days": objects written from 2026-12-24.* to 2026-12-27/),
  ]);
});

test.each([
  [DAY_MS, DAY_MS, DAY_MS],
  [-DAY_MS, 0, -DAY_MS],
  [-START_MS, 0, 0],
])(
  "without a vote, a step of %d ms at once moves a gateway's dates by %d ms, and its signatures by %d ms",
  (stepMs, ...movedMs) => {
    const machine = new Machine();
    const time = new ReportedTime(machine.clock);
    time.expect("server")(START_MS, START_MS);
    machine.skewMs = stepMs;
    expect([time.nowMs() - START_MS, time.signingMs() - START_MS]).toEqual(movedMs);
    time.expect("server")(START_MS, START_MS); // only the gateway's clock has stepped
    expect([time.nowMs(), time.signingMs()]).toEqual([START_MS, START_MS]);
  },
);

test.each([
  { machines: 1, othersMs: [], begins: true },
  { machines: 2, othersMs: [], begins: true },
  { machines: 4, othersMs: [0], begins: true },
  { machines: 3, othersMs: [YEAR_MS], begins: false },
  { machines: 5, othersMs: [0, YEAR_MS], begins: false },
])(
  "without DataNodes that are gone without data, a new disk takes a time if the clocks agree: %j",
  ({ machines, othersMs, begins }) => {
    const machine = new Machine(machines);
    machine.reboot(0, 0, NEW_DISK);
    machine.check(othersMs, { mayBegin: false, haveAllAnswered: false, areOthersGoneWithoutData: true });
    expect(machine.time.report().verified).toBe(begins);
  },
);

test("DataNodes are gone without data only if they are not up, and no write can have reached them unseen", () => {
  const map = { partitions: [{ sets: [{ nodes: [1, 2, 3], w: 2, r: 2 }] }] };
  const down = (...numbers: number[]) => numbers.map((number) => ({ number, state: NodeState.DOWN }));
  expect(areGoneWithoutData(map, down(4, 5), false)).toBe(true);
  expect(areGoneWithoutData(map, down(1), true)).toBe(true);
  expect(areGoneWithoutData(map, down(1), false)).toBe(false);
  expect(areGoneWithoutData(map, down(1, 2), true)).toBe(false);
  expect(areGoneWithoutData(map, [{ number: 4, state: NodeState.UP }], true)).toBe(false);
  expect(areGoneWithoutData({ partitions: [] }, down(1), true)).toBe(false);
});

test("a new disk dates versions without a known time if nobody knows one, or if a quorum has known none for a minute", () => {
  const configuration = { number: 1, sets: [{ nodes: [1, 2, 3], w: 2, r: 2 }] };
  const machine = new Machine(3);
  const mayDateAfter = (...answered: number[]): boolean => {
    const othersMs = answered.slice(1).map((node) => node * YEAR_MS);
    machine.check(othersMs, { answered, haveAllAnswered: answered.length === 3 });
    return machine.time.mayDate(configuration);
  };
  machine.reboot(0, 0, NEW_DISK);
  expect([mayDateAfter(1, 2), mayDateAfter(1, 2, 3), mayDateAfter(1, 2)]).toEqual([false, true, true]);
  machine.reboot(0, 0, NEW_DISK);
  machine.trueMs += MINUTE_MS;
  expect([mayDateAfter(1), mayDateAfter(1, 2)]).toEqual([false, true]);
});
