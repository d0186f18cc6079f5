/** The choice of what automatic purging takes next (P60). */
import { expect, test } from "bun:test";
import {
  BATCH_MAX,
  type Choice,
  type Listing,
  lowDiskBatch,
  pushedOutBatch,
} from "../../../src/datanode/garbage/auto-purge/batch-choice.ts";
import type { Candidate } from "../../../src/datanode/garbage/auto-purge/file-candidates.ts";
import { WriteCredit } from "../../../src/datanode/garbage/auto-purge/write-credit.ts";

const TWO_FILES = { bytes: 20, inodes: 0 };

/** Large files of 10 bytes each, which were replaced at the times 1, 2, 3 and so on. */
function listing(changes: Partial<Listing> = {}, length = 4): Listing {
  const candidates = Array.from({ length }, (_, at): Candidate => {
    return { key: `${at}`, replacedAtMs: at + 1, sizeBytes: 10, inodes: 1, sample: "chunk", dueMs: 0, headBytes: 0, targets: [] };
  });
  const throughMs = { large: Number.POSITIVE_INFINITY, small: Number.POSITIVE_INFINITY };
  return { candidates, throughMs, nowMs: 0, isBlocked: () => false, waitsForBlocked: true, ...changes };
}

const timesOf = ({ batch }: Choice): number[] => batch.map(({ replacedAtMs }) => replacedAtMs);

test.each<[string, Partial<Listing>, number[]]>([
  ["takes the oldest files, and no more than it needs", {}, [1, 2]],
  ["waits for a blocked file", { isBlocked: ({ key }) => key === "0" }, [2]],
  ["takes a newer file if it cannot wait", { isBlocked: ({ key }) => key === "0", waitsForBlocked: false }, [2, 3]],
  ["stops where the list of small files ends", { throughMs: { large: 4, small: 1 } }, [1]],
  ["takes nothing during the grace for downloads", { nowMs: -1 }, []],
])("a low disk %s", (_, changes, times) => {
  expect(timesOf(lowDiskBatch(listing(changes), TWO_FILES, undefined))).toEqual(times);
});

test("a batch is bounded", () => {
  expect(lowDiskBatch(listing({}, 2 * BATCH_MAX), { bytes: 1e9, inodes: 0 }, undefined).batch).toHaveLength(BATCH_MAX);
});

test("candidates that are out of order are a bug", () => {
  const candidates = listing().candidates.toReversed();
  expect(() => lowDiskBatch(listing({ candidates }), TWO_FILES, undefined)).toThrow("oldest first");
});

test("writes push out what they pay for, and the choice leaves the given credit alone", () => {
  const credit = new WriteCredit();
  credit.add(100, 25);
  const choice = pushedOutBatch(listing(), { sizeBytes: 40, keptBytes: 0, takesSmall: true }, credit);
  expect([timesOf(choice), choice.creditLeft.sizeBytes, credit.sizeBytes]).toEqual([[1, 2], 5, 25]);
});
