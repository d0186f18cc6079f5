/**
 * The stored progress of a webhook or a queue. Gateways write it (s3/notifications), and DataNodes read it before they purge
 * (P60). Pure.
 */
import * as v from "valibot";
import { withoutBookmarks } from "../cluster/map/position.ts";

/** A change of an object. Times are compared first, because version numbers begin at 1 again after a file was erased. */
const Mark = v.object({ writtenAtMs: v.number(), version: v.number(), deletedBy: v.optional(v.string()) });
export type Mark = v.InferOutput<typeof Mark>;

/**
 * `status`: a webhook's last HTTP status, or 0 for a queue, which gives a `reason`. `first` and `last`: the oldest and the newest
 * change that the target has not accepted.
 */
const RefusedObject = v.object({ key: v.string(), status: v.number(), reason: v.optional(v.string()), first: Mark, last: Mark });
export type RefusedObject = v.InferOutput<typeof RefusedObject>;

/** How far a target has been notified of the changes in a bucket. */
const Progress = v.object({
  /** The start position from the bucket's rules. If the rules get another one, notifications restart from there. */
  since: v.string(),
  /** The target has accepted every change before this position. A gateway that does not know `refused` resumes here. */
  position: v.string(),
  /** The time of the oldest change that is being sent, for `qdfs doctor`. */
  waitingSinceMs: v.optional(v.number()),
  /**
   * The target has also accepted the changes before this later position, except for `count` objects. `objects` may list fewer.
   */
  refused: v.optional(v.object({ position: v.string(), count: v.number(), objects: v.array(RefusedObject) })),
});
export type Progress = v.InferOutput<typeof Progress>;

/** `places` is not a `v.record`, which would drop a bucket called "constructor". */
export const StoredLease = v.object({
  gateway: v.string(),
  /** resting: the holder renews the lease less often. awaited: another gateway waits, so the holder must not do that. */
  pace: v.optional(v.string()),
  places: v.custom<ProgressByBucket>(
    (value) => value instanceof Object && Object.values(value).every((one) => v.is(Progress, one)),
  ),
});

/** The progress of each bucket, keyed by bucket name. */
export type ProgressByBucket = Readonly<Record<string, Progress>>;

/** The stored progress, if it belongs to the rules that began at `since`. */
export function continuedProgress(stored: Progress | undefined, since: string): Progress | undefined {
  return stored && withoutBookmarks(stored.since) === withoutBookmarks(since) ? { ...stored, since } : undefined;
}

/**
 * What is left to send: the changes after `position`, and those of the refused `objects`. If their list did not fit into the
 * register, the changes are sent again from before the first refusal.
 */
export function resumePoint({ position, refused }: Omit<Progress, "since">): { position: string; objects: RefusedObject[] } {
  return refused !== undefined && refused.objects.length === refused.count ? refused : { position, objects: [] };
}
