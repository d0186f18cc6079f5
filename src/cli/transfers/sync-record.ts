/** Where commands keep the record of files that `qdfs sync` need not read again (known-copies.ts). */
import { join, resolve } from "node:path";
import { defaultCacheDir } from "../../client/cluster/map-cache-files.ts";
import { MIB } from "../../core/limits.ts";
import { KnownCopies } from "../../host/sync/known-copies.ts";
import type { TreeReport } from "./tree-report.ts";

/** A smaller tree is quickly read again. Scripts that copy many temporary directories would leave a record for each. */
const RECORDED_MIN = { files: 100, bytes: 4 * MIB };

/** @param tree the absolute path of a local directory, or any other text that names a tree */
export function syncRecordOf(tree: string): KnownCopies {
  return new KnownCopies(join(defaultCacheDir(process.env), "sync"), tree);
}

/** Runs a copy from or to a local directory, and records its files, so that a later sync of that directory need not read them. */
export async function recordedForSync(directory: string, copy: (known: KnownCopies) => Promise<TreeReport>): Promise<TreeReport> {
  const known = syncRecordOf(resolve(directory));
  const report = await copy(known);
  const { files = 0, skipped = 0, bytes = 0 } = report.totals;
  // A failure to save is of no interest to somebody who never syncs, and a sync reports its own.
  if (files + skipped >= RECORDED_MIN.files || bytes >= RECORDED_MIN.bytes) known.save();
  return report;
}
