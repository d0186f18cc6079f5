/**
 * Parses the Object Lock settings (retention, legal hold) of requests. The DataNodes enforce them (cluster/retention/locks.ts).
 */

import type { FileVersion } from "../../../client/types.ts";
import type { BucketSettings } from "../../../core/bucket-settings/settings.ts";
import { LOCK } from "../../../core/cluster/retention/locks.ts";
import { defaultRetention } from "../../buckets/object-writes.ts";
import { invalidValue, S3Error } from "../../s3-protocol/s3-error.ts";
import { header } from "../../s3-protocol/target.ts";
import { parseTime } from "../../s3-protocol/values.ts";
import type { Call } from "./call.ts";

export const MODES: readonly string[] = ["GOVERNANCE", "COMPLIANCE"];

/** Headers of a stored version. */
type Headers = FileVersion["headers"];

/** The lock of a new version: what the request says, or the bucket's default. @throws S3Error InvalidRequest, InvalidArgument */
export function lockOf(call: Call, { objectLock }: BucketSettings): Headers {
  const [mode, until, hold] = [LOCK.MODE, LOCK.UNTIL, LOCK.HOLD].map((name) => header(call, name));
  const isAsked = mode !== undefined || until !== undefined;
  if (objectLock === undefined) {
    if (isAsked || (hold ?? "OFF") !== "OFF") throw withoutLock();
    return {};
  }
  const retention = isAsked ? retentionOf(mode, until, call.nowMs) : defaultRetention(objectLock, call.runtime.clock.wallMs());
  return { ...retention, ...(hold !== undefined && holdOf(hold)) };
}

/** @throws S3Error InvalidArgument */
export function retentionOf(mode = "", until = "", nowMs: number): Headers {
  if (!MODES.includes(mode)) throw invalidValue(LOCK.MODE, mode);
  const untilMs = parseTime(LOCK.UNTIL, until);
  if (untilMs > nowMs) return { [LOCK.MODE]: mode, [LOCK.UNTIL]: new Date(untilMs).toISOString() };
  throw new S3Error("InvalidArgument", "A version can only be retained until a time in the future.", { ArgumentValue: until });
}

/** @throws S3Error InvalidArgument */
export function holdOf(status: string): Headers {
  if (status === "ON" || status === "OFF") return { [LOCK.HOLD]: status };
  throw invalidValue(LOCK.HOLD, status);
}

export function withoutLock(): S3Error {
  return new S3Error("InvalidRequest", "Bucket is missing Object Lock Configuration");
}
