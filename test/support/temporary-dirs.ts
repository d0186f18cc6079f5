import { afterAll } from "bun:test";
import { chmodSync, existsSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** Returns a function that makes directories. They are removed after the tests of the file that calls this, outside of a test. */
export function temporaryDirs(): () => string {
  const root = mkdtempSync(join(tmpdir(), "qdfs-test-"));
  afterAll(() => removeTree(root));
  return () => mkdtempSync(join(root, "dir-"));
}

/** Removes a tree even if it has read-only directories, which only root can empty as they are. */
export function removeTree(root: string): void {
  try {
    rmSync(root, { recursive: true, force: true });
  } catch {
    if (existsSync(root)) makeWritable(root);
    rmSync(root, { recursive: true, force: true });
  }
}

function makeWritable(directory: string): void {
  chmodSync(directory, 0o700);
  for (const entry of readdirSync(directory, { withFileTypes: true }))
    if (entry.isDirectory()) makeWritable(join(directory, entry.name));
}
