/**
 * Verifies a DataNode's database: the rows against their checksums, `paths` against the rows in both directions, and the
 * structure of the other tables. The generators here do a bounded step at a time, and commits may happen between two steps.
 */
import { BEFORE_ALL_ROWS, DAMAGED_HEAD, type DamagedPart } from "../../../core/datanode-ports.ts";
import { takePage } from "../../../core/store-page.ts";
import { earlierHead } from "../earlier-head.ts";
import { type Database, damaged, type SqlValue } from "../sqlite/sqlite.ts";
import type { NodeTables } from "./node-commit.ts";
import { areIntact, pathSum } from "./row-sums.ts";
import { dropSetAsideTables } from "./set-aside-tables.ts";
import { STEP_ROWS, tablePages } from "./typed-rows.ts";
import { summedRow, type VerifiedRow } from "./verified-rows.ts";

export type Steps<Result = void> = Generator<undefined, Result>;

const CHUNK_TABLES = ["chunks", "stripes", "shards", "doomed"];
const OTHER_TABLES = ["meta", "cursors", "erased", "erasures", "hints"];

export interface CheckedStore {
  readonly database: Database;
  readonly tables: NodeTables;
  sequence(): number;
  /** Runs a write that can wait, and returns false if a full disk or damage has prevented it. */
  tryWrite(write: () => void): boolean;
  /** Called when the index has changed other than by a commit. */
  reindexed(): void;
  /** Counts the chunks and shards again. */
  recount(): Steps;
}

export class DatabaseCheck {
  readonly #store: CheckedStore;

  constructor(store: CheckedStore) {
    this.#store = store;
  }

  /** As `all`, but no cache hides a sector that has gone bad since it was last read. */
  *allFromDisk(): Steps {
    yield* this.#store.database.dropCaches();
    yield* this.all();
  }

  /** Checks everything. Afterwards, the known damage is what it has found. */
  *all(): Steps {
    const { database, tables, tryWrite } = this.#store;
    const { damage, sums } = tables;
    for (let round = 0; round < 2; round += 1) {
      damage.beginCheck();
      yield* this.#knownRows();
      yield* this.#rows();
      // Checksums that show a damaged row must stay. Otherwise the second round computes them again.
      if ((yield* this.#sums()) || damage.rows.size > 0 || damage.hasLostRows || !tryWrite(() => sums.replace())) break;
    }
    yield* this.entries();
    for (const table of CHUNK_TABLES) yield* this.#table("chunks", table);
    for (const table of OTHER_TABLES) yield* this.#table("tables", table);
    yield* database.preloadForCheck();
    damage.attempt("tables", () => tables.metaSums.verify());
    tryWrite(() => dropSetAsideTables(database));
    damage.endCheck();
    // The scans miss the schema, the free pages and the pointer maps. Damage that they have found would only be named twice.
    if (damage.isEmpty) damage.attempt("tables", () => database.checkStructure());
    if (!damage.has("chunks")) yield* this.#store.recount();
  }

  /** Forgets the damaged rows that are gone or intact again. A read error of the disk can pass. */
  *#knownRows(): Steps {
    const { damage, index, rows, sums } = this.#store.tables;
    for (const [sequence, known] of [...damage.rows]) {
      const row = rows.at(sequence, "content");
      if (row === "absent" && sums.stored(sequence) === undefined) damage.clearRow(sequence);
      if (typeof row === "object" && pathSum(row.path) === known.pathSum) {
        damage.clearRow(sequence);
        if (index.verify(row) && row.head === DAMAGED_HEAD) this.#damagedHead(row);
      }
      yield;
    }
  }

  *#rows(): Steps {
    const through = this.#store.sequence();
    for (let after = BEFORE_ALL_ROWS; after < through; yield) after = this.rowsAfter(after, through);
  }

  /** Checks the next rows, and adds the checksums that they lack. Returns the sequence that it has reached. */
  rowsAfter(after: number, through: number): number {
    const { damage, index, rows, sums } = this.#store.tables;
    // The scrub reads the content anyway. Here it is only needed to see whether an earlier failure has passed.
    const page = takePage(rows.scan(after, through, damage.has("records") ? "content" : "head"), STEP_ROWS);
    const reached = page.at(-1)?.sequence ?? through;
    const isUnharmed = !damage.hasLostRows;
    if (isUnharmed && after <= sums.through) sums.through = Math.max(sums.through, reached);
    for (const row of page) {
      const isIndexed = index.verify(row);
      if (row.head === DAMAGED_HEAD) this.#damagedHead(row);
      else if (!row.hasSums && isIndexed) sums.add(summedRow(row));
      else if (!row.hasSums) sums.through = Math.min(sums.through, row.sequence - 1);
    }
    if (sums.isWorthSaving) this.#store.tryWrite(() => sums.save());
    return reached;
  }

  /** Restores the head of an earlier row. That of the accepted value must come from other replicas. */
  #damagedHead(row: VerifiedRow): void {
    const { database, tables, tryWrite } = this.#store;
    const { damage, index, rows, sql, sums } = tables;
    const newest = damage.attempt("paths", () => index.newest(row.path)) ?? row.sequence;
    if (newest <= row.sequence) {
      rows.noteHead(row);
      return;
    }
    const head = earlierHead(rows.indexed(row.path, newest, "head")?.head ?? DAMAGED_HEAD, row.operationId);
    if (head === undefined) return;
    sums.forget(row.sequence);
    if (tryWrite(() => database.transaction(() => sql.rewriteHead.run(head, row.sequence), 2 * database.pageBytes)))
      sums.add(summedRow({ ...row, head }));
  }

  /** Finds the rows that have vanished, or to which a search does not lead. Returns whether the checksums are intact. */
  #sums(): Steps<boolean> {
    const { database, tables } = this.#store;
    return this.#table<[number, ...number[]]>("tables", "sums", ([sequence, ...sums]) => {
      if (!areIntact(sequence, sums) || tables.sums.stored(sequence) === undefined)
        throw damaged(database.path, "a row of sums is wrong");
      tables.rows.expect(sequence);
    });
  }

  /** Checks that each entry of `paths` belongs to a row. Where it can, it asks the checksums, which are far smaller. */
  *entries(): Steps {
    const { database, tables } = this.#store;
    const { damage, index, rows, sums } = tables;
    const { changeCount } = index;
    let files = 0;
    let last: string | undefined;
    const isWhole = yield* this.#table<[string, number, string]>("paths", "paths", ([path, sequence, operationId]) => {
      if (operationId.includes("\0") || sequence > this.#store.sequence())
        throw damaged(database.path, "a row of paths is wrong");
      if (sums.of(sequence)?.[0] !== pathSum(path)) rows.indexed(path, sequence, "vote");
      if (path !== last) files += 1;
      last = path;
    });
    if (!isWhole || damage.has("paths") || changeCount !== index.changeCount || files === index.filesInTable) return;
    // Either the count is wrong, or entries have vanished. A rebuild corrects both.
    damage.note("paths", `it has ${files} files instead of ${index.filesInTable}`);
  }

  /** Reads a table up to its first damage. Returns whether it has reached the end. */
  *#table<Row extends readonly SqlValue[]>(part: DamagedPart, table: string, check?: (row: Row) => void): Steps<boolean> {
    const pages = tablePages<Row>(this.#store.database, table);
    for (; ; yield) {
      const isDone = this.#store.tables.damage.attempt(part, () => {
        const { done, value = [] } = pages.next();
        for (const row of value) check?.(row);
        return done === true;
      });
      if (isDone !== false) return isDone === true;
    }
  }

  /**
   * Builds a new `paths` from the rows, and replaces the old one in a single transaction. It gives up if a row is lost, because
   * the old index is then the only witness of that file.
   */
  *rebuildPaths(): Steps {
    const { database, tables, tryWrite } = this.#store;
    const { damage, index, rows } = tables;
    yield* this.entries();
    yield* this.#sums();
    if (damage.hasLostRows || !tryWrite(() => index.beginRebuild())) return;
    for (let after = BEFORE_ALL_ROWS; ; yield) {
      const page = takePage(rows.scan(after, this.#store.sequence(), "vote"), STEP_ROWS);
      if (damage.hasLostRows || !tryWrite(() => index.addToRebuild(page))) break;
      after = page.at(-1)?.sequence ?? this.#store.sequence();
      if (after < this.#store.sequence()) continue;
      if (!tryWrite(() => index.finishRebuild(after))) break;
      damage.clear("paths");
      this.#store.reindexed();
      tryWrite(() => dropSetAsideTables(database));
      return;
    }
    tryWrite(() => index.abandonRebuild());
  }
}
