/** Creates local files to store, and compares them with what comes back. */
import { lstatSync, readdirSync, readlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { seededRandom } from "../adapters/runtime/seeded-random.ts";
import { streamingChecksum } from "../core/base/checksum.ts";

const BLOCK_BYTES = 2 ** 20;

/** Writes incompressible bytes, the same each time. No two MiB are equal. */
export function writeRandomFile(path: string, sizeBytes: number): void {
  const block = Buffer.from(seededRandom(1).hex(2 * BLOCK_BYTES), "hex");
  writeFileSync(path, "");
  for (let at = 0; at < sizeBytes; at += BLOCK_BYTES) {
    block.writeUInt32LE(at / BLOCK_BYTES);
    writeFileSync(path, block.subarray(0, Math.min(BLOCK_BYTES, sizeBytes - at)), { flag: "a" });
  }
}

/** Relative path → checksum of every file, and the target of every symbolic link, ordered by path. */
export async function treeOf(root: string): Promise<Record<string, string>> {
  const tree: Record<string, string> = {};
  const entries = readdirSync(root, { recursive: true, withFileTypes: true }).filter((entry) => !entry.isDirectory());
  for (const path of entries.map((entry) => join(entry.parentPath, entry.name)).sort())
    tree[path.slice(root.length + 1)] = lstatSync(path).isSymbolicLink() ? readlinkSync(path) : await checksumOfFile(path);
  return tree;
}

/** The checksum in the format that put, get and stat print. */
export async function checksumOfFile(path: string): Promise<string> {
  const checksum = await streamingChecksum();
  for await (const piece of Bun.file(path).stream()) checksum.update(piece);
  return checksum.digest();
}
