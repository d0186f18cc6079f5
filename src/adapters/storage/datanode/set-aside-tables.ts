/**
 * Takes a damaged table out of use. Dropping it follows its pointers, and a wrong one would free a page of another table. So it
 * is renamed, which reads none of its pages, and is dropped only if the whole database can be verified in the same transaction.
 */
import { MIB } from "../../../core/limits.ts";
import { type Database, damaged, QUICK_CHECK_BYTES_MAX } from "../sqlite/sqlite.ts";

function setAsideTables(database: Database): readonly string[] {
  return database.prepare<[string]>("SELECT name FROM sqlite_schema WHERE name GLOB 'damaged_*'").rows().flat();
}

/** Must run within a transaction, after the triggers that name the table were dropped. */
export function setTableAside(database: Database, table: string): void {
  database.exec(`ALTER TABLE ${table} RENAME TO damaged_${table}_${setAsideTables(database).length}`);
}

/** @throws QdfsError DATA_DIR_UNUSABLE if they stay in a database that the next start will verify; STORAGE_FULL */
export function dropSetAsideTables(database: Database): void {
  const tables = setAsideTables(database);
  if (tables.length === 0 || database.usedBytes() > QUICK_CHECK_BYTES_MAX) return;
  database.transaction(() => {
    for (const table of tables) database.exec(`DROP TABLE ${table}`);
    if (database.prepare<[string]>("PRAGMA quick_check(1)").row()?.[0] !== "ok")
      throw damaged(database.path, "the pages of a replaced table cannot be freed");
  }, MIB);
}
