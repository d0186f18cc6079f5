/**
 * Finds the rows of `accepted` that belong to a file. The table `paths` has all rows but the youngest. Those are kept in memory
 * and moved to the table many at a time, sorted: on its own, an accept of a new file would write a whole page there, as much as
 * the content itself. After a crash, the young rows are read again from `accepted`.
 *
 * Such a move is called a fold. The more rows it has, the more of them share a page, so a larger store has larger folds. A fold
 * copies its rows in short steps between the commits. Readers ignore the copies until the last step has raised `indexed`.
 *
 * For a new file, a filter in memory (path-filter.ts) shows that the table has nothing. Looking there costs a tenth of the time
 * of an accept. A table that is too large for the filter does without it.
 *
 * Trimmed rows are deleted many at a time, too, the oldest first. Rows that were accepted together share pages. By then, most of
 * their neighbours are trimmed as well, and whole pages become free. Deleting each row at once would write three pages. After a
 * crash, rows that were trimmed but not deleted yet are back, until their file changes or the scrub finds them.
 */
import type { Path } from "../../../core/base/ids.ts";
import { limitToBudget } from "../../../core/base/memory/memory-budget.ts";
import { isArchivedName, isInternalName } from "../../../core/base/register-name.ts";
import { compareUtf8 } from "../../../core/base/utf8-order.ts";
import { MIB } from "../../../core/limits.ts";
import { highestSequence, type VersionRow } from "../commit-rules.ts";
import { JournaledMap } from "../journaled-map.ts";
import type { Database } from "../sqlite/sqlite.ts";
import { storedCount } from "../stored-values.ts";
import type { KnownDamage } from "./known-damage.ts";
import { INDEXED_FILES, PATH_INDEX_TRIGGERS } from "./node-schema.ts";
import { PathFilter } from "./path-filter.ts";
import { PathNeighbours } from "./path-neighbours.ts";
import { setTableAside } from "./set-aside-tables.ts";
import { typedQuery } from "./typed-rows.ts";
import type { VerifiedRow, VerifiedRows } from "./verified-rows.ts";

/** The key in the `meta` table that stores the sequence up to which rows are in the `paths` table. */
const INDEXED = "indexed";
/** The key in the `meta` table that stores the number of files in `rebuilt_paths`, during a rebuild. */
const REBUILT_FILES = "rebuilt-files";
/** With this many files whose entries are known to be missing, no entry of the table is believed. */
const UNINDEXED_MAX = 16_384;
/** When the store is idle, an eighth of the young rows is enough for a move to the table. */
const IDLE_SHARE = 8;
/** A fold begins when there is one young row for this many files, so that about ten rows share a page of the table. */
const FILES_PER_YOUNG_ROW = 16;
/** The memory for young rows, and the approximate size of one without its path. */
const YOUNG_BYTES_MAX = 24 * MIB;
const YOUNG_ROW_BYTES = 216;
/** The step before a commit copies this fraction of `youngMax` files, and more for each accept, to outrun the writers. */
const BUSY_STEPS = 128;
const STEP_FILES_PER_ACCEPT = 4;
/** The fraction of `youngMax` files that a step copies while the store is idle. */
const IDLE_STEPS = 2;
/** Trimmed rows are deleted in portions of this fraction of the young rows. A portion takes about 3 ms. */
const TRIMMED_PORTIONS = 32;
/** Number of paths per read while the filter is filled. */
const FILTER_STEP_PATHS = 2_048;
/** Approximate size of a table row, including its share of a half-full page. */
const ROW_BYTES = 128;

/** A rebuild reads the rows in order. These temporary triggers pass on what changes behind it, and count the files. */
const BEGIN_REBUILD = `
  CREATE TABLE rebuilt_paths (path TEXT NOT NULL, sequence INTEGER NOT NULL, random TEXT NOT NULL, PRIMARY KEY (path, sequence)) STRICT, WITHOUT ROWID;
  CREATE TEMP TRIGGER rebuild_deleted AFTER DELETE ON main.accepted BEGIN
    DELETE FROM rebuilt_paths WHERE (path, sequence) = (old.path, old.sequence);
  END;
  CREATE TEMP TRIGGER rebuild_prepended AFTER INSERT ON main.accepted WHEN new.sequence < 0 BEGIN
    INSERT OR REPLACE INTO rebuilt_paths VALUES (new.path, new.sequence, new.random);
  END;
  INSERT OR REPLACE INTO meta VALUES ('${REBUILT_FILES}', 0);
  CREATE TEMP TRIGGER rebuild_counted BEFORE INSERT ON main.rebuilt_paths
  WHEN NOT EXISTS (SELECT 1 FROM rebuilt_paths WHERE path = new.path) BEGIN
    UPDATE meta SET value = value + 1 WHERE name = '${REBUILT_FILES}';
  END;
  CREATE TEMP TRIGGER rebuild_uncounted AFTER DELETE ON main.rebuilt_paths
  WHEN NOT EXISTS (SELECT 1 FROM rebuilt_paths WHERE path = old.path) BEGIN
    UPDATE meta SET value = value - 1 WHERE name = '${REBUILT_FILES}';
  END;`;
const END_REBUILD = ["deleted", "prepended", "counted", "uncounted"]
  .map((name) => `DROP TRIGGER IF EXISTS rebuild_${name};`)
  .join("");

interface StoreSize {
  /** The highest sequence in use. */
  readonly sequence: number;
  readonly files: number;
}

/** A fold in progress. It moves the young rows up to `sequence`. */
interface Fold extends StoreSize {
  /** The files that have such rows, sorted. */
  readonly paths: readonly Path[];
  copiedCount: number;
}

function statements(database: Database) {
  return {
    rows: typedQuery<[number, string]>(database, "SELECT sequence, random FROM paths WHERE path = ?", "it", 1),
    rowsOf: typedQuery<[number]>(database, "SELECT sequence FROM paths WHERE path = ? AND random = ?", "i"),
    insert: database.prepare<[]>("INSERT OR REPLACE INTO paths VALUES (?, ?, ?)"),
    drop: database.prepare<[]>("DELETE FROM accepted WHERE sequence = ?"),
    pathsAfter: typedQuery<[Path]>(database, "SELECT DISTINCT path FROM paths WHERE path > ? ORDER BY path LIMIT ?", "t", 1),
    entry: typedQuery<[string]>(database, "SELECT random FROM paths WHERE path = ? AND sequence = ?", "t"),
    meta: database.prepare<[number]>("SELECT value FROM meta WHERE name = ?"),
    putIndexed: database.prepare<[]>("INSERT OR REPLACE INTO meta VALUES (?, ?)"),
  };
}

export class PathIndex {
  readonly #database: Database;
  readonly #sql: ReturnType<typeof statements>;
  readonly #damage: KnownDamage;
  readonly #neighbours: PathNeighbours;
  /** The files with a row to which no entry leads. Their other entries may lead to an outdated value. */
  readonly #unindexed = new Set<Path>();
  readonly #youngMax: number;
  /** The rows above `#through`, by file. */
  #young = new JournaledMap<Path, readonly VersionRow[]>();
  #youngRows = 0;
  #youngBytes = 0;
  /** A Bloom filter that contains every path in the table, and some that were removed from it. */
  readonly #inTable = new PathFilter();
  /** The last path that has been read into the filter. Undefined when the filter is complete; until then it is not used. */
  #filledThrough: Path | undefined = "";
  /** Rises whenever the table may have changed. */
  changeCount = 0;
  /** The sequences of rows that were trimmed but are still on disk. */
  readonly #trimmed = new JournaledMap<number, true>();
  /** Rows up to this sequence are in the table, unless they are no longer needed. */
  #through: number;
  #fold: Fold | undefined;

  /**
   * `last` is the highest sequence in use, `youngMax` the number of rows to keep in memory.
   * @throws QdfsError DATA_DIR_UNUSABLE
   */
  constructor(database: Database, last: number, youngMax: number, stored: VerifiedRows, damage: KnownDamage) {
    this.#damage = damage;
    this.#database = database;
    this.#youngMax = youngMax;
    this.#sql = statements(database);
    this.#neighbours = new PathNeighbours(database, stored);
    this.#through = Math.min(last, storedCount(this.#sql.meta.row(INDEXED)?.[0] ?? 0, "indexed sequence", database.path));
    for (const [path, rows] of Map.groupBy(stored.young(this.#through, last), (row) => row.path))
      this.#changeYoung(path, () => rows.map(({ sequence, operationId }) => ({ sequence, operationId })));
    this.#inTable.expect(this.filesInTable);
    this.fillFilter();
  }

  /** The stored count of the files in the table. */
  get filesInTable(): number {
    return storedCount(this.#sql.meta.row(INDEXED_FILES)?.[0] ?? 0, "count of files", this.#database.path);
  }

  /** Looks up each young file in the table. */
  countFiles(): number {
    const isNew = (path: Path): boolean =>
      !this.#mayBeInTable(path) || this.#damage.attempt("paths", () => this.#sql.rows.row(path)) === undefined;
    return this.filesInTable + [...this.#young.now.keys()].sort().filter(isNew).length;
  }

  /** Adds the next paths of the table to the filter, and returns whether more may be left. */
  fillFilter(): boolean {
    const after = this.#filledThrough;
    if (after === undefined) return false;
    const rows = this.#inTable.isFull ? [] : this.#damage.attempt("paths", () => this.#tablePaths(after, FILTER_STEP_PATHS));
    if (rows === undefined) return false;
    for (const [path] of rows) this.#inTable.add(path);
    this.#filledThrough = rows[FILTER_STEP_PATHS - 1]?.[0];
    return this.#filledThrough !== undefined;
  }

  #tablePaths(after: string, limit: number): readonly [Path][] {
    const rows = this.#sql.pathsAfter.rows(after, limit);
    this.#neighbours.before(after); // a search that a malformed entry has misled ends next to that entry
    return rows;
  }

  #mayBeInTable(path: Path): boolean {
    return this.#filledThrough !== undefined || this.#inTable.mayHold(path);
  }

  /** All rows of a file, in no particular order. There is one per kept version. */
  rows(path: Path): readonly VersionRow[] {
    const old = this.#tableRows(path);
    const young = this.#young.now.get(path);
    return young === undefined ? old : [...old, ...young];
  }

  /** The row with the bytes of the version that an operation created. */
  rowOf(path: Path, operationId: string): VersionRow | undefined {
    const young = this.#young.now.get(path)?.find((row) => row.operationId === operationId);
    if (young !== undefined || !this.#mayBeInTable(path)) return young;
    const old = this.#damage
      .guard("paths", () => this.#sql.rowsOf.rows(path, operationId))
      .find(([sequence]) => this.#isVisible(sequence));
    return old && { sequence: old[0], operationId };
  }

  /** The sequence of a file's accepted value. @throws QdfsError DATA_DIR_UNUSABLE if damage may hide it */
  newest(path: Path): number | undefined {
    const newest = highestSequence(this.#young.now.get(path) ?? this.#tableRows(path));
    this.#damage.requireReliable(path, newest);
    return newest;
  }

  /** Like `newest`, but also looks for a damaged entry that would hide the value. Use it for values that are served. */
  confirmedNewest(path: Path): number | undefined {
    if (this.#damage.isEmpty && this.needsTable(path)) {
      const only = this.#damage.guard("paths", () => this.#neighbours.onlySequence(path));
      if (only !== undefined && this.#isVisible(only)) return only;
    }
    const newest = this.newest(path);
    if (this.#damage.has("paths") && (this.#unindexed.has(path) || this.#unindexed.size >= UNINDEXED_MAX))
      throw this.#damage.refusal(`the index of paths may not know all records of ${path}`);
    // The filter is filled from the table, so it has the same wrong paths.
    if (!this.#young.now.has(path) && (protectsOthers(path) || this.#mayBeInTable(path)))
      this.#damage.guard("paths", () => this.#neighbours.confirmNewest(path, newest));
    return newest;
  }

  /** Returns whether the index leads to a stored row, and records the damage if it does not. */
  verify({ path, sequence, operationId }: VerifiedRow): boolean {
    if (this.isTrimmed(sequence)) return true;
    const found =
      sequence > this.#through
        ? this.#young.now.get(path)?.find((row) => row.sequence === sequence)?.operationId
        : this.#mayBeInTable(path) && this.#damage.attempt("paths", () => this.#sql.entry.row(path, sequence)?.[0]);
    if (found === operationId) return true;
    this.#damage.note("paths", `no entry leads to a record of ${path}`);
    if (this.#unindexed.size < UNINDEXED_MAX) this.#unindexed.add(path);
    return false;
  }

  /** Whether `newest` has to read the table. */
  needsTable(path: Path): boolean {
    return !this.#young.now.has(path) && this.#mayBeInTable(path);
  }

  /** The next `limit` files after `after`, ordered by their UTF-8 bytes. */
  pathsAfter(after: string, limit: number, verifiesAll: boolean): readonly Path[] {
    if (this.#damage.has("paths")) throw this.#damage.refusal("the index of paths cannot list all files");
    const old = this.#tablePaths(after, limit).map(([path]) => path);
    for (const path of [this.#neighbours.before(after)?.[0], ...old])
      if (path !== undefined && (verifiesAll || protectsOthers(path))) this.#neighbours.confirmListed(path);
    const to = old.length < limit ? undefined : old.at(-1);
    const young: Path[] = [];
    const shared = to === undefined ? "" : sharedPrefix(after, to); // all paths in between share it, and it is quick to check
    for (const path of this.#young.now.keys()) {
      if (!path.startsWith(shared)) continue;
      if (compareUtf8(path, after) > 0 && (to === undefined || compareUtf8(path, to) < 0)) young.push(path);
    }
    if (young.length === 0) return old;
    return [...new Set([...old, ...young])].sort(compareUtf8).slice(0, limit);
  }

  /**
   * Like Database.transaction, but a failure rolls this index back, too. Rows are added, removed and trimmed only within `work`.
   */
  transaction(work: () => void, logBytes: number): void {
    const youngRows = this.#youngRows;
    const youngBytes = this.#youngBytes;
    this.#young.begin();
    this.#trimmed.begin();
    try {
      this.#database.transaction(work, logBytes);
      this.#young.commit();
      this.#trimmed.commit();
    } catch (error) {
      this.#young.rollback();
      this.#trimmed.rollback();
      this.#youngRows = youngRows;
      this.#youngBytes = youngBytes;
      throw error;
    }
  }

  /** Adds a row that was inserted into `accepted`. A row outside the change log goes to the table at once. */
  add(path: Path, row: VersionRow): void {
    if (row.sequence <= this.#through) this.#insert(path, row);
    else this.#changeYoung(path, (rows) => [...rows, row]);
  }

  /** Deletes the row from `accepted`, and forgets it. */
  remove(path: Path, { sequence }: VersionRow): void {
    this.changeCount += 1;
    this.#sql.drop.run(sequence);
    this.#forgetYoung(path, sequence);
  }

  /** Forgets a row that is not the accepted value, and deletes it later. */
  trim(path: Path, { sequence }: VersionRow): void {
    this.#forgetYoung(path, sequence);
    this.#trimmed.set(sequence, true);
  }

  /** Whether the entry of this row is in memory. */
  isYoung(sequence: number): boolean {
    return sequence > this.#through;
  }

  isTrimmed(sequence: number): boolean {
    return this.#trimmed.now.has(sequence);
  }

  get hasTrimmed(): boolean {
    return this.#trimmed.now.size > 0;
  }

  /** Deletes the oldest trimmed rows if there are too many. Keeping fewer would leave more pages partly in use. */
  deleteOldest(): void {
    if (this.#damage.has("tables")) return; // one row that cannot be deleted would fail every commit
    if (this.#trimmed.now.size > this.#youngMax) this.deleteTrimmed(Math.ceil(this.#youngMax / TRIMMED_PORTIONS));
  }

  /** Deletes trimmed rows, the oldest first. */
  deleteTrimmed(most = this.#trimmed.now.size): void {
    this.deleteTrimmedRows(this.trimmedSequences().slice(0, most));
  }

  /** The rows that are trimmed but still on disk, the oldest first. */
  trimmedSequences(): number[] {
    return Array.from(Float64Array.from(this.#trimmed.now.keys()).sort());
  }

  /** Deletes those of these rows that are still trimmed. */
  deleteTrimmedRows(sequences: readonly number[]): void {
    for (const sequence of sequences) if (this.isTrimmed(sequence)) this.#deleteTrimmedRow(sequence);
  }

  /** Does one step of a fold, if one is due. @throws QdfsError STORAGE_FULL; the next call then repeats the step */
  foldBeforeCommit(store: StoreSize, accepts: number): void {
    const rowsMax = this.#youngBytes < limitToBudget("pathIndex", YOUNG_BYTES_MAX) ? store.files / FILES_PER_YOUNG_ROW : 0;
    this.#foldStep(store, Math.max(this.#youngMax, rowsMax), this.#youngMax / BUSY_STEPS + STEP_FILES_PER_ACCEPT * accepts);
  }

  /** Like `foldBeforeCommit`, but fewer rows are enough for a fold, and its steps are longer. */
  foldWhileIdle(store: StoreSize): void {
    this.#foldStep(store, this.#youngMax / IDLE_SHARE, this.#youngMax / IDLE_STEPS);
  }

  #foldStep({ sequence, files }: StoreSize, youngRowsMin: number, stepFiles: number): void {
    if (this.#damage.has("paths")) return;
    if (this.#fold === undefined && this.#youngRows < youngRowsMin) return;
    this.#fold ??= { sequence, files, paths: [...this.#young.now.keys()].sort(), copiedCount: 0 };
    const fold = this.#fold;
    const paths = fold.paths.slice(fold.copiedCount, fold.copiedCount + Math.ceil(stepFiles));
    const { pageBytes } = this.#database;
    // If the paths are scattered, a fold rewrites the whole table, but at most about one page for each file.
    const logBytesPerFile = Math.min(pageBytes, (fold.files * ROW_BYTES) / fold.paths.length);
    const copy = (): void => {
      for (const path of paths) {
        for (const row of this.#young.now.get(path) ?? []) if (row.sequence <= fold.sequence) this.#insert(path, row);
      }
    };
    this.transaction(copy, paths.length * logBytesPerFile + pageBytes);
    fold.copiedCount += paths.length;
    if (fold.copiedCount === fold.paths.length) this.#finishFold(fold.sequence);
  }

  /** Trimmed rows that may not be in the table are deleted now, because nothing would find them after a crash. */
  #finishFold(last: number): void {
    const trimmed = [...this.#trimmed.now.keys()].filter((sequence) => sequence > this.#through && sequence <= last);
    this.transaction(() => {
      for (const sequence of trimmed) this.#deleteTrimmedRow(sequence);
      this.#sql.putIndexed.run(INDEXED, last);
    }, this.#database.pageBytes);
    this.#forgetYoungThrough(last);
  }

  /** Creates an empty table beside the damaged one, which stays in use until `finishRebuild`. */
  beginRebuild(): void {
    this.abandonRebuild();
    this.transaction(() => this.#database.exec(BEGIN_REBUILD), 3 * this.#database.pageBytes);
  }

  abandonRebuild(): void {
    this.transaction(() => this.#database.exec(`${END_REBUILD} DROP TABLE IF EXISTS rebuilt_paths`), this.#database.pageBytes);
  }

  addToRebuild(rows: readonly VerifiedRow[]): void {
    const insert = this.#database.prepare<[]>("INSERT OR REPLACE INTO rebuilt_paths VALUES (?, ?, ?)");
    this.transaction(() => {
      for (const { path, sequence, operationId } of rows) {
        this.#inTable.add(path);
        insert.run(path, sequence, operationId);
      }
    }, rows.length * this.#database.pageBytes);
  }

  /** Puts the new table into use. It must have all rows, and `last` must be the highest sequence in use. */
  finishRebuild(last: number): void {
    const database = this.#database;
    this.transaction(() => {
      database.exec(`${END_REBUILD} DROP TRIGGER unindex; DROP TRIGGER count_file; DROP TRIGGER uncount_file`);
      setTableAside(database, "paths");
      database.exec("ALTER TABLE rebuilt_paths RENAME TO paths");
      database.exec(`UPDATE OR REPLACE meta SET name = '${INDEXED_FILES}' WHERE name = '${REBUILT_FILES}'`);
      database.exec(PATH_INDEX_TRIGGERS);
      this.#sql.putIndexed.run(INDEXED, last);
    }, 3 * database.pageBytes);
    this.changeCount += 1;
    this.#filledThrough = undefined;
    this.#unindexed.clear();
    this.#forgetYoungThrough(last);
  }

  #forgetYoungThrough(last: number): void {
    const young = this.#young.now;
    const isLater = ({ sequence }: VersionRow): boolean => sequence > last;
    this.#young = new JournaledMap();
    this.#youngRows = 0;
    this.#youngBytes = 0;
    for (const [path, rows] of young) if (rows.some(isLater)) this.#changeYoung(path, () => rows.filter(isLater));
    this.#through = last;
    this.#fold = undefined;
  }

  #tableRows(path: Path): VersionRow[] {
    if (!this.#mayBeInTable(path)) return [];
    const entries = this.#damage.guard("paths", () => this.#sql.rows.rows(path));
    if (entries.length === 0) this.#damage.guard("paths", () => this.#neighbours.before(path)); // as in #tablePaths
    const rows = entries.filter(([sequence]) => this.#isVisible(sequence));
    return rows.map(([sequence, operationId]) => ({ sequence, operationId }));
  }

  /** False for an entry of the table that is trimmed, or is only the copy of a young row. */
  #isVisible(sequence: number): boolean {
    return sequence <= this.#through && !this.#trimmed.now.has(sequence);
  }

  #insert(path: Path, { sequence, operationId }: VersionRow): void {
    this.#inTable.add(path);
    this.changeCount += 1;
    this.#sql.insert.run(path, sequence, operationId);
  }

  #deleteTrimmedRow(sequence: number): void {
    this.changeCount += 1;
    this.#sql.drop.run(sequence);
    this.#trimmed.set(sequence, undefined);
  }

  #forgetYoung(path: Path, sequence: number): void {
    if (sequence > this.#through) this.#changeYoung(path, (rows) => rows.filter((row) => row.sequence !== sequence));
  }

  #changeYoung(path: Path, change: (rows: readonly VersionRow[]) => readonly VersionRow[]): void {
    const before = this.#young.now.get(path) ?? [];
    const after = change(before);
    this.#young.set(path, after.length > 0 ? after : undefined);
    this.#youngRows += after.length - before.length;
    this.#youngBytes += (after.length - before.length) * (YOUNG_ROW_BYTES + path.length);
  }
}

/** If settings, users or an upload seemed absent, other data could be deleted or published. */
function protectsOthers(path: Path): boolean {
  return isInternalName(path) && !isArchivedName(path);
}

function sharedPrefix(a: string, b: string): string {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length += 1;
  return a.slice(0, length);
}
