/**
 * The file `DATABASE-open` exists while the write-ahead log is part of the database, so that a start without the log is noticed.
 *
 * A missing log is harmless if another program, such as `sqlite3`, has copied it into the database. To tell that from a deleted
 * log, the mark holds the serial of a stamp (log-stamp.ts): that of the log's first transaction, or the last one after a
 * checkpoint. SQLite copies a log completely before it removes it. So a database with exactly this stamp has everything.
 */
import { closeSync, constants, existsSync, ftruncateSync, openSync, readFileSync, rmSync, writeSync } from "node:fs";
import { dirname } from "node:path";
import { messageOf, QdfsError } from "../../../core/base/errors.ts";
import { flushFileNow } from "../../runtime/flush.ts";
import { syncDirectoryNow } from "../files/directory-sync.ts";
import { isOutOfSpace } from "../files/file-failure.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import { stampWithoutLog } from "./log-stamp.ts";

export const markOf = (path: string): string => `${path}-open`;
/** The text has a fixed length, so that it is overwritten in place. */
const textOf = (serial: number): string => String(serial).padStart(15, "0");

export class OpenMark {
  readonly #path: string;
  readonly #file: number;

  /** The mark is durable after the next flush of the directory. Undefined if the disk is full: a lost log goes unnoticed then. */
  static create(path: string): OpenMark | undefined {
    try {
      return new OpenMark(markOf(path));
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      return undefined;
    }
  }

  private constructor(path: string) {
    this.#path = path;
    this.#file = openSync(path, constants.O_WRONLY | constants.O_CREAT);
  }

  /**
   * A new log's serial must be durable before its first transaction is acknowledged. After a checkpoint that is not needed,
   * because the previous serial can only cause a refusal. A full disk leaves an empty mark, which matches no database.
   * @throws QdfsError DATA_DIR_UNUSABLE
   */
  record(serial: number, { isDurable }: { readonly isDurable: boolean }): void {
    try {
      writeSync(this.#file, textOf(serial), 0);
      if (isDurable) flushFileNow(this.#file, "data");
    } catch (error) {
      this.#requireOnlyFull(error);
      this.#empty();
    }
  }

  close(): void {
    closeSync(this.#file);
  }

  #empty(): void {
    try {
      ftruncateSync(this.#file, 0);
      flushFileNow(this.#file);
    } catch (error) {
      this.#requireOnlyFull(error);
    }
  }

  #requireOnlyFull(error: unknown): void {
    if (!isOutOfSpace(error)) throw new QdfsError("DATA_DIR_UNUSABLE", `disk error in ${this.#path} (${messageOf(error)})`);
  }
}

export function unmarkOpen(path: string): void {
  if (!existsSync(markOf(path))) return;
  rmSync(markOf(path));
  syncDirectoryNow(dirname(path));
}

/** True if the log of a killed process was removed. The database still opens, but may lack the latest acknowledged data. */
export function lostItsLog(path: string): boolean {
  return existsSync(markOf(path)) && !existsSync(`${path}-wal`);
}

/** Whether a database that has lost its log is known to contain all of it. An empty mark proves nothing. */
export function containsItsLog(path: string, key: SealingKey | undefined): boolean {
  const stamp = stampWithoutLog(path, key);
  return stamp !== undefined && readFileSync(markOf(path), "utf8") === textOf(stamp.serial);
}
