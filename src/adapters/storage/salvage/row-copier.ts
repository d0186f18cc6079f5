/**
 * Verifies the rows that a scan finds in a damaged node.db, and copies the intact ones. Pending work is left behind (`hints`,
 * `doomed` and `cursors`), because the DataNode finds it again.
 */

import { isRegisterName } from "../../../core/base/register-name.ts";
import { piecesNeeded } from "../../../core/erasure/row-shard.ts";
import { PARTITIONS } from "../../../core/limits.ts";
import { isInline } from "../../../core/register/head.ts";
import { readableHead } from "../../../core/wire/codec.ts";
import { isShardName } from "../../../core/wire/stripe.ts";
import { contradicts, ERASURES, sumName } from "../datanode/meta-sums.ts";
import { areIntact, judge, type SummedRow, sumsOf } from "../datanode/row-sums.ts";
import type { Value } from "../pages/cells.ts";
import { isCount } from "../stored-values.ts";
import { subjectOf } from "./loss.ts";
import type { Found, FoundRow, Place } from "./page-scan.ts";
import type { Workbench } from "./workbench.ts";

/** Stands for the table of a detached page. */
export const UNKNOWN_TABLE = "?";
export const CHUNK_ID = /^[0-9a-f]{16}-(0|[1-9]\d{0,8})$/;
const META_ROWS_MAX = 256;

/** One letter for each column: null, integer, real, text or blob. */
export function shapeOf(values: readonly Value[]): string {
  let shape = "";
  for (const value of values) {
    if (typeof value === "number") shape += Number.isSafeInteger(value) ? "i" : "r";
    else if (typeof value === "string") shape += "t";
    else shape += value === null ? "n" : "b";
  }
  return shape;
}

const isUint32 = (value: Value | undefined): boolean => typeof value === "number" && value === value >>> 0;
const isBallot = ([configuration, counter, node]: readonly Value[]): boolean =>
  isUint32(configuration) && isCount(Number(counter)) && isUint32(node);

/** Recognizes a row by its columns, because a detached page does not say to which table it belongs. */
function tableOf({ rowId = 0, values }: FoundRow): string | undefined {
  const [first, second, third, fourth] = values;
  const name = typeof first === "string" ? first : "";
  const when = (isValid: boolean, table: string): string | undefined => (isValid ? table : undefined);
  if (!Number.isSafeInteger(rowId)) return undefined;
  switch (shapeOf(values)) {
    case "ntiiitbb":
    case "ntiiitbn":
      return "accepted";
    case "ntiii":
      return when(isRegisterName(String(second)) && isBallot(values.slice(2)), "erased");
    case "niiii":
      if (areIntact(rowId, values.slice(1))) return "sums";
      return when(isBallot(values.slice(1)) && isCount(Number(values[4])), "erasures");
    case "tit":
      return when(isRegisterName(name), "paths");
    case "ttit":
      return when(
        CHUNK_ID.test(name) && isRegisterName(String(second)) && isUint32(third) && /^xxh3:[0-9a-f]{16}$/.test(String(fourth)),
        "chunks",
      );
    case "tiib":
      return when(CHUNK_ID.test(name), "stripes");
    default:
      if (values.length !== 2) return undefined;
      return isShardName(name) && isUint32(second) ? "shards" : when(/^[a-z-]{1,15}$/.test(name), "meta");
  }
}

const INSERTS: Readonly<Record<string, string>> = {
  erased: "INSERT OR IGNORE INTO erased VALUES (?, ?, ?, ?, ?)",
  erasures: "INSERT OR IGNORE INTO erasures VALUES (?, ?, ?, ?, ?)",
  sums: "INSERT OR IGNORE INTO old_sums VALUES (?, ?, ?, ?, ?)",
  chunks: "INSERT OR IGNORE INTO chunks VALUES (?, ?, ?, ?)",
  stripes: "INSERT OR IGNORE INTO stripes VALUES (?, ?, ?, ?)",
  shards: "INSERT OR IGNORE INTO shards VALUES (?, ?)",
};
const INSERT_OLD_PATH = "INSERT OR IGNORE INTO old_paths VALUES (?, ?)";

export class RowCopier {
  readonly #bench: Workbench;
  readonly meta = new Map<string, Value>();
  /** The tables that may lack rows. */
  readonly damagedTables = new Set<string>();
  /** Whether the schema has led to `accepted`. */
  hasReachedRecords = false;
  records = 0;
  /** The copied records that had no checksums. */
  unchecked = 0;
  highestCounter = 0;
  newestMs = 0;

  constructor(bench: Workbench) {
    this.#bench = bench;
  }

  /** The first scan takes everything except `accepted`, whose rows can only be verified afterwards. */
  takeIndexRow(found: Found): void {
    if (found.type === "row" && found.isSuspect) return;
    const table = found.type === "row" ? tableOf(found) : undefined;
    if (found.type === "gap" || table !== (found.place.table ?? table)) {
      this.damagedTables.add(found.place.table ?? UNKNOWN_TABLE);
      return;
    }
    const values = found.rowId === undefined ? found.values : found.values.with(0, found.rowId);
    const [first = null, second = null, , fourth = null] = values;
    const insert = INSERTS[table ?? ""];
    if (insert !== undefined) this.#bench.run(insert, ...values);
    if (table === "paths") this.#bench.run(INSERT_OLD_PATH, first, second);
    if (table === "erased") this.#bench.run("INSERT OR IGNORE INTO erased_paths VALUES (?, ?, ?)", second, first, fourth);
    if (table === "meta" && !this.meta.has(String(first)) && this.meta.size < META_ROWS_MAX) this.meta.set(String(first), second);
  }

  /** After the first scan, treats the values that do not match their checksums as lost. */
  dropWrongValues(): void {
    for (const [name, value] of this.meta) if (contradicts(this.meta.get(sumName(name)), [[value]])) this.meta.delete(name);
    // If rows are missing, that explains the wrong checksum.
    if (this.damagedTables.has(ERASURES)) return;
    const erasures = [...this.#bench.rows("SELECT * FROM erasures LIMIT ?", PARTITIONS)];
    if (contradicts(this.meta.get(sumName(ERASURES)), erasures)) this.#bench.run("DELETE FROM erasures");
  }

  /** The second scan takes the rows of `accepted`. */
  takeRecord(found: Found): void {
    const { place } = found;
    this.hasReachedRecords ||= place.table === "accepted";
    if (found.type === "row" && tableOf(found) === "accepted") this.#verify(found);
    else if (place.table === "accepted") this.#addGap(place);
    else if (place.table === undefined && (found.type === "gap" || found.values.length === 8)) this.#addGap(place);
  }

  #addGap({ table = UNKNOWN_TABLE, after, through }: Place): void {
    this.damagedTables.add(table);
    this.#bench.run("INSERT OR IGNORE INTO gaps VALUES (?, ?)", after, through);
  }

  #verify({ place, rowId: sequence = 0, values, isSuspect }: FoundRow): void {
    const bench = this.#bench;
    const columns = values.with(0, sequence);
    const row = columns as unknown as SummedRow;
    const [, path, , counter, , operationId, bytes, content] = row;
    const verdict = judge(row, bench.row("SELECT path, vote, head, own FROM old_sums WHERE sequence = ?", sequence));
    if (isSuspect && verdict !== "intact") return;
    const isDetached = place.table !== "accepted";
    if (isDetached && verdict !== "intact" && this.#wasErased(path, sequence)) return;
    const isPlausible = verdict === "intact" || (verdict === "unchecked" && isRegisterName(path) && isBallot(values.slice(2)));
    const version = isPlausible ? readableHead(bytes)?.current : undefined;
    const isSpoiled =
      content instanceof Uint8Array && version?.checksum && isInline(version) && piecesNeeded(content, version) === undefined;
    // An object keeps its head, which may hold a lock. But unreadable settings would stop every request that needs them.
    const isUseless = isSpoiled && !["object", "version"].includes(subjectOf(path).kind);
    if (version?.operation.random !== operationId || isUseless) {
      if (isRegisterName(path)) bench.run(INSERT_OLD_PATH, path, sequence);
      this.#addGap({ table: "accepted", after: sequence - 1, through: sequence });
      return;
    }
    if (bench.run("INSERT OR IGNORE INTO accepted VALUES (?, ?, ?, ?, ?, ?, ?, ?)", ...columns) === 0) {
      // The unused part of a damaged page can hold a second copy of a row, whose content is partly overwritten.
      if (verdict !== "intact") this.#addGap(place);
      else if (!isSpoiled) this.#replaceSpoiled(sequence, values[7] ?? null);
      return;
    }
    bench.run("INSERT INTO sums VALUES (?, ?, ?, ?, ?)", sequence, ...sumsOf(row));
    bench.run("INSERT INTO paths VALUES (?, ?, ?)", path, sequence, operationId);
    if (isDetached) bench.run("INSERT INTO detached VALUES (?)", sequence);
    if (isSpoiled) bench.run("INSERT INTO spoiled VALUES (?)", sequence);
    this.records += 1;
    this.unchecked += Number(verdict !== "intact");
    this.highestCounter = Math.max(this.highestCounter, counter);
    this.newestMs = Math.max(this.newestMs, version.writtenAtMs);
  }

  #replaceSpoiled(sequence: number, content: Value): void {
    if (this.#bench.run("DELETE FROM spoiled WHERE sequence = ?", sequence) > 0)
      this.#bench.run("UPDATE accepted SET content = ? WHERE sequence = ?", content, sequence);
  }

  #wasErased(path: string, sequence: number): boolean {
    return sequence > 0 && this.#bench.number("SELECT max(sequence) FROM erased_paths WHERE path = ?", path) > sequence;
  }
}
