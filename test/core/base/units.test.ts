import { describe, expect, test } from "bun:test";
import {
  formatAddress,
  formatDuration,
  formatSize,
  isLoopback,
  parseAddress,
  parseAddresses,
  parseCount,
  parseDuration,
  parseSeconds,
  parseSize,
} from "../../../src/core/base/units.ts";
import { refusalOf } from "../../support/refusal.ts";

describe("sizes", () => {
  test.each([
    ["0", 0],
    ["4096", 4096],
    ["4KiB", 4096],
    ["4 kib", 4096],
    ["4k", 4096],
    ["1.5MiB", 1_572_864],
    ["100GiB", 107_374_182_400],
    ["100GB", 100_000_000_000],
    ["2TiB", 2 ** 41],
    ["10Gi", 10 * 2 ** 30],
    ["1PiB", 2 ** 50],
    [".5M", 2 ** 19],
    ["12 bytes", 12],
  ])("%s is %d bytes", (text, bytes) => {
    expect(parseSize(text)).toBe(bytes);
  });

  test.each([
    "",
    "x",
    "-1",
    "4XiB",
    "KiB",
    "1e9",
    "99999999TiB",
    "4KiB4",
    "8PiB",
    "0.4",
    "1.000",
    "1,5GB",
    "1constructor",
    "1.2.3",
  ])("%p is refused", (text) => {
    expect(refusalOf(() => parseSize(text))).toBe("BAD_USAGE");
  });

  test("are shown with a unit that fits", () => {
    expect([0, 999, 1024, 1_572_864, 300 * 2 ** 20, 2 ** 45].map(formatSize)).toEqual([
      "0 B",
      "999 B",
      "1.0 KiB",
      "1.5 MiB",
      "300 MiB",
      "32.0 TiB",
    ]);
  });
});

describe("durations", () => {
  test.each([
    ["250ms", 250],
    ["10s", 10_000],
    ["0", 0],
    ["0.5s", 500],
    ["5m", 300_000],
    ["1h", 3_600_000],
    ["1H", 3_600_000],
    ["1h30m", 5_400_000],
    ["1H30M", 5_400_000],
    ["1 h 30 min", 5_400_000],
    ["168h0m0s", 604_800_000],
    ["1w", 604_800_000],
    ["2 days", 172_800_000],
    ["6mo", 180 * 86_400_000],
    ["1y", 365 * 86_400_000],
  ])("%s is %d ms", (text, ms) => {
    expect(parseDuration(text)).toBe(ms);
  });

  test("are refused without a unit, because 5 may mean days or seconds", () => {
    expect(() => parseDuration("5")).toThrow("5 has no unit; write 5s, 5m, 5h or 5d");
  });

  test("are refused without a number or with an unknown unit", () => {
    for (const text of ["", "s", "10 ages", "-5s", "1h30", "5m1h", "1d1d", "1.2.3s", "999999y", `${"0".repeat(100)}1s`])
      expect(refusalOf(() => parseDuration(text))).toBe("BAD_USAGE");
  });

  test.each(["6M", "1y6m", "1y6M", "6M2d"])("%s is refused, because other tools take it for months", (text) => {
    expect(() => parseDuration(text)).toThrow("is ambiguous; write 6min for minutes, or 6mo for months");
  });

  test("of waiting are seconds without a unit, and never months", () => {
    expect(["30", " 0.5 ", "0", "5M", "1h"].map(parseSeconds)).toEqual([30_000, 500, 0, 300_000, 3_600_000]);
  });

  test("are shown as people write them", () => {
    expect([0.84, 12.3, 3_400, 125_000].map(formatDuration)).toEqual(["0.8 ms", "12 ms", "3.4 s", "2 min 5 s"]);
    expect([600_000, 5_400_000, 604_800_000, 100_000_000].map(formatDuration)).toEqual([
      "10 min",
      "1 h 30 min",
      "7 d",
      "1 d 3 h",
    ]);
  });
});

describe("addresses", () => {
  test("keep what formatAddress made", () => {
    for (const [host, port] of [
      ["127.0.0.1", 7000],
      ["node-3.example", 1],
      ["::1", 65_535],
    ] as const) {
      expect(parseAddress(formatAddress(host, port))).toEqual({ host, port });
    }
  });

  test.each(["", "host", "host:", ":7000", "host:0", "host:65536", "a:b:7000", "::1:7000", "http://h:1", "h:7000/x"])(
    "%p is none",
    (text) => {
      expect(refusalOf(() => parseAddress(text))).toBe("BAD_USAGE");
    },
  );

  test("come in lists", () => {
    expect(parseAddresses("a:1, b:2")).toEqual(["a:1", "b:2"]);
    expect(parseAddresses("a:1,\r\nb,", 7101)).toEqual(["a:1", "b:7101"]);
  });

  test.each([
    ["db", "db:7000"],
    ["10.0.0.9", "10.0.0.9:7000"],
    ["http://db:7001/", "db:7001"],
    ['"db:7001"\r', "db:7001"],
    ["fd00::1", "[fd00::1]:7000"],
    ["[::1]", "[::1]:7000"],
  ])("%p is typed for %s", (text, address) => {
    expect(parseAddresses(text)).toEqual([address]);
  });

  test.each(["", ",", "7000", "::1:7000", "db:", "http://db/x", "https://db:7000", "a b", "x.".repeat(200)])(
    "%p is refused",
    (text) => {
      expect(refusalOf(() => parseAddresses(text))).toBe("BAD_USAGE");
    },
  );
});

test("counts have limits, and the refusal names the flag", () => {
  expect(["3", " 3\r", "10,000"].map((text) => parseCount(text, "--limit", 1))).toEqual([3, 3, 10_000]);
  expect(refusalOf(() => parseCount("1,5", "--ack", 1))).toBe("BAD_USAGE");
  expect(refusalOf(() => parseCount("9", "--ack", 1, 7))).toBe("BAD_USAGE");
  expect(() => parseCount("9", "--ack", 1, 7)).toThrow('--ack takes a whole number from 1 to 7, not "9"');
  expect(refusalOf(() => parseCount("1.5", "--ack", 1))).toBe("BAD_USAGE");
});

test("addresses that only this machine can use", () => {
  const own = ["127.0.0.1", "::ffff:127.0.0.1", "::1", "localhost"];
  expect([...own, "10.0.0.127", "::ffff:10.0.0.1", ""].filter(isLoopback)).toEqual(own);
});
