/** The page reader of `qdfs salvage`. SQLite writes the intact file. */
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { pagesOf } from "../../src/adapters/storage/pages/pages.ts";
import { PageScan } from "../../src/adapters/storage/salvage/page-scan.ts";
import { fuzzing } from "./fuzz.ts";

const fuzz = fuzzing(import.meta.path);
/** Small pages make deep trees. */
const PAGE_BYTES = 512;

function writeDatabase() {
  using database = new Database();
  database.run(`PRAGMA page_size = ${PAGE_BYTES}; PRAGMA auto_vacuum = 2; CREATE TABLE a (id INTEGER PRIMARY KEY, content BLOB);
    CREATE TABLE b (key TEXT PRIMARY KEY, value ANY) WITHOUT ROWID`);
  for (let index = 0; index < 90; index++) {
    database.query("INSERT INTO a VALUES (?, ?)").run((index - 20) * 1_000_003, Buffer.alloc(1 + 13 * index, index));
    database.query("INSERT INTO b VALUES (?, ?)").run("é".repeat(index), (-2) ** ((index % 55) - 2));
  }
  database.run("DELETE FROM a WHERE id % 3 = 0");
  return { file: database.serialize(), rows: ["a", "b"].flatMap((table) => database.query(`SELECT * FROM ${table}`).values()) };
}

const { file: FILE, rows: ROWS } = writeDatabase();

function scan(file: Buffer, log: Buffer = Buffer.alloc(0)) {
  let readsLeft = 10 + (6 * (file.length + log.length)) / PAGE_BYTES;
  const sourceOf = (bytes: Buffer) => ({
    sizeBytes: bytes.length,
    read: (start: number, sizeBytes: number) => {
      if (--readsLeft < 0 || start < 0) throw new Error("the scan is not bounded");
      const part = Buffer.alloc(sizeBytes);
      part.set(bytes.subarray(start, start + sizeBytes));
      return part;
    },
  });
  return [...new PageScan(pagesOf(sourceOf(file), sourceOf(log), PAGE_BYTES, undefined)).all()];
}

test("a scan of an intact file finds the same rows as SQLite", () => {
  expect(scan(FILE).map(({ rowId, values }) => values.with(0, rowId ?? values[0]))).toEqual(ROWS);
});

const damage = fc.record({
  page: fc.oneof(fc.nat(3), fc.nat(FILE.length / PAGE_BYTES - 1)),
  at: fc.oneof(fc.nat(40), fc.nat(PAGE_BYTES - 1)),
  length: fc.oneof(fc.constant(1), fc.nat(PAGE_BYTES)),
  byte: fc.oneof(fc.constantFrom(0, 2, 5, 10, 13, 255), fc.nat(255)),
});

fuzz(
  "a scan of a damaged and truncated file ends without an error",
  fc.tuple(fc.array(damage, { maxLength: 60, size: "max" }), fc.oneof(fc.constant(FILE.length), fc.nat(FILE.length))),
  ([damages, sizeBytes]) => {
    const file = Buffer.from(FILE);
    for (const { page, at, length, byte } of damages)
      file
        .subarray(page * PAGE_BYTES + at)
        .subarray(0, length)
        .fill(byte);
    scan(file.subarray(0, sizeBytes));
  },
  { runs: 300 },
);

fuzz(
  "a scan of random pages with a random log ends without an error",
  fc.tuple(
    fc.constantFrom(2, 5, 10, 13),
    fc.array(fc.oneof(fc.nat(3), fc.nat(255)), { minLength: 1, maxLength: 64, size: "max" }),
  ),
  ([kind, pattern]) => {
    const page = Buffer.alloc(PAGE_BYTES, Buffer.from(pattern)).fill(kind, 0, 1).fill(0, 3, 4);
    scan(Buffer.alloc(8 * PAGE_BYTES, page), Buffer.alloc(4 * PAGE_BYTES, page));
  },
  { runs: 300 },
);
