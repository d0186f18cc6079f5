/** Opens databases that are not essential to a server, and can be recreated empty if they are damaged. */

import { rmSync } from "node:fs";
import { detailsOf } from "../../../core/base/error-details.ts";

/** Opens a database. If it is damaged, it is deleted, and a new one is opened. Throws as `open` does. */
export function openReplaceable<Store>(path: string, open: () => Store): Store {
  try {
    return open();
  } catch (error) {
    if (!isDamage(error)) throw error;
    deleteDatabase(path);
    return open();
  }
}

/** Deletes a database that is not open. */
export function deleteDatabase(path: string): void {
  for (const file of [path, `${path}-wal`, `${path}-shm`]) rmSync(file, { force: true });
}

function isDamage(error: unknown): boolean {
  const { sqlite = "", damaged = false } = detailsOf(error, "DATA_DIR_UNUSABLE");
  return damaged || sqlite.startsWith("SQLITE_CORRUPT") || sqlite === "SQLITE_NOTADB";
}
