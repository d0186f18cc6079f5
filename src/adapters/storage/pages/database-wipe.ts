/** Keeps track of whether a database must be wiped, and runs the steps of unused-bytes.ts. */
import { assert } from "../../../core/base/errors.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import type { Database, Flushing, Statement } from "../sqlite/sqlite.ts";
import type { CleanPages } from "./clean-pages.ts";
import { WipePass } from "./unused-bytes.ts";
import { type WipeRecord, writeWipeRecord } from "./wipe-record.ts";

/** How long one step reads pages. Requests wait meanwhile. */
const STEP_MS = 5;

/** "left-damage": this step has ended a pass, which could not wipe some damaged pages. */
export type WipeStep = "advanced" | "left-damage";

/** The newest row of each table that writers append to. */
export type LastRows = Readonly<Record<string, number>>;

export class DatabaseWipe {
  /** Whether something was removed since the latest pass began. The owner of the database sets it. */
  hasRemains: boolean;
  readonly #database: Database;
  readonly #key: SealingKey | undefined;
  readonly #trees: Statement<[name: string, root: number]>;
  readonly #clean: CleanPages;
  #pass: WipePass | undefined;

  /** No checkpoint may have run since `record` was read. */
  constructor(database: Database, key: SealingKey | undefined, record: WipeRecord) {
    this.#database = database;
    this.#key = key;
    this.#trees = database.prepare("SELECT name, rootpage FROM sqlite_schema WHERE rootpage > 0");
    this.#clean = record.clean;
    this.hasRemains = record.hasRemains;
    database.unwrittenPages = record.clean;
    // This costs no writes, and keeps the bytes of deleted rows out of the pages that other tables take over.
    database.setSecureDelete("FAST");
  }

  get hasBegun(): boolean {
    return this.#pass !== undefined;
  }

  /**
   * A removal during the pass can free a page that the pass has yet to reach, and so hide old bytes from it. That removal makes
   * another pass due, which finds them. With `isFinal`, SQLite zeroes such pages instead, which doubles the writes of a deletion.
   */
  begin({ isFinal }: { readonly isFinal: boolean }): void {
    this.hasRemains = false;
    this.#database.setSecureDelete(isFinal ? "ON" : "FAST");
    this.#pass = new WipePass(this.#database, this.#key, this.#clean);
  }

  /** No transaction may run until the promise has resolved. */
  async step(lastRows: LastRows): Promise<WipeStep> {
    await this.#database.applyLog();
    return await this.#database.flushing(this.#advance(lastRows));
  }

  /** Like `step`, but blocks until the disk has flushed. */
  stepNow(lastRows: LastRows): WipeStep {
    this.#database.applyLogNow();
    return this.#database.flushingNow(this.#advance(lastRows));
  }

  *#advance(lastRows: LastRows): Flushing<WipeStep> {
    const [database, pass] = [this.#database, this.#pass];
    assert(pass !== undefined, "a wipe has begun");
    const trees = database.reading(() => this.#trees.rows()).map(([name, root]) => ({ name, root, lastRowId: lastRows[name] }));
    try {
      const { changed, leaves, isDone } = pass.advance(trees, STEP_MS);
      yield* database.replacePages(changed, { isAtomic: this.#key !== undefined });
      for (const number of leaves) this.#clean.add(number);
      if (!isDone) return "advanced";
      yield* database.emptyLog();
    } catch (error) {
      [this.#pass, this.hasRemains] = [undefined, true]; // the pass is ahead of the file
      throw error;
    }
    this.#pass = undefined;
    database.setSecureDelete("FAST");
    return pass.hasMetDamage ? "left-damage" : "advanced";
  }

  /** Call this when the database has been closed, so that the next start continues where this process has stopped. */
  saveRecord({ needsSearch }: Pick<WipeRecord, "needsSearch">): void {
    writeWipeRecord(this.#database.path, { hasRemains: this.hasRemains || this.hasBegun, needsSearch, clean: this.#clean });
  }
}
