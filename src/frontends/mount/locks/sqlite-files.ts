/**
 * SQLite locks two files, the database and its `-shm` index, but those locks also protect the journal and the write-ahead log.
 * On a local disk, all processes see writes to those at once. Across mounts, they must be stored and read along with the lock.
 *
 * If another mount has changed one of these files between two opens, this mount has two nodes for it. Each lock then stores and
 * refreshes both.
 */

const SHARED_MEMORY = "-shm";

/** SQLite takes its first lock on this file before it maps it, so it must count as mapped from the start. */
export function isSharedMemory(name: string): boolean {
  return name.endsWith(SHARED_MEMORY);
}

/** The names in the same directory that a lock on `name` also protects, in the order in which they are stored. */
export function protectedNames(name: string): readonly string[] {
  if (!isSharedMemory(name)) return [`${name}-journal`, `${name}-wal`];
  const database = name.slice(0, -SHARED_MEMORY.length);
  return [`${database}-wal`, database];
}
