/** What earlier attempts at a move have left on MinIO's drives. */
import { lstatSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { andList } from "../../core/base/text.ts";
import { CLUSTER_DIRECTORY } from "./migration-record.ts";
import type { Pace } from "./pace.ts";
import { ifReadable } from "./unreadable.ts";

/** The unit of `st_blocks`. */
const STAT_BLOCK_BYTES = 512;

/** The disk space of a file or directory. What cannot be read counts as nothing. */
export async function measureTree(path: string, pace: Pace): Promise<number> {
  await pace.next();
  const found = ifReadable(() => lstatSync(path));
  let sizeBytes = (found?.blocks ?? 0) * STAT_BLOCK_BYTES;
  for (const name of found?.isDirectory() ? namesIn(path) : []) sizeBytes += await measureTree(join(path, name), pace);
  return sizeBytes;
}

/** A sentence that names the clusters that were set aside on these drives, if there are any. */
export function describeSetAside(roots: readonly string[]): readonly string[] {
  const isSetAside = (name: string): boolean => name.startsWith(`${CLUSTER_DIRECTORY}.old`);
  const paths = roots.flatMap((root) => namesIn(root).flatMap((name) => (isSetAside(name) ? join(root, name) : [])));
  if (paths.length === 0) return [];
  return [`An earlier copy takes space in ${andList(paths)}. If it has nothing that you need, delete it`];
}

function namesIn(directory: string): readonly string[] {
  return ifReadable(() => readdirSync(directory)) ?? [];
}
