/**
 * The totals of the deleted files below a directory. Gateways ask for them every few seconds to enforce quotas, and a bucket can
 * have millions of delete markers. So each total is computed by one scan, and then updated with every change.
 */
import { BoundedCache } from "../../../core/base/memory/bounded-cache.ts";
import { addSavings } from "../../../core/base/savings.ts";
import type { CatalogueFile, CatalogueTotals } from "../../../core/supernode-ports.ts";
import { ancestorsOf, type DirectoryPath, sumOf } from "./catalogue-count.ts";

const DIRECTORIES_MAX = 20_000;
/** A bucket needs three totals: all of its tombstones, those from before its versioning, and those of moves. */
const SELECTIONS_MAX = 6;

/** The tombstones from before a time, or those at the old names of moved files. */
export type Selection = number | "moved";

export function isSelected({ moved = false, writtenAtMs }: CatalogueFile, selection: Selection): boolean {
  return selection === "moved" ? moved : writtenAtMs < selection;
}

export class DeletedTotals {
  readonly #known = new BoundedCache<DirectoryPath, Map<Selection, CatalogueTotals>>(DIRECTORIES_MAX);

  /** `scan` counts the selected files in the database. */
  of(directory: DirectoryPath, selection: Selection, scan: () => CatalogueTotals): CatalogueTotals {
    const known = this.#known.get(directory) ?? new Map<Selection, CatalogueTotals>();
    const totals = known.get(selection) ?? scan();
    if (known.size >= SELECTIONS_MAX) known.clear();
    this.#known.set(directory, known.set(selection, totals));
    return totals;
  }

  /** Call this for each row that is added to the catalogue, or removed from it. */
  add(file: CatalogueFile, sign: 1 | -1): void {
    const { path, tombstone, sizeBytes, storedBytes } = file;
    if (!tombstone) return;
    const change = {
      files: sign,
      sizeBytes: sign * sizeBytes,
      storedBytes: sign * storedBytes,
      ...addSavings(undefined, file, sign),
    };
    for (const directory of ancestorsOf(path)) {
      const known = this.#known.get(directory);
      // The marker of a directory is not below it.
      if (known === undefined || path === `${directory}/`) continue;
      for (const [selection, totals] of known) if (isSelected(file, selection)) known.set(selection, sumOf(totals, change));
    }
  }

  clear(): void {
    this.#known.clear();
  }
}
