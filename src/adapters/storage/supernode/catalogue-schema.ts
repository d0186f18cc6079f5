/**
 * The format of a SuperNode's catalogue.db (format 9). The catalogue can be rebuilt from the DataNodes' change
 * logs, so it may be deleted while the SuperNode is down.
 *
 *   files             one row per file and directory marker (base/register-name.ts), in byte order of path; deleted ones
 *                     come after the others
 *     deleted         1 if the current version is a tombstone
 *     path            TEXT, exactly as it is stored. The primary key is (deleted, path), but a path has only one row
 *     directory       id of the file's directory; 0 for multipart uploads and their parts, which are in no directory and no total
 *     configuration, counter, node    the ballot of the head that this row shows
 *     partition, version, size, stored, modified, written, author, checksum, kind, old, etag
 *                     as CatalogueFile in supernode-ports.ts
 *     sequence, steps   its place in the catalogue's own log, and how it got there (catalogue-log.ts); 0 and "": none
 *     saved, all_saved  what compression saves of `size` and of `stored`. The table `directories` has their sums, too
 *   files_by_sequence         (sequence)
 *   directories       every directory that has a file somewhere below
 *     id INTEGER PRIMARY KEY, parent (id; 0 for the root), path UNIQUE ("" is the root; `/a/` is in `/a`)
 *     files, markers, deleted, size, stored    number of files, of markers and of deleted ones below, bytes of the files.
 *                     No row if all three are 0
 *     listed, trashed   1 if `files` or `markers` is above 0; if `deleted` is. These are separate flags, so that counting
 *                     changes no index
 *   directories_listed, directories_trashed    (parent, path) of the directories with that flag
 *   totals            partition INTEGER PRIMARY KEY, files, size, stored
 *   cursors           disk TEXT PRIMARY KEY, sequence INTEGER
 *   heard             disk TEXT PRIMARY KEY, run TEXT, commits INTEGER: what the disk has last reported about itself (P34)
 *   log               one row: id TEXT, sequence, as CatalogueLog in supernode-ports.ts
 *   erasures          directory TEXT PRIMARY KEY, sequence INTEGER: the entries of `CatalogueLog.erased`
 *   directory_times   marker TEXT PRIMARY KEY, changed INTEGER: when the directory's entries last changed (directory-times.ts)
 *   sole_operations   sequence INTEGER PRIMARY KEY, configuration, counter, node, written, operation: `soleOperation` of the file
 *                     with this sequence number. With that key, new rows are appended
 *   whole_since       directory TEXT PRIMARY KEY, since INTEGER: since when its past is whole (whole-past.ts)
 *   table_sums        checksums of the small tables (table-sums.ts). Those of files are in `kind` (catalogue-sums.ts)
 *
 * The counters of directories and partitions change in the same transaction as the files. So `du` and `status` are look-ups, and
 * a listing finds subdirectories without scanning them.
 */

import { type Savings, savingsOf } from "../../../core/base/savings.ts";
import { TWO_FILES_VERSIONS_MIN } from "../../../core/wire/rename-record.ts";
import { type Database, damaged } from "../sqlite/sqlite.ts";
import { isCount } from "../stored-values.ts";
import { kindWithSums, matchesListedSum } from "./catalogue-sums.ts";

/** Set in the column `kind` for the old name of a moved file. */
export const MOVED_BIT = 0x80;
/** With MOVED_BIT as its parameter, this is the opposite of `isOnlyOldName`. With 0, it is always true. */
const NOT_LEFT_OUT = `(kind & ? = 0 OR old >= ${TWO_FILES_VERSIONS_MIN})`;

/** SQL that empties the catalogue, which is then rebuilt from the DataNodes' change logs. */
const EMPTIED = "DELETE FROM files; DELETE FROM directories; DELETE FROM totals; DELETE FROM cursors;";

export const CATALOGUE_MIGRATIONS = [
  `
  CREATE TABLE files (
    deleted INTEGER NOT NULL,
    path TEXT NOT NULL,
    directory INTEGER NOT NULL,
    configuration INTEGER NOT NULL,
    counter INTEGER NOT NULL,
    node INTEGER NOT NULL,
    partition INTEGER NOT NULL,
    version INTEGER NOT NULL,
    size INTEGER NOT NULL,
    stored INTEGER NOT NULL,
    modified INTEGER NOT NULL,
    written INTEGER NOT NULL,
    author TEXT NOT NULL,
    checksum TEXT NOT NULL,
    PRIMARY KEY (deleted, path)
  ) STRICT, WITHOUT ROWID;
  CREATE INDEX files_by_directory ON files (directory, deleted, path);
  CREATE TABLE directories (
    id INTEGER PRIMARY KEY,
    parent INTEGER NOT NULL,
    path TEXT NOT NULL UNIQUE,
    files INTEGER NOT NULL,
    deleted INTEGER NOT NULL,
    size INTEGER NOT NULL,
    stored INTEGER NOT NULL,
    listed INTEGER NOT NULL,
    trashed INTEGER NOT NULL
  ) STRICT;
  CREATE INDEX directories_listed ON directories (parent, path) WHERE listed = 1;
  CREATE INDEX directories_trashed ON directories (parent, path) WHERE trashed = 1;
  CREATE TABLE totals (partition INTEGER PRIMARY KEY, files INTEGER NOT NULL, size INTEGER NOT NULL, stored INTEGER NOT NULL) STRICT;
  CREATE TABLE cursors (disk TEXT PRIMARY KEY, sequence INTEGER NOT NULL) STRICT, WITHOUT ROWID;
  `,
  `
  ${EMPTIED}
  ALTER TABLE files ADD COLUMN kind INTEGER NOT NULL DEFAULT 0;
  ALTER TABLE directories ADD COLUMN markers INTEGER NOT NULL DEFAULT 0;
  `,
  `
  ${EMPTIED}
  ALTER TABLE files ADD COLUMN old INTEGER NOT NULL DEFAULT 0;
  ALTER TABLE directories ADD COLUMN old INTEGER NOT NULL DEFAULT 0;
  `,
  `
  ${EMPTIED}
  ALTER TABLE files ADD COLUMN etag TEXT NOT NULL DEFAULT '';
  `,
  `
  ${EMPTIED}
  ALTER TABLE files ADD COLUMN sequence INTEGER NOT NULL DEFAULT 0;
  ALTER TABLE files ADD COLUMN steps TEXT NOT NULL DEFAULT '';
  CREATE INDEX files_by_sequence ON files (sequence);
  CREATE TABLE log (id TEXT PRIMARY KEY, sequence INTEGER NOT NULL, erased INTEGER NOT NULL) STRICT, WITHOUT ROWID;
  `,
  "CREATE TABLE heard (disk TEXT PRIMARY KEY, run TEXT NOT NULL, commits INTEGER NOT NULL) STRICT, WITHOUT ROWID;",
  // A catalogue of format 6 may have any of these tables.
  `
  DROP INDEX IF EXISTS files_by_directory;
  CREATE TABLE IF NOT EXISTS whole_since (directory TEXT PRIMARY KEY, since INTEGER NOT NULL) STRICT, WITHOUT ROWID;
  CREATE TABLE IF NOT EXISTS directory_times (marker TEXT PRIMARY KEY, changed INTEGER NOT NULL) STRICT, WITHOUT ROWID;
  CREATE TABLE IF NOT EXISTS sole_operations (
    sequence INTEGER PRIMARY KEY,
    configuration INTEGER NOT NULL,
    counter INTEGER NOT NULL,
    node INTEGER NOT NULL,
    written INTEGER NOT NULL,
    operation TEXT NOT NULL
  ) STRICT;
  `,
  // Rewriting the row of `log` deletes its checksum, which covers the dropped column.
  `
  CREATE TABLE erasures (directory TEXT PRIMARY KEY, sequence INTEGER NOT NULL) STRICT, WITHOUT ROWID;
  INSERT INTO erasures SELECT '', erased FROM log WHERE erased > 0;
  UPDATE log SET erased = 0;
  ALTER TABLE log DROP COLUMN erased;
  `,
  `
  ALTER TABLE files ADD COLUMN saved INTEGER NOT NULL DEFAULT 0;
  ALTER TABLE files ADD COLUMN all_saved INTEGER NOT NULL DEFAULT 0;
  ALTER TABLE directories ADD COLUMN saved INTEGER NOT NULL DEFAULT 0;
  ALTER TABLE directories ADD COLUMN all_saved INTEGER NOT NULL DEFAULT 0;
  `,
];

/** A row of `files` with all columns. */
export type FileRow = readonly [
  deleted: number,
  path: string,
  directory: number,
  configuration: number,
  counter: number,
  node: number,
  partition: number,
  version: number,
  size: number,
  stored: number,
  modified: number,
  written: number,
  author: string,
  checksum: string,
  kind: number,
  old: number,
  etag: string,
  sequence: number,
  steps: string,
  saved: number,
  allSaved: number,
];

export function savingsIn(row: FileRow): Savings {
  return savingsOf(row[19], row[20]);
}

/** The columns of a row that listings show. Reading all columns would take 50 % longer. */
export type ListedRow = readonly [
  deleted: number,
  path: string,
  version: number,
  size: number,
  modified: number,
  written: number,
  author: string,
  checksum: string,
  kind: number,
  etag: string,
  soleOperation?: string | null,
  stamp?: string,
];
const LISTED = "deleted, path, version, size, modified, written, author, checksum, kind, etag";
/** A file's sole operation, if the parameter is true. An old catalogue may have stale rows, so the head must match. */
export const SOLE_OPERATION = `iif(?, (
  SELECT operation FROM sole_operations AS sole WHERE sole.sequence = files.sequence AND sole.written = files.written
    AND (sole.configuration, sole.counter, sole.node) = (files.configuration, files.counter, files.node)
), NULL)`;

function listedIn(row: FileRow): ListedRow {
  const [deleted, path, , , , , , version, size, , modified, written, author, checksum, kind, , etag] = row;
  return [deleted, path, version, size, modified, written, author, checksum, kind, etag];
}

/** The column `kind` with the row's checksums. A row with text that UTF-8 cannot store exactly gets none. */
export function summedKind(row: FileRow, soleOperation: string | null): number {
  const [, , directory, configuration, counter, node, partition, , , stored, , , , , kind, old, , sequence, steps] = row;
  const [saved, allSaved] = [row[19], row[20]];
  if (row.some((value) => typeof value === "string" && !value.isWellFormed())) return kind;
  const rest = [directory, configuration, counter, node, partition, stored, old, sequence, steps, soleOperation];
  // Rows without savings keep the checksums that they had in format 8.
  return kindWithSums(listedIn(row), saved === 0 && allSaved === 0 ? rest : [...rest, saved, allSaved]);
}

/** Like `checkedListedRow`, for all columns. @throws QdfsError DATA_DIR_UNUSABLE */
export function checkedFileRow(row: FileRow): FileRow {
  const [, path, , , , , partition, , , stored, , , , , , old, , sequence, steps, saved, allSaved] = row;
  checkedListedRow(listedIn(row));
  if (![partition, stored, old, sequence, saved, allSaved].every(isCount) || !isText(steps))
    throw damaged("catalogue.db", `the row of ${path}`);
  return row;
}

/** Checks that the values of a row are possible, and match their checksum. @throws QdfsError DATA_DIR_UNUSABLE */
export function checkedListedRow(row: ListedRow): ListedRow {
  const [, path, version, size, modified, written, author, checksum, kind, etag] = row;
  const sane = isCount(version) && isCount(size) && isCount(kind) && isTime(modified) && isTime(written);
  // A zeroed sector that begins within a row erases its checksum, too, but leaves zeros at the end of the row's hash.
  const hasTexts = isText(path) && isText(author) && isText(checksum) && isText(etag) && !checksum.endsWith("\0");
  if (!sane || !hasTexts || !matchesListedSum(row)) throw damaged("catalogue.db", `the row of ${path}`);
  return row;
}

/**
 * Checks the rows next to those that a search has found from the path `from` on. A damaged key can make a search begin too late
 * or end too early, and is then one of these neighbours.
 * @throws QdfsError DATA_DIR_UNUSABLE
 */
export function checkNeighbours(
  sql: ReturnType<typeof catalogueStatements>,
  deleted: number,
  from: string,
  found: readonly ListedRow[],
): void {
  for (const row of sql.neighbours.rows(deleted, from, deleted, found.at(-1)?.[1] ?? from)) checkedListedRow(row);
}

function isText(value: unknown): boolean {
  return typeof value === "string";
}

/** Negative times are valid: they are before 1970. */
function isTime(ms: number): boolean {
  return isCount(Math.abs(ms));
}

/**
 * True for the files of some partitions. The parameter has a byte for each partition, which is 1 for these. NULL means all.
 * SQLite skips the other files ten times as fast as JavaScript does.
 */
const WANTED = "ifnull(substr(?, partition + 1, 1) = x'01', TRUE)";
/** Subdirectories of one directory. The last two parameters before the limit are the same: only those with a wanted file. */
const subdirectories = (flag: "listed" | "trashed") =>
  `SELECT path FROM directories INDEXED BY directories_${flag} WHERE parent = ? AND ${flag} = 1 AND path > ? AND (? IS NULL OR EXISTS (
    SELECT 1 FROM files WHERE deleted = ${flag === "trashed" ? 1 : 0}
      AND files.path >= directories.path || '/' AND files.path < directories.path || '0' AND ${WANTED}
  )) ORDER BY path LIMIT ?`;

/** The prepared statements. SQLite has no statistics here, and without INDEXED BY it would scan the paths of whole subtrees. */
export function catalogueStatements(database: Database) {
  // With a plain `?` in a range or a limit, SQLite compiles a statement again at every use. That takes twenty times as long as
  // reading a small directory.
  const prepare = <Row extends readonly unknown[]>(sql: string) => database.prepare<Row>(sql.replaceAll("?", "+?"));
  return {
    entry: prepare<FileRow>("SELECT * FROM files WHERE deleted IN (0, 1) AND path = ?"),
    replace: prepare<[]>("INSERT OR REPLACE INTO files VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"),
    changes: prepare<FileRow>("SELECT * FROM files INDEXED BY files_by_sequence WHERE sequence > ? ORDER BY sequence LIMIT ?"),
    neighbours: prepare<ListedRow>(
      `SELECT * FROM (SELECT ${LISTED} FROM files WHERE (deleted, path) <= (?, ?) ORDER BY deleted DESC, path DESC LIMIT 1) UNION ALL
       SELECT * FROM (SELECT ${LISTED} FROM files WHERE (deleted, path) > (?, ?) ORDER BY deleted, path LIMIT 1)`,
    ),
    putKind: prepare<[]>("UPDATE files SET kind = ? WHERE deleted = ? AND path = ?"),
    remove: prepare<[]>("DELETE FROM files WHERE deleted = ? AND path = ?"),
    putSoleOperation: prepare<[]>("INSERT OR REPLACE INTO sole_operations VALUES (?, ?, ?, ?, ?, ?)"),
    dropSoleOperation: prepare<[]>("DELETE FROM sole_operations WHERE sequence = ?"),
    filesBelow: prepare<ListedRow>(
      `SELECT ${LISTED} FROM files WHERE deleted = ? AND path > ? AND path < ? AND old >= ? AND ${NOT_LEFT_OUT} AND ${WANTED}
       ORDER BY path LIMIT ?`,
    ),
    names: prepare<ListedRow>(
      `SELECT ${LISTED}, ${SOLE_OPERATION} FROM files WHERE deleted = ? AND path >= ? AND path < ? AND written >= ? ORDER BY path LIMIT ?`,
    ),
    stampedNames: prepare<ListedRow>(
      `SELECT ${LISTED}, ${SOLE_OPERATION}, configuration || '.' || counter || '.' || node FROM files
       WHERE deleted = ? AND path >= ? AND path < ? AND written >= ? ORDER BY path LIMIT ?`,
    ),
    nthDeleted: prepare<[path: string]>(
      "SELECT path FROM files WHERE deleted = 1 AND path >= ? AND path < ? ORDER BY path LIMIT 1 OFFSET ?",
    ),
    // The first name of each common prefix, and all names without one. Each step skips the other names of a common prefix.
    // `skip`: the length of the listed prefix, in characters. `behind`: see NameRange.
    groupedNames: prepare<ListedRow>(`
      WITH RECURSIVE asked(deleted, first, last, since, skip, delimiter, behind) AS MATERIALIZED (VALUES (?, ?, ?, ?, ?, ?, ?)),
      found(path) AS (
        SELECT (
          SELECT path FROM files WHERE deleted = asked.deleted AND path >= first AND path < last AND written >= since
          ORDER BY path LIMIT 1
        )
        FROM asked
        UNION ALL
        SELECT (
          SELECT path FROM files WHERE deleted = asked.deleted AND path < last AND written >= since AND path >= iif(
            instr(substr(found.path, skip + 1), delimiter) = 0,
            found.path || char(1),
            substr(found.path, 1, skip + instr(substr(found.path, skip + 1), delimiter) - 1) || behind
          ) ORDER BY path LIMIT 1
        )
        FROM found CROSS JOIN asked WHERE found.path IS NOT NULL
        LIMIT ?
      )
      SELECT ${LISTED.replace(/\w+/g, "files.$&")}, ${SOLE_OPERATION} FROM found CROSS JOIN asked CROSS JOIN files
      ON files.deleted = asked.deleted AND files.path = found.path
    `),
    holds: prepare<[number]>(`SELECT 1 FROM files WHERE deleted = ? AND path >= ? AND path < ? AND ${WANTED} LIMIT 1`),
    // The files of one directory. Each step finds the next name, and skips the rest of a subdirectory, so the rows are in order.
    // `skip`: the length of the directory's marker, in characters.
    filesIn: prepare<ListedRow>(`
      WITH RECURSIVE asked(deleted, first, last, skip) AS MATERIALIZED (VALUES (?, ?, ?, ?)),
      found(path) AS (
        SELECT (SELECT path FROM files WHERE deleted = asked.deleted AND path > first AND path < last ORDER BY path LIMIT 1)
        FROM asked
        UNION ALL
        SELECT (
          SELECT path FROM files WHERE deleted = asked.deleted AND path < last AND path >= iif(
            instr(substr(found.path, skip + 1), '/') = 0,
            found.path || char(1),
            substr(found.path, 1, skip + instr(substr(found.path, skip + 1), '/') - 1) || '0'
          ) ORDER BY path LIMIT 1
        )
        FROM found CROSS JOIN asked WHERE found.path IS NOT NULL
      )
      SELECT ${LISTED.replace(/\w+/g, "files.$&")} FROM found CROSS JOIN asked CROSS JOIN files
      ON files.deleted = asked.deleted AND files.path = found.path
      WHERE instr(substr(found.path, skip + 1), '/') = 0 AND old >= ? AND ${NOT_LEFT_OUT} AND ${WANTED} LIMIT ?
    `),
    directory: prepare<[id: number, files: number, size: number, stored: number, old: number, saved: number, allSaved: number]>(
      "SELECT id, files, size, stored, old, saved, all_saved FROM directories WHERE path = ?",
    ),
    listed: prepare<[string]>(subdirectories("listed")),
    trashed: prepare<[string]>(subdirectories("trashed")),
    addDirectory: prepare<[id: number]>("INSERT INTO directories VALUES (NULL, ?, ?, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0) RETURNING id"),
    countDirectory: prepare<[id: number, present: number, deleted: number, listed: number, trashed: number]>(
      `UPDATE directories SET files = files + ?, markers = markers + ?, deleted = deleted + ?, size = size + ?, stored = stored + ?,
       old = old + ?, saved = saved + ?, all_saved = all_saved + ? WHERE path = ? RETURNING id, files + markers, deleted, listed, trashed`,
    ),
    flagDirectory: prepare<[]>("UPDATE directories SET listed = ?, trashed = ? WHERE id = ?"),
    dropDirectory: prepare<[]>("DELETE FROM directories WHERE id = ?"),
    changedAt: prepare<[changed: number]>("SELECT changed FROM directory_times WHERE marker = ?"),
    putChangedAt: prepare<[]>("INSERT OR REPLACE INTO directory_times VALUES (?, ?)"),
    dropChangedAt: prepare<[]>("DELETE FROM directory_times WHERE marker = ?"),
    trashBelow: prepare<[files: number, size: number, stored: number, saved: number, allSaved: number]>(
      `SELECT count(*), coalesce(sum(size), 0), coalesce(sum(stored), 0), coalesce(sum(saved), 0), coalesce(sum(all_saved), 0)
       FROM files WHERE deleted = 1 AND path > ? AND path < ? AND written < ? AND kind & ${MOVED_BIT} >= ?`,
    ),
    totals: prepare<[partition: number, files: number, size: number, stored: number]>("SELECT * FROM totals"),
    putTotals: prepare<[]>("INSERT OR REPLACE INTO totals VALUES (?, ?, ?, ?)"),
    cursors: prepare<[string, number]>("SELECT disk, sequence FROM cursors"),
    putCursor: prepare<[]>("INSERT OR REPLACE INTO cursors VALUES (?, ?)"),
    heard: prepare<[disk: string, run: string, commits: number]>("SELECT disk, run, commits FROM heard"),
    putHeard: prepare<[]>("INSERT OR REPLACE INTO heard VALUES (?, ?, ?)"),
    log: prepare<[id: string, sequence: number]>("SELECT * FROM log"),
    putLog: prepare<[]>("INSERT OR REPLACE INTO log VALUES (?, ?)"),
    erasures: prepare<[directory: string, sequence: number]>("SELECT * FROM erasures"),
    putErasure: prepare<[]>("INSERT OR REPLACE INTO erasures VALUES (?, ?)"),
    wholeSince: prepare<[directory: string, since: number]>("SELECT * FROM whole_since"),
    putWholeSince: prepare<[]>("INSERT OR REPLACE INTO whole_since VALUES (?, ?)"),
    clear: [
      "files",
      "whole_since",
      "directories",
      "directory_times",
      "sole_operations",
      "totals",
      "cursors",
      "log",
      "erasures",
    ].map((table) => prepare<[]>(`DELETE FROM ${table}`)),
  };
}
