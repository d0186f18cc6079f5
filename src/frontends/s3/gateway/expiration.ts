/** The response headers that say when a lifecycle rule will delete an object or abort an upload, and which rule that is. */
import { rulesInForce } from "../../../core/bucket-settings/settings.ts";
import { dueAtMs, expiresAtMs, type LifecycleRule, ruleApplies } from "../../../core/cluster/retention/lifecycle.ts";
import { DATE_MS_MAX } from "../../../core/limits.ts";
import type { Version } from "../../../core/wire/generated/messages.ts";
import type { Call } from "./call.ts";

/** `x-amz-expiration` for the current version of the request's object. Without `writtenAtMs`, it has just been written. */
export async function expirationHeaders(
  call: Call,
  { sizeBytes, headers, writtenAtMs }: Pick<Version, "sizeBytes" | "headers"> & { readonly writtenAtMs?: number },
): Promise<Record<string, string>> {
  const first = await firstRule(call, (rule) => {
    const atMs = expiresAtMs(rule, writtenAtMs ?? call.runtime.clock.wallMs());
    return atMs !== undefined && ruleApplies(rule, call.request.key, { sizeBytes, headers }) ? atMs : undefined;
  });
  return first === undefined ? {} : { "x-amz-expiration": `expiry-date="${first.date}", rule-id="${first.id}"` };
}

/** `x-amz-abort-date` and `x-amz-abort-rule-id` for a multipart upload to the request's object. */
export async function abortHeaders(call: Call, beganAtMs: number): Promise<Record<string, string>> {
  const first = await firstRule(call, ({ abortAfterMs, prefix }) =>
    abortAfterMs !== undefined && call.request.key.startsWith(prefix) ? dueAtMs(abortAfterMs, beganAtMs) : undefined,
  );
  return first === undefined ? {} : { "x-amz-abort-date": first.date, "x-amz-abort-rule-id": first.id };
}

/** The enabled rule that acts first. Its ID is URL-encoded, as in S3. `timeOf` is undefined for a rule that does not apply. */
async function firstRule(
  { buckets, request }: Call,
  timeOf: (rule: LifecycleRule) => number | undefined,
): Promise<{ readonly date: string; readonly id: string } | undefined> {
  let first: LifecycleRule | undefined;
  let firstMs = DATE_MS_MAX;
  const settings = await buckets.settings(request.bucket);
  for (const rule of settings === undefined ? [] : rulesInForce(settings)) {
    const atMs = timeOf(rule);
    if (atMs !== undefined && atMs < firstMs) [first, firstMs] = [rule, atMs];
  }
  return first && { date: new Date(firstMs).toUTCString(), id: encodeURIComponent(first.id) };
}
