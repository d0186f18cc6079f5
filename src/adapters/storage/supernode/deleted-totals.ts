/**
 * The totals of the deleted files below a directory. Gateways ask for them every few seconds to enforce quotas, and a bucket can
 * have millions of delete markers. So each total is computed by one scan, and then updated with every change. The totals are
 * only in memory, because an older release would not maintain stored ones after a rollback.
 */
import { BoundedCache } from "../../../core/base/memory/bounded-cache.ts";
import type { CatalogueFile, CatalogueTotals } from "../../../core/supernode-ports.ts";
import { ancestorsOf, type DirectoryPath, sumOf } from "./catalogue-count.ts";

const DIRECTORIES_MAX = 20_000;
/** A bucket needs two totals: all of its deleted files, and those from before its versioning. */
const TIMES_MAX = 4;

export class DeletedTotals {
  readonly #known = new BoundedCache<DirectoryPath, Map<number, CatalogueTotals>>(DIRECTORIES_MAX);

  /** The files that were deleted before this time. `scan` counts them in the database. */
  of(directory: DirectoryPath, beforeMs: number, scan: () => CatalogueTotals): CatalogueTotals {
    const byTime = this.#known.get(directory) ?? new Map<number, CatalogueTotals>();
    const totals = byTime.get(beforeMs) ?? scan();
    if (byTime.size >= TIMES_MAX) byTime.clear();
    this.#known.set(directory, byTime.set(beforeMs, totals));
    return totals;
  }

  /** Call this for each row that is added to the catalogue, or removed from it. */
  add({ path, tombstone, writtenAtMs, sizeBytes, storedBytes }: CatalogueFile, sign: 1 | -1): void {
    if (!tombstone) return;
    const change = { files: sign, sizeBytes: sign * sizeBytes, storedBytes: sign * storedBytes };
    for (const directory of ancestorsOf(path)) {
      const byTime = this.#known.get(directory);
      // The marker of a directory is not below it.
      if (byTime === undefined || path === `${directory}/`) continue;
      for (const [beforeMs, totals] of byTime) if (writtenAtMs < beforeMs) byTime.set(beforeMs, sumOf(totals, change));
    }
  }

  clear(): void {
    this.#known.clear();
  }
}
