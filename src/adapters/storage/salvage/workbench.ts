/**
 * The new database of a salvage while it is written. A scratch database is attached to it, with the same key, for everything that
 * grows with the store. No statement may need a sort or a temporary table, because those would be kept in memory.
 */
import { join } from "node:path";
import { DATABASE_OPTIONS } from "../datanode/node-store.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import { type Connection, type DriverStatement, openConnection } from "../sqlite/driver.ts";
import { Database, inspectDatabase, type SqlValue } from "../sqlite/sqlite.ts";

const SCRATCH_TABLES = `
  -- What the old sums and paths, and rejected rows, say about the rows of accepted.
  CREATE TABLE scratch.old_sums (sequence INTEGER PRIMARY KEY, path, vote, head, own);
  CREATE TABLE scratch.old_paths (path TEXT, sequence INTEGER, PRIMARY KEY (path, sequence)) WITHOUT ROWID;
  -- The files of the SuperNodes' catalogues.
  CREATE TABLE scratch.listed (path TEXT PRIMARY KEY, configuration, counter, node, deleted) WITHOUT ROWID;
  CREATE TABLE scratch.erased_paths (path TEXT, sequence INTEGER, counter, PRIMARY KEY (path, sequence)) WITHOUT ROWID;
  -- Ranges of accepted that may lack rows, rows from detached pages, and rows whose content is damaged.
  CREATE TABLE scratch.gaps (low, high, PRIMARY KEY (low, high)) WITHOUT ROWID;
  CREATE TABLE scratch.detached (sequence INTEGER PRIMARY KEY);
  CREATE TABLE scratch.spoiled (sequence INTEGER PRIMARY KEY);
  -- The rows that are known to be lost, with the checksums of their paths, and the names that they may have had.
  CREATE TABLE scratch.missing (sequence INTEGER PRIMARY KEY, sum INTEGER, named INTEGER);
  CREATE INDEX scratch.missing_by_sum ON missing (sum);
  CREATE TABLE scratch.guesses (path TEXT PRIMARY KEY, expected INTEGER) WITHOUT ROWID;
  CREATE TABLE scratch.losses (loss TEXT);`;

export class Workbench {
  readonly path: string;
  readonly #key: SealingKey | undefined;
  readonly #connection: Connection;
  readonly #statements = new Map<string, DriverStatement>();

  /** `directory` must be empty. */
  constructor(directory: string, key: SealingKey | undefined) {
    this.path = join(directory, "node.db");
    this.#key = key;
    Database.open(this.path, { ...DATABASE_OPTIONS, key }).close();
    this.#connection = openConnection(this.path, {}, key);
    this.#connection.unsafeMode(true); // this allows writes while rows are iterated, and work without a journal
    this.#connection.exec("PRAGMA locking_mode = EXCLUSIVE; PRAGMA temp_store = MEMORY");
    this.run("ATTACH ? AS scratch", join(directory, "scratch.db"));
    for (const [name, cacheKiB] of Object.entries({ main: 65_536, scratch: 16_384 }))
      this.#connection.exec(
        `PRAGMA ${name}.journal_mode = OFF; PRAGMA ${name}.synchronous = OFF; PRAGMA ${name}.cache_size = -${cacheKiB}`,
      );
    this.#connection.exec(`BEGIN; ${SCRATCH_TABLES}`);
  }

  #prepared(sql: string): DriverStatement {
    let statement = this.#statements.get(sql);
    if (statement === undefined) {
      statement = this.#connection.prepare(sql);
      this.#statements.set(sql, statement.reader ? statement.raw(true) : statement);
    }
    return statement;
  }

  /** Returns the number of changed rows. */
  run(sql: string, ...parameters: readonly SqlValue[]): number {
    return this.#prepared(sql).run(...parameters).changes;
  }

  row<Row extends readonly unknown[]>(sql: string, ...parameters: readonly SqlValue[]): Row | undefined {
    return this.#prepared(sql).get(...parameters) as Row | undefined;
  }

  /** The first column of the first row, or 0. */
  number(sql: string, ...parameters: readonly SqlValue[]): number {
    return this.row<[number | null]>(sql, ...parameters)?.[0] ?? 0;
  }

  rows<Row extends readonly unknown[]>(sql: string, ...parameters: readonly SqlValue[]): Iterable<Row> {
    return this.#prepared(sql).iterate(...parameters) as Iterable<Row>;
  }

  /** Closes and checks the new database. It is not flushed yet. */
  finish(): void {
    this.#connection.exec("COMMIT").close();
    Database.open(this.path, { ...DATABASE_OPTIONS, key: this.#key }).close(); // this turns its write-ahead log on
    inspectDatabase(this.path, true, this.#key);
  }

  [Symbol.dispose](): void {
    if (this.#connection.open) this.#connection.close();
  }
}
