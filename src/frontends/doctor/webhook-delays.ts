/** Reads, for `qdfs doctor`, how long the notifications of each webhook have been waiting. */

import type { Client } from "../../client/client.ts";
import { isExpected } from "../../core/base/errors.ts";
import { webhookName } from "../../core/base/register-name.ts";
import { isAboutKey, targetIn } from "../../core/bucket-settings/notification-rules.ts";
import type { NotificationRule } from "../../core/bucket-settings/settings.ts";
import { continuedProgress, resumePoint } from "../../core/bucket-settings/webhook-progress.ts";
import type { WebhookDelay } from "../../core/doctor/observations.ts";
import { PROBE_MS } from "../../core/limits.ts";
import type { BucketLister } from "../buckets/buckets.ts";
import { readLease } from "../s3/notifications/lease.ts";

/** A gateway renews its lease every few seconds. If it has not done so for this long, it has ended. */
const ABANDONED_MS = 60_000;

/** Undefined: the caller may not read the state of webhooks, or the cluster is unavailable. */
export async function webhookDelays(client: Client, lister: BucketLister): Promise<readonly WebhookDelay[] | undefined> {
  try {
    const rules = (await lister.list()).flatMap(({ name, notifications }) => notifications.map((rule) => ({ ...rule, name })));
    const ofWebhooks = [...Map.groupBy(rules, ({ arn }) => targetIn(arn) ?? "")].map(async ([webhook, own]) => {
      const nowMs = await client.freshTimeMs();
      const [lease, head] = await Promise.all([readLease(client, webhook), client.head(webhookName(webhook))]);
      const isServed = Boolean(lease?.gateway) && nowMs - (head?.writtenAtMs ?? 0) < ABANDONED_MS;
      const places = new Map(Object.entries(lease?.places ?? {}));
      const ofBuckets = [...Map.groupBy(own, ({ name }) => name)].map(async ([bucket, ofBucket]) => {
        const since = ofBucket[0]?.since ?? "";
        const progress = continuedProgress(places.get(bucket), since);
        const after = progress ? resumePoint(progress).position : since;
        const sinceMs = progress?.waitingSinceMs ?? (isServed ? undefined : await firstChangeMs(client, bucket, ofBucket, after));
        return sinceMs === undefined ? [] : [{ webhook, bucket, delayMs: nowMs - sinceMs, isServed }];
      });
      return await Promise.all(ofBuckets);
    });
    return (await Promise.all(ofWebhooks)).flat(2);
  } catch (error) {
    if (!isExpected(error)) throw error;
    return undefined;
  }
}

/** The time of the first change after a position that a rule asks for. The search is brief, but awaits at least one answer. */
async function firstChangeMs(
  client: Client,
  bucket: string,
  rules: readonly NotificationRule[],
  after: string,
): Promise<number | undefined> {
  for await (const event of client.watch(`/${bucket}`, { after, signal: AbortSignal.timeout(PROBE_MS) })) {
    if (event.kind !== "version") continue;
    const key = event.path.slice(bucket.length + 2);
    const kind = event.deleted ? "s3:ObjectRemoved:" : "s3:ObjectCreated:";
    if (rules.some((rule) => isAboutKey(rule, key) && rule.events.some((name) => name.startsWith(kind))))
      return event.writtenAtMs;
  }
  return undefined;
}
