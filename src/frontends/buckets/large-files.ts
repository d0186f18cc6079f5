/** Selects the large files whose size really limits their old versions, for `qdfs versions` and `qdfs doctor`. */
import type { BucketSettings } from "../../core/bucket-settings/settings.ts";
import { keptPeriods } from "../../core/cluster/retention/mirror-keep.ts";
import { isKept } from "../../core/cluster/retention/versioning.ts";

/** False if the bucket keeps every version, or none. `settings` is undefined for a file in a plain directory. */
export function keepsRecentVersions(settings: BucketSettings | undefined, nowMs: number): boolean {
  return settings === undefined || !(settings.hasNoTrash || isKept(keptPeriods(settings.versioned, settings.keep, nowMs), nowMs));
}
