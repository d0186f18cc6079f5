/** The forecast of a full disk, from a DataNode's measurements to the doctor's finding. */
import { expect, test } from "bun:test";
import { realRuntime } from "../../src/adapters/runtime/runtime.ts";
import { DAY_MS } from "../../src/core/base/units.ts";
import { storageFindings } from "../../src/core/doctor/storage.ts";
import { Alarms } from "../../src/datanode/health/alarms.ts";
import { SpaceForecast } from "../../src/datanode/health/space-forecast.ts";
import { observationsOf } from "../core/doctor/fakes.ts";

const WARNING = "the disk will be full in about 12 days if it keeps filling by 10.0 GiB a day";

/** The alarms after each hour. The DataNode restarts every day. */
function alarmsOver(days: number, freeGib: (day: number, hour: number) => number, dateOf = (day: number) => day) {
  let [wallMs, monotonicMs] = [0, 0];
  const store = { diskState: { spaceSamples: "1,2 damaged" } };
  const alarms = new Alarms(realRuntime("quiet").log);
  const runtime = { clock: { wallMs: () => wallMs, monotonicMs: () => monotonicMs } };
  const replica = { write: async (writes) => Object.assign(store.diskState, writes) };
  return Array.from({ length: days }).flatMap((_, day) => {
    const forecast = new SpaceForecast({ runtime, store, replica, alarms });
    return Array.from({ length: 24 }, (_, hour) => {
      [wallMs, monotonicMs] = [(20_000 + dateOf(day) + hour / 24) * DAY_MS, monotonicMs + DAY_MS / 24];
      forecast.measured(freeGib(day, hour) * 2 ** 30);
      return alarms.list()[0];
    });
  });
}

const filling = (day: number): number => 250 - 10 * day;

test("steady growth is announced, and the doctor reports it once", () => {
  const alarm = alarmsOver(14, filling).at(-1);
  const seen = observationsOf({});
  const found = storageFindings({ ...seen, status: { ...seen.status, raised: [{ node: 1, alarm }] } });
  expect(found).toMatchObject([{ kind: "full-soon", severity: "warning", what: `dn-1: ${WARNING}` }]);
});

test("growth under a nightly peak counts until the peak no longer fits", () => {
  expect(alarmsOver(14, (day, hour) => filling(day) + (hour === 3 ? 0 : 500)).at(-1).words).toEqual([WARNING]);
});

test("growth on working days stays announced over the weekend", () => {
  const alarms = alarmsOver(21, (day) => 250 - 10 * (5 * Math.floor(day / 7) + Math.min(day % 7, 5)));
  expect(alarms.slice(12 * 24)).not.toContain(undefined);
});

test.each([
  ["too few samples", 12, filling],
  ["a nightly sawtooth", 30, (_, hour) => 100 - 4 * hour],
  ["a nightly sawtooth of varying height", 60, (day, hour) => 100 - (hour === 3 ? 60 + ((day * 7) % 5) : 0)],
  ["a weekly clean-up", 30, (day) => 70 - 10 * (day % 7)],
  ["one large upload", 30, (day) => (day < 15 ? 500 : 20)],
  ["a trash that fills for a week", 30, (day) => 100 - 10 * Math.min(day, 8)],
  ["a disk that lasts for months", 30, (day) => 200 - day],
])("there is no forecast for %s", (_, days, freeGib) => {
  expect(alarmsOver(days, freeGib).filter(Boolean)).toEqual([]);
});

test("the alarm ends as soon as room is made", () => {
  const alarms = alarmsOver(14, (day, hour) => filling(day) + (day === 13 && hour === 23 ? 1_000 : 0));
  expect(alarms.slice(-2).map(Boolean)).toEqual([true, false]);
});

test("the alarm does not return on the day after room was made", () => {
  const alarms = alarmsOver(18, (day, hour) => filling(day) + (24 * day + hour >= 13.5 * 24 ? 1_000 : 0));
  expect(alarms.slice(13.5 * 24).filter(Boolean).length).toBe(0);
});

test.each([-400, 400])("a clock that steps by %d days starts the samples again", (step) => {
  expect(alarmsOver(15, filling, (day) => day + (day === 14 ? step : 0)).at(-1)).toBeUndefined();
});
