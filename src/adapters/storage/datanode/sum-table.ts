/**
 * Stores the checksums of rows (row-sums.ts). They are computed from the values of an accept, and written many at a time, because
 * each commit would otherwise write one more page. A crash loses the latest ones, which are then computed from the stored rows.
 */
import { BEFORE_ALL_ROWS } from "../../../core/datanode-ports.ts";
import type { Database } from "../sqlite/sqlite.ts";
import type { KnownDamage } from "./known-damage.ts";
import { type NodeStatements, SUM_TABLE } from "./node-schema.ts";
import { areIntact, type SummedRow, type Sums, sumsOf } from "./row-sums.ts";
import { setTableAside } from "./set-aside-tables.ts";

/** The key in `meta` of the sequence up to which all rows have got their checksums. */
const SUMMED = "summed";
const BATCH_ROWS = 256;
/** While nothing can be written, further rows get their checksums later, from the disk. */
const UNSAVED_MAX = 65_536;
const ROW_BYTES = 32;
/** The rows of one INSERT. A statement for each row would cost several times as much. */
const INSERT_ROWS = 32;
const COLUMNS = 5;

function statements(database: Database) {
  return {
    get: database.prepare<readonly unknown[]>("SELECT path, vote, head, own FROM sums WHERE sequence = ?"),
    /** Skips the checksums of rows that were deleted meanwhile. */
    put: database.prepare<[]>(
      `INSERT OR REPLACE INTO sums SELECT * FROM (VALUES ${Array(INSERT_ROWS).fill("(?, ?, ?, ?, ?)")})
       WHERE (SELECT 1 FROM accepted WHERE sequence = column1)`,
    ),
    after: database.prepare<[number]>("SELECT sequence FROM sums WHERE sequence > ?"),
    last: database.prepare<[number | null]>("SELECT max(sequence) FROM sums"),
  };
}

export class SumTable {
  readonly #database: Database;
  readonly #damage: KnownDamage;
  readonly #meta: NodeStatements;
  readonly #unsaved = new Map<number, Sums>();
  readonly #sql: ReturnType<typeof statements>;
  /** The rows up to this sequence have got their checksums. */
  through: number;

  constructor(database: Database, sql: NodeStatements, damage: KnownDamage) {
    this.#database = database;
    this.#damage = damage;
    this.#meta = sql;
    this.#sql = statements(database);
    const through = sql.meta.row(SUMMED)?.[0];
    this.through = typeof through === "number" ? through : BEFORE_ALL_ROWS;
  }

  /** The checksums of a row that exists. Undefined if they are absent or damaged. */
  of(sequence: number): Sums | undefined {
    return this.#unsaved.get(sequence) ?? this.stored(sequence);
  }

  /** Stored checksums are deleted with their row, so they prove that it should exist. */
  stored(sequence: number): Sums | undefined {
    const sums = this.#damage.attempt("tables", () => this.#sql.get.row(sequence));
    return areIntact(sequence, sums) ? sums : undefined;
  }

  sequencesAfter(sequence: number): readonly number[] {
    return this.#damage.attempt("tables", () => this.#sql.after.rows(sequence).flat()) ?? [];
  }

  /** The highest sequence with stored checksums. It must not be used again, even if its row is lost (P19). */
  get last(): number | undefined {
    const last = this.#damage.attempt("tables", () => this.#sql.last.row()?.[0]) ?? 0;
    return this.stored(last) && last;
  }

  /** Adds the checksums of a committed row, unless too many are unsaved. */
  add(row: SummedRow): void {
    if (this.#unsaved.size < UNSAVED_MAX) this.#unsaved.set(row[0], sumsOf(row));
    else this.through = Math.min(this.through, row[0] - 1);
  }

  /** Call this before a row changes. */
  forget(sequence: number): void {
    this.#unsaved.delete(sequence);
  }

  get isWorthSaving(): boolean {
    return this.#unsaved.size >= BATCH_ROWS;
  }

  /** Must run outside a transaction. @throws QdfsError STORAGE_FULL */
  save(): void {
    if (this.#unsaved.size === 0) return;
    const database = this.#database;
    const { put } = this.#sql;
    const write = (): void => {
      const count = INSERT_ROWS * COLUMNS;
      const values: (number | null)[] = [];
      for (const [sequence, sums] of this.#unsaved) values.push(sequence, ...sums);
      while (values.length % count !== 0) values.push(null);
      for (let at = 0; at < values.length; at += count) put.run(...values.slice(at, at + count));
      this.#meta.putMeta.run(SUMMED, this.through);
    };
    database.transaction(write, 2 * database.pageBytes + this.#unsaved.size * ROW_BYTES);
    this.#unsaved.clear();
  }

  /** Replaces a damaged table by an empty one. */
  replace(): void {
    const database = this.#database;
    database.transaction(() => {
      database.exec("DROP TRIGGER IF EXISTS unsum_deleted; DROP TRIGGER IF EXISTS unsum_changed");
      setTableAside(database, "sums");
      database.exec(SUM_TABLE);
      this.#meta.dropMeta.run(SUMMED);
    }, 4 * database.pageBytes);
    this.through = BEFORE_ALL_ROWS;
  }
}
