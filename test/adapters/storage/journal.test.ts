import { describe, expect, test } from "bun:test";
import { readFileSync, rmSync, statSync, truncateSync } from "node:fs";
import { openSpool } from "../../../src/adapters/storage/spool.ts";
import { Journal } from "../../../src/core/base/journal.ts";
import { KIB, MIB } from "../../../src/core/limits.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const newDir = temporaryDirs();
const quiet = { debug() {}, info() {}, warn() {} };
const clock = { monotonicMs: () => 0 };
const NEW = { path: "/a/f.txt", version: 0, sizeBytes: 0 };
const journalsIn = (cwd) => [...new Bun.Glob("*/*.journal").scanSync({ cwd, absolute: true })];

/** What a spool logs when it starts. */
function start(directory, sizeBytes = MIB) {
  const lines = [];
  openSpool(directory, sizeBytes, { ...quiet, warn: (_, fields) => lines.push(fields) }).close();
  return lines;
}

/** The directory of a spool whose process has ended without a commit. */
function abandoned(subject, change, sizeBytes = MIB) {
  const directory = newDir();
  const spool = openSpool(directory, sizeBytes, quiet);
  change(new Journal(spool, clock, subject));
  spool.close();
  return directory;
}

describe("the next start of a spool", () => {
  test("makes a complete rescue file of a new file, once", () => {
    const directory = abandoned(NEW, (journal) => {
      journal.write(0, Buffer.from("hello world"));
      journal.resize(5);
      journal.write(7, Buffer.from("!"));
    });
    const [{ kept, ...rest }] = start(directory);
    expect([readFileSync(kept, "utf8"), rest]).toEqual(["hello\0\0!", { path: NEW.path, complete: true }]);
    expect(start(directory)).toMatchObject([{ files: 1 }]);
  });

  test("finds nothing after a commit", () => {
    const directory = abandoned(NEW, (journal) => {
      journal.write(0, Buffer.from("stored"));
      journal.remove();
    });
    expect(start(directory)).toEqual([]);
  });

  test("names the ranges that are still those of the stored version", () => {
    const directory = abandoned({ ...NEW, version: 7, sizeBytes: 100 }, (journal) => {
      journal.write(10, Buffer.from("abc"));
      journal.resize(50);
      journal.resize(200);
    });
    const [{ kept, missing, note }] = start(directory);
    expect([statSync(kept).size, missing]).toEqual([200, "bytes 0-9, 13-49"]);
    expect(readFileSync(note, "utf8")).toContain("bytes 13-49 were not changed: take them from version 7");
  });

  test("names the range for which the journal had no room", () => {
    const write = (journal) => {
      for (let at = 0; at < 3; at += 1) journal.write(at * 40 * KIB, Buffer.alloc(40 * KIB, 1));
    };
    const [{ kept, missing }] = start(abandoned(NEW, write, 64 * KIB));
    expect(readFileSync(kept)).toEqual(Buffer.concat([Buffer.alloc(40 * KIB, 1), Buffer.alloc(80 * KIB)]));
    expect(missing).toBe(`bytes ${40 * KIB}-${120 * KIB - 1}`);
  });

  test("leaves out a write that the kill has cut", () => {
    const directory = abandoned(NEW, (journal) => {
      for (const offset of [0, 4]) journal.write(offset, Buffer.from("line"));
    });
    const [path] = journalsIn(directory);
    truncateSync(path, statSync(path).size - 1);
    expect(readFileSync(start(directory)[0].kept, "utf8")).toBe("line");
  });

  test("keeps a journal for which there is no room, and rescues it later", () => {
    const directory = abandoned(NEW, (journal) => journal.write(0, Buffer.alloc(8 * KIB, 1)));
    expect(start(directory, KIB)).toMatchObject([{ journal: journalsIn(directory)[0] }]);
    expect(start(directory)).toMatchObject([{ complete: true }]);
  });
});

test("a journal that somebody has removed counts as lost, not as empty", () => {
  const directory = newDir();
  const spool = openSpool(directory, MIB, quiet);
  const journal = new Journal(spool, clock, NEW);
  journal.write(0, Buffer.from("text"));
  rmSync(journalsIn(directory)[0]);
  expect(journal.rescue().lost).toEqual([{ from: 0, to: 4 }]);
  journal.remove();
  spool.close();
});
