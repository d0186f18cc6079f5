/**
 * Saves a database and its log from their descriptors, after another program has replaced or deleted one of them. That program's
 * copies may lack acknowledged writes. The file `DATABASE-replaced.txt` describes the event for `qdfs doctor`.
 */
import { existsSync, renameSync, rmSync, statSync } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import { codeOf, messageOf, QdfsError, systemCode } from "../../../core/base/errors.ts";
import { POSSIBLE_LOSS, REPLACED_DATABASE } from "../../../core/cluster/health/replaced-database.ts";
import { syncDirectoryNow } from "../files/directory-sync.ts";
import { FailingFile } from "../files/failing-file.ts";
import { requireClaim } from "../files/held-claims.ts";
import { readNote, watchNotes } from "../files/notes.ts";
import { withReserve } from "../files/reserve.ts";
import { replaceSmallFile } from "../files/small-file.ts";
import type { HeldFile } from "./held-file.ts";
import { headerOf, isWholeLog } from "./log-frames.ts";

const NOTE = "-replaced.txt";

export interface ReplacedDatabase {
  readonly file: HeldFile;
  readonly log: HeldFile;
  /** The length of the log up to its last transaction. */
  loggedBytes(): number;
  /** Checks the database at a path. @throws QdfsError DATA_DIR_UNUSABLE, DATA_DIR_LOCKED */
  inspect(path: string, thorough: boolean): void;
}

/** Returns what has happened, for the operator. The open database must be neither used nor closed afterwards. */
export function saveReplacedDatabase(database: ReplacedDatabase): string {
  const path = resolve(database.file.path);
  const [directory, name, time] = [dirname(path), basename(path), new Date().toISOString()];
  const hasEarlierLoss = readNote(path + NOTE).includes(POSSIBLE_LOSS);
  const note = (outcome: string): string => {
    const text = `${REPLACED_DATABASE} ${name} or its log at ${time}. ${outcome}. Exclude ${directory} from cache movers and balancers, then delete ${name}-replaced* there`;
    if (!hasEarlierLoss) failureOf(() => withReserve(directory, () => replaceSmallFile(directory, name + NOTE, text, 0o644)));
    return text;
  };
  note(`${POSSIBLE_LOSS}, because the server ended while it saved the open files`);
  const failure = failureOf(() => {
    keepEarlierCopy(`${path}-saved`);
    makeCheckedCopy(database, `${path}-saved`);
    putInPlace(database, `${path}-saved`);
  });
  if (failure === undefined) return note("The server has saved both, and nothing is lost");
  return note(`${POSSIBLE_LOSS}, because the open files could not be saved (${messageOf(failure)})`);
}

/** A copy that was never put in place may hold the only record of some writes. The first one stays, like the note of its loss. */
function keepEarlierCopy(saved: string): void {
  if (!statSync(saved, { throwIfNoEntry: false })?.isFile() || existsSync(`${saved}-earlier`)) return;
  for (const suffix of ["-wal", ""]) if (existsSync(saved + suffix)) renameSync(saved + suffix, `${saved}-earlier${suffix}`);
}

function makeCheckedCopy({ file, log, loggedBytes, inspect }: ReplacedDatabase, saved: string): void {
  try {
    file.saveAs(saved);
    if (log.saveAs(`${saved}-wal`) < loggedBytes()) saveMovedLog(log, `${saved}-wal`, loggedBytes());
  } catch (error) {
    for (const part of [saved, `${saved}-wal`]) rmSync(part, { force: true });
    throw error;
  }
  inspect(saved, true); // a damaged copy stays, because it may be the only one with the latest writes
}

/**
 * With `moveonenospc`, mergerfs moves a file whose disk is full, and redirects only the descriptor that was writing. So SQLite
 * has continued the log at the path, while `saved` has only its beginning.
 */
function saveMovedLog(held: HeldFile, saved: string, loggedBytes: number): void {
  const header = readLog(saved, headerOf);
  if (existsSync(held.path)) held.saveReplacementAs(saved);
  if (!readLog(saved, (log) => isWholeLog(log, header, loggedBytes)))
    throw new QdfsError("DATA_DIR_UNUSABLE", "the end of the log is unreadable");
}

function readLog<Result>(path: string, read: (log: FailingFile) => Result): Result {
  using log = new FailingFile(path);
  return read(log);
}

/** The other program's files are kept, because they may be a backup that somebody wanted to restore. */
function putInPlace({ file, inspect }: ReplacedDatabase, saved: string): void {
  const { path } = file;
  // If the lock file was replaced, too, a second server may have started on the copies.
  if (file.isLocal && file.isReplaced(true) && codeOf(failureOf(() => inspect(path, false))) === "DATA_DIR_LOCKED")
    throw new QdfsError("DATA_DIR_LOCKED", `another process uses the new files, so the old ones stay in ${saved}`);
  requireClaim(dirname(path), 0);
  // The database goes first and returns last, so that no start after a crash finds a mixed pair.
  for (const suffix of ["", "-wal"]) if (existsSync(path + suffix)) renameSync(path + suffix, `${path}-replaced${suffix}`);
  for (const suffix of ["-wal", ""]) renameSync(saved + suffix, path + suffix);
  syncDirectoryNow(dirname(path));
}

export function watchReplacementNotes(directory: string): () => readonly string[] {
  return watchNotes(directory, NOTE);
}

/** Returns the error of the disk or of SQLite with which `act` has failed, if any. */
function failureOf(act: () => void): unknown {
  try {
    act();
    return undefined;
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return error;
  }
}
