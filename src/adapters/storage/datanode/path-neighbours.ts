/**
 * Notices a flipped bit in `paths` before the scrub does. Such an entry keeps its place in the table, so a search that misses it,
 * or that it misleads, ends next to it. There the entry is out of order, or has almost the wanted path.
 */
import type { Path } from "../../../core/base/ids.ts";
import { compareUtf8 } from "../../../core/base/utf8-order.ts";
import { type Database, damaged } from "../sqlite/sqlite.ts";
import { isNearlyEqual, type Query, typedQuery } from "./typed-rows.ts";
import type { VerifiedRows } from "./verified-rows.ts";

type Entry = readonly [path: Path, sequence: number];

/** The methods throw DATA_DIR_UNUSABLE if they find a wrong entry. */
export class PathNeighbours {
  readonly #database: Database;
  readonly #rows: VerifiedRows;
  readonly #before: Query<Entry>;
  readonly #after: Query<Entry>;
  readonly #at: Query<Entry>;
  readonly #from: Query<Entry>;

  constructor(database: Database, rows: VerifiedRows) {
    this.#database = database;
    this.#rows = rows;
    const select = "SELECT path, sequence FROM paths WHERE";
    this.#at = typedQuery(database, `${select} path = ?`, "ti");
    this.#from = typedQuery(database, `${select} path >= +? ORDER BY path, sequence LIMIT 2`, "ti");
    this.#before = typedQuery(database, `${select} path < +? ORDER BY path DESC, sequence DESC LIMIT 2`, "ti");
    this.#after = typedQuery(database, `${select} (path, sequence) > (+?, +?) ORDER BY path, sequence LIMIT 2`, "ti", 2);
  }

  /** Finds and confirms the sequence of a file with a single search, if the file has exactly one entry, as most have. */
  onlySequence(path: Path): number | undefined {
    const [own, next] = this.#from.rows(path);
    if (own?.[0] !== path || next?.[0] === path) return undefined;
    if (next !== undefined && next[1] > own[1] && isNearlyEqual(path, next[0])) this.#verify(next);
    return own[1];
  }

  /** Checks that the file has no entry above `newest`. Only similar entries are verified, because each may cost a seek. */
  confirmNewest(path: Path, newest: number | undefined): void {
    const [next] = this.#after.rows(path, newest ?? Number.MIN_SAFE_INTEGER);
    if (next?.[0] === path) throw this.#wrong(path);
    for (const entry of [next, newest === undefined ? this.before(path) : undefined])
      if (entry !== undefined && isNearlyEqual(path, entry[0])) this.#verify(entry);
  }

  /** Checks that all entries of a listed path are its own. */
  confirmListed(path: Path): void {
    const entries = this.#at.rows(path);
    if (entries.length === 0) throw this.#wrong(path);
    for (const entry of entries) this.#verify(entry);
  }

  /** The last entry before those of a path. */
  before(path: string): Entry | undefined {
    const [nearest, earlier] = this.#before.rows(path);
    if (nearest && earlier && compareUtf8(earlier[0], nearest[0]) > 0) throw this.#wrong(nearest[0]);
    return nearest;
  }

  #verify([path, sequence]: Entry): void {
    if (this.#rows.hasOtherPath(sequence, path)) throw this.#wrong(path);
  }

  #wrong(path: Path): Error {
    return damaged(this.#database.path, `the entry of ${path} does not lead to its record`);
  }
}
