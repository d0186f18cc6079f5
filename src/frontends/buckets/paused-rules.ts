/** Finds the rules that a restore has paused (host/backup/settings/paused-rules.ts). */
import type { Client } from "../../client/client.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import { asQdfsError } from "../../core/bucket-settings/bucket-error.ts";
import type { BucketSettings } from "../../core/bucket-settings/settings.ts";
import type { Runtime } from "../../core/ports.ts";
import { type BucketLister, Buckets } from "./buckets.ts";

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
export async function bucketsWithPausedRules(
  client: Client,
  runtime: Runtime,
  lister: BucketLister = new Buckets(client, runtime),
): Promise<readonly string[] | undefined> {
  const buckets = await lister.list().catch((error: unknown) => ignoreFailure(asQdfsError(error)));
  return buckets?.filter(hasPausedRules).map(({ name }) => name);
}
