/**
 * Overwrites what removals have left in a DataNode's database. All heads and inline bytes are in the table `accepted`, so there
 * is one rule: a wipe is due when SQLite has deleted or changed a row of that table for any reason, or when a row is trimmed.
 *
 * A wipe takes many short steps between the commits. It shortens the heads of earlier rows, which still describe the versions
 * that are gone. It deletes the trimmed rows, returns free pages to the disk, and zeroes the unused bytes (database-wipe.ts).
 */
import { codeOf } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { DAMAGED_HEAD, type Remains, type Trim, type WipeProgress } from "../../../core/datanode-ports.ts";
import type { Log } from "../../../core/ports.ts";
import { headAlone } from "../../../core/register/head.ts";
import { headCodec, readableHead } from "../../../core/wire/codec.ts";
import { highestSequence } from "../commit-rules.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import { DatabaseWipe } from "../pages/database-wipe.ts";
import type { WipeRecord } from "../pages/wipe-record.ts";
import type { Database } from "../sqlite/sqlite.ts";
import type { NodeTables } from "./node-commit.ts";
import { summedRow, type VerifiedRow } from "./verified-rows.ts";

/** If more files than this may have outdated heads, they are found by a search of all files. */
const SUSPECTS_MAX = 65_536;
/** How many files or trimmed rows one step handles at most. */
const STEP_FILES = 16;
const STEP_ROWS = 256;

/** What a wipe needs of the store. */
export interface WipedStore {
  readonly database: Database;
  readonly tables: NodeTables;
  readonly key: SealingKey | undefined;
  readonly log: Log | undefined;
  sequence(): number;
  /** Runs a write that can wait, and returns false if a full disk or damage has prevented it. */
  tryWrite(write: () => void): boolean;
  /** The free space that the database should return to the disk. */
  surplusBytes(): number;
  /** Returns some of it, and says whether that was possible. */
  shrinkStep(): boolean;
}

/** The wipe of a purge is final: its end proves that nothing is left. */
type Kind = "routine" | "final";

/** The work before a pass. It is fixed at the beginning, so that writers cannot prolong it. */
interface Preparation {
  readonly suspects: Path[];
  readonly trimmed: number[];
  /** The surplus before the last step that has returned some of it. */
  surplusBytes: number;
}

export class NodeWipe implements Remains {
  needsSearch: boolean;
  readonly #store: WipedStore;
  readonly #pages: DatabaseWipe;
  /** The files whose earlier rows may describe versions that are gone. */
  readonly #suspects = new Set<Path>();
  #runningPurges = 0;
  /** The wipe that begins next. */
  #requested: Kind | undefined;
  #running: Kind = "routine";
  #preparation: Preparation | undefined;
  #isClosing = false;

  constructor(store: WipedStore, record: WipeRecord) {
    this.#store = store;
    this.#pages = new DatabaseWipe(store.database, store.key, record);
    this.needsSearch = record.needsSearch;
    store.database.watchRemovals("accepted", () => {
      this.#pages.hasRemains = true;
    });
  }

  get exist(): boolean {
    return this.#pages.hasRemains || this.#store.tables.index.hasTrimmed || this.#suspects.size > 0;
  }

  get isPurging(): boolean {
    return this.#runningPurges > 0;
  }

  get isIdle(): boolean {
    return this.#requested === undefined && this.#preparation === undefined && !this.#pages.hasBegun;
  }

  /** See NodeStore.wipeAfter. */
  announce(): () => void {
    this.#runningPurges += 1;
    return () => {
      this.#runningPurges -= 1;
      this.#requested = "final";
    };
  }

  beginWipe({ isClosing }: { readonly isClosing: boolean }): void {
    this.#isClosing = isClosing;
    if (this.exist) this.#requested ??= "routine";
  }

  /** Call this with the trims of each commit. */
  noteTrims(trims: readonly Trim[]): void {
    for (const { path, keep } of trims) if (keep.length > 1) this.#suspect(path);
  }

  search(path: Path): void {
    if (this.#outdatedRows(path).length > 0) this.#suspect(path);
  }

  #suspect(path: Path): void {
    if (this.#suspects.size < SUSPECTS_MAX) this.#suspects.add(path);
    else this.needsSearch ||= !this.#suspects.has(path);
  }

  /** Whether a step must wait. Closing changes the file anyway, so it is of no use to wait for a program that copies it. */
  get isBlocked(): boolean {
    const { database, tables } = this.#store;
    // A salvage may need the old copies of damaged rows.
    return !tables.damage.isEmpty || (!this.#isClosing && database.copyGuard.postpones());
  }

  /** Does a step of the work before a pass. Undefined if the pass has begun. */
  prepare(): WipeProgress | undefined {
    if (this.#pages.hasBegun) return undefined;
    const store = this.#store;
    if (this.#preparation === undefined) {
      const [suspects, trimmed] = [[...this.#suspects], store.tables.index.trimmedSequences()];
      this.#preparation = { suspects, trimmed, surplusBytes: Number.POSITIVE_INFINITY };
      this.#suspects.clear();
      [this.#running, this.#requested] = [this.#requested ?? "routine", undefined];
    }
    const work = this.#preparation;
    if (work.suspects.length > 0) return this.#take(work.suspects, STEP_FILES, (paths) => this.#shortenHeads(paths));
    if (work.trimmed.length > 0) return this.#take(work.trimmed, STEP_ROWS, (sequences) => this.#deleteRows(sequences));
    // The pages that are returned to the disk need not be overwritten.
    const [before, surplusBytes] = [work.surplusBytes, store.surplusBytes()];
    work.surplusBytes = surplusBytes;
    if (surplusBytes > 0 && surplusBytes < before && store.shrinkStep()) return "advanced";
    this.#pages.begin({ isFinal: this.#running === "final" });
    this.#preparation = undefined;
    return undefined;
  }

  /** Hands the first items to a write, and removes them from the list if that has succeeded. */
  #take<T>(items: T[], count: number, write: (taken: readonly T[]) => void): WipeProgress {
    const { database, tryWrite } = this.#store;
    if (!tryWrite(() => database.withReserve(() => write(items.slice(0, count))))) return "waiting";
    items.splice(0, count);
    return "advanced";
  }

  #deleteRows(sequences: readonly number[]): void {
    const { database, tables } = this.#store;
    tables.index.transaction(() => tables.index.deleteTrimmedRows(sequences), sequences.length * database.pageBytes);
  }

  #shortenHeads(paths: readonly Path[]): void {
    const { database, tables } = this.#store;
    const { sql, sums } = tables;
    for (const row of paths.flatMap((path) => this.#outdatedRows(path))) {
      const logBytes = 2 * database.pageBytes + (sql.contentBytes.row(row.sequence)?.[0] ?? 0);
      database.transaction(() => sql.rewriteHead.run(row.head, row.sequence), logBytes);
      sums.forget(row.sequence);
      sums.add(summedRow(row));
    }
  }

  /**
   * The earlier rows of a file whose heads describe a version that its accepted value lacks, each with a shortened head. To
   * verify a row's bytes, its own version is enough. But a salvage falls back on the latest of them, so that one keeps all that
   * remains.
   */
  #outdatedRows(path: Path): readonly VerifiedRow[] {
    const { index, rows } = this.#store.tables;
    const all = index.rows(path);
    const newest = highestSequence(all);
    if (newest === undefined || all.length === 1) return [];
    const accepted = readableHead(rows.indexed(path, newest, "head")?.head ?? DAMAGED_HEAD);
    if (accepted === undefined) return [];
    const kept = new Set([accepted.current, ...accepted.history].map(({ operation }) => operation.random));
    const fallback = highestSequence(all.filter(({ sequence }) => sequence !== newest));
    return all.flatMap(({ sequence }) => {
      const row = sequence === newest ? undefined : rows.indexed(path, sequence, "head");
      const head = row && readableHead(row.head);
      if (row === undefined || head === undefined) return [];
      const history = head.history.filter(({ operation }) => kept.has(operation.random));
      if (history.length === head.history.length) return [];
      const shortened = sequence === fallback ? { ...head, history, combined: undefined } : headAlone(head.current);
      return { ...row, head: headCodec.encode(shortened) };
    });
  }

  /** Does a step of the pass. No transaction may run until the promise has resolved. */
  async step(): Promise<WipeProgress> {
    const { database, log, sequence } = this.#store;
    try {
      const progress = await this.#pages.step({ accepted: sequence() });
      if (progress === "left-damage")
        log?.warn("damaged pages of the database were not wiped. Run `qdfs scrub`, and then `qdfs purge`", {
          path: database.path,
        });
      return progress;
    } catch (error) {
      if (!this.#pages.hasBegun && this.#requested !== "final") this.#requested = this.#running;
      if (codeOf(error) !== "STORAGE_FULL") throw error;
      return "waiting";
    }
  }

  /** Call this when the database has been closed. */
  saveRecord(): void {
    const hasSuspects = this.#suspects.size + (this.#preparation?.suspects.length ?? 0) > 0;
    this.#pages.hasRemains ||= this.exist || !this.isIdle || this.isPurging;
    this.#pages.saveRecord({ needsSearch: this.needsSearch || hasSuspects || this.#store.tables.index.hasTrimmed });
  }
}
