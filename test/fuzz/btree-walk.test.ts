/** The prefetcher's parser of database pages. SQLite writes the intact files. */
import { Database } from "bun:sqlite";
import { expect } from "bun:test";
import * as fc from "fast-check";
import { type Walk, walkToKey, walkToRow } from "../../src/adapters/storage/sqlite/btree-walk.ts";
import { fuzzing } from "./fuzz.ts";

const fuzz = fuzzing(import.meta.path);

/** Small pages make deep trees. */
const PAGE_BYTES = 512;
const [ROWS_ROOT, KEYS_ROOT] = [2, 3];
const ROWS = 1_200;
const idOf = (index: number): number => (index - 100) * 1_000_003;
const keyOf = (index: number): string => `/${["a", "é", "\uffee", "😀"][index % 4]}/${index}`;
const contentOf = (index: number): Buffer => Buffer.alloc(index + 1, 1 + (index % 255));

function writeDatabase(): Buffer {
  using database = new Database();
  database.run(`PRAGMA page_size = ${PAGE_BYTES}; CREATE TABLE a (id INTEGER PRIMARY KEY, content BLOB);
    CREATE TABLE b (key TEXT PRIMARY KEY, id INTEGER) WITHOUT ROWID`);
  for (let index = 0; index < ROWS; index++) {
    database.query("INSERT INTO a VALUES (?, ?)").run(idOf(index), contentOf(index));
    database.query("INSERT INTO b VALUES (?, ?)").run(keyOf(index), idOf(index));
  }
  return database.serialize();
}

const FILE = writeDatabase();
const indexes = fc.nat(ROWS - 1);
const pageOf = (number: number): Buffer => FILE.subarray((number - 1) * PAGE_BYTES, number * PAGE_BYTES);

function pagesOf(index: number, read: (number: number) => Buffer): number[] {
  const numbers: number[] = [];
  const walks: Walk[] = [walkToKey(KEYS_ROOT, keyOf(index)), walkToRow(ROWS_ROOT, idOf(index), true)];
  for (const walk of walks)
    for (let step = walk.next(); !step.done; step = walk.next(read(step.value))) {
      if (numbers.push(step.value) > 200) throw new Error("the walk does not end");
      if (!Number.isInteger(step.value) || step.value < 1) throw new Error(`${step.value} is no page number`);
    }
  return numbers;
}

fuzz("SQLite finds a row in a file that has only the pages of its walks", indexes, (index) => {
  const numbers = pagesOf(index, pageOf);
  expect(numbers.length).toBeLessThan(12);
  const sparse = Buffer.alloc(FILE.length);
  for (const number of [1, ...numbers]) pageOf(number).copy(sparse, (number - 1) * PAGE_BYTES);
  using database = Database.deserialize(sparse);
  const rows = database.query("SELECT hex(content) FROM b JOIN a USING (id) WHERE key = ?").values(keyOf(index));
  expect(rows).toEqual([[contentOf(index).toString("hex").toUpperCase()]]);
});

const damages = fc.array(fc.record({ at: fc.nat(PAGE_BYTES - 1), length: fc.nat(12), byte: fc.nat(255) }), {
  maxLength: 40,
  size: "max",
});

fuzz(
  "walks over damaged pages end without an error",
  fc.tuple(indexes, damages),
  ([index, damage]) =>
    pagesOf(index, (number) => {
      const page = Buffer.from(pageOf(1 + ((number - 1) % (FILE.length / PAGE_BYTES))));
      for (const { at, length, byte } of damage) page.subarray(at, at + length).fill(byte);
      return page;
    }),
  { runs: 500 },
);

fuzz(
  "walks over a random page that leads to itself end without an error",
  fc.tuple(indexes, fc.constantFrom(2, 5, 10, 13), fc.uint8Array({ minLength: 1, maxLength: 64, size: "max" })),
  ([index, kind, pattern]) => {
    const page = Buffer.alloc(2 ** 16, pattern).fill(kind, 0, 1);
    pagesOf(index, () => page);
  },
  { runs: 300 },
);
