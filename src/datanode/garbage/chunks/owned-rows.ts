/** Reads the rows of the chunk index by upload, and groups them by owner, so that a file's head is handled once for all. */
import type { Path } from "../../../core/base/ids.ts";
import { compareUtf8 } from "../../../core/base/utf8-order.ts";
import type { ChunkRow } from "../../../core/datanode-ports.ts";
import { MIB, SCAN_PAGE_MAX } from "../../../core/limits.ts";
import { partsOfId } from "../../../core/wire/extents.ts";
import { type OwnedChunk, rowName } from "../../../core/wire/owned-chunk.ts";
import type { TimeSlice } from "../../../core/workers/time-slice.ts";
import type { Source } from "../../replica/store-pages.ts";

/** The size of a head is not known before it is read, and may exceed a megabyte. */
export const HEAD_READS_AT_ONCE = 8;
/** The first read of an upload's rows is small, because most uploads have few chunks. */
const FIRST_PAGE_ROWS = 4;
/** The memory for rows that wait for further rows of their owners. It holds the largest version. */
const GROUPED_BYTES_MAX = 16 * MIB;
const ROW_BYTES = 200;

export interface OwnedRows {
  readonly owner: Path;
  readonly rows: readonly ChunkRow[];
}

/**
 * Yields the wanted rows of these uploads, as many as one time slice can read. The rows of an upload are never separated. Most
 * rows of other owners than `onlyOwners` are not even read. That list is sorted, and an entry that ends with a space is a prefix.
 */
export async function* rowsOfUploads(
  { store, replica }: Source,
  slice: TimeSlice,
  uploads: readonly string[],
  isWanted: (row: ChunkRow) => boolean,
  onlyOwners: readonly string[],
): AsyncGenerator<readonly ChunkRow[], undefined> {
  const left = [...new Set(uploads)].sort().reverse();
  let rows: ChunkRow[] = [];
  /** The last row that was read of an upload that may have more. */
  let last: ChunkRow | undefined;
  let limit = FIRST_PAGE_ROWS;
  const read = (): void => {
    for (let upload = left.at(-1); upload !== undefined && !slice.isOver(); upload = left.at(-1)) {
      const page = store
        .chunksAfter(last ? cursorAfter(last, onlyOwners) : upload, limit)
        .filter((row) => uploadOf(row) === upload);
      rows.push(...page.filter(isWanted));
      last = page[limit - 1];
      const seeks = !page.every(isWanted);
      limit = last && !seeks ? Math.min(SCAN_PAGE_MAX, 2 * limit) : FIRST_PAGE_ROWS;
      if (last !== undefined) continue;
      left.pop();
      if (rows.length >= SCAN_PAGE_MAX) return;
    }
  };
  while (left.length > 0) {
    await replica.readBetweenCommits(read);
    if (last !== undefined) continue;
    yield rows;
    rows = [];
  }
}

/** The `onlyOwners` that include all registers of a file (base/register-name.ts). */
export function ownersOfFile(path: Path): readonly string[] {
  return [path, `multipart ${path} `, `part ${path} `, "upload ", `version ${path} `];
}

/** The place after `last`, or just before the next row that one of these owners can have. */
function cursorAfter(last: OwnedChunk, owners: readonly string[]): string {
  if (owners.some((start) => start.endsWith(" ") && last.owner.startsWith(start))) return rowName(last);
  const next = owners.find((owner) => compareUtf8(owner, last.owner) > 0);
  if (next === undefined) return last.chunk;
  const before = justBefore(next);
  return rowName(compareUtf8(before, last.owner) > 0 ? { ...last, owner: before } : last);
}

function justBefore(name: string): string {
  const characters = [...name];
  const lower = String.fromCodePoint(Math.max(0, (characters.pop()?.codePointAt(0) ?? 0) - 1));
  return characters.join("") + (lower > "\0" && lower.isWellFormed() ? `${lower}\u{10ffff}` : "");
}

/** Groups rows by their owner. An owner occurs more than once only if the rows exceed the memory for them. */
export async function* groupByOwner(pages: AsyncIterable<readonly ChunkRow[]>): AsyncGenerator<OwnedRows, undefined> {
  const groups = new Map<Path, { readonly owner: Path; readonly rows: ChunkRow[] }>();
  let sizeBytes = 0;
  for await (const rows of pages) {
    for (const row of rows) {
      const group = groups.get(row.owner) ?? { owner: row.owner, rows: [] };
      groups.set(row.owner, group);
      group.rows.push(row);
      sizeBytes += ROW_BYTES + row.owner.length;
    }
    if (sizeBytes < GROUPED_BYTES_MAX) continue;
    yield* groups.values();
    groups.clear();
    sizeBytes = 0;
  }
  yield* groups.values();
}

export function uploadOf({ chunk }: OwnedChunk): string {
  return partsOfId(chunk).upload;
}
