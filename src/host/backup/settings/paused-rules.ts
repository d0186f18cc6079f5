/**
 * The lifecycle rules and notifications of a restored bucket are paused until they are activated. Otherwise old objects would
 * expire as soon as they are back, and a trial restore would call the webhooks of production.
 */
import type { Client } from "../../../client/client.ts";
import { ignoreFailure } from "../../../core/base/errors.ts";
import { asQdfsError } from "../../../core/bucket-settings/bucket-error.ts";
import { rulesFor, webhookIn } from "../../../core/bucket-settings/notification-rules.ts";
import type { BucketSettings } from "../../../core/bucket-settings/settings.ts";
import type { Runtime } from "../../../core/ports.ts";
import { type Bucket, Buckets } from "../../../frontends/buckets/buckets.ts";
import { presentPosition, requireSupportFor } from "../../../frontends/s3/gateway/notification-rules.ts";
import type { Administrator } from "../../../frontends/s3/provision.ts";

export function paused(settings: BucketSettings): BucketSettings {
  const { lifecycle, notifications } = activated(settings, "");
  return {
    ...settings,
    lifecycle: lifecycle.map((rule) => (rule.isOff ? rule : { ...rule, isOff: true, isPaused: true })),
    notifications: [],
    pausedNotifications: notifications.length > 0 ? notifications.map((rule) => ({ ...rule, since: "" })) : undefined,
  };
}

/** Webhooks are notified of what happens after the position `since`. One that has got new rules meanwhile keeps only those. */
function activated(settings: BucketSettings, since: string): BucketSettings {
  const { lifecycle, notifications, pausedNotifications = [] } = settings;
  const ids = new Set(notifications.map(({ id }) => id));
  const resumed = pausedNotifications
    .filter(({ arn }) => rulesFor(webhookIn(arn) ?? "", notifications).length === 0)
    .map((rule) => ({ ...rule, id: ids.has(rule.id) ? `${rule.id}-restored` : rule.id, since }));
  return {
    ...settings,
    lifecycle: lifecycle.map(({ isPaused, ...rule }) => (isPaused ? { ...rule, isOff: undefined } : rule)),
    notifications: [...notifications, ...resumed],
    pausedNotifications: undefined,
  };
}

export function countPaused({
  lifecycle,
  pausedNotifications = [],
}: BucketSettings): Record<"lifecycleRules" | "notificationRules", number> {
  return {
    lifecycleRules: lifecycle.filter((rule) => rule.isPaused && rule.isOff).length,
    notificationRules: pausedNotifications.length,
  };
}

export function hasPausedRules(settings: BucketSettings): boolean {
  return Object.values(countPaused(settings)).some(Boolean);
}

/** For `qdfs doctor`. Undefined: the client may not list the buckets, or a part of the cluster does not answer. */
export async function bucketsWithPausedRules(client: Client, runtime: Runtime): Promise<readonly string[] | undefined> {
  const buckets = await new Buckets(client, runtime).list().catch((error: unknown) => ignoreFailure(asQdfsError(error)));
  return buckets?.filter(hasPausedRules).map(({ name }) => name);
}

/** Resolves when all servers know the rules. */
export async function activateRules(
  { client, runtime, by }: Administrator,
  { name, pausedNotifications = [] }: Bucket,
): Promise<void> {
  await requireSupportFor(client, pausedNotifications);
  const since = await presentPosition(client, `/${name}`);
  await new Buckets(client, runtime).changeEverywhere(name, (before) => activated(before, since), by);
}
