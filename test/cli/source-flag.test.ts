import { expect, test } from "bun:test";
import { parseSourceFlag } from "../../src/cli/flags/source-flag.ts";
import { refusalOf } from "../support/refusal.ts";

test("only a command with a valid --source acts like a start, which skips what it has applied before", () => {
  expect(parseSourceFlag(undefined)).toBeUndefined();
  expect(parseSourceFlag("chart")).toEqual({ name: "--source chart" });
  for (const name of ["", "a b", "a".repeat(64)]) expect(refusalOf(() => parseSourceFlag(name))).toBe("BAD_USAGE");
});
