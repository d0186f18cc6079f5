import { afterAll, beforeAll, expect, test } from "bun:test";
import { parseMoment } from "../../../src/cli/flags/at-flag.ts";
import { parseDate } from "../../../src/core/base/date.ts";

const zone = process.env.TZ ?? "UTC";
beforeAll(() => {
  process.env.TZ = "Europe/Berlin";
});
afterAll(() => {
  process.env.TZ = zone;
});

test.each([
  ["2020-12-01", "2020-11-30T23:00Z"],
  ["2020-12", "2020-11-30T23:00Z"],
  ["2020/7/1", "2020-06-30T22:00Z"],
  ["2020-Dec-01 9:05 PM", "2020-12-01T20:05Z"],
  ["2020-12-01 12am", "2020-11-30T23:00Z"],
  ["2020-02-29T09:00", "2020-02-29T08:00Z"],
  ["2020-12-01 09:00:30Z", "2020-12-01T09:00:30Z"],
  ["2020-12-01T09:00:30.25-05:30", "2020-12-01T14:30:30.250Z"],
  ["2020-12-01 09:00:30.123456789 +0100", "2020-12-01T08:00:30.123Z"],
  ["2020-12-01 09:00 EST", "2020-12-01T14:00Z"],
  ["2020-12-01 UTC", "2020-12-01T00:00Z"],
  ["2020-10-25T02:30+01:00", "2020-10-25T01:30Z"],
])("in Berlin, %s is %s", (text, moment) => {
  expect(parseDate(text)).toBe(Date.parse(moment));
});

test.each([
  ["2020-02-30", "is not a day of the calendar"],
  ["2021-02-29T09:00Z", "is not a day of the calendar"],
  ["2020-13-01", "is not a day of the calendar"],
  ["2020-12-01T25:00", "is not a time of day"],
  ["2020-12-01 13:00 pm", "is not a time of day"],
  ["2020-12-01 09:00 IST", "is not a date"],
  ["01/02/2020", "is ambiguous"],
  ["2020-03-29T02:30", "was skipped"],
  ["2020-10-25T02:30", "came twice"],
])("%s %s", (text, why) => {
  expect(() => parseDate(text)).toThrow(why);
});

test("a moment is a date or an age, and lies in the past", () => {
  const hoursAgo = (text) => Math.round(Math.abs(parseMoment(text) - Date.now()) / 3_600_000);
  expect(["now", "2h", "2 days ago", "Yesterday", "1000.9h"].map(hoursAgo)).toEqual([0, 2, 48, 24, 1001]);
  expect(parseMoment("Today")).toBe(parseDate(new Date().toLocaleDateString("sv")));
  for (const text of ["2999-01-01", "last week", ""])
    expect(() => parseMoment(text, "--since")).toThrow("--since takes a time in the past");
});
