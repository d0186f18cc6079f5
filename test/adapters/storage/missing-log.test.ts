import { expect, test } from "bun:test";
import { cpSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { realRuntime } from "../../../src/adapters/runtime/runtime.ts";
import { openDataDir } from "../../../src/adapters/storage/data-dir.ts";
import type { Volume } from "../../../src/adapters/storage/files/volume.ts";
import { DamagedDatabase } from "../../../src/adapters/storage/salvage/damaged-database.ts";
import { isWholeLog } from "../../../src/adapters/storage/sqlite/log-frames.ts";
import { watchMissingLogNotes } from "../../../src/adapters/storage/sqlite/missing-log.ts";
import { rewriteDatabase } from "../../../src/adapters/storage/sqlite/rewrite.ts";
import { Database } from "../../../src/adapters/storage/sqlite/sqlite.ts";
import { POSSIBLE_LOSS } from "../../../src/core/cluster/health/replaced-database.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const OPTIONS = { synchronous: "NORMAL", pageBytes: 4096, migrations: ["CREATE TABLE t (n)"] } as const;
const OTHER_DISK = ["node.db-wal", "node.db-open"];
const temporary = temporaryDirs();
const open = (path: string) => openDataDir(path, "datanode", realRuntime().random);
const compact = (path: string) => rewriteDatabase(join(path, "node.db"), OPTIONS, false);

/** Returns a directory after its second run has stopped, and after a crash of that run that has lost these files. */
function directories(volume: Volume["kind"], lost: readonly string[] = []) {
  const [stopped, crashed] = [temporary(), temporary()];
  const directory = open(stopped);
  for (let run = 0; run < 2; run += 1) {
    const database = Database.open(directory.file("node.db"), OPTIONS);
    directory.joinCluster("cluster", 1);
    database.settleLog(volume);
    database.transaction(() => database.exec("INSERT INTO t VALUES (1)"), 0);
    cpSync(stopped, crashed, { recursive: true });
    database.close();
  }
  directory.close();
  for (const name of lost) rmSync(join(crashed, name));
  return { stopped, crashed };
}

function notesAfterStart(path: string): string {
  open(path).close();
  return watchMissingLogNotes(path)().join();
}

function problemForSalvage(path: string): string | undefined {
  using database = new DamagedDatabase(join(path, "node.db"), undefined, OPTIONS.pageBytes);
  return database.logProblem;
}

test.each(["fuse", "network"] as const)("on a %s volume, a log that has vanished with its mark is reported", (volume) => {
  const { crashed } = directories(volume, OTHER_DISK);
  expect(problemForSalvage(crashed)).toBe("is missing");
  expect(notesAfterStart(crashed)).toContain(POSSIBLE_LOSS);
});

test("a compaction does not hide a missing log, and deleting the note ends the report", () => {
  const { crashed } = directories("fuse", OTHER_DISK);
  compact(crashed);
  expect(notesAfterStart(crashed)).toContain(POSSIBLE_LOSS);
  rmSync(join(crashed, "node.db-missing-log.txt"));
  expect(notesAfterStart(crashed)).toBe("");
});

test("a stop, a crash that keeps the log, and a copy from a local disk cause no report, even after a compaction", () => {
  for (const path of [...Object.values(directories("fuse")), directories("local", OTHER_DISK).crashed]) {
    expect([problemForSalvage(path), notesAfterStart(path)]).toEqual([undefined, ""]);
    compact(path);
    expect(notesAfterStart(path)).toBe("");
  }
});

test("a moved log counts as whole only if it is the same log, and intact up to the last transaction", () => {
  const newLog = () => readFileSync(join(directories("fuse").crashed, "node.db-wal"));
  const log = newLog();
  const isWhole = (bytes: Buffer) =>
    isWholeLog({ sizeBytes: bytes.length, read: (at, size) => bytes.subarray(at, at + size) }, log.subarray(0, 32), log.length);
  expect([log, newLog(), log.subarray(0, -1), Buffer.from(log).fill(7, 100, 110)].map(isWhole)).toEqual([
    true,
    false,
    false,
    false,
  ]);
});
