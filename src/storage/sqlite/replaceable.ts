/** Opens databases that are not essential to a server, and can be recreated empty if they are damaged. */
import { rmSync } from "node:fs";
import { QdfsError } from "../../base/errors.ts";

/** Opens a database. If it is damaged, it is deleted, and a new one is opened. Throws as `open` does. */
export function openReplaceable<Store>(path: string, open: () => Store): Store {
  try {
    return open();
  } catch (error) {
    if (!isDamage(error)) throw error;
    for (const file of [path, `${path}-wal`, `${path}-shm`]) rmSync(file, { force: true });
    return open();
  }
}

function isDamage(error: unknown): boolean {
  if (!(error instanceof QdfsError) || error.code !== "DATA_DIR_UNUSABLE") return false;
  const { sqlite, damaged } = error.details;
  return damaged === true || (typeof sqlite === "string" && (sqlite.startsWith("SQLITE_CORRUPT") || sqlite === "SQLITE_NOTADB"));
}
