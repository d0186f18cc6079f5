/** What a token for a part of a bucket learns of the bucket's settings. Pure. */
import { ownKeepMs } from "../cluster/retention/mirror-keep.ts";
import type { BucketSettings } from "./settings.ts";

/** Public reading, the quota and how it is counted, the default retention, and whether a mirror writes, but not from where. */
export function shownRules(settings: BucketSettings): Partial<BucketSettings> {
  const { exemptsWriters, quotaBytes, objectLock, copyOf, keep, versioned } = settings;
  const counted = ownKeepMs(keep) === undefined ? versioned.slice(0, 1).map(({ fromMs }) => ({ fromMs })) : [{ fromMs: 0 }];
  return {
    exemptsWriters,
    ...(settings.publicRead && !settings.publicAccessBlock?.restrictPublicBuckets && { publicRead: true }),
    ...(quotaBytes !== undefined && { quotaBytes, versioned: counted }),
    ...(objectLock?.mode !== undefined && { objectLock }),
    ...(copyOf !== undefined && { copyOf: "hidden" }),
  };
}
