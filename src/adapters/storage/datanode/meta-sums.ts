/**
 * Checksums of the values in `meta` on which the protocol relies, and of the table `erasures`. Each is a row `sum-NAME` of
 * `meta`. Triggers delete it when the value changes, and the DataNode adds it again soon afterwards.
 */
import { type Database, damaged, type SqlValue } from "../sqlite/sqlite.ts";
import { sumOfRows } from "../sqlite/table-sums.ts";
import type { NodeStatements } from "./node-schema.ts";

type Rows = readonly (readonly unknown[])[];

export const ERASURES = "erasures";
/** A DataNode cannot work out these values again. */
const VITAL = [
  "ceiling",
  "map",
  "last",
  "runs",
  "moved",
  "followed",
  "recovery",
  "restored",
  "clock-jump",
  "clock-steps",
  ERASURES,
];
const SUMMED = [...VITAL, "indexed", "chosen"];

export const sumName = (name: string): string => `sum-${name}`;

/** A checksum is stored twice, so that damage of the checksum does not condemn an intact value. */
const isIntact = (sum: unknown): sum is string => typeof sum === "string" && /^([0-9a-f]{16})\1$/.test(sum);

/** Whether a stored checksum shows that the rows are wrong. A value of `meta` is a single row with one column. */
export function contradicts(sum: unknown, rows: Rows): boolean {
  return isIntact(sum) && !sum.startsWith(sumOfRows(rows));
}

export class MetaSums {
  readonly #database: Database;
  readonly #sql: NodeStatements;

  constructor(database: Database, sql: NodeStatements) {
    this.#database = database;
    this.#sql = sql;
  }

  isWrong(name: string): boolean {
    return contradicts(this.#sumOf(name), this.#rowsOf(name));
  }

  /** @throws QdfsError DATA_DIR_UNUSABLE if a value is wrong that the DataNode cannot do without */
  verify(): void {
    const wrong = VITAL.find((name) => this.isWrong(name));
    if (wrong !== undefined) throw damaged(this.#database.path, `the stored value "${wrong}" does not match its checksum`);
  }

  /** Adds the missing checksums. It must run outside a transaction. @throws QdfsError STORAGE_FULL */
  save(): void {
    const missing = SUMMED.filter((name) => !isIntact(this.#sumOf(name)));
    if (missing.length === 0) return;
    const database = this.#database;
    database.transaction(() => {
      for (const name of missing) this.#sql.putMeta.run(sumName(name), sumOfRows(this.#rowsOf(name)).repeat(2));
    }, database.pageBytes);
  }

  #sumOf(name: string): SqlValue | undefined {
    return this.#sql.meta.row(sumName(name))?.[0];
  }

  #rowsOf(name: string): Rows {
    return name === ERASURES ? this.#sql.erasures.rows() : this.#sql.meta.rows(name);
  }
}
