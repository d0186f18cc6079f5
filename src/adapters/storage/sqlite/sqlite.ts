/**
 * Opens SQLite databases with safe settings, runs statements, transactions and checkpoints, and translates errors. The rest of
 * the storage layer works with rows.
 *
 * The lock on the data directory ensures that a database has only one connection. So it runs with `locking_mode=EXCLUSIVE`, which
 * needs no lock system calls per statement and no shared-memory file.
 */

import { closeSync, fstatSync, readSync, renameSync, writeSync } from "node:fs";
import { dirname } from "node:path";
import { type DetailsOf, detailsOf } from "../../../core/base/error-details.ts";
import {
  assert,
  codeOf,
  type ErrorCode,
  isOperatingFailure,
  messageOf,
  QdfsError,
  systemCode,
} from "../../../core/base/errors.ts";
import { limitToBudget } from "../../../core/base/memory/memory-budget.ts";
import { Histogram } from "../../../core/base/metrics/histogram.ts";
import { REFUSED_FILES_ADVICE } from "../../../core/cluster/health/refused-files.ts";
import { STORE_LEVEL } from "../../../core/cluster/levels/store-level.ts";
import { MIB } from "../../../core/limits.ts";
import { flushFile, flushFileNow } from "../../runtime/flush.ts";
import { syncDirectoryNow } from "../files/directory-sync.ts";
import { DiskLatency } from "../files/disk-latency.ts";
import { refusesBytes } from "../files/disk-space.ts";
import { dropCachedPages } from "../files/file-copy.ts";
import { fileFailure } from "../files/file-failure.ts";
import { requireClaim } from "../files/held-claims.ts";
import { withReserve } from "../files/reserve.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import { type Volume, volumeOf } from "../files/volume.ts";
import { CopyGuard, LOW_DISK, logFileBytes } from "./copy-guard.ts";
import { type Connection, type DriverStatement, openConnection } from "./driver.ts";
import { logWith } from "./log-frames.ts";
import { hasMismatchedLog, type LogStamp, readStamp, writeStamp } from "./log-stamp.ts";
import { OpenMark, unmarkOpen } from "./open-mark.ts";
import { type PageFile, pageFileOf } from "./page-prefetcher.ts";
import { type ReadOnlyOptions, withReadOnly } from "./read-only.ts";
import { type GuardedDatabase, WriteGuard } from "./write-guard.ts";

/** A longer write-ahead log is checkpointed while no request waits. This takes 50-100 ms. */
export const WAL_CHECKPOINT_BYTES = 32 * MIB;
/** If the server was never idle and the log is longer than this, a commit makes a checkpoint itself. This bounds the log. */
export const WAL_BYTES_MAX = 128 * MIB;
/** A checkpoint is also due when a transaction is this old. That bounds what a file copy loses if its log is of no use. */
export const WAL_AGE_MS_MAX = 30_000;
/** The file of a log that has grown because checkpoints were postponed is truncated to this size. */
const WAL_KEPT_BYTES = 8 * MIB;
/** `maintain` truncates a longer log after this time without a transaction. It can take more space than small files do. */
const IDLE_LOG = { afterMs: 10_000, bytesMax: MIB / 2 } as const;
/** SQLite's page cache. It must be small, because each commit walks its table. The operating system caches the rest. */
const PAGE_CACHE_BYTES = 16 * MIB;
/** The page size for small rows inserted in random order, where a commit writes nearly one page per row. */
export const SMALL_PAGE_BYTES = 4096;
/**
 * The page size for rows of some KiB that arrive in key order. They would leave up to half of each small page empty, and SQLite
 * needs the same system calls for a page, whatever its size.
 */
export const LARGE_PAGE_BYTES = 16_384;

/**
 * Up to this size, every start checks the whole database, which takes about a second. A larger one is checked after it was
 * copied.
 */
export const QUICK_CHECK_BYTES_MAX = 256 * MIB;
/** The system needs some milliseconds to drop this much of a file from its cache. */
const UNCACHED_STEP_BYTES = 32 * MIB;
/** A slow disk needs some tens of milliseconds to read this much. */
const PRELOAD_STEP_BYTES = MIB;

export type SqlValue = string | number | Uint8Array | null;

/** A prepared statement. Rows are tuples, in the order of the columns. */
export interface Statement<Row extends readonly unknown[]> {
  run(...parameters: SqlValue[]): { readonly changes: number };
  /** The first row. */
  row(...parameters: SqlValue[]): Row | undefined;
  rows(...parameters: SqlValue[]): Row[];
  /** Reads each row only when it is asked for. Nothing can be written until the iterator has ended or is closed. */
  iterate(...parameters: SqlValue[]): IteratorObject<Row>;
}

/** Work that yields each file which must be flushed before it goes on. `flushing` and `flushingNow` run it. */
export type Flushing<Result = void> = Generator<number, Result, void>;

/** A set of page numbers. */
export interface PageSet {
  delete(number: number): void;
  clear(): void;
}

export interface DatabaseOptions {
  /** FULL: a commit is on stable storage when it returns. NORMAL: a power loss may undo the newest commits. */
  readonly synchronous: "FULL" | "NORMAL";
  /** Page size of a new database. An existing one keeps its own. */
  readonly pageBytes: number;
  /** Whether a new database is created so that it can return free pages to the file system. */
  readonly shrinks?: boolean;
  /** Entry i brings a database from format i to i + 1. There is no way back. Never change an entry that was released. */
  readonly migrations: readonly string[];
  /** The encryption key; undefined if the database is unencrypted. */
  readonly key?: SealingKey | undefined;
  /** A monotonic clock. The default is that of the process. */
  readonly nowMs?: (() => number) | undefined;
}

/** The value of `PRAGMA auto_vacuum` with which free pages are returned on request. It is fixed when a database is written. */
const INCREMENTAL = 2;
/** One transaction returns at most this much. It ends earlier if a long list of free pages makes it slow. */
const SHRINK_STEP = { bytesMax: 4 * MIB, msMax: 25, pagesAtOnce: 8 } as const;

const SYNCHRONOUS_LEVEL = { NORMAL: 1, FULL: 2 } as const;

/** `PRAGMA user_version` is the format of the tables, plus this many times the store level of the program that has opened it. */
const FORMATS_PER_LEVEL = 100;

/** The offset of the header bytes that say whether a database uses a write-ahead log (www.sqlite.org/fileformat2.html). */
const MODES_OFFSET = 18;
const WITHOUT_LOG = 1;
const LOG_HEADER_BYTES = 32;
const FRAME_HEADER_BYTES = 24;

/** SQLite's result codes for a full disk. A write that fails with ENOSPC gives `SQLITE_FULL`. */
const FULL_CODES = new Set(["SQLITE_FULL", "SQLITE_IOERR_SHMSIZE"]);
/** SQLite's result codes for an exceeded quota (EDQUOT), but also for a broken disk. The driver does not say which it was. */
const MAYBE_FULL_CODES = new Set(["SQLITE_IOERR_WRITE", "SQLITE_CANTOPEN"]);

/** Translates a failure of the driver. Other errors are returned unchanged. */
export function storageFailure(error: unknown, path: string): unknown {
  const code = error instanceof Error && "code" in error ? String(error.code) : "";
  const as = (ours: ErrorCode, text: string) =>
    new QdfsError(ours, `${text}: ${path} (${messageOf(error)})`, { path, sqlite: code });
  if (FULL_CODES.has(code)) return as("STORAGE_FULL", "the disk of the database is full");
  if (MAYBE_FULL_CODES.has(code) && refusesBytes(`${path}-probe`)) {
    const message = `the volume or its quota has no room for the database ${path}: ${REFUSED_FILES_ADVICE}`;
    return new QdfsError("STORAGE_FULL", message, { path, sqlite: code });
  }
  if (code.startsWith("SQLITE_CORRUPT") || code === "SQLITE_NOTADB") return as("DATA_DIR_UNUSABLE", "the database is damaged");
  if (code.startsWith("SQLITE_BUSY") || code.startsWith("SQLITE_LOCKED"))
    return as("DATA_DIR_LOCKED", "another process uses the database");
  // After a failed fsync, nothing is known about the writes before it. The only safe reaction is to stop.
  if (code.startsWith("SQLITE_IOERR")) return as("DATA_DIR_UNUSABLE", "disk error in the database");
  if (["SQLITE_CANTOPEN", "SQLITE_READONLY", "SQLITE_PERM"].some((prefix) => code.startsWith(prefix))) {
    return as("DATA_DIR_UNUSABLE", "the database cannot be opened for writing");
  }
  return error;
}

/** The error for a database that contains impossible values. */
export function damaged(path: string, why: string): QdfsError {
  return new QdfsError("DATA_DIR_UNUSABLE", `the database is damaged: ${path} (${why})`, {
    path,
    damaged: true,
  } satisfies DetailsOf<"DATA_DIR_UNUSABLE">);
}

export function isDamage(error: unknown): boolean {
  const { sqlite = "", damaged = false } = detailsOf(error, "DATA_DIR_UNUSABLE");
  return damaged || sqlite.startsWith("SQLITE_CORRUPT") || sqlite === "SQLITE_NOTADB";
}

/**
 * Our statements are fixed, and all of them run or are prepared whenever a database is opened. If SQLite does not understand one,
 * the database is damaged.
 */
function schemaFailure(error: unknown, path: string): unknown {
  const plain = error instanceof Error && "code" in error && error.code === "SQLITE_ERROR";
  return plain ? damaged(path, messageOf(error)) : storageFailure(error, path);
}

function decodedStatement<Row extends readonly unknown[]>(statement: DriverStatement): Statement<Row> {
  const reader = statement.reader ? statement.raw(true) : statement;
  return {
    run: (...parameters) => reader.run(...parameters),
    row: (...parameters) => reader.get(...parameters) as Row | undefined,
    rows: (...parameters) => reader.all(...parameters) as unknown as Row[],
    *iterate(...parameters) {
      for (const row of reader.iterate(...parameters)) yield row as Row;
    },
  };
}

export class Database {
  readonly path: string;
  readonly pageBytes: number;
  /** How long `sync` and `syncNow` took, in ms. */
  readonly flushTimes = new Histogram();
  readonly flushLatency = new DiskLatency();
  /** Each checkpoint deletes the pages that it writes from this set. */
  unwrittenPages: PageSet | undefined;
  readonly #directory: string;
  readonly #driver: Connection;
  readonly #pageCounts: Partial<Record<"page_count" | "freelist_count", { get(): unknown }>> = {};
  readonly #begin: Statement<[]>;
  readonly #commit: Statement<[]>;
  readonly #rollback: Statement<[]>;
  #logBytes = 0;
  #log: number | undefined;
  #file: number | undefined;
  /** The descriptors through which `replacePages` writes. They stay open, as the two above. */
  #writable: Partial<Record<"" | "-wal", number>> = {};
  /** True while the pages copied by a checkpoint may not be on stable storage yet. */
  #unflushed = false;
  readonly copyGuard: CopyGuard;
  #guard: WriteGuard | undefined;
  readonly #flushesInCommit: boolean;
  readonly #nowMs: () => number;
  #stamp: LogStamp;
  #mark: OpenMark | undefined;
  /** Whether the mark may match the database file alone, so that the next transaction has to change it. */
  #isMarkDue = true;
  #stampsNext = false;
  #endsWithStamp = true;
  /** The time of the oldest transaction that is only in the log. */
  #loggedAtMs: number | undefined;
  /** The approximate growth of the log since the size of its file was checked. */
  #unmeasuredBytes = 0;
  #wasPostponed = false;
  /** The time of the caller's last transaction, until `maintain` has found the database idle. */
  #workedAtMs: number | undefined;

  private constructor(path: string, driver: Connection, { nowMs = () => performance.now(), synchronous }: DatabaseOptions) {
    this.#flushesInCommit = synchronous === "FULL";
    this.path = path;
    this.#directory = dirname(path);
    this.pageBytes = pageBytesOf(driver);
    this.#driver = driver;
    this.#begin = this.prepare("BEGIN IMMEDIATE");
    this.#commit = this.prepare("COMMIT");
    this.#rollback = this.prepare("ROLLBACK");
    this.#nowMs = nowMs;
    const { base, serial, expectsLog } = readStamp(driver) ?? { base: 0, serial: 0, expectsLog: false };
    this.#stamp = { base: logFileBytes(path) === 0 ? serial : base, serial, expectsLog };
    this.copyGuard = new CopyGuard(path, nowMs);
  }

  /**
   * Opens or creates a database and converts it to the newest format, which programs of earlier store levels refuse.
   * @throws QdfsError DATA_DIR_UNUSABLE (damaged, of a newer format, or not writable in the required mode), DATA_DIR_LOCKED,
   * STORAGE_FULL
   */
  static open(path: string, options: DatabaseOptions): Database {
    return withReserve(dirname(path), () => Database.#open(path, options));
  }

  static #open(path: string, options: DatabaseOptions): Database {
    let driver: Connection | undefined;
    let database: Database | undefined;
    requireClaim(dirname(path));
    try {
      setAsideMismatchedLog(path, options.key, options.migrations.length);
      driver = openConnection(path, { timeout: 1000 }, options.key);
      driver.pragma("locking_mode = EXCLUSIVE");
      driver.pragma(`page_size = ${options.pageBytes}`);
      const version = userVersionOf(driver);
      refuseNewerFormat(path, version, options.migrations.length);
      if (version === 0 && options.shrinks) driver.pragma(`auto_vacuum = ${INCREMENTAL}`);
      setModes(driver, path, options.synchronous);
      database = new Database(path, driver, options);
      database.#migrate(version, options.migrations);
      // Stamps begin with the caller's first transaction, so that merely opening a database writes nothing.
      database.#stampsNext = true;
      database.#endsWithStamp = true;
      database.#guard = WriteGuard.of(database.#guarded(options.key));
      return database;
    } catch (error) {
      database?.copyGuard.close();
      if (driver !== undefined) closeDriver(driver, path);
      throw schemaFailure(error, path);
    }
  }

  #guarded(key: SealingKey | undefined): GuardedDatabase {
    return {
      path: this.path,
      open: (suffix, flags) => this.copyGuard.openOwn(suffix, flags),
      inspect: (path, thorough) => inspectDatabase(path, thorough, key),
      loggedBytes: () => {
        const frames = this.#countFrames();
        return frames > 0 ? this.#frameOffset(frames) : 0;
      },
    };
  }

  #countFrames(): number {
    const [{ log }] = this.#driver.pragma("wal_checkpoint(NOOP)") as [{ log: number }];
    return log;
  }

  #frameOffset(index: number): number {
    return LOG_HEADER_BYTES + index * (FRAME_HEADER_BYTES + this.pageBytes);
  }

  /** Each frame of the log begins with the number of its page, also in an encrypted database. */
  #noteLoggedPages(): void {
    const pages = this.unwrittenPages;
    if (pages === undefined) return;
    const number = Buffer.alloc(4);
    try {
      for (let index = this.#countFrames() - 1; index >= 0; index -= 1) {
        if (readSync(this.#openLog(), number, 0, number.length, this.#frameOffset(index)) < number.length) pages.clear();
        pages.delete(number.readUInt32BE());
      }
    } catch (error) {
      if (systemCode(error) === "" && !isOperatingFailure(error)) throw error;
      pages.clear();
    }
  }

  /** Calls `note` whenever a statement deletes or changes a row of the table, even if that is rolled back later. */
  watchRemovals(table: string, note: () => void): void {
    this.#driver.function(`note_${table}`, () => void note());
    for (const change of ["delete", "update"])
      this.prepare(
        `CREATE TEMP TRIGGER ${change}_${table} AFTER ${change} ON main.${table} BEGIN SELECT note_${table}(); END`,
      ).run();
  }

  /** @throws QdfsError DATA_DIR_UNUSABLE if the tables do not match the format */
  prepare<Row extends readonly unknown[]>(sql: string): Statement<Row> {
    try {
      return decodedStatement(this.#driver.prepare(sql));
    } catch (error) {
      throw schemaFailure(error, this.path);
    }
  }

  /**
   * Runs `work` as one transaction. It is committed when `work` returns, and rolled back if it throws. `logBytes` is the
   * approximate growth of the write-ahead log.
   * @throws QdfsError as storageFailure maps them, or what `work` threw
   */
  transaction(work: () => void, logBytes: number): void {
    this.#transaction(work);
    this.#workedAtMs = this.#nowMs();
    this.#logBytes += logBytes;
    this.#unmeasuredBytes += logBytes + this.pageBytes;
    if (this.#unmeasuredBytes < MIB) return;
    this.#unmeasuredBytes = 0;
    try {
      if (logFileBytes(this.path) > WAL_BYTES_MAX && this.isCheckpointDue(0)) this.#checkpointNow("PASSIVE");
    } catch (error) {
      if (codeOf(error) !== "STORAGE_FULL") throw error; // the transaction is committed, and stays in the log
    }
  }

  #transaction(work: () => void): void {
    const stamp = this.#stampsNext ? { ...this.#stamp, serial: this.#stamp.serial + 1 } : undefined;
    this.#guard?.beforeTransaction();
    try {
      this.#begin.run();
      work();
      if (stamp !== undefined) writeStamp(this.#driver, stamp);
      this.#guard?.beforeTransaction(); // the work may have waited for the volume
      this.#commit.run();
    } catch (error) {
      this.#requireOpen();
      // After some disk errors, SQLite has already rolled back.
      if (this.#driver.inTransaction) this.#rollback.run();
      const failure = storageFailure(error, this.path);
      if (codeOf(failure) === "STORAGE_FULL") this.copyGuard.giveUp(LOW_DISK);
      throw failure;
    }
    this.#guard?.log.noteWrite();
    if (this.#flushesInCommit) this.#guard?.afterFlush();
    const beginsLog = stamp !== undefined && this.#isMarkDue;
    this.#stamp = stamp ?? this.#stamp;
    this.#endsWithStamp = stamp !== undefined;
    this.#stampsNext = false;
    this.#loggedAtMs ??= this.#nowMs();
    if (!beginsLog) return;
    this.#mark?.record(stamp.serial, { isDurable: true });
    this.#isMarkDue = false;
  }

  /** Announces that a checkpoint follows the next transaction. That saves the checkpoint a transaction and a flush of its own. */
  expectCheckpoint(): void {
    this.#stampsNext = true;
  }

  /** Takes effect with the next stamp. Returns whether it is a change. */
  #expectLog(expectsLog: boolean): boolean {
    if (this.#stamp.expectsLog === expectsLog) return false;
    this.#stamp = { ...this.#stamp, expectsLog };
    this.#endsWithStamp = false;
    return true;
  }

  /** Ends the log with a stamp (log-stamp.ts), unless the disk is full. Returns whether that took a transaction. */
  #stampEnd(): boolean {
    if (this.#endsWithStamp) return false;
    this.#stampsNext = true;
    try {
      this.#transaction(() => undefined);
      return true;
    } catch (error) {
      if (codeOf(error) !== "STORAGE_FULL") throw error;
      return false;
    }
  }

  /** A database that still expects a log would cause a false alarm at the next start, so its last stamp may use the reserve. */
  #stampClose(): void {
    const expectedLog = this.#expectLog(false);
    if (!this.#stampEnd() && expectedLog) this.withReserve(() => this.#transaction(() => undefined));
  }

  /** Copies the whole log into the database. */
  #copyLog(mode: "PASSIVE" | "TRUNCATE"): void {
    this.#guard?.aroundCheckpoint();
    this.#noteLoggedPages();
    this.copyGuard.during(() => {
      const [result] = this.#driver.pragma(`wal_checkpoint(${mode})`) as Record<"busy" | "log" | "checkpointed", number>[];
      assert(result?.busy === 0 && result.log === result.checkpointed, "no other connection uses the database");
    });
    this.#guard?.file.noteWrite();
    this.#guard?.aroundCheckpoint();
    this.#driver.pragma(`journal_size_limit = ${this.#wasPostponed ? WAL_KEPT_BYTES : WAL_BYTES_MAX}`);
    this.#wasPostponed = false;
    this.#logBytes = 0;
    this.#loggedAtMs = undefined;
    this.#stampsNext = true;
    this.#endsWithStamp = true;
    this.#isMarkDue = true;
    this.#mark?.record(this.#stamp.serial, { isDurable: false });
  }

  /** Makes a checkpoint in which SQLite flushes both files. */
  #checkpointNow(mode: "PASSIVE" | "TRUNCATE"): void {
    this.#stampEnd();
    this.reading(() => this.#copyLog(mode));
    this.#stamp = { ...this.#stamp, base: this.#stamp.serial };
  }

  /** Runs a write that can be repeated. On a full disk, it gets space from the reserve of the data directory. */
  withReserve<T>(write: () => T): T {
    return withReserve(this.#directory, write);
  }

  /**
   * Makes all transactions so far durable without blocking this thread. It flushes the write-ahead log, as synchronous=FULL does
   * in each COMMIT. Only for databases opened with NORMAL: there, SQLite itself flushes only for checkpoints and for the first
   * header of the log.
   * @throws QdfsError DATA_DIR_UNUSABLE: after a failed flush, nothing is known about the writes before it
   */
  async sync(): Promise<void> {
    const startMs = performance.now();
    await this.#flush(this.#openLog());
    this.#flushed(startMs);
    this.#guard?.afterFlush();
  }

  #flushed(startMs: number): void {
    const tookMs = performance.now() - startMs;
    this.flushTimes.observe(tookMs);
    this.flushLatency.observe(tookMs);
  }

  #flush(file: number): Promise<void> {
    return flushFile(file, "data").catch((error: unknown) => {
      throw new QdfsError("DATA_DIR_UNUSABLE", `disk error in the database: ${this.path} (${messageOf(error)})`);
    });
  }

  /** Like `sync`, but blocks until the flush is done. */
  syncNow(): void {
    const startMs = performance.now();
    try {
      flushFileNow(this.#openLog(), "data");
      this.#flushed(startMs);
    } catch (error) {
      throw new QdfsError("DATA_DIR_UNUSABLE", `disk error in the database: ${this.path} (${messageOf(error)})`);
    }
    this.#guard?.afterFlush();
  }

  /**
   * Makes the contents of the log safe when a process starts. A killed process may have left unflushed frames. Others may have
   * failed to reach the disk while the page cache calls them clean. So everything is copied into the database, which is flushed,
   * and the log starts empty. If the disk is too full for that, the log is flushed as it is.
   *
   * From now until the database is closed, the log is part of it. The file `path`-open records this, so that a start without the
   * log can be refused. If the volume may be a pool, the database records it, too (missing-log.ts).
   */
  settleLog(volume: Volume["kind"] = volumeOf(this.path).kind): void {
    this.#expectLog(volume !== "local");
    this.#loggedAtMs ??= this.#nowMs(); // an earlier process may have left transactions
    try {
      if (this.#stamp.serial === 0) this.#endsWithStamp = false; // the database gets its first stamp
      this.#checkpointNow("TRUNCATE");
    } catch (error) {
      if (!(error instanceof QdfsError) || error.code !== "STORAGE_FULL") throw error;
    }
    this.#mark ??= OpenMark.create(this.path);
    this.#mark?.record(this.#stamp.serial, { isDurable: false });
    this.syncNow();
  }

  /**
   * The file descriptor of the log. It stays open, because SQLite uses the same file until it closes the database. The directory
   * is flushed once, as SQLite does with its first flush of a log.
   */
  #openLog(): number {
    if (this.#log === undefined) {
      this.#log = this.copyGuard.openOwn("-wal");
      syncDirectoryNow(dirname(this.path));
    }
    return this.#log;
  }

  /** A file descriptor of the database. It stays open as long as SQLite's, because closing it would release SQLite's locks. */
  #openFile(): number {
    this.#file ??= this.copyGuard.openOwn("");
    return this.#file;
  }

  /** Direct access to the pages of the file, until the database is closed. @throws as pageFileOf */
  pageFile(): PageFile {
    return pageFileOf(this.#openFile());
  }

  /**
   * Makes later reads come from the disk, a part of the file in each step. The system keeps the pages that it has yet to write,
   * and some file systems, such as ZFS, have a cache of their own.
   */
  *dropCaches(): Generator<undefined, void> {
    for (const file of [this.#openFile(), this.#openLog()])
      for (let start = 0; start < fstatSync(file).size; start += UNCACHED_STEP_BYTES) {
        dropCachedPages(file, start, UNCACHED_STEP_BYTES);
        yield;
      }
    this.reading(() => this.#driver.pragma("shrink_memory"));
  }

  /** Reads the file into the system's cache, a part in each step, so that `checkStructure` does not wait for the disk. */
  *preloadForCheck(): Generator<undefined, void> {
    const { size } = fstatSync(this.#openFile());
    if (size > QUICK_CHECK_BYTES_MAX) return;
    const piece = Buffer.allocUnsafe(Math.min(size, PRELOAD_STEP_BYTES));
    for (let start = 0; start < size; start += piece.length) {
      try {
        readSync(this.#openFile(), piece, 0, piece.length, start);
      } catch (error) {
        // The check finds out whether the database needs the unreadable page.
        if (systemCode(error) === "") throw error;
      }
      yield;
    }
  }

  /**
   * Makes the check on which the next start depends. Of a file that is too large for that, it checks the schema and the list of
   * free pages, which only writes use. @throws QdfsError DATA_DIR_UNUSABLE
   */
  checkStructure(): void {
    this.reading(() => {
      this.#driver.prepare("SELECT * FROM sqlite_schema").all();
      const isLarge = fstatSync(this.#openFile()).size > QUICK_CHECK_BYTES_MAX;
      quickCheck(this.#driver, this.path, isLarge ? "sqlite_schema" : undefined);
    });
  }

  /** Runs statements without parameters. Must run within a transaction. */
  exec(sql: string): void {
    this.#driver.exec(sql);
  }

  /** Runs a read and translates the driver's errors. */
  reading<T>(read: () => T): T {
    try {
      return read();
    } catch (error) {
      this.#requireOpen();
      throw storageFailure(error, this.path);
    }
  }

  /** A request that was waiting for another server may continue after its own server has closed its databases. */
  #requireOpen(): void {
    if (!this.#driver.open) throw new QdfsError("SHUTTING_DOWN", `the server is stopping, and has closed ${this.path}`);
  }

  /** True if the write-ahead log has at least this many bytes or is old, and no other program is copying the database. */
  isCheckpointDue(bytes: number): boolean {
    const isOld = this.#loggedAtMs !== undefined && this.#nowMs() - this.#loggedAtMs >= WAL_AGE_MS_MAX;
    if (this.#logBytes < bytes && !isOld) return false;
    if (!this.copyGuard.postpones()) return true;
    this.#wasPostponed = true;
    return false;
  }

  /**
   * Copies the write-ahead log into the database if that is due. The next commit then overwrites the log from its start. A large
   * database gets a longer log, because a page that has changed several times is copied only once.
   */
  maintain(): void {
    const truncates = this.#hasIdleLog();
    if (!truncates && !this.isCheckpointDue(WAL_CHECKPOINT_BYTES)) return;
    const usedBytes = this.reading(() => this.usedBytes());
    try {
      if (truncates) this.#checkpointNow("TRUNCATE");
      else if (this.isCheckpointDue(Math.min(usedBytes, WAL_BYTES_MAX / 2))) this.#checkpointNow("PASSIVE");
    } catch (error) {
      if (codeOf(error) !== "STORAGE_FULL") throw error; // the log has everything
    }
  }

  /** True once after each busy period that has left a large file of the log behind. */
  #hasIdleLog(): boolean {
    if (this.#workedAtMs === undefined || this.#nowMs() - this.#workedAtMs < IDLE_LOG.afterMs) return false;
    if (this.copyGuard.postpones()) return false;
    this.#workedAtMs = undefined;
    return logFileBytes(this.path) > IDLE_LOG.bytesMax;
  }

  /** All committed data, as the content of a file that is not encrypted. */
  content(): Buffer {
    const bytes = this.reading(() => this.#driver.serialize());
    return bytes.fill(WITHOUT_LOG, MODES_OFFSET, MODES_OFFSET + 2);
  }

  /** `PRAGMA application_id`, the kind of file. Only set within a transaction. */
  get kind(): number {
    return Number(this.reading(() => this.#driver.pragma("application_id", { simple: true })));
  }

  setKind(kind: number): void {
    this.#driver.pragma(`application_id = ${kind}`);
  }

  /**
   * Like `maintain`, but flushes the database on another thread, which takes most of the time. Only for databases opened with
   * NORMAL.
   *
   * The guarantees are those of SQLite's own flushes. The log must be on stable storage before its frames replace pages of the
   * database, so all transactions must be durable (`sync`) before the call. The log must not be overwritten before the copied
   * pages are on stable storage, so no transaction may run until the promise resolves.
   * @throws QdfsError STORAGE_FULL: try again later; DATA_DIR_UNUSABLE, also as a rejection
   */
  checkpoint(): Promise<void> {
    const file = this.#openFile();
    if (this.#stampEnd()) this.syncNow();
    const { serial } = this.#stamp;
    this.reading(() => {
      this.#driver.pragma("synchronous = OFF");
      try {
        this.#copyLog("PASSIVE");
      } finally {
        this.#driver.pragma("synchronous = NORMAL");
      }
    });
    this.#unflushed = true;
    return this.#flush(file).then(() => {
      this.#unflushed = false;
      this.#stamp = { ...this.#stamp, base: serial };
    });
  }

  /** With ON, SQLite zeroes all that it deletes. With FAST, it does so only in the pages that it writes anyway. */
  setSecureDelete(mode: "ON" | "FAST"): void {
    this.reading(() => this.#driver.pragma(`secure_delete = ${mode}`));
  }

  /** Makes a `checkpoint`, unless the database file has all transactions. They need not be durable yet. */
  async applyLog(): Promise<void> {
    if (this.#loggedAtMs === undefined && this.#endsWithStamp) return;
    this.syncNow();
    await this.withReserve(() => this.checkpoint());
  }

  /** Like `applyLog`, but blocks until the disk has flushed. */
  applyLogNow(): void {
    if (this.#loggedAtMs !== undefined || !this.#endsWithStamp) this.withReserve(() => this.#checkpointNow("PASSIVE"));
  }

  /** Runs the work, with its flushes on another thread. No transaction may run until the promise has resolved. */
  async flushing<Result>(work: Flushing<Result>): Promise<Result> {
    let next = work.next();
    while (!next.done)
      next = await this.#flush(next.value).then(
        () => work.next(),
        (error: unknown) => work.throw(error),
      );
    return next.value;
  }

  /** Like `flushing`, but blocks until the work is done. */
  flushingNow<Result>(work: Flushing<Result>): Result {
    let next = work.next();
    while (!next.done) {
      try {
        flushFileNow(next.value, "data");
      } catch (error) {
        work.throw(new QdfsError("DATA_DIR_UNUSABLE", `disk error in the database: ${this.path} (${messageOf(error)})`));
      }
      next = work.next();
    }
    return next.value;
  }

  /** Truncates the log, which keeps its old pages after a checkpoint. Call it after `applyLog`. */
  *emptyLog(): Flushing {
    this.#requireApplied();
    if (logFileBytes(this.path) === 0) return;
    this.#guard?.aroundCheckpoint();
    this.reading(() => this.#driver.pragma("wal_checkpoint(TRUNCATE)"));
    this.#guard?.log.noteWrite();
    yield this.#openLog();
  }

  #requireApplied(): void {
    this.#requireOpen();
    assert(this.#loggedAtMs === undefined, "no transaction has run since the checkpoint");
  }

  /** A page as it is stored in the database file. It has only zeros if it is outside the file. */
  readPage(number: number): Buffer {
    const page = Buffer.alloc(this.pageBytes);
    try {
      if (number > 0) readSync(this.#openFile(), page, 0, page.length, (number - 1) * page.length);
    } catch (error) {
      throw fileFailure(error, this.path);
    }
    return page;
  }

  /**
   * Stores pages that differ from the present ones only in bytes that SQLite does not use. Call it after `applyLog`, and run no
   * transaction until the work has ended. With `isAtomic`, which encrypted pages need, they are first written as a log of
   * their own, from which SQLite would restore a torn page at the next start.
   * @throws QdfsError STORAGE_FULL, DATA_DIR_UNUSABLE
   */
  *replacePages(pages: ReadonlyMap<number, Buffer>, { isAtomic }: { readonly isAtomic: boolean }): Flushing {
    if (pages.size === 0) return;
    if (isAtomic) {
      yield* this.emptyLog();
      this.#requireApplied();
      this.withReserve(() => this.#write("-wal", logWith(pages, this.pageBytes, this.#countPages("page_count")), 0));
      yield this.#openLog();
    }
    this.#requireApplied();
    this.#guard?.aroundCheckpoint();
    const write = (): void => {
      for (const [number, page] of pages) this.#write("", page, (number - 1) * this.pageBytes);
    };
    try {
      this.#unflushed = true;
      if (isAtomic) this.copyGuard.during(write);
      else write();
      this.#driver.pragma("shrink_memory"); // SQLite would write its cached copies back
      yield this.#openFile();
      this.#unflushed = false;
    } catch (error) {
      if (isAtomic && this.#driver.open) this.#guard?.abandon(messageOf(error)); // the next transaction would overwrite the log
      throw error;
    }
    if (isAtomic) yield* this.emptyLog();
  }

  #write(suffix: "" | "-wal", bytes: Buffer, offset: number): void {
    try {
      const file = this.#writable[suffix] ?? this.copyGuard.openOwn(suffix, "r+");
      this.#writable[suffix] = file;
      (suffix === "" ? this.#guard?.file : this.#guard?.log)?.noteWrite();
      for (let done = 0; done < bytes.length;) done += writeSync(file, bytes, done, bytes.length - done, offset + done);
    } catch (error) {
      throw fileFailure(error, this.path + suffix);
    }
  }

  /** These pragmas are read in every round of housekeeping, so each is compiled only once. */
  #countPages(pragma: "page_count" | "freelist_count"): number {
    this.#pageCounts[pragma] ??= this.#driver.prepare(`PRAGMA ${pragma}`).pluck();
    return Number(this.#pageCounts[pragma].get());
  }

  /** The size of the database without free pages. */
  usedBytes(): number {
    const pages = this.#countPages("page_count");
    return pages * this.pageBytes - this.freePagesBytes();
  }

  freePagesBytes(): number {
    return this.#countPages("freelist_count") * this.pageBytes;
  }

  /** Whether `shrinkStep` works. It does after a `vacuum`, and in the copy of a `vacuumInto`. */
  get shrinks(): boolean {
    return this.reading(() => this.#driver.pragma("auto_vacuum", { simple: true })) === INCREMENTAL;
  }

  /** Moves some pages from the end into free ones. The next checkpoint truncates the file. @throws as `transaction` */
  shrinkStep(): void {
    const { bytesMax, msMax, pagesAtOnce } = SHRINK_STEP;
    const endMs = performance.now() + msMax;
    this.transaction(() => {
      for (let bytes = 0; bytes < bytesMax; bytes += pagesAtOnce * this.pageBytes) {
        this.#driver.exec(`PRAGMA incremental_vacuum(${pagesAtOnce})`);
        if (performance.now() > endMs) return;
      }
    }, bytesMax);
  }

  /** Copies the database without its free pages into an empty file, with the same encryption key. */
  vacuumInto(path: string): void {
    this.reading(() => {
      this.#driver.pragma(`auto_vacuum = ${INCREMENTAL}`);
      this.#driver.prepare("VACUUM INTO ?").run(path);
    });
  }

  /** Rewrites the database without its free pages, in one transaction, and empties the log. A full disk leaves it as it was. */
  vacuum(): void {
    this.#guard?.beforeTransaction();
    try {
      this.reading(() => this.#driver.exec(`PRAGMA auto_vacuum = ${INCREMENTAL}; VACUUM`));
      this.#endsWithStamp = false;
    } catch (error) {
      if (!(error instanceof QdfsError) || error.code !== "STORAGE_FULL") throw error;
    }
    this.settleLog();
  }

  /** Closes the database. Further calls throw, but a second `close` does nothing. write-guard.ts can forbid it. */
  close(): void {
    if (this.#guard?.mayClose() === false) return;
    if (this.#unflushed && this.#file !== undefined) flushFileNow(this.#file, "data"); // because SQLite removes the log
    this.#unflushed = false;
    try {
      if (this.#driver.open) this.#stampClose();
    } catch (error) {
      if (!isOperatingFailure(error)) throw error; // a database on a failing disk must be closed, too
    }
    if (this.#driver.open) this.#noteLoggedPages();
    this.copyGuard.close();
    this.#mark?.close();
    this.#mark = undefined;
    if (this.#driver.open) closeDriver(this.#driver, this.path);
    this.#guard?.close();
    this.#guard = undefined;
    for (const file of [this.#log, this.#file, this.#writable[""], this.#writable["-wal"]])
      if (file !== undefined) closeSync(file);
    this.#log = undefined;
    this.#file = undefined;
    this.#writable = {};
  }

  /** This is one transaction, so a crash leaves the database either as it was or converted. */
  #migrate(version: number, migrations: readonly string[]): void {
    const newest = STORE_LEVEL * FORMATS_PER_LEVEL + migrations.length;
    if (version === newest) return;
    this.transaction(() => {
      for (const sql of migrations.slice(version % FORMATS_PER_LEVEL)) this.#driver.exec(sql);
      this.#driver.pragma(`user_version = ${newest}`);
    }, 0);
  }
}

/** SQLite copies the log into the database and removes it. The mark that the log must exist has to be gone by then. */
function closeDriver(driver: Connection, path: string): void {
  unmarkOpen(path);
  driver.close();
}

/**
 * Renames a log that does not continue its database, and returns its new path. `newest` is the newest format of the tables.
 * @throws QdfsError DATA_DIR_UNUSABLE if the database is not usable without that log either. Nothing is changed then.
 */
export function setAsideMismatchedLog(path: string, key: SealingKey | undefined, newest: number): string | undefined {
  if (!hasMismatchedLog(path, key)) return undefined;
  refuseNewerFormat(path, inspectDatabase(path, true, key, { withoutLog: true }), newest);
  const aside = `${path}-wal-set-aside`;
  unmarkOpen(path);
  renameSync(`${path}-wal`, aside);
  syncDirectoryNow(dirname(path));
  return aside;
}

function userVersionOf(driver: Connection): number {
  return Number(driver.pragma("user_version", { simple: true }));
}

/** `format`: the file's `user_version`. `newest`: the newest format of its tables. @throws QdfsError DATA_DIR_UNUSABLE */
export function refuseNewerFormat(path: string, format: number, newest: number): void {
  if (format % FORMATS_PER_LEVEL <= newest && Math.floor(format / FORMATS_PER_LEVEL) <= STORE_LEVEL) return;
  throw new QdfsError(
    "DATA_DIR_UNUSABLE",
    `${path} has format ${format} of a newer qdfs; this version supports formats up to ${newest}, and store levels up to ${STORE_LEVEL}`,
    {
      path,
      format,
    },
  );
}

function pageBytesOf(driver: Connection): number {
  return Number(driver.pragma("page_size", { simple: true }));
}

/** The driver's default is synchronous=NORMAL, which loses acknowledged commits. So we set the mode and read it back. */
function setModes(driver: Connection, path: string, synchronous: "FULL" | "NORMAL"): void {
  driver.pragma("fullfsync = ON"); // only macOS needs it, also for checkpoints
  const journal = driver.pragma("journal_mode = WAL", { simple: true });
  driver.pragma(`synchronous = ${synchronous}`);
  const level = driver.pragma("synchronous", { simple: true });
  if (journal !== "wal" || level !== SYNCHRONOUS_LEVEL[synchronous]) {
    throw new QdfsError("DATA_DIR_UNUSABLE", `${path} cannot be written durably: journal ${journal}, synchronous ${level}`, {
      path,
    });
  }
  driver.pragma("wal_autocheckpoint = 0"); // `transaction` does this, because SQLite would not wait for a file copy
  driver.pragma(`cache_size = -${Math.floor(limitToBudget("databaseCache", PAGE_CACHE_BYTES) / 1024)}`);
  driver.pragma("temp_store = MEMORY");
}

/** Checks everything, or one table. SQLite's verdict has several lines, of which the first only names the database. */
function quickCheck(driver: Connection, path: string, table?: "sqlite_schema"): void {
  const verdict = String(driver.pragma(`quick_check(${table ?? 1})`, { simple: true }));
  if (verdict !== "ok") throw damaged(path, verdict.split("\n").find((line) => !line.startsWith("***")) ?? verdict);
}

/**
 * Checks without writing whether a database is readable and intact, and which format it has.
 * @returns its format, 0 for an empty one
 * @throws QdfsError DATA_DIR_UNUSABLE, DATA_DIR_LOCKED
 */
export function inspectDatabase(path: string, thorough: boolean, key?: SealingKey, options?: ReadOnlyOptions): number {
  const inspect = (driver: Connection): number => {
    const format = userVersionOf(driver);
    driver.prepare("SELECT count(*) FROM sqlite_schema").get();
    if (thorough) quickCheck(driver, path);
    return format;
  };
  try {
    return withReadOnly(path, key, inspect, options);
  } catch (error) {
    throw fileFailure(schemaFailure(error, path), path);
  }
}

/**
 * The first row that a query finds in the content of a database. `path`: where it comes from, for errors.
 * @throws QdfsError DATA_DIR_UNUSABLE
 */
export function rowIn<Row extends readonly unknown[]>(content: Buffer, path: string, sql: string): Row | undefined {
  let driver: Connection | undefined;
  try {
    driver = openConnection(content, {}, undefined);
    return decodedStatement<Row>(driver.prepare(sql)).row();
  } catch (error) {
    throw schemaFailure(error, path);
  } finally {
    driver?.close();
  }
}

/**
 * Locks a file exclusively for as long as the process lives. Uses SQLite's own locking, which works on every platform and ends
 * with the process in any case.
 * @returns a function that releases the lock
 * @throws QdfsError DATA_DIR_LOCKED, DATA_DIR_UNUSABLE
 */
export function lockFile(path: string): () => void {
  let driver: Connection | undefined;
  try {
    driver = openConnection(path, { timeout: 0 }, undefined);
    // Only the lock matters. Nothing is ever written, so a killed process leaves no journal.
    driver.pragma("journal_mode = MEMORY");
    driver.exec("BEGIN EXCLUSIVE");
  } catch (error) {
    driver?.close();
    throw storageFailure(error, path);
  }
  const held = driver;
  return () => {
    assert(held.open, "a lock is released only once");
    held.close();
  };
}
