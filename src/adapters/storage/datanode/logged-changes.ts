/** Reads the change log of a DataNode: the newest entries from memory, older ones from the rows of `accepted` and `erased`. */
import { assert } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import type { ChangePage, StoredChange, StoredRegister } from "../../../core/datanode-ports.ts";
import { takeChangePage, takePage } from "../../../core/store-page.ts";
import type { GarbageTables } from "./garbage-tables.ts";
import type { KnownDamage } from "./known-damage.ts";
import type { NodeTables } from "./node-commit.ts";
import type { NodeStatements } from "./node-schema.ts";
import type { PathIndex } from "./path-index.ts";
import type { VerifiedRows } from "./verified-rows.ts";

/** Recent accepts whose files a DataNode keeps in memory (up to twice as many) for readers that follow its log closely. */
const RECENT_ACCEPTS = 32_768;
/** Entries that are examined for one page. Without this bound, one page could pass over millions of replaced values. */
const EXAMINED_MAX = 4_096;
/** Entries that are read at a time, without their heads. */
const STEP_ENTRIES = 64;

/** How the store reads the value behind a log entry. */
interface Registers {
  /** The committed accepted value. */
  newest(path: Path): StoredRegister | undefined;
  /** The same, read from the disk. */
  stored(path: Path, sequence: number): StoredRegister;
}

export class LoggedChanges {
  readonly #damage: KnownDamage;
  readonly #rows: VerifiedRows;
  readonly #sql: NodeStatements;
  readonly #index: PathIndex;
  readonly #garbage: GarbageTables;
  readonly #registers: Registers;
  readonly #recent: RecentPaths;

  /** `last` is the last sequence before this start. */
  constructor({ damage, rows, sql, index, garbage }: NodeTables, last: number, registers: Registers) {
    this.#damage = damage;
    this.#rows = rows;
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
  after(sequence: number, last: number, limit: number): ChangePage {
    if (sequence >= last) return { changes: [], through: sequence };
    if (this.#recent.covers(sequence)) {
      const end = Math.min(last, sequence + EXAMINED_MAX);
      return takeChangePage(this.#recentChanges(sequence, end), end, limit);
    }
    const examined = { through: sequence };
    const changes = this.#damage.guard("records", () => takePage(this.#storedChanges(examined, last), limit));
    return takeChangePage(changes, examined.through, limit);
  }

  /** Reads only the heads of accepted values. It advances `examined` past the entries that it has yielded or skipped. */
  *#storedChanges(examined: { through: number }, last: number): Generator<StoredChange, undefined> {
    for (let count = 0; count < EXAMINED_MAX && examined.through < last; count += STEP_ENTRIES) {
      const rows = this.#sql.changes.rows(examined.through, last, STEP_ENTRIES);
      const rowsThrough = rows[STEP_ENTRIES - 1]?.[0] ?? last;
      const erased = this.#damage.guard("tables", () => this.#garbage.erasedAfter(examined.through, rowsThrough, STEP_ENTRIES));
      // Up to here, both lists are complete.
      const through = erased[STEP_ENTRIES - 1]?.sequence ?? rowsThrough;
      const accepts = rows.flatMap(([sequence, path]) => (sequence <= through ? [{ sequence, path }] : []));
      for (const entry of [...accepts, ...erased].sort((a, b) => a.sequence - b.sequence)) {
        const { sequence, path } = entry;
        const newest = this.#index.newest(path);
        if (newest === sequence) yield { path, ...this.#registers.stored(path, sequence) };
        else if ("ballot" in entry) {
          // An erasure deletes all rows of its file. If there is an earlier row, the erasure's path is damaged.
          if (newest === undefined || newest > sequence) yield entry;
        } else if ((newest ?? 0) < sequence) this.#refuseUnindexed(path, sequence);
      }
      examined.through = through;
    }
  }

  /** A row above its file's accepted value shows that the row or the index is damaged. Skipping it would hide a change. */
  #refuseUnindexed(path: Path, sequence: number): never {
    const part = typeof this.#rows.at(sequence, "vote") === "object" ? "paths" : "records";
    throw this.#damage.note(part, `no entry leads to record ${sequence} of ${path}`);
  }

  /** Readers that follow the log closely are served from memory. */
  *#recentChanges(after: number, last: number): Generator<StoredChange, undefined> {
    for (let at = after + 1; at <= last; at += 1) {
      const path = this.#recent.at(at);
      const newest = this.#index.newest(path);
      const register = newest === at ? this.#registers.newest(path) : undefined;
      if (register !== undefined)
        yield { path, sequence: at, ballot: register.ballot, head: register.head, chosen: register.chosen };
      else yield* this.#damage.guard("tables", () => this.#garbage.erasedAt(at));
    }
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
