/**
 * The table of node.db in which workers keep pending work that does not fit into memory. Its rows may be outdated, so nothing may
 * be deleted on their word alone.
 */
import type { Hint, HintWrite } from "../../../core/datanode-ports.ts";
import type { Database } from "../sqlite/sqlite.ts";
import { typedQuery } from "./typed-rows.ts";

function statements(database: Database) {
  return {
    get: typedQuery<[string]>(database, "SELECT value FROM hints WHERE key = ?", "t"),
    after: typedQuery<Hint>(database, "SELECT key, value FROM hints WHERE key > ? ORDER BY key LIMIT ?", "tt", 1),
    put: database.prepare<[]>("INSERT OR REPLACE INTO hints VALUES (?, ?)"),
    drop: database.prepare<[]>("DELETE FROM hints WHERE key = ?"),
  };
}

export class HintTable {
  readonly #sql: ReturnType<typeof statements>;

  constructor(database: Database) {
    this.#sql = statements(database);
  }

  get(key: string): string | undefined {
    return this.#sql.get.row(key)?.[0];
  }

  after(after: string, limit: number): readonly Hint[] {
    return this.#sql.after.rows(after, limit);
  }

  /** Must run within a transaction. */
  write(writes: readonly HintWrite[] = []): void {
    for (const [key, value] of writes) {
      if (value === undefined) this.#sql.drop.run(key);
      else this.#sql.put.run(key, value);
    }
  }
}
