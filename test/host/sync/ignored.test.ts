import { expect, test } from "bun:test";
import { ignoredBy } from "../../../src/host/sync/ignored.ts";

const NAMES = ["a.js", "lib/b.js", "lib/c.txt", "lib/deep/d.txt", "x/lib/e.txt"];

function chosen(excluded: readonly string[], included: readonly string[]): readonly string[] {
  const ignored = ignoredBy(excluded, included);
  return NAMES.filter((name) => !ignored({ name, kind: "file" }));
}

test("--include alone takes the files that match, and everything in a directory that matches", () => {
  expect(chosen([], ["*.js"])).toEqual(["a.js", "lib/b.js"]);
  expect(chosen([], ["lib"])).toEqual(["lib/b.js", "lib/c.txt", "lib/deep/d.txt", "x/lib/e.txt"]);
  expect(chosen([], ["/lib/"])).toEqual(["lib/b.js", "lib/c.txt", "lib/deep/d.txt"]);
  expect(ignoredBy([], ["*.js"])({ name: "x", kind: "directory" })).toBe(false);
});

test("--include brings back what --exclude left out", () => {
  expect(chosen(["*.js", "/x"], ["a.js"])).toEqual(["a.js", "lib/c.txt", "lib/deep/d.txt"]);
  expect(chosen([], [])).toEqual(NAMES);
});
