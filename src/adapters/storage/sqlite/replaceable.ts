/** Opens databases that are not essential to a server, and can be recreated empty if they are damaged. */

import { existsSync, renameSync, rmSync, statfsSync, statSync } from "node:fs";
import { detailsOf } from "../../../core/base/error-details.ts";
import { messageOf, systemCode } from "../../../core/base/errors.ts";
import { fileFailure } from "../files/file-failure.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import { type Database, damaged, inspectDatabase, isDamage } from "./sqlite.ts";

/** Called with the reason when a damaged database is replaced. */
export type OnDamage = (why: string) => void;

/** A damaged file is kept only if the disk has this many times its size free, because its replacement needs room. */
const ROOM_FACTOR = 4;

/** True for damage, for an unreadable sector, and for the errors that our fixed statements only get from damaged tables. */
export function needsReplacing(error: unknown): boolean {
  const code = detailsOf(error, "DATA_DIR_UNUSABLE").sqlite ?? systemCode(error);
  return isDamage(error) || /^SQLITE_(IOERR_READ|IOERR_CORRUPTFS|CONSTRAINT|MISMATCH|TOOBIG|ERROR)/.test(code);
}

/** Opens a database. If it is damaged, it is set aside, and a new one is opened. Throws as `open` does. */
export function openReplaceable<Store>(path: string, open: () => Store, onDamage?: OnDamage): Store {
  try {
    return open();
  } catch (error) {
    if (!needsReplacing(error)) throw error;
    onDamage?.(messageOf(error));
    setAsideDatabase(path);
    return open();
  }
}

/** Renames a database that is not open to `path`-damaged, or deletes it if the disk is short of space. */
export function setAsideDatabase(path: string): void {
  try {
    if (existsSync(path)) {
      const { bavail, bsize } = statfsSync(path);
      if (bavail * bsize > ROOM_FACTOR * statSync(path).size) renameSync(path, `${path}-damaged`);
    }
    deleteDatabase(path);
  } catch (error) {
    throw fileFailure(error, path);
  }
}

/** Checks all pages and indexes of an open database. @throws QdfsError DATA_DIR_UNUSABLE */
export function checkIntegrity(database: Database): void {
  const [verdict] = database.reading(() => database.prepare<[string]>("PRAGMA integrity_check(1)").row()) ?? [];
  if (verdict !== "ok") throw damaged(database.path, String(verdict));
}

/** Checks the whole of a database that is not open, and deletes it if it is damaged. */
export function deleteIfDamaged(path: string, key: SealingKey | undefined, onDamage?: OnDamage): void {
  try {
    if (existsSync(path)) inspectDatabase(path, true, key);
  } catch (error) {
    if (!needsReplacing(error)) throw error;
    onDamage?.(messageOf(error));
    deleteDatabase(path);
  }
}

/** Deletes a database that is not open. */
export function deleteDatabase(path: string): void {
  for (const file of [path, `${path}-wal`, `${path}-shm`]) rmSync(file, { force: true });
}
