/**
 * Detects a write-ahead log that does not continue its database, because a backup copied the two files at different times. SQLite
 * would apply such a log, and so destroy the database.
 *
 * The first and the last transaction of each log write a stamp with two numbers. `serial` grows with every stamp, and `base` is a
 * serial that was durable in the database file by then. So the serial in the database file alone always lies between the two
 * numbers that are read with the log. That also holds after a crash at any moment, and for releases that leave the stamp alone.
 */
import { existsSync, linkSync, rmSync } from "node:fs";
import { systemCode } from "../files/file-failure.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import { logFileBytes } from "./copy-guard.ts";
import { type Connection, openConnection } from "./driver.ts";

export interface LogStamp {
  readonly base: number;
  readonly serial: number;
}

/** The stamp has a fixed length, so SQLite overwrites it in place, within one sector. */
const STAMP = /^(\d{15}) (\d{15})$/;

/** Must run within a transaction. */
export function writeStamp(driver: Connection, { base, serial }: LogStamp): void {
  const text = [base, serial].map((number) => String(number).padStart(15, "0")).join(" ");
  driver.exec(`CREATE TABLE IF NOT EXISTS log_stamp (id INTEGER PRIMARY KEY, stamp TEXT NOT NULL) STRICT;
    INSERT OR REPLACE INTO log_stamp VALUES (1, '${text}')`);
}

export function readStamp(driver: Connection): LogStamp | undefined {
  if (driver.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'log_stamp'").get() === undefined) return undefined;
  const found = STAMP.exec(String(driver.prepare("SELECT stamp FROM log_stamp WHERE id = 1").pluck().get()));
  return found ? { base: Number(found[1]), serial: Number(found[2]) } : undefined;
}

/**
 * Returns false unless both stamps can be read, and prove that the log is from another time. In that case it first calls `verify`
 * with a path at which the database has no log. This changes neither file.
 */
export function hasMismatchedLog(path: string, key: SealingKey | undefined, verify: (alone: string) => void): boolean {
  removeAlone(path);
  const logged = logFileBytes(path) === 0 ? undefined : ifReadable(() => stampAt(path, key));
  if (logged === undefined) return false;
  try {
    const stored = linkAndReadStamp(path, key);
    if (stored === undefined || (logged.base <= stored.serial && stored.serial <= logged.serial)) return false;
    verify(aloneOf(path));
    return true;
  } finally {
    removeAlone(path);
  }
}

/** The stamp in the database file alone. This creates no log under the database's name, which would hide the loss of one. */
export function stampWithoutLog(path: string, key: SealingKey | undefined): LogStamp | undefined {
  removeAlone(path);
  try {
    return linkAndReadStamp(path, key);
  } finally {
    removeAlone(path);
  }
}

/** SQLite finds a log by the name of its database, so a hard link with this name has none. */
const aloneOf = (path: string): string => `${path}-alone`;

function linkAndReadStamp(path: string, key: SealingKey | undefined): LogStamp | undefined {
  return ifReadable(() => {
    linkSync(path, aloneOf(path));
    return stampAt(aloneOf(path), key);
  });
}

function removeAlone(path: string): void {
  const alone = aloneOf(path);
  for (const file of [`${alone}-wal`, `${alone}-shm`, alone]) if (existsSync(file)) rmSync(file);
}

/** Errors are normal here: after a crash during a checkpoint, the database may be unreadable without its log. */
function ifReadable(read: () => LogStamp | undefined): LogStamp | undefined {
  try {
    return read();
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return undefined;
  }
}

function stampAt(path: string, key: SealingKey | undefined): LogStamp | undefined {
  const hadIndex = existsSync(`${path}-shm`);
  const driver = openConnection(path, { timeout: 0, readonly: true, fileMustExist: true }, key);
  try {
    // With this setting, SQLite reads on if the database and the log disagree about the number of pages.
    driver.unsafeMode(true).pragma("writable_schema = ON");
    return readStamp(driver);
  } finally {
    driver.close();
    if (!hadIndex) rmSync(`${path}-shm`, { force: true });
  }
}
