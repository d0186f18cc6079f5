/** Describes what expires when an operator confirms the clock (P59). Pure. */
import { formatDuration, isoTime } from "../../core/base/units.ts";
import { rulesInForce } from "../../core/bucket-settings/settings.ts";
import { tombstoneGraceMs } from "../../core/cluster/retention/retention.ts";
import { dateAtMs, doubtMs } from "../../core/cluster/time/steps.ts";
import { UPLOAD_KEPT_MS } from "../../core/limits.ts";
import type { ClockSteps, Policy } from "../../core/wire/generated/messages.ts";
import type { Bucket } from "./buckets.ts";

/** One line for each kind of data that only the unconfirmed jumps keep. `nowMs` includes these jumps. */
export function dueByClock(steps: ClockSteps, nowMs: number, policy: Policy, buckets: readonly Bucket[]): readonly string[] {
  const trackedMs = nowMs - doubtMs(steps);
  if (trackedMs === nowMs) return [];
  const aged = (what: string, ageMs: number | undefined): readonly string[] => {
    if (!ageMs) return [];
    const [fromMs, toMs] = [dateAtMs(steps, trackedMs - ageMs), nowMs - ageMs];
    return fromMs < toMs ? [`${what} from ${isoTime(fromMs)} to ${isoTime(toMs)} (kept for ${formatDuration(ageMs)})`] : [];
  };
  const inBucket = (bucket: Bucket): readonly string[] => [
    ...(bucket.objectLock ? [`object locks that end from ${isoTime(trackedMs)} to ${isoTime(nowMs)}`] : []),
    ...aged("versions that its mirror replaced", bucket.keep?.forMs),
    ...rulesInForce(bucket).flatMap(({ id, expireAfterMs, expireFromMs = 0, discardAfterMs, abortAfterMs }) =>
      [
        ...(trackedMs < expireFromMs && expireFromMs <= nowMs ? ["all objects that it selects"] : []),
        ...aged("objects written", expireAfterMs),
        ...aged("versions replaced", discardAfterMs),
        ...aged("multipart uploads begun", abortAfterMs),
      ].map((what) => `rule ${JSON.stringify(id)}: ${what}`),
    ),
  ];
  return [
    ...aged("files in the trash, deleted", tombstoneGraceMs(policy)),
    ...aged("old versions, replaced", policy.keepForMs),
    ...aged("unfinished uploads", UPLOAD_KEPT_MS),
    ...buckets.flatMap((bucket) => inBucket(bucket).map((what) => `bucket ${JSON.stringify(bucket.name)}: ${what}`)),
  ];
}
