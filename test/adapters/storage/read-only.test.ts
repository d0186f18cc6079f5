/** Reading the database of a stopped server. */
import { describe, expect, test } from "bun:test";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { KEY_BYTES, SealingKey } from "../../../src/adapters/storage/files/sealing-key.ts";
import type { Connection } from "../../../src/adapters/storage/sqlite/driver.ts";
import { withReadOnly } from "../../../src/adapters/storage/sqlite/read-only.ts";
import { Database, SMALL_PAGE_BYTES } from "../../../src/adapters/storage/sqlite/sqlite.ts";
import { LONG } from "../../support/long.ts";
import { temporaryDirs } from "../../support/temporary-dirs.ts";

const temporary = temporaryDirs();
const countRows = (connection: Connection): unknown => connection.prepare("SELECT count(*) FROM t").pluck().get();
const filesBeside = (path: string): [string, Buffer][] =>
  readdirSync(dirname(path))
    .sort()
    .map((name) => [name, readFileSync(join(dirname(path), name))]);

type LogChange = (log: Buffer) => Buffer | undefined;
const flip = (offset: number) => (log: Buffer) => log.fill(log.readUInt8(offset) ^ 0x40, offset, offset + 1);
const LOGS: [name: string, rows: number, change: LogChange][] = [
  ["a complete log", 3, (log) => log],
  ["a torn last transaction", 2, (log) => log.subarray(0, -100)],
  ["a torn first transaction", 1, (log) => log.subarray(0, SMALL_PAGE_BYTES + 100)],
  ["only the header of a log", 1, (log) => log.subarray(0, 32)],
  ["an empty log", 1, () => Buffer.alloc(0)],
  ["no log", 1, () => undefined],
  ["a log of zeros", 1, (log) => log.fill(0)],
  ...[0, 4, 10, 12, 16, 24, 40].map((at): [string, number, LogChange] => [`damage in byte ${at} of the log`, 1, flip(at)]),
];

describe.each([
  ["an unencrypted database", undefined],
  ["an encrypted database", new SealingKey(Buffer.alloc(KEY_BYTES, 7))],
])("%s", (_name, key) => {
  const open = (path: string): Database =>
    Database.open(path, { synchronous: "NORMAL", pageBytes: SMALL_PAGE_BYTES, migrations: ["CREATE TABLE t (n)"], key });

  /** The files of a killed server, with one row in the database and two in the log. Their path needs escaping in a URI. */
  function crashed(change: LogChange = (log) => log): string {
    const database = open(join(temporary(), "node.db"));
    const insert = (): void => database.transaction(() => database.prepare("INSERT INTO t VALUES (1)").run(), 0);
    insert();
    database.settleLog();
    insert();
    insert();
    const path = join(temporary(), "ü ?a=b#%41", "node.db");
    mkdirSync(dirname(path));
    writeFileSync(path, readFileSync(database.path));
    const log = change(readFileSync(`${database.path}-wal`));
    if (log !== undefined) writeFileSync(`${path}-wal`, log);
    database.close();
    return path;
  }

  test.each(LOGS)("with %s is read as a server reads it, and stays unchanged", (_log, rows, change) => {
    const path = crashed(change);
    const before = filesBeside(path);
    expect(withReadOnly(path, key, countRows)).toBe(rows);
    expect(withReadOnly(path, key, countRows, { withoutLog: true })).toBe(1);
    expect(filesBeside(path)).toEqual(before);
    const server = open(path);
    expect(server.prepare("SELECT count(*) FROM t").row()).toEqual([rows]);
    server.close();
  });

  test.if(process.platform === "linux")("is read without a memory map", () => {
    const path = crashed();
    withReadOnly(path, key, (connection) => {
      expect(countRows(connection)).toBe(3);
      expect(readFileSync("/proc/self/maps", "utf8")).not.toContain(path);
    });
  });

  test("keeps its log although it was truncated to nothing", () => {
    const path = crashed();
    writeFileSync(path, "");
    const before = filesBeside(path);
    expect(() => withReadOnly(path, key, countRows)).toThrow("no such table");
    expect(filesBeside(path)).toEqual(before);
  });

  test("is not read while a server has it open, even if its log is empty", () => {
    const server = open(crashed());
    server.settleLog();
    for (const withoutLog of [false, true])
      expect(() => withReadOnly(server.path, key, countRows, { withoutLog })).toThrow("database is locked");
    server.close();
  });

  test.if(LONG && process.getuid?.() === 0)("is read with its log on a read-only volume", async () => {
    const path = crashed();
    await Bun.$`mount --bind -o ro ${dirname(path)} ${dirname(path)}`;
    try {
      expect(withReadOnly(path, key, countRows)).toBe(3);
    } finally {
      await Bun.$`umount ${dirname(path)}`;
    }
  });
});
