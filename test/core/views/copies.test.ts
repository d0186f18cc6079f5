/** What the page and `qdfs stat` say about the copies of a file. */
import { expect, test } from "bun:test";
import { formatSafety } from "../../../src/core/views/copies.ts";

const held = (current: number) => Array.from({ length: 3 }, (_, index) => ({ state: index < current ? "current" : "behind" }));

test.each([
  [3, null, "Safe: all 3 copies are current"],
  [3, 3, "Safe: all 3 copies are current"],
  [2, null, "2 of 3 copies are current, none to spare"],
  [1, null, "1 of 3 copies are current, and 2 are needed"],
  [3, 1, "1 of 3 copies are current, and 2 are needed"],
  [2, 3, "2 of 3 copies are current, none to spare"],
])("%p current copies of a file, and %p of its content: %s", (current, chunkCopies, words) => {
  expect(formatSafety({ copies: held(current), chunkCopies }, 2)).toBe(words);
});

test("a file that has only one copy is not called safe", () => {
  expect(formatSafety({ copies: [{ state: "current" }], chunkCopies: null }, 1)).toBe("Its only copy is current");
});
