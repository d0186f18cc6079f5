/**
 * Reads one page of a listing. Files and subdirectories are read from their own tables, and sorted by the bytes of their paths.
 * So the cost depends on the page alone: a subdirectory is a single row, however many files are below it. Only a listing of a few
 * partitions may have to skip many files.
 */
import { isMarker, markerOf } from "../../../core/base/register-name.ts";
import { compareUtf8 } from "../../../core/base/utf8-order.ts";
import type { CataloguePage, CatalogueQuery } from "../../../core/supernode-ports.ts";
import { Kind, type ListEntry, ListKind } from "../../../core/wire/generated/messages.ts";
import { type DirectoryPath, directoryOf } from "./catalogue-count.ts";
import { type catalogueStatements, checkedListedRow, checkNeighbours, type ListedRow, MOVED_BIT } from "./catalogue-schema.ts";

type Statements = ReturnType<typeof catalogueStatements>;

/** Sorts after every path that begins with `<directory>/`, because `0` is the byte after `/`. */
const behind = (directory: DirectoryPath) => `${directory}0`;

export function listPage(sql: Statements, query: CatalogueQuery): CataloguePage {
  const found = query.recursive ? entriesBelow(sql, query) : entriesIn(sql, query);
  // A file and a directory with the same name stay on one page. Otherwise `after` would skip the second one.
  const { limit } = query;
  const count = found[limit - 1]?.path === found[limit]?.path ? limit + 1 : limit;
  return { entries: found.slice(0, count), more: found.length > count };
}

/** The key range and filters for recursive and flat listings. The directory's own marker sorts first, and is excluded. */
function rangeOf({ prefix, after, kind, restorable, withoutMoved, partitions }: CatalogueQuery) {
  const directory = directoryOf(markerOf(prefix));
  const from = compareUtf8(after, `${directory}/`) > 0 ? after : `${directory}/`;
  const deleted = kind === ListKind.TRASH ? 1 : 0;
  return {
    directory,
    from,
    deleted,
    oldMin: restorable ? 1 : 0,
    unwantedBits: withoutMoved ? MOVED_BIT : 0,
    wanted: partitions === undefined ? null : maskOf(partitions),
  } as const;
}

function entriesBelow(sql: Statements, query: CatalogueQuery): ListEntry[] {
  const { directory, from, deleted, oldMin, unwantedBits, wanted } = rangeOf(query);
  const rows = sql.filesBelow.rows(deleted, from, behind(directory), oldMin, unwantedBits, wanted, query.limit + 1);
  checkNeighbours(sql, deleted, from, rows);
  return rows.map(fileEntry);
}

/** Reads as many files as the page can have, and as many subdirectories, and one more to know whether there are more. */
function entriesIn(sql: Statements, query: CatalogueQuery): ListEntry[] {
  const { directory, from, deleted, oldMin, unwantedBits, wanted } = rangeOf(query);
  const id = sql.directory.row(directory)?.[0];
  if (id === undefined) return [];
  const children = deleted === 1 ? sql.trashed : sql.listed;
  const directories = children.rows(id, from, wanted, wanted, query.limit + 1).map(([path]) => directoryEntry(path));
  // Files behind a whole page of subdirectories cannot be on this page.
  const last = directories[query.limit];
  const end = last === undefined ? behind(directory) : `${last.path}\u0001`;
  const isLeaf = children.row(id, "", null, null, 1) === undefined;
  const rows = isLeaf
    ? sql.filesBelow.rows(deleted, from, end, oldMin, unwantedBits, wanted, query.limit + 1)
    : sql.filesIn.rows(deleted, from, end, [...directory].length + 1, oldMin, unwantedBits, wanted, query.limit + 1);
  checkNeighbours(sql, deleted, from, rows);
  // The subdirectory whose own name is empty. Its row is the first one, but its entry stands where its files do.
  const nameless = directoryEntry(`${directory}//`);
  const isNext = compareUtf8(nameless.path, query.after) > 0;
  if (isNext && sql.holds.row(deleted, nameless.path, behind(`${directory}/`), wanted) !== undefined) directories.push(nameless);
  return [...rows.map(fileEntry), ...directories].sort((a, b) => compareUtf8(a.path, b.path));
}

/** Encodes a set of partitions for the SQL queries: one byte per partition, which is 1 if the partition is in the set. */
function maskOf(partitions: ReadonlySet<number>): Uint8Array {
  const mask = new Uint8Array(Math.max(0, ...partitions) + 1);
  for (const partition of partitions) mask[partition] = 1;
  return mask;
}

function fileEntry(row: ListedRow): ListEntry {
  const [, path, version, size, modified, written, author, checksum, kind] = checkedListedRow(row);
  return {
    path,
    directory: isMarker(path),
    sizeBytes: size,
    version,
    modifiedAtMs: modified,
    writtenAtMs: written,
    by: author,
    checksum,
    link: (kind & ~MOVED_BIT) === Kind.LINK,
    ...((kind & MOVED_BIT) !== 0 && { moved: true }),
  };
}

function directoryEntry(path: DirectoryPath): ListEntry {
  return { path, directory: true, sizeBytes: 0, version: 0, modifiedAtMs: 0, writtenAtMs: 0, by: "", checksum: "", link: false };
}
