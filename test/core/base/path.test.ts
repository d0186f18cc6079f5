import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import {
  baseName,
  joinPath,
  parseDirectoryPath,
  parseFilePath,
  parseVersionedPath,
  typedName,
} from "../../../src/core/base/path.ts";
import { checkedDirectory, directoriesAbove, markerOf, unmarked } from "../../../src/core/base/register-name.ts";
import { compareUtf8 } from "../../../src/core/base/utf8-order.ts";
import { PATH_BYTES_MAX } from "../../../src/core/limits.ts";
import { refusalOf } from "../../support/refusal.ts";

const LONGEST = `/${"x".repeat(PATH_BYTES_MAX - 1)}`;

describe("a path", () => {
  test.each([
    ["a", "/a"],
    ["/a/b c", "/a/b c"],
    ["/a@b", "/a@b"],
    ["/e\u0301", "/\u00e9"],
    ["/...", "/..."],
    ["/a/\u200d", "/a/\u200d"],
    ["/\ud83d\ude00", "/\ud83d\ude00"],
    [LONGEST, LONGEST],
    ["exact:/a//b/./../\t", "/a//b/./../\t"],
    ["exact:/e\u0301", "/e\u0301"],
    ["exact:/a\\n%0A", "/a\\n%0A"],
    ["exact%:/a%0A%25%E2%80%AE", "/a\n%\u202e"],
  ])("%p is %p", (text, path) => {
    expect(parseFilePath(text)).toBe(path);
  });

  test.each([
    "",
    "/",
    "//",
    "/a//b",
    "/a/../b",
    "/.",
    "/a/./b",
    "/a\u0000",
    "/a\n",
    "/a\u007f",
    "/a\u0085b",
    "/a\u009b31m",
    "/\ufffd",
    "/\ud800",
    `${LONGEST}x`,
    `/${"\u00e9".repeat(PATH_BYTES_MAX / 2)}`,
    "exact:",
    "exact:/",
    "exact:a",
    "exact%:/100%",
    "exact%:/a%00",
    "exact:access keys",
    "exact:/a\u0000",
    `exact:${LONGEST}x`,
  ])("%p is refused", (text) => {
    expect(refusalOf(() => parseFilePath(text))).toBe("BAD_PATH");
  });

  test("has the same result with the fast and the slow method", async () => {
    const character = fc.constantFrom("/", ".", "a", " ", "~", "-", "\u0000", "\u00e9", "e\u0301");
    const text = fc.array(character, { maxLength: 8 }).map((characters) => characters.join(""));
    await fc.assert(
      fc.property(text, (drawn) => {
        const long = refusalOf(() => parseDirectoryPath(drawn)) ?? parseDirectoryPath(drawn);
        fc.pre(long !== "/");
        expect(refusalOf(() => parseFilePath(drawn)) ?? parseFilePath(drawn)).toBe(long);
      }),
      { numRuns: 3_000 },
    );
  });

  test("may name a directory, and then also the root", () => {
    expect(["", "/", "/a/", "a"].map(parseDirectoryPath)).toEqual(["/", "/", "/a", "/a"]);
    expect(refusalOf(() => parseDirectoryPath("/a//"))).toBe("BAD_PATH");
    expect(["exact:/", "exact:/a/", "exact:/a//", "exact:/a//b"].map(parseDirectoryPath)).toEqual(["/", "/a", "/a//", "/a//b"]);
  });

  test("is shown as it can be typed, without control characters", () => {
    const names = ["/", "/a b/", "/a//", "/a/../b", "/e\u0301", "/a\t\u009b\u007f"];
    const shown = ["/", "/a b/", "exact:/a//", "exact:/a/../b", "exact:/e\u0301", "exact%:/a%09%C2%9B%7F"];
    expect(names.map(typedName)).toEqual(shown);
  });

  test("may include a version", () => {
    expect(parseVersionedPath("/a@3")).toEqual({ path: "/a", version: 3 });
    expect(parseVersionedPath("/a@b")).toEqual({ path: "/a@b", version: 0 });
    expect(parseVersionedPath("/a@1@2")).toEqual({ path: "/a@1", version: 2 });
    for (const path of ["/a@0", "/a@03", "/@3", "/a/@3"]) expect(parseVersionedPath(path)).toEqual({ path, version: 0 });
  });

  test("is joined, split, and compared in byte order", () => {
    expect([joinPath("/", "a"), joinPath("/a", "b/c"), baseName("/a/b")]).toEqual(["/a", "/a/b/c", "b"]);
    expect([joinPath("/a//", "../b"), baseName("/a/.."), baseName("/a//")]).toEqual(["/a//../b", "..", "/"]);
    expect(refusalOf(() => joinPath(LONGEST, "b"))).toBe("BAD_PATH");
    // U+FF61 is above U+1F600's first UTF-16 unit, and below it in UTF-8.
    expect(compareUtf8("/\uff61", "/\ud83d\ude00")).toBeLessThan(0);
  });
});

test("a directory whose own name is empty is not taken for the one above it", () => {
  expect(["/a", "/a/", "/a//", "/a///"].map(checkedDirectory)).toEqual(["/a", "/a", "/a//", "/a///"]);
  expect(["/a", "/a//", "/a///"].map(markerOf)).toEqual(["/a/", "/a//", "/a///"]);
  expect(["/", "/a", "/a/", "/a//"].map(unmarked)).toEqual(["/", "/a", "/a", "/a//"]);
  expect(directoriesAbove("/a//b/c")).toEqual(["/a", "/a//", "/a//b"]);
  expect(directoriesAbove("/a//")).toEqual(["/a", "/a//"]);
});
