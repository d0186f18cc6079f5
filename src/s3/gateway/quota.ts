/** Enforces bucket quotas on writes. */
import type { Payload } from "../payload.ts";
import type { Call } from "./call.ts";

/** @throws S3Error QuotaExceeded, NoSuchBucket */
export async function requireRoom({ buckets, request }: Call, sizeBytes: number): Promise<void> {
  (await buckets.quotaCheck(request.bucket, request.key))?.(sizeBytes);
}

/**
 * Checks the quota and returns the request body. A body of unknown length throws once it exceeds the quota.
 * @throws S3Error QuotaExceeded, NoSuchBucket
 */
export async function withinQuota({ buckets, request }: Call, { body, sizeBytes }: Payload): Promise<Payload["body"]> {
  const check = await buckets.quotaCheck(request.bucket, request.key);
  check?.(sizeBytes ?? 0);
  return check === undefined || sizeBytes !== undefined ? body : counted(body, check);
}

/** Passes a body on, and calls `check` with the size that has arrived so far. */
export async function* counted(body: Payload["body"], check: (sizeBytes: number) => void): AsyncGenerator<Uint8Array> {
  let sizeBytes = 0;
  for await (const piece of body) {
    sizeBytes += piece.length;
    check(sizeBytes);
    yield piece;
  }
}
