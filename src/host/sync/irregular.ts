/**
 * Counts local files that a cluster cannot store unchanged. Hard links become separate files. Devices, sockets, pipes and
 * unfinished downloads are left out.
 */
import type { Dirent } from "node:fs";
import { oneLine } from "../../core/base/text.ts";
import { formatMany } from "../../core/base/units.ts";
import { isTemporary } from "../local/replace-file.ts";

/** Further names are only counted. */
const SHOWN_MAX = 3;
const HARD_LINK = "hard link";

interface Found {
  count: number;
  readonly names: string[];
}

export class IrregularFiles {
  readonly #found = new Map<string, Found>([[HARD_LINK, { count: 0, names: [] }]]);
  readonly #inodes = new Set<string>();

  /** Returns true, and counts the directory entry, if it must be left out. */
  leavesOut(entry: Dirent, name: string): boolean {
    const kind = irregularKind(entry);
    if (kind !== undefined) this.#add(kind, name);
    return kind !== undefined;
  }

  /** Counts the file as a hard link if its inode was seen before. Call it only for files with several names. */
  file(inode: string, name: string): void {
    if (this.#inodes.has(inode)) this.#add(HARD_LINK, name);
    this.#inodes.add(inode);
  }

  #add(kind: string, name: string): void {
    const found = this.#found.get(kind) ?? { count: 0, names: [] };
    found.count += 1;
    if (found.names.length < SHOWN_MAX) found.names.push(oneLine(name));
    this.#found.set(kind, found);
  }

  /** As in `2 hard links stored as separate files: b, c; 1 device left out: null`; empty: nothing was found. */
  format(): string {
    const all = [...this.#found].flatMap(([kind, { count, names }]) => {
      if (count === 0) return [];
      const separate = count === 1 ? "stored as a separate file" : "stored as separate files";
      const shown = `${names.join(", ")}${count > names.length ? ", …" : ""}`;
      return `${formatMany(count, kind)} ${kind === HARD_LINK ? separate : "left out"}: ${shown}`;
    });
    return all.join("; ");
  }
}

function irregularKind(entry: Dirent): string | undefined {
  if (entry.isFile()) return isTemporary(entry.name) ? "unfinished download" : undefined;
  if (entry.isDirectory() || entry.isSymbolicLink()) return undefined;
  return entry.isSocket() ? "socket" : entry.isFIFO() ? "pipe" : "device";
}
