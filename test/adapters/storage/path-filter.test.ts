import { expect, test } from "bun:test";
import { PathFilter } from "../../../src/adapters/storage/datanode/path-filter.ts";
import { LONG } from "../../support/long.ts";

const path = (index: number) => `/directory/file-${index}`;
/** So many paths need three parts of the filter, or two in the default tests. The first one has room for 2^16. */
const MANY = LONG ? 300_000 : 80_000;

test("added paths are found, and hardly any others, however many there are", () => {
  const filter = new PathFilter();
  for (let index = 0; index < MANY; index++) filter.add(path(index));
  let missed = 0;
  let taken = 0;
  for (let index = 0; index < MANY; index++) {
    if (!filter.mayHold(path(index))) missed += 1;
    if (filter.mayHold(path(MANY + index))) taken += 1;
  }
  expect(missed).toBe(0);
  expect(taken / MANY).toBeLessThan(0.02);
});

test("an empty filter holds nothing", () => {
  expect(new PathFilter().mayHold(path(0))).toBe(false);
});

test("adding a path again takes no room", () => {
  const filter = new PathFilter(2 ** 17); // has room for the first part only
  for (let round = 0; round < 3; round++) for (let index = 0; index < 60_000; index++) filter.add(path(index));
  expect(filter.mayHold("/another")).toBe(false);
});

test("a full filter takes every path for held", () => {
  const filter = new PathFilter(2 ** 17);
  for (let index = 0; index < 70_000; index++) filter.add(path(index));
  expect([filter.mayHold(path(69_999)), filter.mayHold("/another")]).toEqual([true, true]);
});

test("a filter is full at once if the expected paths do not fit", () => {
  const filter = new PathFilter(2 ** 19); // has room for two parts
  filter.expect(3 * 2 ** 16);
  expect([filter.isFull, filter.mayHold("/another")]).toEqual([false, false]);
  filter.expect(3 * 2 ** 16 + 1);
  filter.add("/one");
  expect([filter.isFull, filter.mayHold("/another")]).toEqual([true, true]);
});
