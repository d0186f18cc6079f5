/**
 * Saves a database and its log from their descriptors, after another program has replaced or deleted one of them. That program's
 * copies may lack acknowledged writes. The file `DATABASE-replaced.txt` describes the event for `qdfs doctor`.
 */
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { codeOf, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { POSSIBLE_LOSS, REPLACED_DATABASE } from "../../../core/cluster/health/replaced-database.ts";
import { syncDirectoryNow } from "../files/directory-sync.ts";
import { systemCode } from "../files/file-failure.ts";
import { requireClaim } from "../files/held-claims.ts";
import { withReserve } from "../files/reserve.ts";
import { replaceSmallFile } from "../files/small-file.ts";
import type { HeldFile } from "./held-file.ts";

const NOTE = "-replaced.txt";
const NOTE_CHARS_MAX = 1_000;
/** A running server looks this often whether the operator has deleted a note. */
const NOTE_CHECK_MS = 30_000;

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
    if (log.saveAs(`${saved}-wal`) < loggedBytes()) throw new QdfsError("DATA_DIR_UNUSABLE", "the end of the log is unreadable");
  } catch (error) {
    for (const part of [saved, `${saved}-wal`]) rmSync(part, { force: true });
    throw error;
  }
  inspect(saved, true); // a damaged copy stays, because it may be the only one with the latest writes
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

/** Returns a function that lists the notes of a data directory. Without notes, that function never touches the disk. */
export function watchReplacementNotes(directory: string): () => readonly string[] {
  const paths = readdirSync(directory).flatMap((name) => (name.endsWith(NOTE) ? join(directory, name) : []));
  let notes = paths.map((path) => ({ path, text: readNote(path) }));
  let checkedAtMs = performance.now();
  return () => {
    if (performance.now() - checkedAtMs >= NOTE_CHECK_MS) {
      notes = notes.filter(({ path }) => existsSync(path));
      checkedAtMs = performance.now();
    }
    return notes.flatMap(({ text }) => text || []);
  };
}

function readNote(path: string): string {
  try {
    return readFileSync(path, "utf8").slice(0, NOTE_CHARS_MAX);
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return "";
  }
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
