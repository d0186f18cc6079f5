import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import {
  archivedAt,
  archivedBelow,
  archivedCount,
  archivedUpTo,
  isArchived,
  withArchived,
  withoutArchived,
} from "../../../src/core/register/archived.ts";
import { absentHead } from "../../../src/core/register/head.ts";

const numbers = fc.uniqueArray(fc.integer({ min: 1, max: 30 }), { maxLength: 20 });
const rangesOf = (all: readonly number[]) => all.reduce<readonly number[]>(withArchived, []);
const headWith = (archived: readonly number[]) => ({ ...absentHead(0), older: { last: 30, archived, storedBytes: 0 } });

describe("the numbers of archived versions", () => {
  test("are those that were added and not removed, newest first", async () => {
    await fc.assert(
      fc.property(numbers, numbers, fc.integer({ min: 1, max: 31 }), (added, removed, below) => {
        const ranges = removed.reduce<readonly number[]>(withoutArchived, rangesOf(added));
        const left = added.filter((number) => !removed.includes(number)).sort((a, b) => b - a);
        const head = headWith(ranges);
        expect([...archivedBelow(head, below)]).toEqual(left.filter((number) => number < below));
        for (let index = 0; index <= left.length; index += 1) expect(archivedAt(head, index)).toBe(left[index]);
        for (let number = 0; number <= 31; number += 1) expect(isArchived(head, number)).toBe(left.includes(number));
        expect([...archivedBelow(headWith(archivedUpTo(ranges, below)), 99)]).toEqual(left.filter((number) => number <= below));
      }),
    );
  });

  test("take as few ranges as possible", () => {
    expect(rangesOf([3, 1, 2, 7, 9, 8, 5])).toEqual([1, 3, 5, 5, 7, 9]);
    expect(rangesOf([3, 1, 2, 7, 9, 8, 5, 4, 6])).toEqual([1, 9]);
    expect(rangesOf(Array.from({ length: 10_000 }, (_, index) => index + 1))).toEqual([1, 10_000]);
  });
});

test("a damaged list of ranges gives no more versions than it counts", () => {
  const head = headWith([800, 5, 600]);
  expect([...archivedBelow(head, Number.POSITIVE_INFINITY)]).toHaveLength(archivedCount(head));
});
