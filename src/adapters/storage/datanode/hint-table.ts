/**
 * The table of node.db in which workers keep pending work that does not fit into memory. It is an addition that older releases
 * ignore, so its rows may be outdated, and nothing may be deleted on their word alone. The table is created when it is first
 * needed, so that a start needs no space for it.
 */
import type { Hint, HintWrite } from "../../../core/datanode-ports.ts";
import type { Database } from "../sqlite/sqlite.ts";
import { typedQuery } from "./typed-rows.ts";

const CREATE = "CREATE TABLE IF NOT EXISTS hints (key TEXT PRIMARY KEY, value TEXT NOT NULL) STRICT, WITHOUT ROWID";

function statements(database: Database) {
  return {
    get: typedQuery<[string]>(database, "SELECT value FROM hints WHERE key = ?", "t"),
    after: typedQuery<Hint>(database, "SELECT key, value FROM hints WHERE key > ? ORDER BY key LIMIT ?", "tt", 1),
    put: database.prepare<[]>("INSERT OR REPLACE INTO hints VALUES (?, ?)"),
    drop: database.prepare<[]>("DELETE FROM hints WHERE key = ?"),
  };
}

export class HintTable {
  readonly #database: Database;
  #sql: ReturnType<typeof statements> | undefined;

  constructor(database: Database) {
    this.#database = database;
    if (database.prepare("SELECT 1 FROM sqlite_schema WHERE name = 'hints'").row()) this.#sql = statements(database);
  }

  get(key: string): string | undefined {
    return this.#sql?.get.row(key)?.[0];
  }

  after(after: string, limit: number): readonly Hint[] {
    return this.#sql?.after.rows(after, limit) ?? [];
  }

  /** Creates the table if these writes need it. Must run outside a transaction. @throws QdfsError STORAGE_FULL */
  createFor(writes: readonly HintWrite[] = []): void {
    if (this.#sql !== undefined || writes.every(([, value]) => value === undefined)) return;
    const database = this.#database;
    database.transaction(() => database.prepare(CREATE).run(), 2 * database.pageBytes);
    this.#sql = statements(database);
  }

  /** Must run within a transaction, after `createFor`. */
  write(writes: readonly HintWrite[] = []): void {
    for (const [key, value] of writes) {
      if (value === undefined) this.#sql?.drop.run(key);
      else this.#sql?.put.run(key, value);
    }
  }
}
