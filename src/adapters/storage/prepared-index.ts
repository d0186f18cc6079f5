/**
 * The database in which `--prepare` records the content that it has stored. It is only a cache: a lost or damaged entry means
 * that the content is copied again.
 */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { checksumOf } from "../../core/base/checksum.ts";
import { fileFailure } from "./files/file-failure.ts";
import { checkIntegrity, type OnDamage, openReplaceable } from "./sqlite/replaceable.ts";
import { Database, SMALL_PAGE_BYTES, type SqlValue, type Statement } from "./sqlite/sqlite.ts";

const SCHEMA = `CREATE TABLE entries (
  name TEXT NOT NULL, key TEXT NOT NULL, value TEXT NOT NULL, checksum TEXT NOT NULL, run INTEGER NOT NULL, PRIMARY KEY (name, key)
) WITHOUT ROWID`;
const PAGE_ROWS = 128;
const MARKS_PER_COMMIT = 1_024;

export interface IndexEntry {
  readonly name: string;
  readonly key: string;
  readonly value: string;
  /** Whether it was set or marked since the index was opened. */
  readonly isMarked: boolean;
}

type Row = [name: string, key: string, value: string, checksum: string, run: number];

export class PreparedIndex {
  readonly #database: Database;
  readonly #run: number;
  readonly #statements: Readonly<Record<"get" | "getAll" | "page" | "set" | "delete" | "mark" | "markAll", Statement<Row>>>;
  readonly #marks: (() => void)[] = [];

  /** @throws QdfsError DATA_DIR_LOCKED, DATA_DIR_UNUSABLE, STORAGE_FULL; so do all methods */
  static open(directory: string, onDamage: OnDamage): PreparedIndex {
    try {
      mkdirSync(directory, { recursive: true, mode: 0o700 });
    } catch (error) {
      throw fileFailure(error, directory);
    }
    const path = join(directory, "index.db");
    const open = (): PreparedIndex => {
      const database = Database.open(path, { synchronous: "NORMAL", pageBytes: SMALL_PAGE_BYTES, migrations: [SCHEMA] });
      try {
        checkIntegrity(database);
        return new PreparedIndex(database);
      } catch (error) {
        database.close();
        throw error;
      }
    };
    return openReplaceable(path, open, onDamage);
  }

  private constructor(database: Database) {
    this.#database = database;
    this.#run = (database.prepare<[number | null]>("SELECT max(run) FROM entries").row()?.[0] ?? 0) + 1;
    this.#statements = {
      get: database.prepare("SELECT * FROM entries WHERE name = ? AND key = ?"),
      getAll: database.prepare("SELECT * FROM entries WHERE name = ?"),
      page: database.prepare(`SELECT * FROM entries WHERE (name, key) > (?, ?) ORDER BY name, key LIMIT ${PAGE_ROWS}`),
      set: database.prepare("INSERT OR REPLACE INTO entries VALUES (?, ?, ?, ?, ?)"),
      delete: database.prepare("DELETE FROM entries WHERE name = ? AND key = ?"),
      mark: database.prepare("UPDATE entries SET run = ? WHERE name = ? AND key = ?"),
      markAll: database.prepare("UPDATE entries SET run = ? WHERE name = ?"),
    };
  }

  get(name: string, key: string): string | undefined {
    const row = this.#database.reading(() => this.#statements.get.row(name, key));
    return row && this.#entryOf(row)?.value;
  }

  getAll(name: string): string[] {
    return this.#database.reading(() => this.#statements.getAll.rows(name)).flatMap((row) => this.#entryOf(row)?.value ?? []);
  }

  set(name: string, key: string, value: string): void {
    this.#write(this.#statements.set, name, key, value, checksumOfRow(name, key, value), this.#run);
  }

  delete(name: string, key: string): void {
    this.#write(this.#statements.delete, name, key);
  }

  /** Without a key, marks all entries of the name. */
  mark(name: string, key?: string): void {
    const { mark, markAll } = this.#statements;
    this.#marks.push(() => (key === undefined ? markAll.run(this.#run, name) : mark.run(this.#run, name, key)));
    if (this.#marks.length === MARKS_PER_COMMIT) this.#commitMarks();
  }

  /** The index may be changed during the iteration. */
  *entries(): Generator<IndexEntry, undefined> {
    this.#commitMarks();
    for (let last: Row | undefined = ["", "", "", "", 0]; last !== undefined;) {
      const [name, key]: Row = last;
      const rows: Row[] = this.#database.reading(() => this.#statements.page.rows(name, key));
      yield* rows.flatMap((row) => this.#entryOf(row) ?? []);
      last = rows.at(-1);
    }
  }

  close(): void {
    this.#database.close();
  }

  #entryOf([name, key, value, checksum, run]: Row): IndexEntry | undefined {
    return checksum === checksumOfRow(name, key, value) ? { name, key, value, isMarked: run === this.#run } : undefined;
  }

  #write(statement: Statement<Row>, ...values: SqlValue[]): void {
    this.#commit(() => statement.run(...values));
  }

  #commitMarks(): void {
    this.#commit(() => {
      for (const mark of this.#marks.splice(0)) mark();
    });
  }

  #commit(work: () => void): void {
    this.#database.transaction(work, 2 * SMALL_PAGE_BYTES);
    this.#database.maintain();
  }
}

function checksumOfRow(name: string, key: string, value: string): string {
  return checksumOf(Buffer.from(`${name}\0${key}\0${value}`));
}
