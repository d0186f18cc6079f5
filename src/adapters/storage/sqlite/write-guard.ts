/**
 * Stops the writes to a database of a data directory when they would be lost or do harm: after another server has claimed the
 * directory, or another program has replaced the open files. Such a database is never closed, because SQLite would then make a
 * checkpoint, and delete whatever log it finds at the path.
 */
import { closeSync, existsSync, openSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { untilSharedMs } from "../../../core/base/concurrency/rest.ts";
import { isOperatingFailure, QdfsError, systemCode } from "../../../core/base/errors.ts";
import { tryLoadLibc } from "../../runtime/libc.ts";
import { endProcess } from "../../runtime/runtime.ts";
import { fileFailure } from "../files/file-failure.ts";
import { requireClaim } from "../files/held-claims.ts";
import { directoryRemoved } from "../files/removed-directory.ts";
import { volumeOf } from "../files/volume.ts";
import { HeldFile } from "./held-file.ts";
import { type ReplacedDatabase, saveReplacedDatabase } from "./replaced-database.ts";

/** An idle server checks its files, too, because a mover's copy lacks what was written while the mover read it. */
const IDLE_CHECK_MS = { local: 5_000, fuse: 60_000, network: 60_000 } as const;
/** The first byte of a log's magic number (www.sqlite.org/fileformat2.html). */
const LOG_FIRST_BYTE = 0x37;
/** `rm -r` gets this long to show that it removes the whole directory. */
const REMOVAL_MS = 500;

export interface GuardedDatabase extends Pick<ReplacedDatabase, "loggedBytes" | "inspect"> {
  readonly path: string;
  open(suffix: "" | "-wal", flags: "r" | "r+"): number;
}

const guards = new Set<WriteGuard>();

/** Bun closes all databases when the process exits. If one of them must not be closed, the process ends as in a crash. */
function beforeExit(code: number): void {
  if ([...guards].filter((guard) => !guard.mayClose()).length === 0) return;
  tryLoadLibc(["_exit"])?._exit(code);
  process.kill(process.pid, "SIGKILL");
}

export class WriteGuard {
  readonly file: HeldFile;
  readonly log: HeldFile;
  readonly #database: GuardedDatabase;
  readonly #directory: string;
  /** Undefined where inode numbers may change. */
  readonly #directoryInode: number | undefined;
  readonly #descriptors: readonly [file: number, log: number];
  #timer: ReturnType<typeof setTimeout>;
  #replaced: QdfsError | undefined;

  /** Undefined for a database outside a data directory. SQLite must have opened both files already. */
  static of(database: GuardedDatabase): WriteGuard | undefined {
    return hasIdentity(dirname(database.path)) && existsSync(`${database.path}-wal`) ? new WriteGuard(database) : undefined;
  }

  private constructor(database: GuardedDatabase) {
    const { path, open } = database;
    const { kind } = volumeOf(path);
    const flags = kind === "local" ? "r" : "r+";
    this.#database = database;
    this.#directory = dirname(path);
    this.#directoryInode = kind === "local" ? statSync(this.#directory).ino : undefined;
    this.#descriptors = [open("", flags), open("-wal", flags)];
    this.file = new HeldFile(path, this.#descriptors[0], kind);
    this.log = new HeldFile(`${path}-wal`, this.#descriptors[1], kind, LOG_FIRST_BYTE);
    const later = (): ReturnType<typeof setTimeout> => setTimeout(check, untilSharedMs(Date.now(), IDLE_CHECK_MS[kind])).unref();
    const check = (): void => {
      this.#timer = later();
      if (kind === "local") endIfDiskFailed(this.#directory);
      succeeds(() => this.#requireInPlace([this.log, this.file]));
    };
    this.#timer = later();
    if (guards.size === 0) process.on("exit", beforeExit);
    guards.add(this);
  }

  /** @throws QdfsError DATA_DIR_UNUSABLE */
  beforeTransaction(): void {
    if (this.#replaced !== undefined) throw this.#replaced;
    requireClaim(this.#directory);
  }

  /** Call this between a flush of the log and its acknowledgement. @throws QdfsError DATA_DIR_UNUSABLE */
  afterFlush(): void {
    this.#requireInPlace([this.log]);
    requireClaim(this.#directory);
  }

  /** Call this before and after a checkpoint. A wipe counts as one. @throws QdfsError DATA_DIR_UNUSABLE */
  aroundCheckpoint(): void {
    this.#requireInPlace([this.log, this.file]);
    requireClaim(this.#directory, 0);
  }

  /** Saves the files first if they were replaced. */
  mayClose(): boolean {
    succeeds(() => this.#requireInPlace([this.log, this.file], true));
    return this.#replaced === undefined && succeeds(() => requireClaim(this.#directory, 0));
  }

  /** Call this after SQLite has closed the database, because closing a descriptor releases SQLite's locks. */
  close(): void {
    clearTimeout(this.#timer);
    guards.delete(this);
    if (guards.size === 0) process.off("exit", beforeExit);
    for (const descriptor of this.#descriptors) closeSync(descriptor);
  }

  #requireInPlace(files: readonly HeldFile[], isLast = false): void {
    if (this.#replaced !== undefined) throw this.#replaced;
    const path = this.#directory;
    try {
      if (!files.some((one) => one.isReplaced(isLast))) return;
      if (!this.#isRemoved()) Bun.sleepSync(REMOVAL_MS);
      if (this.#isRemoved()) throw directoryRemoved(path);
      requireClaim(path, 0);
    } catch (error) {
      throw fileFailure(error, this.#database.path);
    }
    const report = saveReplacedDatabase({ ...this.#database, file: this.file, log: this.log });
    this.abandon(report);
  }

  /** Ends the process without closing the database, so that the next start finds both files as they are. */
  abandon(why: string): never {
    this.#replaced = new QdfsError("DATA_DIR_UNUSABLE", why, { path: this.#directory, hint: "start the server again" });
    endProcess(this.#replaced);
    throw this.#replaced;
  }

  /** Whether the whole directory is gone or was exchanged, as for a restore. Nothing may be saved at its path then. */
  #isRemoved(): boolean {
    if (!hasIdentity(this.#directory)) return true;
    return this.#directoryInode !== undefined && statSync(this.#directory).ino !== this.#directoryInode;
  }
}

function hasIdentity(directory: string): boolean {
  return existsSync(join(directory, "identity.json"));
}

/**
 * A file system that has shut down after errors still answers `stat` from its cache, so an idle server would count as healthy.
 * Opening a file fails there, and does not wake a disk that is merely asleep.
 */
function endIfDiskFailed(directory: string): void {
  const path = join(directory, "identity.json");
  try {
    closeSync(openSync(path, "r"));
  } catch (error) {
    if (systemCode(error) === "EIO") endProcess(fileFailure(error, path));
  }
}

/** A lost claim or a replaced file ends the process by itself. The next write reports other failures. */
function succeeds(check: () => void): boolean {
  try {
    check();
    return true;
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    return false;
  }
}
