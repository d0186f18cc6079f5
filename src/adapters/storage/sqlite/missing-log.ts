/**
 * A pool can put a database on one disk, and both its log and its open mark (open-mark.ts) on another. Without that disk,
 * a crashed database looks like a closed one. So on network and FUSE volumes, its stamp says that it expects a log.
 *
 * A restored copy of the database alone looks the same, and must start. So the event is not refused, but noted for `qdfs doctor`.
 */
import { existsSync } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import { POSSIBLE_LOSS } from "../../../core/cluster/health/replaced-database.ts";
import { watchNotes } from "../files/notes.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import { replaceSmallFile } from "../files/small-file.ts";
import { stampWithoutLog } from "./log-stamp.ts";
import { markOf } from "./open-mark.ts";

const NOTE = "-missing-log.txt";

export function looksClosed(path: string): boolean {
  return !existsSync(`${path}-wal`) && !existsSync(markOf(path));
}

/** Call this before the database is opened for writing, which creates a new log. */
export function noteMissingLog(path: string, key: SealingKey | undefined): void {
  if (!looksClosed(path) || !stampWithoutLog(path, key)?.expectsLog) return;
  const [directory, name] = [dirname(resolve(path)), basename(path)];
  const text =
    `${name} was not closed, and its write-ahead log was missing at ${new Date().toISOString()}. ` +
    `${POSSIBLE_LOSS}: those of the last minute before the crash or the copy. ` +
    `Check that all disks of the pool are mounted, then delete ${name}${NOTE} in ${directory}`;
  replaceSmallFile(directory, name + NOTE, text, 0o644);
}

export function watchMissingLogNotes(directory: string): () => readonly string[] {
  return watchNotes(directory, NOTE);
}
