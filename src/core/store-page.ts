/**
 * Bounds the pages of rows with heads or content that are read from a NodeStore. A row has between a hundred bytes and more than
 * a mebibyte, so a count alone bounds neither memory nor time.
 */
import type { ChangePage, NodeStore, StoredChange } from "./datanode-ports.ts";
import { BATCH_BYTES_MAX, CHANGES_MAX } from "./limits.ts";

/** A page ends with the row that takes it to this size. It then still fits into one answer of a session. */
export const PAGE_BYTES: number = BATCH_BYTES_MAX;
/** An upper bound for the encoded size of a row without its path, head and content. */
const ROW_OVERHEAD_BYTES = 64;

export interface PageRow {
  readonly path: string;
  readonly head: Uint8Array;
  readonly content?: Uint8Array | null | undefined;
}

function rowBytes({ path, head, content }: PageRow): number {
  return ROW_OVERHEAD_BYTES + 3 * path.length + head.length + (content?.length ?? 0);
}

/** Takes rows until the page has `limit` of them or PAGE_BYTES. It reads no row that it does not return. */
export function takePage<Row extends PageRow>(rows: Iterable<Row>, limit: number): Row[] {
  const page: Row[] = [];
  let sizeBytes = 0;
  for (const row of rows) {
    page.push(row);
    sizeBytes += rowBytes(row);
    if (page.length >= limit || sizeBytes >= PAGE_BYTES) break;
  }
  return page;
}

/** Whether the page has reached one of its bounds, so that more rows may follow. */
export function isFullPage(page: readonly PageRow[], limit: number): boolean {
  return page.length >= limit || page.reduce((sum, row) => sum + rowBytes(row), 0) >= PAGE_BYTES;
}

/** Takes a page from `entries`, which are all entries of a part of the change log that ends at the sequence `end`. */
export function takeChangePage(entries: Iterable<StoredChange>, end: number, limit: number): ChangePage {
  const changes = takePage(entries, limit);
  return { changes, through: isFullPage(changes, limit) ? (changes.at(-1)?.sequence ?? end) : end };
}

/** All changes after `sequence`, a page at a time. It does not yield to the event loop, so use it only for recent changes. */
export function* allChangesAfter(store: NodeStore, sequence: number): Generator<StoredChange, undefined> {
  let after = sequence;
  do {
    const { changes, through } = store.changesAfter(after, CHANGES_MAX);
    yield* changes;
    after = through;
  } while (after < store.sequence);
}
