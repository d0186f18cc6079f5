/**
 * Finds what deleted and moved rows have left in a database file (www.sqlite.org/fileformat2.html): free pages, the gaps in the
 * pages of b-trees, and the ends of overflow pages. One pass takes many short steps, between which the database changes.
 *
 * SQLite's own `secure_delete` is not enough, because it misses the old places of rows that SQLite has moved. The trees are
 * walked in the order of their keys, because SQLite renumbers pages. A leaf that is unchanged since an earlier pass is skipped.
 */
import { isOperatingFailure } from "../../../core/base/errors.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import { CIPHER_RESERVED_BYTES } from "../sqlite/driver.ts";
import { type Cell, INDEX_INTERIOR, parsePage, type TreePage } from "./cells.ts";
import type { CleanPages } from "./clean-pages.ts";
import { pageDecoder, pageEncoder } from "./pages.ts";

/** Offsets in the first page. */
const HEADER = { firstTrunk: 32, freePages: 36, largestRoot: 52 } as const;
/** The kinds of pages in the pointer map. */
const [ROOT, FREE, FIRST_OVERFLOW, LATER_OVERFLOW, CHILD] = [1, 2, 3, 4, 5];
const MAP_ENTRY_BYTES = 5;
/** The page at this offset of the file is reserved for locks. */
const LOCK_OFFSET = 2 ** 30;
/** An overflow page begins with the number of the next one. A free block begins with the next one's offset, and its size. */
const LINK_BYTES = 4;
const TRUNK_HEADER_BYTES = 8;
/** SQLite takes a deeper tree for damaged. */
const DEPTH_MAX = 20;

export interface StoredPages {
  readonly pageBytes: number;
  /** Returns a copy of the stored page. The file must have all transactions. */
  readPage(number: number): Buffer;
}

export interface Tree {
  readonly name: string;
  readonly root: number;
  /** The walk leaves out the rows that are appended behind this one after it has begun, so that writers cannot outrun it. */
  readonly lastRowId?: number | undefined;
}

/** A page of a tree, with the keys below it. These are row IDs, or in an index, fractions of the whole tree. */
interface Branch {
  readonly number: number;
  readonly parent: number;
  readonly depth: number;
  readonly lower: number;
  readonly upper: number;
}

export interface Advance {
  /** The new content of the pages, as it must be stored. */
  readonly changed: ReadonlyMap<number, Buffer>;
  /** The leaves that are clean once those pages are stored. */
  readonly leaves: readonly number[];
  readonly isDone: boolean;
}

/** The pages of one step. */
class Step {
  readonly changed: Map<number, Buffer> = new Map();
  readonly leaves: number[] = [];
  readonly usableBytes: number;
  readonly header: Buffer;
  readonly #stored: StoredPages;
  readonly #decode: ReturnType<typeof pageDecoder>;
  readonly #encode: ReturnType<typeof pageEncoder>;
  readonly #maps = new Map<number, Buffer>();
  readonly #zeros: Buffer;

  constructor(stored: StoredPages, key: SealingKey | undefined) {
    this.#stored = stored;
    this.#decode = pageDecoder(key);
    this.#encode = pageEncoder(key);
    this.usableBytes = stored.pageBytes - (key === undefined ? 0 : CIPHER_RESERVED_BYTES);
    this.#zeros = Buffer.alloc(this.usableBytes);
    this.header = this.read(1);
  }

  read(number: number): Buffer {
    return this.#decode(number, this.#stored.readPage(number));
  }

  zero(number: number, page: Buffer, ranges: readonly (readonly [start: number, end: number])[]): void {
    const unclean = ranges.filter(([start, end]) => start < end && this.#zeros.compare(page, start, end, start, end) !== 0);
    for (const [start, end] of unclean) page.fill(0, start, end);
    if (unclean.length > 0) this.changed.set(number, this.#encode(number, page));
  }

  /** Whether the pointer map gives a page this kind and parent. Undefined in a database that cannot shrink, which has no map. */
  isMapped(number: number, kind: number, parent: number): boolean | undefined {
    if (this.header.readUInt32BE(HEADER.largestRoot) === 0) return undefined;
    const first = number - ((number - 2) % (Math.floor(this.usableBytes / MAP_ENTRY_BYTES) + 1));
    const at = first === LOCK_OFFSET / this.#stored.pageBytes + 1 ? first + 1 : first;
    if (number <= at) return false;
    const map = this.#maps.get(at) ?? this.read(at);
    this.#maps.set(at, map);
    const entry = MAP_ENTRY_BYTES * (number - at - 1);
    return map[entry] === kind && map.readUInt32BE(entry + 1) === parent;
  }
}

export class WipePass {
  /** True if pages were left alone, because they are unreadable or contradict each other. */
  hasMetDamage = false;
  readonly #clean: CleanPages;
  readonly #stored: StoredPages;
  readonly #key: SealingKey | undefined;
  /** The free pages up to this number are wiped. They come first, because new rows may inherit their bytes. */
  #freeThrough = 1;
  readonly #wipedTrees = new Set<string>();
  #walk: { readonly name: string; readonly lastRowId: number; through: number } | undefined;

  constructor(stored: StoredPages, key: SealingKey | undefined, clean: CleanPages) {
    this.#stored = { pageBytes: stored.pageBytes, readPage: (number) => this.#readOrZeros(stored, number) };
    this.#key = key;
    this.#clean = clean;
  }

  /** A bad sector must not end the server, least of all in a page that nothing else reads. Zeros are never overwritten. */
  #readOrZeros(stored: StoredPages, number: number): Buffer {
    try {
      return stored.readPage(number);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      this.hasMetDamage = true;
      return Buffer.alloc(stored.pageBytes);
    }
  }

  /** Works for about `forMs`. The caller must store the changed pages before the database changes again. */
  advance(trees: readonly Tree[], forMs: number): Advance {
    const step = new Step(this.#stored, this.#key);
    const endMs = performance.now() + forMs;
    const isOver = (): boolean => performance.now() >= endMs;
    const isDone = this.#wipeFreePages(step, forMs) && trees.every((tree) => this.#wipeTree(step, tree, isOver));
    // After damage, no leaf is trusted, so that the next pass reports it again.
    return { changed: step.changed, leaves: this.hasMetDamage ? [] : step.leaves, isDone };
  }

  /** Like the other methods, this returns false if its time has run out. */
  #wipeFreePages(step: Step, forMs: number): boolean {
    if (this.#freeThrough === Number.POSITIVE_INFINITY) return true;
    const list = freeListOf(step);
    this.hasMetDamage ||= list === undefined;
    const left = list?.pages.filter((number) => number > this.#freeThrough).sort() ?? [];
    const endMs = performance.now() + forMs;
    for (const number of left) {
      if (step.isMapped(number, FREE, 0) === false) this.hasMetDamage = true;
      else step.zero(number, step.read(number), [[list?.trunkBytes.get(number) ?? 0, step.usableBytes]]);
      this.#freeThrough = number;
      if (performance.now() >= endMs) return false;
    }
    this.#freeThrough = Number.POSITIVE_INFINITY;
    return true;
  }

  #wipeTree(step: Step, { name, root, lastRowId = Number.POSITIVE_INFINITY }: Tree, isOver: () => boolean): boolean {
    if (this.#wipedTrees.has(name)) return true;
    if (this.#walk?.name !== name) this.#walk = { name, lastRowId, through: Number.NEGATIVE_INFINITY };
    const walk = this.#walk;
    const from = walk.through;
    const visit = (branch: Branch): boolean => {
      // The last leaf of the previous step is visited again, because rows may have moved into it.
      if (branch.upper < from || branch.lower > walk.lastRowId) return true;
      const page = this.#clean.has(branch.number) ? undefined : this.#wipeTreePage(step, branch);
      if (page?.rightChild !== undefined) return branchesOf(page, branch).every(visit);
      walk.through = branch.upper;
      return branch.upper === from || !isOver();
    };
    const whole = { number: root, parent: 0, depth: 0, lower: Number.NEGATIVE_INFINITY, upper: Number.POSITIVE_INFINITY };
    if (!visit(whole)) return false;
    this.#wipedTrees.add(name);
    return true;
  }

  #wipeTreePage(step: Step, { number, parent, depth }: Branch): TreePage | undefined {
    const isInTree = depth < DEPTH_MAX && step.isMapped(number, depth === 0 ? ROOT : CHILD, parent) !== false;
    const bytes = step.read(number);
    const page = isInTree ? parsePage(bytes, 0) : undefined;
    if (!page?.isWhole) {
      this.hasMetDamage = true;
      return undefined;
    }
    for (const cell of page.cells) if (cell?.overflowPage) this.#wipeOverflow(step, cell, number);
    const pointersEnd = (page.rightChild === undefined ? 8 : 12) + 2 * bytes.readUInt16BE(3);
    const gaps: [number, number][] = [[pointersEnd, bytes.readUInt16BE(5)]];
    for (let end = 0, block = bytes.readUInt16BE(1); block !== 0; block = bytes.readUInt16BE(block)) {
      const next = block >= end && block + LINK_BYTES <= bytes.length ? block + bytes.readUInt16BE(block + 2) : 0;
      if (next < block + LINK_BYTES || next > bytes.length) {
        this.hasMetDamage = true;
        return page;
      }
      end = next;
      gaps.push([block + LINK_BYTES, end]);
    }
    step.zero(number, bytes, gaps);
    if (page.rightChild === undefined) step.leaves.push(number);
    return page;
  }

  /** SQLite splits most records so that their last overflow page is full. */
  #wipeOverflow(step: Step, { overflowPage, recordBytes, local }: Cell, parent: number): void {
    const roomBytes = step.usableBytes - LINK_BYTES;
    let leftBytes = recordBytes - local.length;
    if (leftBytes % roomBytes === 0) return;
    let number = overflowPage;
    let isChain = step.isMapped(number, FIRST_OVERFLOW, parent) !== false;
    for (; isChain && leftBytes > roomBytes; leftBytes -= roomBytes) {
      const next = step.isMapped(number + 1, LATER_OVERFLOW, number) ? number + 1 : step.read(number).readUInt32BE(0);
      isChain = next > 1 && step.isMapped(next, LATER_OVERFLOW, number) !== false;
      number = next;
    }
    const last = isChain ? step.read(number) : undefined;
    if (last?.readUInt32BE(0) === 0) step.zero(number, last, [[LINK_BYTES + leftBytes, last.length]]);
    else this.hasMetDamage = true;
  }
}

/** The list of free pages is a chain of trunks, each of which names some leaves. Undefined if it is damaged. */
function freeListOf(step: Step): { readonly pages: Uint32Array; readonly trunkBytes: ReadonlyMap<number, number> } | undefined {
  const pages: number[] = [];
  const trunkBytes = new Map<number, number>();
  for (let trunk = step.header.readUInt32BE(HEADER.firstTrunk); trunk !== 0;) {
    const page = step.read(trunk);
    const end = TRUNK_HEADER_BYTES + 4 * page.readUInt32BE(4);
    if (end > page.length || trunkBytes.has(trunk)) return undefined;
    trunkBytes.set(trunk, end);
    pages.push(trunk);
    for (let at = TRUNK_HEADER_BYTES; at < end; at += 4) pages.push(page.readUInt32BE(at));
    trunk = page.readUInt32BE(0);
  }
  return pages.length === step.header.readUInt32BE(HEADER.freePages) ? { pages: Uint32Array.from(pages), trunkBytes } : undefined;
}

function branchesOf({ kind, cells, rightChild = 0 }: TreePage, branch: Branch): readonly Branch[] {
  const isIndex = kind === INDEX_INTERIOR;
  const [start, end] = isIndex && branch.depth === 0 ? [0, 1] : [branch.lower, branch.upper];
  const upperOf = (at: number): number =>
    at === cells.length ? end : (cells[at]?.rowId ?? start + ((end - start) * (at + 1)) / (cells.length + 1));
  return Array.from({ length: cells.length + 1 }, (_, at) => ({
    number: cells[at]?.child ?? rightChild,
    parent: branch.number,
    depth: branch.depth + 1,
    lower: at === 0 ? start : upperOf(at - 1),
    upper: upperOf(at),
  }));
}
