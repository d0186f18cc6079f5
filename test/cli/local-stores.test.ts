import { expect, mock, spyOn, test } from "bun:test";
import { nothingStartsWithin, refuseToChoose, sayReached } from "../../src/cli/base/local-stores.ts";
import * as portRanges from "../../src/host/supervisor/port-ranges.ts";

const usual = { address: "127.0.0.1:7000" };
const other = { address: "127.0.0.1:7250", clusterId: "b", directory: "/srv/b" };
const recorder = (quiet = false) => ({ options: { quiet }, warning: mock() });

test.each([
  [[other], false, 1],
  [[other], true, 0],
  [[], false, 0],
])("a command names its store only if there is another one, and not with -q (%#)", (others, quiet, count) => {
  const output = recorder(quiet);
  sayReached(output, { usual, others });
  expect(output.warning).toHaveBeenCalledTimes(count);
});

test("the way to a secure store includes one that needs no token", () => {
  const output = recorder();
  sayReached(output, { usual, others: [{ ...other, needsToken: true }] });
  expect(output.warning.mock.calls[0][0]).toContain("QDFS_SERVER_DIR");
});

test("a command that can cost data does not choose between two stores of the caller or of the usual store's user", () => {
  const choose = (first, second) => () =>
    refuseToChoose({ usual: { ...usual, user: 1, ...first }, others: [{ ...other, user: 1, ...second }] }, 0);
  expect(choose({}, {})).toThrow("names none");
  expect(choose({}, { user: 0 })).toThrow("names none");
  expect(choose({}, { user: 2 })).not.toThrow();
  expect(choose({}, { isTemporary: true })).not.toThrow();
  expect(choose({ isTemporary: true }, {})).not.toThrow();
});

test.each([
  [0, [], true],
  [0, [7250], true],
  [0, [7000], false],
  [3_600_000, [], false],
])("a command stops waiting after %d ms, with the ports %j reserved: %p", (ms, ports, isHopeless) => {
  using _reserved = spyOn(portRanges, "listReservedPorts").mockReturnValue(ports);
  expect(nothingStartsWithin(ms, 7000)()).toBe(isHopeless);
});
