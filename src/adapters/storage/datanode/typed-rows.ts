/**
 * Checks the rows that statements return. SQLite enforces types and order only when it writes, so a damaged page can yield any
 * value. A zeroed sector, for example, reads as rows of NULL.
 */
import { compareUtf8 } from "../../../core/base/utf8-order.ts";
import { type Database, damaged, type SqlValue, type Statement } from "../sqlite/sqlite.ts";

export type Query<Row extends readonly unknown[]> = Pick<Statement<Row>, "row" | "rows">;

/** The rows of a table that one step of a scan reads. */
export const STEP_ROWS = 256;

/**
 * Prepares a query that throws DATA_DIR_UNUSABLE instead of returning impossible rows. `types` has a letter for each column: t
 * for text, i for an integer, b for a blob, and a for any value but NULL. The rows must rise in their first `keyCount` columns.
 */
export function typedQuery<Row extends readonly unknown[]>(
  database: Database,
  sql: string,
  types: string,
  keyCount = 0,
): Query<Row> {
  const statement = database.prepare<Row>(sql);
  const table = /FROM (\w+)/.exec(sql)?.[1];
  const check = (row: Row, before?: Row): Row => {
    if (!row.every((value, at) => hasType(value, types[at]))) throw damaged(database.path, `a row of ${table} is malformed`);
    if (keyCount > 0 && before !== undefined && compareKeys(before, row, keyCount) >= 0)
      throw damaged(database.path, `the rows of ${table} are out of order`);
    return row;
  };
  return {
    row: (...parameters) => {
      const row = statement.row(...parameters);
      return row && check(row);
    },
    rows: (...parameters) => statement.rows(...parameters).map((row, at, rows) => check(row, at > 0 ? rows[at - 1] : undefined)),
  };
}

/** Reads a whole table in steps, between which it may change. Its key must be its first columns. @throws as typedQuery */
export function* tablePages<Row extends readonly SqlValue[]>(
  database: Database,
  table: string,
): Generator<readonly Row[], undefined> {
  const columns = database.prepare<[string, string, number]>("SELECT name, type, pk FROM pragma_table_info(?)").rows(table);
  if (columns.length === 0) return;
  const types = columns.map(([, type]) => type.charAt(0).toLowerCase()).join("");
  const keys = columns.flatMap(([name, , place]) => (place > 0 ? [name] : []));
  const query = (rest: string): Query<Row> => typedQuery(database, `SELECT * FROM ${table} ${rest}`, types, keys.length);
  const marks = keys.map(() => "?");
  const after = query(`WHERE (${keys}) > (${marks}) ORDER BY ${keys} LIMIT ${STEP_ROWS + 1}`);
  const before = query(`WHERE (${keys}) <= (${marks}) ORDER BY ${keys.map((key) => `${key} DESC`)} LIMIT 1`);
  // One more row than a step needs shows that its last key is in order, so that the next step can begin there.
  for (let rows = query(`ORDER BY ${keys} LIMIT ${STEP_ROWS + 1}`).rows(); ;) {
    yield rows.slice(0, STEP_ROWS);
    const last = rows[STEP_ROWS - 1]?.slice(0, keys.length);
    if (last === undefined) return;
    before.row(...last); // a search that a malformed row has misled ends next to that row
    rows = after.rows(...last);
    if (rows[0] !== undefined && compareKeys(last, rows[0], keys.length) >= 0)
      throw damaged(database.path, `the rows of ${table} are out of order`);
  }
}

/** Whether `stored` may be `wanted` with one wrong byte. That changes one character, which has up to two code units. */
export function isNearlyEqual(wanted: string, stored: string): boolean {
  let same = 0;
  while (same < wanted.length && wanted[same] === stored[same]) same += 1;
  return stored.endsWith(wanted.slice(same + 2));
}

function hasType(value: unknown, type: string | undefined): boolean {
  if (type === "t") return typeof value === "string";
  if (type === "i") return typeof value === "number";
  return type === "b" ? value instanceof Uint8Array : value !== null;
}

function compareKeys(one: readonly unknown[], other: readonly unknown[], keyCount: number): number {
  for (let at = 0; at < keyCount; at += 1) {
    const [a, b] = [one[at], other[at]];
    if (a !== b) return typeof a === "string" ? compareUtf8(a, String(b)) : Number(a) - Number(b);
  }
  return 0;
}
