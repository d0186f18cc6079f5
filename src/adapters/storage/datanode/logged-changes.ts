/** Reads the change log of a DataNode: the newest entries from memory, older ones from the rows of `accepted` and `erased`. */
import { assert } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import type { StoredChange, StoredRegister } from "../../../core/datanode-ports.ts";
import type { Database } from "../sqlite/sqlite.ts";
import type { GarbageTables } from "./garbage-tables.ts";
import type { NodeStatements, RegisterRow } from "./node-schema.ts";
import type { PathIndex } from "./path-index.ts";

/** Recent accepts whose files a DataNode keeps in memory (up to twice as many) for readers that follow its log closely. */
const RECENT_ACCEPTS = 32_768;

/** How the store reads the value behind a log entry. */
interface Registers {
  /** The committed accepted value. */
  newest(path: Path): StoredRegister | undefined;
  decoded(row: RegisterRow): StoredRegister;
}

export class LoggedChanges {
  readonly #database: Database;
  readonly #sql: NodeStatements;
  readonly #index: PathIndex;
  readonly #garbage: GarbageTables;
  readonly #registers: Registers;
  readonly #recent: RecentPaths;

  /** `last` is the last sequence before this start. */
  constructor(
    database: Database,
    sql: NodeStatements,
    index: PathIndex,
    garbage: GarbageTables,
    last: number,
    registers: Registers,
  ) {
    this.#database = database;
    this.#sql = sql;
    this.#index = index;
    this.#garbage = garbage;
    this.#registers = registers;
    this.#recent = new RecentPaths(last);
  }

  /** Records the file of the next sequence. */
  push(path: Path): void {
    this.#recent.push(path);
  }

  /** Like NodeStore.changesAfter. `last` is the sequence of the last committed entry. Only called between commits. */
  after(sequence: number, last: number, limit: number): readonly StoredChange[] {
    if (sequence >= last) return [];
    if (this.#recent.covers(sequence)) return this.#recentChanges(sequence, last, limit);
    return this.#database.reading(() => this.#storedChanges(sequence, last, limit));
  }

  #storedChanges(after: number, last: number, limit: number): readonly StoredChange[] {
    const changes: StoredChange[] = [];
    for (let from = after; changes.length < limit && from < last; ) {
      const rows = this.#sql.changes.rows(from, last, limit);
      const erased = this.#garbage.erasedAfter(from, last, limit);
      // Up to here, both lists are complete.
      const through = Math.min(
        rows.length < limit ? last : (rows.at(-1)?.[1] ?? from),
        erased.length < limit ? last : (erased.at(-1)?.sequence ?? from),
      );
      const found: StoredChange[] = erased.filter(({ path }) => this.#index.newest(path) === undefined);
      for (const [path, ...row] of rows) {
        if (this.#index.newest(path) === row[0]) found.push({ path, ...this.#registers.decoded(row) });
      }
      found.sort((a, b) => a.sequence - b.sequence);
      changes.push(...found.filter(({ sequence }) => sequence <= through).slice(0, limit - changes.length));
      from = through;
    }
    return changes;
  }

  /** Readers that follow the log closely are served from memory. */
  #recentChanges(after: number, last: number, limit: number): readonly StoredChange[] {
    const changes: StoredChange[] = [];
    for (let at = after + 1; at <= last && changes.length < limit; at += 1) {
      const path = this.#recent.at(at);
      const register = this.#registers.newest(path);
      if (register?.sequence === at) changes.push({ path, ...register });
      else if (register === undefined) changes.push(...this.#database.reading(() => this.#garbage.erasedAt(at)));
    }
    return changes;
  }
}

/** The newest part of the change log, in memory: the files of the last accepts, by sequence. */
class RecentPaths {
  /** The first sequence that is kept. Sequences rise by 1. */
  #from: number;
  #paths: Path[] = [];

  /** `last` is the last sequence before this start. */
  constructor(last: number) {
    this.#from = last + 1;
  }

  push(path: Path): void {
    this.#paths.push(path);
    if (this.#paths.length < 2 * RECENT_ACCEPTS) return;
    this.#paths = this.#paths.slice(RECENT_ACCEPTS);
    this.#from += RECENT_ACCEPTS;
  }

  /** True if everything after `sequence` is kept. */
  covers(sequence: number): boolean {
    return sequence + 1 >= this.#from;
  }

  /** The file of this sequence, which must be covered. */
  at(sequence: number): Path {
    const path = this.#paths[sequence - this.#from];
    assert(path !== undefined, "only covered sequences are looked up");
    return path;
  }
}
