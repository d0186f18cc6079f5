/** Iterates over a table of the DataNode's store in pages. Pages are read between commits, so a scan never blocks writes. */
import type { Path } from "../../core/base/ids.ts";
import type { ChunkRow, Hint, NodeStore, ShardRow } from "../../core/datanode-ports.ts";
import { SCAN_PAGE_MAX } from "../../core/limits.ts";
import { rowName } from "../../core/wire/owned-chunk.ts";
import type { Replica } from "./replica.ts";

export interface Source {
  readonly store: NodeStore;
  readonly replica: Pick<Replica, "readBetweenCommits">;
}

export interface PageOptions {
  /** Only rows whose key is longer than this prefix, and begins with it. Default: all rows. */
  readonly prefix?: string;
  /** The key after which the scan begins. Default: the prefix. */
  readonly after?: string;
  readonly pageRows?: number;
  /** Checked before each page. If it returns true, the scan ends although rows may be left. */
  readonly isStopped?: () => boolean;
}

/** The names of the stored registers, in order. */
export function pathPages({ store, replica }: Source, options: PageOptions = {}): AsyncGenerator<readonly Path[], undefined> {
  const read = (after: string, count: number): readonly Path[] => store.pathsAfter(after, count);
  return pages(replica, read, (path) => path, options);
}

/** The rows of the chunk index, ordered by chunk and owner. */
export function chunkPages(
  { store, replica }: Source,
  options: PageOptions = {},
): AsyncGenerator<readonly ChunkRow[], undefined> {
  return pages<ChunkRow>(replica, (after, count) => store.chunksAfter(after, count), rowName, options);
}

/** The rows of the shards, in the order of their names. */
export function shardPages({ store, replica }: Source, options: PageOptions): AsyncGenerator<readonly ShardRow[], undefined> {
  const read = (after: string, count: number): readonly ShardRow[] => store.shardsAfter(after, count);
  return pages(replica, read, ({ shard }) => shard, options);
}

/** The stored hints, in the order of their keys. */
export function hintPages({ store, replica }: Source, options: PageOptions): AsyncGenerator<readonly Hint[], undefined> {
  const read = (after: string, count: number): readonly Hint[] => store.hintsAfter(after, count);
  return pages(replica, read, ([key]) => key, options);
}

async function* pages<Row>(
  replica: Source["replica"],
  read: (after: string, count: number) => readonly Row[],
  keyOf: (row: Row) => string,
  { prefix = "", after = prefix, pageRows = SCAN_PAGE_MAX, isStopped }: PageOptions,
): AsyncGenerator<readonly Row[], undefined> {
  let cursor = after;
  while (!isStopped?.()) {
    const page = await replica.readBetweenCommits(() => read(cursor, pageRows));
    const rows = prefix === "" ? page : page.filter((row) => keyOf(row).startsWith(prefix));
    const last = rows.at(-1);
    if (last === undefined) return;
    yield rows;
    if (rows.length < page.length) return;
    cursor = keyOf(last);
  }
}
