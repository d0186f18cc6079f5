/**
 * Checksums of whole tables, for small tables. Triggers delete a checksum when its table changes, so none is ever stale. A table
 * without a checksum is not checked.
 */
import { createHash } from "node:crypto";
import { type Database, damaged, type Statement } from "./sqlite.ts";

const CREATE = "CREATE TABLE IF NOT EXISTS table_sums (name TEXT PRIMARY KEY, sum TEXT NOT NULL) STRICT, WITHOUT ROWID";

export function sumOfRows(rows: readonly (readonly unknown[])[]): string {
  const hash = createHash("sha256");
  for (const row of rows) for (const value of row) hash.update(value instanceof Uint8Array ? value : `${value}\0`);
  return hash.digest("hex").slice(0, 16);
}

export class TableSums {
  readonly #database: Database;
  readonly #statements = new Map<string, Statement<readonly unknown[]>>();

  constructor(database: Database) {
    this.#database = database;
  }

  /** Stores the checksum of a table. The caller runs this in a transaction, after its changes. */
  update(table: string): void {
    this.#sql(CREATE).run();
    for (const change of ["insert", "update", "delete"])
      this.#sql(
        `CREATE TRIGGER IF NOT EXISTS ${table}_${change} AFTER ${change} ON ${table} BEGIN DELETE FROM table_sums WHERE name = '${table}'; END`,
      ).run();
    this.#sql("INSERT OR REPLACE INTO table_sums VALUES (?, ?)").run(table, this.#sumOf(table));
  }

  /** Returns whether the table has a checksum. @throws QdfsError DATA_DIR_UNUSABLE if it does not match */
  verify(table: string): boolean {
    return this.#database.reading(() => {
      if (this.#sql("SELECT 1 FROM sqlite_schema WHERE name = 'table_sums'").row() === undefined) return false;
      const [sum] = this.#sql("SELECT sum FROM table_sums WHERE name = ?").row(table) ?? [];
      if (sum !== undefined && sum !== this.#sumOf(table))
        throw damaged(this.#database.path, `the table ${table} does not match its checksum`);
      return sum !== undefined;
    });
  }

  #sumOf(table: string): string {
    return sumOfRows(this.#sql(`SELECT * FROM ${table}`).rows());
  }

  #sql(text: string): Statement<readonly unknown[]> {
    const statement = this.#statements.get(text) ?? this.#database.prepare(text);
    this.#statements.set(text, statement);
    return statement;
  }
}
