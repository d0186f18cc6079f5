/**
 * Reads a database that no server has open, and changes neither it nor its write-ahead log.
 *
 * An ordinary read-only connection maps the index of the log into shared memory, which some volumes cannot do, although a server
 * works on them. With `readonly_shm` and an unused `-shm` file, SQLite keeps that index in its own memory instead. With
 * `immutable`, it ignores the log, and does not create one.
 */
import { closeSync, existsSync, openSync, readSync, realpathSync, rmSync, statSync } from "node:fs";
import { systemCode } from "../../../core/base/errors.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import { logFileBytes } from "./copy-guard.ts";
import { type Connection, openConnection } from "./driver.ts";

export interface ReadOnlyOptions {
  /** Reads the database file alone, as if it had no log. */
  readonly withoutLog?: boolean;
}

export interface ReadOnlyDatabase {
  readonly connection: Connection;
  close(): void;
}

const READ_ONLY = { timeout: 0, readonly: true, fileMustExist: true } as const;
/** The header of a log (www.sqlite.org/fileformat2.html). The lowest bit of its magic number is the byte order. */
const LOG_HEADER = { bytes: 32, magic: 0x377f0683, pageSizeOffset: 8 } as const;
const PAGE_SIZES: readonly number[] = [512, 1024, 2048, 4096, 8192, 16_384, 32_768, 65_536];

/**
 * The caller should hold the lock of the data directory, so that no server starts meanwhile.
 * @throws what the driver or the file system throws; SQLITE_BUSY if a server has the database open
 */
export function openReadOnly(path: string, key: SealingKey | undefined, options: ReadOnlyOptions = {}): ReadOnlyDatabase {
  requireUnlocked(path, key);
  const open = (parameters: string): Connection => openConnection(path, { ...READ_ONLY, parameters }, key);
  const plain = (connection: Connection): ReadOnlyDatabase => ({ connection, close: () => connection.close() });
  if (options.withoutLog || !hasUsableLog(path)) return plain(open("immutable=1"));
  const index = `${realpathSync(path)}-shm`;
  if (existsSync(index)) return plain(open("readonly_shm=1"));
  if (!tryCreate(index)) {
    // Such a connection needs no index file. It would delete a log without transactions, but nothing can be deleted here.
    const connection = open(key === undefined ? "vfs=unix-none" : "vfs=multipleciphers-unix-none");
    connection.pragma("locking_mode = EXCLUSIVE");
    return plain(connection);
  }
  const connection = open("readonly_shm=1");
  const close = (): void => {
    connection.close();
    rmSync(index, { force: true });
  };
  return { connection, close };
}

/** Opens the database for `read`, and closes it again. @throws as `openReadOnly` */
export function withReadOnly<Result>(
  path: string,
  key: SealingKey | undefined,
  read: (connection: Connection) => Result,
  options?: ReadOnlyOptions,
): Result {
  const database = openReadOnly(path, key, options);
  try {
    return read(database.connection);
  } finally {
    database.close();
  }
}

/**
 * An immutable connection ignores locks, so another connection asks for the shared lock. If it gets that lock, it fails before it
 * touches the log, because a read-only file cannot be locked exclusively.
 */
function requireUnlocked(path: string, key: SealingKey | undefined): void {
  if (isEmpty(path)) return;
  const connection = openConnection(path, READ_ONLY, key);
  try {
    connection.pragma("locking_mode = EXCLUSIVE");
    connection.pragma("user_version");
  } catch (error) {
    const code = systemCode(error);
    if (code.startsWith("SQLITE_BUSY") || !code.startsWith("SQLITE_")) throw error;
  } finally {
    connection.close();
  }
}

/** SQLite deletes the log of an empty database, even through a read-only connection. */
function isEmpty(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.size === 0;
}

/** A server ignores a log without frames or with an invalid header. With `readonly_shm`, SQLite would retry and then fail. */
function hasUsableLog(path: string): boolean {
  const real = realpathSync(path); // SQLite looks for the log beside the target of a link
  if (isEmpty(real) || logFileBytes(real) <= LOG_HEADER.bytes) return false;
  const header = Buffer.alloc(LOG_HEADER.bytes);
  const log = openSync(`${real}-wal`, "r");
  try {
    readSync(log, header, 0, header.length, 0);
  } finally {
    closeSync(log);
  }
  return (header.readUInt32BE(0) | 1) === LOG_HEADER.magic && PAGE_SIZES.includes(header.readUInt32BE(LOG_HEADER.pageSizeOffset));
}

/** Returns false if the directory is read-only. */
function tryCreate(file: string): boolean {
  try {
    closeSync(openSync(file, "a"));
    return true;
  } catch (error) {
    if (!["EROFS", "EACCES", "EPERM"].includes(systemCode(error))) throw error;
    return false;
  }
}
