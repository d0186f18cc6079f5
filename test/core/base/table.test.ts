import { expect, test } from "bun:test";
import { columnsOf, tableLines } from "../../../src/core/base/table.ts";

const COLUMNS = columnsOf(["id", "address", "files", "note"], (title) => title !== "files");
const ROWS = [["dn-1", "127.0.0.1:7101", "12", "its disk is almost full, so it takes no new data"]];

test("without a terminal, each row is one line", () => {
  expect(tableLines(ROWS, COLUMNS)[1]).toBe("dn-1  127.0.0.1:7101     12  its disk is almost full, so it takes no new data");
});

test("long text wraps between words, within its column", () => {
  expect(tableLines(ROWS, COLUMNS, 60).slice(1)).toEqual([
    "dn-1  127.0.0.1:7101     12  its disk is almost full, so it",
    "                             takes no new data",
  ]);
});

test("columns that do not fit follow below, with the first one repeated", () => {
  expect(tableLines(ROWS, COLUMNS.slice(0, 3), 20)).toEqual([
    "id    address",
    "dn-1  127.0.0.1:7101",
    "",
    "id    files",
    "dn-1     12",
  ]);
});
