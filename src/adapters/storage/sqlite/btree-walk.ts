/**
 * Predicts which pages of a database file a look-up reads, by following its b-trees (www.sqlite.org/fileformat2.html).
 *
 * The write-ahead log is ignored, and a checkpoint may run between two steps. So a page can hold any bytes. A walk then yields
 * useless page numbers, but it never throws and always ends.
 */

/** Yields page numbers, and is given the bytes of each page. They are valid until it yields again. */
export type Walk = Generator<number, void, Buffer>;

/** The first byte of a page. */
const [INDEX_INTERIOR, TABLE_INTERIOR, TABLE_LEAF] = [2, 5, 13];
const [CELL_COUNT_OFFSET, RIGHT_CHILD_OFFSET] = [3, 8];
const [LEAF_HEADER_BYTES, INTERIOR_HEADER_BYTES] = [8, 12];
const PAGE_NUMBER_BYTES = 4;
/** SQLite takes a deeper tree for damaged. */
const DEPTH_MAX = 20;
/** Even in small pages, this covers the largest inline content and an ordinary head. */
const OVERFLOW_PAGES_MAX = 80;

/** Reads a big-endian number, or 0 outside the page. */
function numberAt(page: Buffer, start: number, sizeBytes: number): number {
  return start >= 0 && start + sizeBytes <= page.length ? page.readUIntBE(start, sizeBytes) : 0;
}

/** Reads a signed integer of up to eight bytes with seven bits each, and a ninth byte with eight bits. */
export function varintAt(page: Buffer, start: number): { readonly value: number; readonly end: number } {
  let value = 0;
  for (let at = start; at < start + 8; at++) {
    const byte = page[at] ?? 0;
    value = value * 128 + (byte & 127);
    if (byte < 128) return { value, end: at + 1 };
  }
  const high = page.subarray(start, start + 8).reduce((sum, byte) => (sum << 7n) | BigInt(byte & 127), 0n);
  return { value: Number(BigInt.asIntN(64, (high << 8n) | BigInt(page[start + 8] ?? 0))), end: start + 9 };
}

/** Returns the offset of the first cell that is not below the wanted key. */
function findCell(page: Buffer, headerBytes: number, isBelow: (cell: number) => boolean): number | undefined {
  const cellAt = (index: number): number => numberAt(page, headerBytes + 2 * index, 2);
  const count = numberAt(page, CELL_COUNT_OFFSET, 2);
  let [low, high] = [0, count];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBelow(cellAt(middle))) low = middle + 1;
    else high = middle;
  }
  return low < count ? cellAt(low) : undefined;
}

/** Follows the interior pages, and returns the leaf. `isBelow` gets the offset of a cell's key. */
function* descend(root: number, kind: number, isBelow: (page: Buffer, at: number) => boolean): Generator<number, Buffer, Buffer> {
  let page = yield root;
  for (let depth = 1; page[0] === kind && depth < DEPTH_MAX; depth++) {
    const cell = findCell(page, INTERIOR_HEADER_BYTES, (at) => isBelow(page, at + PAGE_NUMBER_BYTES));
    const child = numberAt(page, cell ?? RIGHT_CHILD_OFFSET, PAGE_NUMBER_BYTES);
    if (child === 0) break;
    page = yield child;
  }
  return page;
}

/** Walks to the first row with this key, in a table WITHOUT ROWID whose first column is text. */
export function* walkToKey(root: number, key: string): Walk {
  const wanted = Buffer.from(key);
  yield* descend(root, INDEX_INTERIOR, (page, at) => {
    const record = varintAt(page, at).end;
    const headerSize = varintAt(page, record);
    const textBytes = (varintAt(page, headerSize.end).value - 13) / 2;
    const text = record + headerSize.value;
    return wanted.compare(page.subarray(text, text + textBytes)) > 0;
  });
}

/** Walks to a row of an ordinary table. With `isWhole`, it also follows the row's overflow pages. */
export function* walkToRow(root: number, rowId: number, isWhole: boolean): Walk {
  const leaf = yield* descend(root, TABLE_INTERIOR, (page, at) => varintAt(page, at).value < rowId);
  let next = isWhole && leaf[0] === TABLE_LEAF ? firstOverflowPage(leaf, rowId) : 0;
  for (let count = 0; next !== 0 && count < OVERFLOW_PAGES_MAX; count++) next = numberAt(yield next, 0, PAGE_NUMBER_BYTES);
}

/** Returns 0 if the row fits into the leaf, or is not there. The formulas are those of the file format. */
function firstOverflowPage(leaf: Buffer, rowId: number): number {
  const cell = findCell(leaf, LEAF_HEADER_BYTES, (at) => varintAt(leaf, varintAt(leaf, at).end).value < rowId);
  if (cell === undefined) return 0;
  const size = varintAt(leaf, cell);
  const id = varintAt(leaf, size.end);
  const localBytesMax = leaf.length - 35;
  if (id.value !== rowId || size.value <= localBytesMax) return 0;
  const localBytesMin = Math.floor(((leaf.length - 12) * 32) / 255) - 23;
  const localBytes = localBytesMin + ((size.value - localBytesMin) % (leaf.length - PAGE_NUMBER_BYTES));
  return numberAt(leaf, id.end + (localBytes <= localBytesMax ? localBytes : localBytesMin), PAGE_NUMBER_BYTES);
}
