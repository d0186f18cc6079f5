/** The tables of files, in full and line by line. */
import { expect, test } from "bun:test";
import { lineOf, tableLines } from "../../../src/core/base/table.ts";
import { ENTRY_COLUMNS } from "../../../src/core/views/files.ts";

const FILE = { path: "/dir/a", directory: false, sizeBytes: 3000, version: 12, modifiedAtMs: 1_700_000_000_123 };
const ENTRY = { ...FILE, writtenAtMs: 0, by: "", link: false, checksum: "" };
const DIRECTORY = { ...ENTRY, path: "/dir/b", directory: true, sizeBytes: 0, version: 0, modifiedAtMs: 0 };

test("a listing says the same as a table and line by line, where columns have a fixed width", () => {
  expect(tableLines([ENTRY, DIRECTORY], ENTRY_COLUMNS)).toEqual([
    "   size  version  modified              path",
    "2.9 KiB      @12  2023-11-14 22:13:20Z  /dir/a",
    "      -           -                     /dir/b/",
  ]);
  expect([ENTRY, DIRECTORY].map((entry) => lineOf(entry, ENTRY_COLUMNS))).toEqual([
    "   2.9 KiB    @12  2023-11-14 22:13:20Z  /dir/a",
    "         -         -                     /dir/b/",
  ]);
});
