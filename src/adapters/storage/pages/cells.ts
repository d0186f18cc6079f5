/** Parses the cells of a b-tree page (www.sqlite.org/fileformat2.html). A page may hold any bytes: nothing here throws. */
import { MIB } from "../../../core/limits.ts";
import { varintAt } from "../sqlite/btree-walk.ts";

export const [INDEX_INTERIOR, TABLE_INTERIOR, INDEX_LEAF, TABLE_LEAF] = [2, 5, 10, 13];
/** Several times the largest row of qdfs, which is a head with inline content, or a cluster map. */
const RECORD_BYTES_MAX = 16 * MIB;
const RECORD_HEADER_BYTES_MAX = 127;
const NUMBER_BYTES: readonly number[] = [0, 1, 2, 3, 4, 6, 8, 8, 0, 0];

export type Value = null | number | string | Buffer;

export interface Cell {
  /** The left child, in an interior page. */
  readonly child: number;
  /** Undefined in an index, and in a table without row IDs. */
  readonly rowId: number | undefined;
  /** The serial types of the columns. */
  readonly types: readonly number[];
  readonly recordBytes: number;
  /** The part of the record that is in this page. */
  readonly local: Buffer;
  readonly overflowPage: number;
  readonly cellBytes: number;
}

export interface TreePage {
  readonly kind: number;
  readonly rightChild: number | undefined;
  /** Undefined stands for a damaged cell. */
  readonly cells: readonly (Cell | undefined)[];
  /** Whether cells and free space add up to the page, so that no cell can be missing. */
  readonly isWhole: boolean;
}

const bytesOfType = (type: number): number => (type >= 12 ? Math.floor((type - 12) / 2) : (NUMBER_BYTES[type] ?? Number.NaN));

/** Undefined unless the sizes of the columns add up to that of the record. */
function typesAt(page: Buffer, start: number, recordBytes: number): number[] | undefined {
  let total = page[start] ?? 0;
  if (total < 2 || total > RECORD_HEADER_BYTES_MAX) return undefined;
  const types: number[] = [];
  for (let at = start + 1, end = start + total; at < end;) {
    const type = varintAt(page, at);
    types.push(type.value);
    total += bytesOfType(type.value);
    at = type.end;
  }
  return total === recordBytes ? types : undefined;
}

function localBytesOf(kind: number, recordBytes: number, usableBytes: number): number {
  const most = kind === TABLE_LEAF ? usableBytes - 35 : Math.floor(((usableBytes - 12) * 64) / 255) - 23;
  if (recordBytes <= most) return recordBytes;
  const least = Math.floor(((usableBytes - 12) * 32) / 255) - 23;
  const filling = least + ((recordBytes - least) % (usableBytes - 4));
  return filling <= most ? filling : least;
}

export function cellAt(page: Buffer, kind: number, start: number): Cell | undefined {
  if (start < 8 || start + 4 > page.length) return undefined;
  const isInterior = kind < INDEX_LEAF;
  const child = isInterior ? page.readUInt32BE(start) : 0;
  const { value, end } = varintAt(page, isInterior ? start + 4 : start);
  if (kind === TABLE_INTERIOR) {
    if (child === 0) return undefined;
    return { child, rowId: value, types: [], recordBytes: 0, local: page, overflowPage: 0, cellBytes: end - start };
  }
  const id = kind === TABLE_LEAF ? varintAt(page, end) : undefined;
  const record = id?.end ?? end;
  const types = value <= RECORD_BYTES_MAX ? typesAt(page, record, value) : undefined;
  if (types === undefined) return undefined;
  const localEnd = record + localBytesOf(kind, value, page.length);
  const cellEnd = localEnd < record + value ? localEnd + 4 : localEnd;
  if (cellEnd > page.length) return undefined;
  const overflowPage = cellEnd > localEnd ? page.readUInt32BE(localEnd) : 0;
  const local = page.subarray(record, localEnd);
  return { child, rowId: id?.value, types, recordBytes: value, local, overflowPage, cellBytes: cellEnd - start };
}

/** `header` is the offset of the page's header. Returns undefined if that is not the header of a b-tree page. */
export function parsePage(page: Buffer, header: number): TreePage | undefined {
  const kind = page.readUInt8(header);
  const count = page.readUInt16BE(header + 3);
  const pointers = header + (kind < INDEX_LEAF ? 12 : 8);
  if (![INDEX_INTERIOR, TABLE_INTERIOR, INDEX_LEAF, TABLE_LEAF].includes(kind) || pointers + 6 * count > page.length)
    return undefined;
  const starts = new Set(Array.from({ length: count }, (_, at) => page.readUInt16BE(pointers + 2 * at)));
  const cells = [...starts].map((start) => cellAt(page, kind, start));
  let total = page.readUInt16BE(header + 5) + page.readUInt8(header + 7);
  for (const cell of cells) total += cell?.cellBytes ?? Number.NaN;
  for (let last = 0, free = page.readUInt16BE(header + 1); free > last && free + 4 <= page.length;) {
    total += page.readUInt16BE(free + 2);
    [last, free] = [free, page.readUInt16BE(free)];
  }
  const rightChild = kind < INDEX_LEAF ? page.readUInt32BE(header + 8) : undefined;
  return { kind, rightChild, cells, isWhole: total === page.length };
}

/** `record` must have the cell's `recordBytes`. */
export function valuesOf({ types }: Cell, record: Buffer): Value[] {
  let end = record.readUInt8(0);
  return types.map((type) => {
    const start = end;
    end += bytesOfType(type);
    if (type >= 12) return type % 2 === 1 ? record.toString("utf8", start, end) : record.subarray(start, end);
    if (type === 0) return null;
    if (type >= 8) return type - 8;
    if (type === 7) return record.readDoubleBE(start);
    return type === 6 ? Number(record.readBigInt64BE(start)) : record.readIntBE(start, end - start);
  });
}
