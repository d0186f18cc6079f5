/** Reads the rows for one page of a listing by prefix and delimiter. */
import { compareUtf8 } from "../../../core/base/utf8-order.ts";
import type { NamesQuery } from "../../../core/supernode-ports.ts";
import { deletedSince, nameRange } from "../name-page.ts";
import { type catalogueStatements, checkNeighbours, type ListedRow } from "./catalogue-schema.ts";

/** The most deleted files that one page skips, which takes SQLite a few milliseconds. */
export const SKIPPED_NAMES_MAX = 20_000;

interface NameRows {
  readonly rows: readonly ListedRow[];
  /** Whether the search has stopped early. The row with the last name then says where it continues. */
  readonly isCut: boolean;
}

export function readNameRows(sql: ReturnType<typeof catalogueStatements>, query: NamesQuery): NameRows {
  const { prefix, delimiter, limit } = query;
  const { from, end, behind } = nameRange(query);
  const withSole = query.soleOperations ? 1 : 0;
  const read = (deleted: 0 | 1, first: string, before: string, sinceMs = Number.MIN_SAFE_INTEGER): ListedRow[] =>
    delimiter === ""
      ? sql[query.stamps ? "stampedNames" : "names"].rows(withSole, deleted, first, before, sinceMs, limit + 1)
      : sql.groupedNames.rows(deleted, first, before, sinceMs, [...prefix].length, delimiter, behind, limit + 1, withSole);
  const live = read(0, from, end);
  checkNeighbours(sql, 0, from, live);
  if (!query.deleted) return { rows: live, isCut: false };
  // Deleted files behind a whole page of others cannot be on this page.
  const pageEnd = live[limit]?.[1] ?? end;
  const deleted = read(1, from, pageEnd);
  checkNeighbours(sql, 1, from, deleted);
  const sinceMs = deletedSince(query);
  if (deleted.every(([, , , , , writtenAtMs]) => writtenAtMs >= sinceMs)) return { rows: [...live, ...deleted], isCut: false };
  const [stop] = sql.nthDeleted.row(from, pageEnd, SKIPPED_NAMES_MAX) ?? [];
  const recent = read(1, from, stop ?? pageEnd, sinceMs);
  if (stop === undefined) return { rows: [...live, ...recent], isCut: false };
  const reached = live.filter(([, path]) => compareUtf8(path, stop) < 0);
  return { rows: [...reached, ...recent, ...read(1, stop, `${stop}\u0001`)], isCut: true };
}
