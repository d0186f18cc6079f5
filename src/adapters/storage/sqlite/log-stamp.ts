/**
 * Detects a write-ahead log that does not continue its database, because a backup copied the two files at different times. SQLite
 * would apply such a log, and so destroy the database.
 *
 * The first and the last transaction of each log write a stamp with two numbers. `serial` grows with every stamp, and `base` is a
 * serial that was durable in the database file by then. So the serial in the database file alone always lies between the two
 * numbers that are read with the log. That also holds after a crash at any moment, and for transactions that write no stamp.
 */
import { existsSync, rmSync } from "node:fs";
import { systemCode } from "../../../core/base/errors.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import { logFileBytes } from "./copy-guard.ts";
import type { Connection } from "./driver.ts";
import { type ReadOnlyOptions, withReadOnly } from "./read-only.ts";

export interface LogStamp {
  readonly base: number;
  readonly serial: number;
  /** Whether a log may follow this stamp (missing-log.ts). A second row then repeats the stamp, so any later stamp cancels it. */
  readonly expectsLog: boolean;
}

/** The stamp has a fixed length, so SQLite overwrites it in place, within one sector. */
const STAMP = /^(\d{15}) (\d{15})$/;

/** Must run within a transaction. */
export function writeStamp(driver: Connection, { base, serial, expectsLog }: LogStamp): void {
  const text = [base, serial].map((number) => String(number).padStart(15, "0")).join(" ");
  driver.exec(`CREATE TABLE IF NOT EXISTS log_stamp (id INTEGER PRIMARY KEY, stamp TEXT NOT NULL) STRICT;
    INSERT OR REPLACE INTO log_stamp VALUES (1, '${text}')`);
  if (expectsLog) driver.exec(`INSERT OR REPLACE INTO log_stamp VALUES (2, '${text}')`);
}

export function readStamp(driver: Connection): LogStamp | undefined {
  if (driver.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'log_stamp'").get() === undefined) return undefined;
  const row = driver.prepare("SELECT stamp FROM log_stamp WHERE id = ?").pluck();
  const found = STAMP.exec(String(row.get(1)));
  return found ? { base: Number(found[1]), serial: Number(found[2]), expectsLog: row.get(2) === found[0] } : undefined;
}

/** Returns false unless both stamps can be read, and prove that the log is from another time. This changes neither file. */
export function hasMismatchedLog(path: string, key: SealingKey | undefined): boolean {
  removeOldLink(path);
  const logged = logFileBytes(path) === 0 ? undefined : stampAt(path, key, { withoutLog: false });
  if (logged === undefined) return false;
  const stored = stampWithoutLog(path, key);
  return stored !== undefined && (stored.serial < logged.base || stored.serial > logged.serial);
}

/** The stamp in the database file alone. This creates no log, which would hide the loss of one. */
export function stampWithoutLog(path: string, key: SealingKey | undefined): LogStamp | undefined {
  return stampAt(path, key, { withoutLog: true });
}

/** An old directory may have a hard link to the database, which would keep its content after a rewrite. */
function removeOldLink(path: string): void {
  for (const file of [`${path}-alone-wal`, `${path}-alone-shm`, `${path}-alone`]) if (existsSync(file)) rmSync(file);
}

/** Errors are normal here: after a crash during a checkpoint, the database may be unreadable without its log. */
function stampAt(path: string, key: SealingKey | undefined, options: ReadOnlyOptions): LogStamp | undefined {
  const read = (driver: Connection): LogStamp | undefined => {
    // With this setting, SQLite reads on if the database and the log disagree about the number of pages.
    driver.unsafeMode(true).pragma("writable_schema = ON");
    return readStamp(driver);
  };
  try {
    return withReadOnly(path, key, read, options);
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return undefined;
  }
}
