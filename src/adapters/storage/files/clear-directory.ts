/** Deletes a directory of temporary files, in which a NAS may have created folders that the server cannot delete. */
import { readdirSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { isVolumeEntry } from "../../../core/base/volume-entries.ts";

/** What remains afterwards are at most such folders and their parents. @throws the errors of node:fs */
export function clearDirectory(path: string): void {
  try {
    rmSync(path, { recursive: true, force: true });
  } catch (error) {
    if (isVolumeEntry(basename(path))) return;
    const entries = readdirSync(path, { withFileTypes: true });
    if (entries.length === 0) throw error;
    for (const entry of entries)
      if (entry.isDirectory()) clearDirectory(join(path, entry.name));
      else if (!isVolumeEntry(entry.name)) rmSync(join(path, entry.name), { force: true });
  }
}
