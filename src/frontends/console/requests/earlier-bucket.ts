/**
 * A bucket can be deleted while its trash still has files, and somebody else can then create a bucket of the same name. S3 never
 * shows those files again, so the web console hides them from users. Operators can restore them until they expire.
 */

import type { FileVersion } from "../../../client/types.ts";
import type { BucketSettings } from "../../../core/bucket-settings/settings.ts";
import { hasBegun, storedVersions, type WithClient } from "../../buckets/versions.ts";

/** Imported versions can be older than their bucket too, but versioning covers them. */
export function predatesBucket(settings: BucketSettings | undefined, writtenAtMs: number): boolean {
  return settings !== undefined && writtenAtMs < settings.createdAtMs && !hasBegun(settings.versioned, writtenAtMs);
}

/** Whether the file was deleted with or after this version, and before its bucket was created. */
export async function isOfEarlierBucket(
  store: WithClient,
  settings: BucketSettings | undefined,
  path: string,
  { version, writtenAtMs }: Pick<FileVersion, "version" | "writtenAtMs">,
): Promise<boolean> {
  if (!predatesBucket(settings, writtenAtMs)) return false;
  for await (const later of storedVersions(store, path)) {
    if (later.version < version) break;
    if (later.tombstone && predatesBucket(settings, later.writtenAtMs)) return true;
  }
  return false;
}
