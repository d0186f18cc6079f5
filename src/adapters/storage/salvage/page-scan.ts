/**
 * Reads all rows that are left in a damaged database. It follows each b-tree from its root, and then reads the *detached* pages,
 * which are neither free nor reachable. Free pages hold deleted rows, so they must not be read.
 *
 * Each page is parsed once as part of a tree, and once as part of a long row, so a scan ends whatever the pages hold. It needs
 * one byte of memory for each page.
 */
import { type Cell, cellAt, parsePage, TABLE_INTERIOR, TABLE_LEAF, type TreePage, type Value, valuesOf } from "../pages/cells.ts";
import type { Pages } from "../pages/pages.ts";

const FILE_HEADER_BYTES = 100;
const [PAGE_COUNT_OFFSET, FIRST_TRUNK_OFFSET, FREE_COUNT_OFFSET] = [28, 32, 36];
/** SQLite leaves the page at this offset empty. */
const LOCK_OFFSET = 2 ** 30;
const DEPTH_MAX = 20;
const TABLES_MAX = 256;
/** The bits that say how a page has been used. */
const [IN_TREE, IN_ROW, FREE] = [1, 2, 4];
/** The types of entries in the pointer map. */
const [MAPPED_ROOT, MAPPED_FREE, MAPPED_CHILD] = [1, 2, 5];
const SCHEMA = "sqlite_schema";

/** Where a page is in its tree. It holds the row IDs above `after`, up to `through`. */
export interface Place {
  /** Undefined for detached pages. */
  readonly table: string | undefined;
  readonly after: number;
  readonly through: number;
}

export interface FoundRow {
  readonly type: "row";
  readonly place: Place;
  readonly rowId: number | undefined;
  readonly values: readonly Value[];
  /** The row was found without a cell pointer, or its ID does not fit its place. It may be deleted or renumbered. */
  readonly isSuspect: boolean;
}

/** Rows of this place may be missing. */
export interface Gap {
  readonly type: "gap";
  readonly place: Place;
}

export type Found = FoundRow | Gap;

const wholeOf = (table: string | undefined): Place => ({ table, after: -Infinity, through: Infinity });

export class PageScan {
  readonly #pages: Pages;
  readonly #uses: Uint8Array;
  #map: { readonly number: number; readonly bytes: Buffer } | undefined;
  pagesRead = 0;
  /** The pages that are in use, but belong to no readable tree or row. This is known when `all` has ended. */
  unexplainedPages = 0;
  /** Whether detached pages were read that may be free. */
  mayHaveReadFreePages = false;

  constructor(pages: Pages) {
    this.#pages = pages;
    this.#uses = new Uint8Array(pages.count + 1);
  }

  /** The rows that are reachable from the roots of these tables, or of all tables. A scan can be used only once. */
  *reachable(tables?: readonly string[]): Generator<Found, undefined> {
    const roots = new Map<number, string | undefined>();
    for (const found of this.#walk(1, wholeOf(SCHEMA), 0)) {
      if (found.type === "gap" || found.isSuspect) continue;
      const [kind, name, owner, root] = found.values;
      const isNamed = typeof name === "string" && (name === owner || kind === "index");
      // If two tables claim one root, only its rows can show whose it is.
      if (isNamed && typeof root === "number" && root > 1 && roots.size < TABLES_MAX)
        roots.set(root, roots.has(root) ? undefined : name);
    }
    for (const [root, name] of roots) if (tables?.includes(name ?? "") ?? true) yield* this.#walk(root, wholeOf(name), 0);
  }

  *all(): Generator<Found, undefined> {
    const knowsFreePages = this.#markFreePages();
    yield* this.reachable();
    for (const number of this.#unusedPages(knowsFreePages)) {
      if (parsePage(this.#pages.read(number), 0) === undefined) continue;
      this.mayHaveReadFreePages ||= !knowsFreePages && ![MAPPED_ROOT, MAPPED_CHILD].includes(this.#mappedType(number));
      yield* this.#walk(number, wholeOf(undefined), 0);
    }
    if (knowsFreePages)
      this.unexplainedPages = Math.max(0, this.#pages.read(1).readUInt32BE(PAGE_COUNT_OFFSET) - this.#pages.count);
    for (const _ of this.#unusedPages(knowsFreePages)) this.unexplainedPages += 1;
  }

  *#unusedPages(knowsFreePages: boolean): Generator<number, undefined> {
    for (let number = 2; number <= this.#pages.count; number++) {
      if (this.#uses[number] !== 0 || number === this.#lockPage) continue;
      if (number === this.#mapPageOf(number) && !parsePage(this.#pages.read(number), 0)?.isWhole) continue;
      if (knowsFreePages || this.#mappedType(number) !== MAPPED_FREE) yield number;
    }
  }

  get #lockPage(): number {
    return LOCK_OFFSET / this.#pages.pageBytes + 1;
  }

  #mapPageOf(number: number): number {
    const map = number - ((number - 2) % (Math.floor(this.#pages.usableBytes / 5) + 1));
    return map === this.#lockPage ? map + 1 : map;
  }

  /** What the pointer map says about a page, or 0. Databases that cannot shrink have no map, and a table's root in page 2. */
  #mappedType(page: number): number {
    const number = this.#mapPageOf(page);
    if (this.#map?.number !== number) {
      const hasMap = this.#pages.read(2)[0] === MAPPED_ROOT;
      this.#map = { number, bytes: hasMap ? this.#pages.read(number) : Buffer.alloc(0) };
    }
    return this.#map.bytes[5 * (page - number - 1)] ?? 0;
  }

  /** Returns false if the page does not exist, or has been used in this way before. */
  #use(number: number, use: number): boolean {
    const uses = this.#uses[number];
    if (number === 0 || uses === undefined || (uses & use) !== 0) return false;
    this.#uses[number] = uses | use;
    this.pagesRead += Number(uses === 0);
    return true;
  }

  /** Returns whether the list of free pages is intact. */
  #markFreePages(): boolean {
    const first = this.#pages.read(1);
    if (first.readUInt16BE(16) !== this.#pages.pageBytes) return false;
    let count = 0;
    for (let trunk = first.readUInt32BE(FIRST_TRUNK_OFFSET); this.#use(trunk, FREE); count++) {
      const page = this.#pages.read(trunk);
      const end = 8 + 4 * page.readUInt32BE(4);
      if (end > page.length) return false;
      for (let at = 8; at < end; at += 4) count += Number(this.#use(page.readUInt32BE(at), FREE));
      trunk = page.readUInt32BE(0);
    }
    return count === first.readUInt32BE(FREE_COUNT_OFFSET);
  }

  *#walk(number: number, place: Place, depth: number): Generator<Found, undefined> {
    const uses = this.#uses[number] ?? 0;
    // Detached pages are found in any order, so a child may have been read before its parent.
    if (place.table === undefined && (uses & IN_TREE) !== 0) return;
    const isListedAsFree = (uses & FREE) !== 0;
    if (depth > DEPTH_MAX || (isListedAsFree && this.#mappedType(number) === MAPPED_FREE) || !this.#use(number, IN_TREE)) {
      yield { type: "gap", place };
      return;
    }
    this.mayHaveReadFreePages ||= isListedAsFree && this.#mappedType(number) === 0;
    const bytes = this.#pages.read(number);
    const page = parsePage(bytes, number === 1 ? FILE_HEADER_BYTES : 0);
    if (page !== undefined) yield* this.#cells(page, place, depth);
    if (page?.isWhole) return;
    yield { type: "gap", place };
    yield* this.#search(bytes, place, new Set(page?.cells.map((cell) => cell?.rowId)));
  }

  *#cells({ kind, cells, rightChild }: TreePage, place: Place, depth: number): Generator<Found, undefined> {
    let { after } = place;
    for (const cell of cells) {
      if (cell === undefined) continue;
      const { rowId } = cell;
      const fits = rowId === undefined || (rowId > place.after && rowId <= place.through);
      if (rightChild !== undefined) yield* this.#walk(cell.child, { ...place, after, through: rowId ?? Infinity }, depth + 1);
      if (kind !== TABLE_INTERIOR) yield this.#row(cell, place, !fits);
      if (!fits) yield { type: "gap", place };
      after = rowId ?? after;
    }
    if (rightChild !== undefined) yield* this.#walk(rightChild, { ...place, after }, depth + 1);
  }

  /** Tries every offset of a damaged page, because rows outlive the pointers to them. */
  *#search(bytes: Buffer, place: Place, known: ReadonlySet<number | undefined>): Generator<Found, undefined> {
    for (let start = 0; start < bytes.length; start++) {
      const cell = cellAt(bytes, TABLE_LEAF, start);
      if (cell?.rowId === undefined || cell.types[0] !== 0 || cell.rowId <= place.after || cell.rowId > place.through) continue;
      // The overflow pages of a deleted row may belong to another row by now.
      if (!known.has(cell.rowId) && cell.overflowPage === 0) yield this.#row(cell, place, true);
    }
  }

  /** If overflow pages are missing, the rest of the row reads as zeros. Its first columns may still be intact. */
  #row(cell: Cell, place: Place, isSuspect: boolean): FoundRow {
    let record = cell.local;
    if (record.length < cell.recordBytes) {
      record = Buffer.alloc(cell.recordBytes);
      for (let done = cell.local.copy(record), next = cell.overflowPage; done < record.length && this.#use(next, IN_ROW);) {
        const page = this.#pages.read(next);
        done += page.copy(record, done, 4);
        next = page.readUInt32BE(0);
      }
    }
    return { type: "row", place, rowId: cell.rowId, values: valuesOf(cell, record), isSuspect };
  }
}
