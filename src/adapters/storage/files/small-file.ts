/** Small files that are replaced as a whole. */
import { closeSync, fchownSync, openSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { flushFileNow } from "../../runtime/flush.ts";
import { syncDirectoryNow } from "./directory-sync.ts";
import { unlessRefused } from "./file-copy.ts";
import { requireClaim } from "./held-claims.ts";

/** Durable and atomic: after a crash, the file has the old content or the new one. The new one is first written to `NAME.new`. */
export function replaceSmallFile(directory: string, name: string, content: string | Uint8Array, mode: number): void {
  requireClaim(directory);
  const temporary = join(directory, `${name}.new`);
  try {
    const file = openSync(temporary, "w", mode);
    try {
      writeFileSync(file, content);
      keepOwner(join(directory, name), file);
      flushFileNow(file);
    } finally {
      closeSync(file);
    }
    renameSync(temporary, join(directory, name));
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  }
  syncDirectoryNow(directory);
}

/** A command that runs as root must not take a file away from the server's user. */
function keepOwner(path: string, replacement: number): void {
  const old = process.geteuid?.() === 0 ? statSync(path, { throwIfNoEntry: false }) : undefined;
  if (old !== undefined && old.uid !== 0) unlessRefused(() => fchownSync(replacement, old.uid, old.gid));
}
