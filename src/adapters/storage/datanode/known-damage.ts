/** Remembers what is known to be damaged in a DataNode's database. It is stored in `meta`, as far as that can be written. */
import * as v from "valibot";
import { messageOf, QdfsError, systemCode } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { parseJson } from "../../../core/base/json.ts";
import { DAMAGED_PARTS, type Damage, type DamagedPart, isKnownDamage } from "../../../core/datanode-ports.ts";
import { type Database, damaged, isDamage } from "../sqlite/sqlite.ts";
import type { NodeStatements } from "./node-schema.ts";
import { pathSum } from "./row-sums.ts";

const META_NAME = "damage";
/** Further rows are not remembered one by one, but make whole parts count as damaged. */
const ROWS_MAX = 4_096;
const WHY_CHARS_MAX = 300;
/** Our statements fail in these ways only if they meet values that we have not written. */
const IMPOSSIBLE = /^SQLITE_(CONSTRAINT|MISMATCH|TOOBIG|ERROR)/;

/** A row of `accepted`. If it is lost, its vote is unknown. Otherwise only the head of `path` is wrong. */
const DamagedRow = v.object({ isLost: v.boolean(), pathSum: v.number(), path: v.optional(v.string()), why: v.string() });
type DamagedRow = v.InferOutput<typeof DamagedRow>;
const Stored = v.object({
  parts: v.array(v.tuple([v.picklist(DAMAGED_PARTS), v.string()])),
  rows: v.array(v.tuple([v.number(), DamagedRow])),
});

/** Whether the error, which has passed through `Database.reading`, shows damage. */
export function showsDamage(error: unknown): boolean {
  return isDamage(error) || IMPOSSIBLE.test(systemCode(error) ?? "");
}

export class KnownDamage {
  readonly #database: Database;
  readonly #sql: NodeStatements;
  readonly #parts: Map<DamagedPart, string>;
  readonly #rows: Map<number, DamagedRow>;
  /** The parts in which damage was seen since the last check began. */
  readonly #seen = new Set<DamagedPart>();
  #isUnsaved = false;

  constructor(database: Database, sql: NodeStatements) {
    this.#database = database;
    this.#sql = sql;
    const text = sql.meta.row(META_NAME)?.[0];
    const stored = v.safeParse(Stored, parseJson(String(text)));
    this.#parts = new Map(stored.success ? stored.output.parts : []);
    this.#rows = new Map(stored.success ? stored.output.rows : []);
    if (text !== undefined && !stored.success) this.note("tables", "the list of known damage is unreadable");
  }

  list(): readonly Damage[] {
    if (this.isEmpty) return [];
    const rows = [...this.#rows.values()];
    const example = rows.find(({ isLost }) => isLost) ?? rows[0];
    const parts = new Map(this.#parts);
    if (example) parts.set("records", example.why + (rows.length > 1 ? `, and ${rows.length - 1} more are damaged` : ""));
    const ofRecords = { heads: rows.flatMap(({ path }) => path ?? []), ...(this.hasLostRows && { hidesFiles: true }) };
    return [...parts].map(([part, why]) => ({ part, why, ...(part === "records" && ofRecords) }));
  }

  get isEmpty(): boolean {
    return this.#parts.size + this.#rows.size === 0;
  }

  has(part: DamagedPart): boolean {
    return this.#parts.has(part);
  }

  get rows(): ReadonlyMap<number, DamagedRow> {
    return this.#rows;
  }

  get hasLostRows(): boolean {
    return this.has("records") || this.#rows.values().some(({ isLost }) => isLost);
  }

  /** Records damage, and returns an error for callers that cannot go on. */
  note(part: DamagedPart, why: string): QdfsError {
    this.#seen.add(part);
    if (!this.has(part)) {
      this.#parts.set(part, why.slice(0, WHY_CHARS_MAX));
      this.#isUnsaved = true;
    }
    return this.refusal(why);
  }

  noteRow(sequence: number, row: DamagedRow): void {
    if (this.#rows.get(sequence)?.isLost === row.isLost) return;
    if (this.#rows.size < ROWS_MAX) {
      this.#rows.set(sequence, { ...row, why: row.why.slice(0, WHY_CHARS_MAX) });
      this.#isUnsaved = true;
      return;
    }
    this.note("records", row.why);
    if (row.isLost) this.note("paths", "too many records are unreadable to tell which files they belong to");
  }

  clear(part: DamagedPart): void {
    if (this.#parts.delete(part)) this.#isUnsaved = true;
  }

  clearRow(sequence: number): void {
    if (this.#rows.delete(sequence)) this.#isUnsaved = true;
  }

  /** The error for damage that is recorded already. */
  refusal(why: string): QdfsError {
    const { code, message, details } = damaged(this.#database.path, why);
    return new QdfsError(code, message, { ...details, isKnown: true });
  }

  /** Throws unless the index can be believed when it says that `newest` is the file's accepted value, or that it has none. */
  requireReliable(path: Path, newest: number | undefined): void {
    if (newest === undefined && this.has("paths")) throw this.refusal(`the index of paths cannot tell whether ${path} exists`);
    if (this.#rows.size === 0) return;
    const wanted = pathSum(path);
    for (const [sequence, row] of this.#rows) {
      if (row.isLost && row.pathSum === wanted && sequence > (newest ?? 0))
        throw this.refusal(`the record of ${path} is unreadable`);
    }
  }

  /** Runs statements. Damage that they meet is thrown, and is recorded for `part` unless it has been recorded already. */
  guard<T>(part: DamagedPart, run: () => T): T {
    try {
      return this.#database.reading(run);
    } catch (error) {
      if (isKnownDamage(error) || !showsDamage(error)) throw error;
      const [, why = messageOf(error)] = messageOf(error).split(`${this.#database.path} `);
      throw this.note(part, why.replace(/^\((.*)\)$/, "$1"));
    }
  }

  /** Like `guard`, but returns undefined if there is damage. */
  attempt<T>(part: DamagedPart, run: () => T): T | undefined {
    try {
      return this.guard(part, run);
    } catch (error) {
      if (!isKnownDamage(error)) throw error;
      return undefined;
    }
  }

  beginCheck(): void {
    this.#seen.clear();
  }

  /** Forgets the damage that a whole check has not seen again. Without all rows, the index of paths cannot be verified. */
  endCheck(): void {
    for (const part of DAMAGED_PARTS) if (!this.#seen.has(part) && (part !== "paths" || !this.hasLostRows)) this.clear(part);
  }

  /** Must run outside a transaction. @throws QdfsError STORAGE_FULL */
  save(): void {
    if (!this.#isUnsaved) return;
    const text = JSON.stringify({ parts: [...this.#parts], rows: [...this.#rows] });
    const write = (): unknown => (this.isEmpty ? this.#sql.dropMeta.run(META_NAME) : this.#sql.putMeta.run(META_NAME, text));
    this.#database.withReserve(() => this.#database.transaction(write, this.#database.pageBytes + text.length));
    this.#isUnsaved = false;
  }
}
