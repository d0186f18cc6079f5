/**
 * Creates the tables of a DataNode's database, node.db. docs/internals/formats.md describes them. The reasons for their design:
 *
 * * Register, change log and inline bytes share the table `accepted`, so that an accept is a single insert. `content` is its last
 *   column, so that a head is read without the overflow pages of the content.
 * * Rows never change, so 4 KiB of content are written once, in the order of arrival. The exceptions: bad bytes are replaced in
 *   place, and so are whole bytes by a shard (P75).
 * * Sequences never repeat (P19), because the highest row is only removed by a transaction that inserts a higher one, or that
 *   drops or erases files and writes `last`. A trim never removes a path's highest row, and the highest row of the table is also
 *   the highest of its path.
 */
import type { Path } from "../../../core/base/ids.ts";
import type { Database, SqlValue } from "../sqlite/sqlite.ts";
import { typedQuery } from "./typed-rows.ts";

/** The key in the `meta` table that stores the number of files in the `paths` table. */
export const INDEXED_FILES = "indexed-files";

/**
 * The first trigger deletes a row's entry in `paths` together with the row, also one that an unfinished fold has left above
 * `indexed`. The others count the files in `paths`, so that a start need not read the whole table. REPLACE fires no delete
 * trigger.
 */
export const PATH_INDEX_TRIGGERS = `
  CREATE TRIGGER IF NOT EXISTS unindex AFTER DELETE ON accepted BEGIN
    DELETE FROM paths WHERE path = old.path AND sequence = old.sequence;
  END;
  INSERT INTO meta SELECT '${INDEXED_FILES}', (SELECT count(DISTINCT path) FROM paths)
  WHERE NOT EXISTS (SELECT 1 FROM meta WHERE name = '${INDEXED_FILES}');
  CREATE TRIGGER IF NOT EXISTS count_file BEFORE INSERT ON paths
  WHEN NOT EXISTS (SELECT 1 FROM paths WHERE path = new.path) BEGIN
    UPDATE meta SET value = value + 1 WHERE name = '${INDEXED_FILES}';
  END;
  CREATE TRIGGER IF NOT EXISTS uncount_file AFTER DELETE ON paths
  WHEN NOT EXISTS (SELECT 1 FROM paths WHERE path = old.path) BEGIN
    UPDATE meta SET value = value - 1 WHERE name = '${INDEXED_FILES}';
  END;`;

/** The checksums of rows (row-sums.ts). The triggers delete them when their row changes. */
export const SUM_TABLE = `
  CREATE TABLE IF NOT EXISTS sums (sequence INTEGER PRIMARY KEY, path INTEGER, vote INTEGER, head INTEGER, own INTEGER) STRICT;
  CREATE TRIGGER IF NOT EXISTS unsum_deleted AFTER DELETE ON accepted BEGIN
    DELETE FROM sums WHERE sequence = old.sequence;
  END;
  CREATE TRIGGER IF NOT EXISTS unsum_changed AFTER UPDATE ON accepted WHEN old.head != new.head OR old.random != new.random BEGIN
    DELETE FROM sums WHERE sequence = old.sequence;
  END;`;

/** These triggers delete the checksum of a value that changes (meta-sums.ts). */
const META_SUM_TRIGGERS = Object.entries({ insert: "new", update: "old", delete: "old" })
  .map(
    ([change, row]) => `
      CREATE TRIGGER IF NOT EXISTS unsum_meta_${change} AFTER ${change} ON meta BEGIN
        DELETE FROM meta WHERE name = 'sum-' || ${row}.name;
      END;
      CREATE TRIGGER IF NOT EXISTS unsum_erasures_${change} AFTER ${change} ON erasures BEGIN
        DELETE FROM meta WHERE name = 'sum-erasures';
      END;`,
  )
  .join("");

export const NODE_MIGRATIONS = [
  `
  CREATE TABLE accepted (
    sequence INTEGER PRIMARY KEY,
    path TEXT NOT NULL,
    configuration INTEGER NOT NULL,
    counter INTEGER NOT NULL,
    node INTEGER NOT NULL,
    random TEXT NOT NULL,
    head BLOB NOT NULL,
    content BLOB
  ) STRICT;
  CREATE INDEX accepted_by_path ON accepted (path);
  CREATE TABLE chunks (chunk TEXT PRIMARY KEY, owner TEXT NOT NULL, size INTEGER NOT NULL, checksum TEXT NOT NULL) STRICT, WITHOUT ROWID;
  CREATE TABLE cursors (disk TEXT PRIMARY KEY, sequence INTEGER NOT NULL) STRICT, WITHOUT ROWID;
  CREATE TABLE meta (name TEXT PRIMARY KEY, value ANY NOT NULL) STRICT, WITHOUT ROWID;
  `,
  `
  CREATE TABLE paths (path TEXT NOT NULL, sequence INTEGER NOT NULL, random TEXT NOT NULL, PRIMARY KEY (path, sequence)) STRICT, WITHOUT ROWID;
  INSERT INTO paths SELECT path, sequence, random FROM accepted ORDER BY path, sequence;
  INSERT INTO meta SELECT 'indexed', coalesce(max(sequence), 0) FROM accepted;
  DROP INDEX accepted_by_path;
  `,
  `
  CREATE TABLE doomed (chunk TEXT PRIMARY KEY) STRICT, WITHOUT ROWID;
  CREATE TABLE erased (
    sequence INTEGER PRIMARY KEY,
    path TEXT NOT NULL,
    configuration INTEGER NOT NULL,
    counter INTEGER NOT NULL,
    node INTEGER NOT NULL
  ) STRICT;
  CREATE TABLE erasures (
    partition INTEGER PRIMARY KEY,
    configuration INTEGER NOT NULL,
    counter INTEGER NOT NULL,
    node INTEGER NOT NULL,
    forgotten INTEGER NOT NULL
  ) STRICT;
  `,
  `
  CREATE TABLE owned (
    chunk TEXT NOT NULL,
    owner TEXT NOT NULL,
    size INTEGER NOT NULL,
    checksum TEXT NOT NULL,
    PRIMARY KEY (chunk, owner)
  ) STRICT, WITHOUT ROWID;
  INSERT INTO owned SELECT chunk, owner, size, checksum FROM chunks ORDER BY chunk;
  CREATE TABLE marked (chunk TEXT NOT NULL, owner TEXT NOT NULL, PRIMARY KEY (chunk, owner)) STRICT, WITHOUT ROWID;
  INSERT INTO marked SELECT chunk, owner FROM chunks WHERE chunk IN (SELECT chunk FROM doomed);
  DROP TABLE chunks;
  DROP TABLE doomed;
  ALTER TABLE owned RENAME TO chunks;
  ALTER TABLE marked RENAME TO doomed;
  `,
  // A database of format 4 may have any of these tables. Its totals may be outdated, and its index of the trash may lack sizes,
  // so they are computed again.
  `
  CREATE TABLE IF NOT EXISTS stripes (
    chunk TEXT PRIMARY KEY,
    copy INTEGER NOT NULL,
    recorded INTEGER NOT NULL,
    stripe BLOB NOT NULL
  ) STRICT, WITHOUT ROWID;
  CREATE TABLE IF NOT EXISTS shards (shard TEXT PRIMARY KEY, size INTEGER NOT NULL) STRICT, WITHOUT ROWID;
  CREATE TABLE IF NOT EXISTS hints (key TEXT PRIMARY KEY, value TEXT NOT NULL) STRICT, WITHOUT ROWID;
  ${PATH_INDEX_TRIGGERS}
  ${SUM_TABLE}
  ${META_SUM_TRIGGERS}
  DELETE FROM meta WHERE name = 'totals';
  DELETE FROM hints WHERE key GLOB 'trash *' AND (SELECT 1 FROM hints WHERE key GLOB 'trash file *' AND value NOT GLOB '* * * *');
  `,
];

export type ErasedRow = readonly [sequence: number, path: string, configuration: number, counter: number, node: number];

export type NodeStatements = ReturnType<typeof nodeStatements>;

/**
 * The prepared statements of a node store. On the hot path, conditions are a plain `= ?`. This SQLite is built with ENABLE_STAT4:
 * if the plan of a statement may depend on a bound value (ORDER BY, LIMIT, max), it is parsed again at every use, which takes 12
 * µs instead of 2.
 */
export function nodeStatements(database: Database) {
  return {
    /** Content of another type is damaged, and counts as missing. */
    content: database.prepare<[Buffer]>("SELECT content FROM accepted WHERE sequence = ? AND typeof(content) = 'blob'"),
    /** SQLite knows the length without reading the bytes. */
    contentBytes: database.prepare<[number | null]>("SELECT length(content) FROM accepted WHERE sequence = ?"),
    insert: database.prepare<[]>("INSERT INTO accepted VALUES (?, ?, ?, ?, ?, ?, ?, ?)"),
    isBelow: database.prepare<[number]>("SELECT (configuration, counter, node) < (?, ?, ?) FROM accepted WHERE sequence = ?"),
    changes: typedQuery<[number, Path]>(
      database,
      "SELECT sequence, path FROM accepted WHERE sequence > ? AND sequence <= ? ORDER BY sequence LIMIT +?",
      "it",
      1,
    ),
    rewriteHead: database.prepare<[]>("UPDATE accepted SET head = ? WHERE sequence = ?"),
    /** Assigning the key makes SQLite delete and insert the row, which merges pages that shorter content leaves half empty. */
    rewrite: database.prepare<[]>(
      "UPDATE accepted SET sequence = sequence, random = ?, head = ?, content = ? WHERE sequence = ?",
    ),
    firstSequence: database.prepare<[number | null]>("SELECT min(sequence) FROM accepted"),
    rootPage: database.prepare<[number]>("SELECT rootpage FROM sqlite_schema WHERE name = ?"),
    lastSequence: database.prepare<[number | null]>("SELECT max(sequence) FROM accepted"),
    chunksAfter: typedQuery<[string, string, number, string]>(
      database,
      "SELECT chunk, owner, size, checksum FROM chunks WHERE (chunk, owner) > (?, ?) ORDER BY chunk, owner LIMIT ?",
      "ttit",
      2,
    ),
    rowsOfChunk: typedQuery<[string, number, string]>(
      database,
      "SELECT owner, size, checksum FROM chunks WHERE chunk = ? LIMIT +?",
      "tit",
    ),
    rowsOfChunkFrom: typedQuery<[string, number, string]>(
      database,
      "SELECT owner, size, checksum FROM chunks WHERE chunk = ? AND owner >= +? ORDER BY owner LIMIT +?",
      "tit",
    ),
    chunkBefore: typedQuery<[string, string, string]>(
      database,
      "SELECT chunk, owner, checksum FROM chunks WHERE chunk < +? ORDER BY chunk DESC, owner DESC LIMIT 1",
      "ttt",
    ),
    chunksFrom: typedQuery<[string, string, string]>(
      database,
      "SELECT chunk, owner, checksum FROM chunks WHERE chunk >= +? ORDER BY chunk, owner LIMIT 4",
      "ttt",
      2,
    ),
    putChunk: database.prepare<[]>("INSERT OR REPLACE INTO chunks VALUES (?, ?, ?, ?)"),
    dropChunk: database.prepare<[]>("DELETE FROM chunks WHERE chunk = ? AND owner = ?"),
    chunkSize: database.prepare<[number | null]>("SELECT max(size) FROM (SELECT size FROM chunks WHERE chunk = ? LIMIT 8)"),
    doomed: typedQuery<[string, string]>(database, "SELECT chunk, owner FROM doomed", "tt"),
    doom: database.prepare<[]>("INSERT OR REPLACE INTO doomed VALUES (?, ?)"),
    spare: database.prepare<[]>("DELETE FROM doomed WHERE chunk = ? AND owner = ?"),
    erase: database.prepare<[]>("INSERT INTO erased VALUES (?, ?, ?, ?, ?)"),
    erasedCount: database.prepare<[number]>("SELECT count(*) FROM erased"),
    erasedAt: typedQuery<ErasedRow>(database, "SELECT * FROM erased WHERE sequence = ?", "itiii"),
    erasedAfter: typedQuery<ErasedRow>(
      database,
      "SELECT * FROM erased WHERE sequence > ? AND sequence <= ? ORDER BY sequence LIMIT +?",
      "itiii",
      1,
    ),
    forgetErased: database.prepare<[]>(
      "DELETE FROM erased WHERE sequence IN (SELECT sequence FROM erased ORDER BY sequence LIMIT ?)",
    ),
    erasures: database.prepare<[number, number, number, number, number]>("SELECT * FROM erasures"),
    putErasure: database.prepare<[]>("INSERT OR REPLACE INTO erasures VALUES (?, ?, ?, ?, ?)"),
    cursor: database.prepare<[number]>("SELECT sequence FROM cursors WHERE disk = ?"),
    putCursor: database.prepare<[]>("INSERT OR REPLACE INTO cursors VALUES (?, ?)"),
    meta: database.prepare<[SqlValue]>("SELECT value FROM meta WHERE name = ?"),
    dropMeta: database.prepare<[]>("DELETE FROM meta WHERE name = ?"),
    putMeta: database.prepare<[]>("INSERT OR REPLACE INTO meta VALUES (?, ?)"),
  };
}
