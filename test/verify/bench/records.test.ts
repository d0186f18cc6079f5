/** Merges what several processes recorded, each by its own clock, into one history. */
import { afterEach, describe, expect, test } from "bun:test";
import { writeSync } from "node:fs";
import type { Operation } from "../../../src/verify/bench/observer.ts";
import { ClockBounds } from "../../../src/verify/bench/processes/clock-bounds.ts";
import { closeAll, namelessFile, Recorder, replay } from "../../../src/verify/bench/processes/records.ts";
import type { RecordedListing } from "../../../src/verify/check/history.ts";

const open: number[] = [];
afterEach(() => closeAll(open.splice(0)));

function operation(client: number, callMs: number, returnMs: number): Operation {
  return {
    client,
    kind: "put",
    path: `/f${client}`,
    node: "dn-1",
    version: 1,
    valueId: "0011223344556677",
    callNs: callMs * 1e6,
    returnNs: returnMs * 1e6,
    outcome: "ok",
    code: null,
    files: null,
  };
}

/** A process whose clock is `behindMs` behind ours. The exchange that measured this took 0.2 ms. */
function source(behindMs: number, write: (recorder: Recorder) => void) {
  const clock = new ClockBounds();
  clock.narrow(1000, 1000.1 - behindMs, 1000.2);
  const descriptor = namelessFile();
  open.push(descriptor);
  const recorder = new Recorder(descriptor);
  write(recorder);
  recorder.flush();
  return { descriptor, clock };
}

describe("records of several processes", () => {
  test("become one history on one clock, in the order of their ends, and no operation gets shorter", async () => {
    const listing: RecordedListing = { client: 9, kind: "ls", path: "/", callNs: 5e6, returnNs: 7e6, entries: [] };
    const sources = [
      source(100, (recorder) => {
        recorder.operation(operation(1, 0, 10));
        recorder.operation(operation(2, 5, 30));
      }),
      source(0, (recorder) => {
        recorder.operation(operation(3, 101, 105));
        recorder.operation(operation(4, 102, 125));
      }),
      source(110, (recorder) => recorder.listing(listing)),
      source(50, () => {}),
    ];
    const shown: (Operation | RecordedListing)[] = [];
    const observer = {
      operation: (recorded: Operation) => void shown.push(recorded),
      listing: (recorded: RecordedListing) => void shown.push(recorded),
    };
    await replay(sources, observer, 90);
    expect(shown.map(({ client }) => client)).toEqual([3, 1, 9, 4, 2]);
    const [third, first] = shown;
    // The clocks are known to within 0.1 ms either way.
    expect([third?.callNs, third?.returnNs].map((ns) => Math.round((ns ?? 0) / 1e4) / 100)).toEqual([10.9, 15.1]);
    expect([first?.callNs, first?.returnNs].map((ns) => Math.round((ns ?? 0) / 1e4) / 100)).toEqual([9.9, 20.1]);
  });
});

describe("the record of a process that was killed", () => {
  async function shownBy(write: (recorder: Recorder, descriptor: number) => void): Promise<Operation[]> {
    const killed = source(0, () => {});
    write(new Recorder(killed.descriptor), killed.descriptor);
    const shown: Operation[] = [];
    await replay([killed], { operation: (recorded) => void shown.push(recorded) }, 0);
    return shown;
  }
  const called = (client: number, callMs: number): Operation => ({
    ...operation(client, callMs, callMs),
    version: null,
    outcome: "unknown",
  });

  test("shows unfinished changes with an unknown outcome", async () => {
    const shown = await shownBy((recorder) => {
      recorder.calling(called(1, 1));
      recorder.calling(called(2, 2));
      recorder.operation(operation(1, 1, 5));
      recorder.calling(called(1, 6));
      recorder.operation(operation(2, 2, 7)); // this one is never flushed, so nobody knows that it was answered
    });
    expect(shown.map(({ client, outcome }) => [client, outcome])).toEqual([
      [1, "ok"],
      [2, "unknown"],
      [1, "unknown"],
    ]);
  });

  test("tells two equal operations apart by their number", async () => {
    const shown = await shownBy((recorder) => {
      for (let i = 0; i < 3; i++) recorder.calling(called(1, 1));
      recorder.operation(operation(1, 1, 5));
      recorder.flush();
    });
    expect(shown.map(({ outcome }) => outcome)).toEqual(["ok", "unknown", "unknown"]);
  });

  test("may end in the middle of a line", async () => {
    const shown = await shownBy((recorder, descriptor) => {
      recorder.operation(operation(1, 1, 5));
      recorder.flush();
      writeSync(descriptor, '{"operation":{"client":2,"ki');
    });
    expect(shown.map(({ client }) => client)).toEqual([1]);
  });
});

describe("the bounds of two clocks", () => {
  test("are as narrow as the fastest exchanges allow, and contain the true offset", () => {
    const clock = new ClockBounds();
    const aheadMs = 12_345.678;
    for (const [askedMs, there, back] of [
      [10, 3, 1],
      [20, 0.05, 4],
      [30, 2, 0.02],
      [40, 9, 9],
    ] as const) {
      clock.narrow(askedMs, askedMs + there + aheadMs, askedMs + there + back);
    }
    expect(clock.widthMs).toBeCloseTo(0.07, 6);
    expect(clock.earliestMs(50 + aheadMs)).toBeLessThanOrEqual(50);
    expect(clock.latestMs(50 + aheadMs)).toBeGreaterThanOrEqual(50);
    expect(clock.toOther(clock.fromOther(77))).toBeCloseTo(77, 9);
  });
});
