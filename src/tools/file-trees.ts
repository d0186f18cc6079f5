/** Describes a local tree, so that it can be compared with what comes back from a cluster. */
import { lstatSync, readdirSync, readlinkSync } from "node:fs";
import { join } from "node:path";
import { streamingChecksum } from "../core/base/checksum.ts";

/** Relative path → checksum of every file, and the target of every symbolic link, ordered by path. */
export async function treeOf(root: string): Promise<Record<string, string>> {
  const tree: Record<string, string> = {};
  const entries = readdirSync(root, { recursive: true, withFileTypes: true }).filter((entry) => !entry.isDirectory());
  for (const path of entries.map((entry) => join(entry.parentPath, entry.name)).sort())
    tree[path.slice(root.length + 1)] = lstatSync(path).isSymbolicLink() ? readlinkSync(path) : await checksumOfFile(path);
  return tree;
}

/** The checksum in the format that put, get and stat print. */
async function checksumOfFile(path: string): Promise<string> {
  const checksum = await streamingChecksum();
  for await (const piece of Bun.file(path).stream()) checksum.update(piece);
  return checksum.digest();
}
