/** Small files that are replaced as a whole. */
import { renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { syncDirectoryNow } from "./directory-sync.ts";
import { requireClaim } from "./held-claims.ts";

/** Durable and atomic: after a crash, the file has the old content or the new one. The new one is first written to `NAME.new`. */
export function replaceSmallFile(directory: string, name: string, content: string | Uint8Array, mode: number): void {
  requireClaim(directory);
  const temporary = join(directory, `${name}.new`);
  try {
    writeFileSync(temporary, content, { mode, flush: true });
    renameSync(temporary, join(directory, name));
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  }
  syncDirectoryNow(directory);
}
