/** Opens databases that are not essential to a server, and can be recreated empty if they are damaged. */

import { existsSync, rmSync } from "node:fs";
import type { SealingKey } from "../files/sealing-key.ts";
import { inspectDatabase, isDamage } from "./sqlite.ts";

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

/** Checks the whole of a database that is not open, and deletes it if it is damaged. */
export function deleteIfDamaged(path: string, key: SealingKey | undefined): void {
  try {
    if (existsSync(path)) inspectDatabase(path, true, key);
  } catch (error) {
    if (!isDamage(error)) throw error;
    deleteDatabase(path);
  }
}

/** Deletes a database that is not open. */
export function deleteDatabase(path: string): void {
  for (const file of [path, `${path}-wal`, `${path}-shm`]) rmSync(file, { force: true });
}
