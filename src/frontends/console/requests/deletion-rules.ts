/** Finds out what a bucket keeps when one of its files is deleted or replaced, so that the console can warn beforehand. */

import { codeOf } from "../../../core/base/errors.ts";
import { markerOf } from "../../../core/base/register-name.ts";
import type { BucketSettings } from "../../../core/bucket-settings/settings.ts";
import { ownKeepMs } from "../../../core/cluster/retention/mirror-keep.ts";
import { tombstoneGraceMs } from "../../../core/cluster/retention/retention.ts";
import { mustStay } from "../../../core/register/history.ts";
import type { Version } from "../../../core/wire/generated/messages.ts";
import { bucketOf } from "../../buckets/bucket-name.ts";
import { statusOf } from "../../buckets/versions.ts";
import type { DeletionRule } from "../models/file-model.ts";
import type { OverwriteCheck } from "../models/model.ts";
import type { ConsoleRequest } from "./call.ts";
import { onBucket, onFolder } from "./needs.ts";

type Store = Pick<ConsoleRequest, "client" | "buckets" | "runtime">;

/** Reads past the cache, because the answer decides whether the user is warned. Null: the token may not read the settings. */
async function currentSettings({ buckets }: Store, path: string): Promise<BucketSettings | undefined | null> {
  const bucket = bucketOf(path);
  return bucket === undefined ? undefined : await unlessDenied(buckets.readSettings(bucket));
}

/** The cached settings of a file's bucket. Undefined also if the token may not read them. */
export async function settingsOf({ buckets }: Store, path: string): Promise<BucketSettings | undefined> {
  const bucket = bucketOf(path);
  return bucket === undefined ? undefined : ((await unlessDenied(buckets.settings(bucket))) ?? undefined);
}

/** A token for only a part of a bucket cannot read the bucket's settings. */
export async function unlessDenied<Value>(read: Promise<Value>): Promise<Value | null> {
  try {
    return await read;
  } catch (error) {
    if (codeOf(error) !== "ACCESS_DENIED") throw error;
    return null;
  }
}

function hasTrash({ client }: Store, settings: BucketSettings | undefined): boolean {
  return ownKeepMs(settings?.keep) !== undefined || (!settings?.hasNoTrash && client.map.policy.keepVersions > 0);
}

export async function deletionRule(store: ConsoleRequest, folder: string): Promise<DeletionRule> {
  const settings = await currentSettings(store, markerOf(folder));
  const keepMs = ownKeepMs(settings?.keep);
  const trashMs = keepMs ?? tombstoneGraceMs(store.client.map.policy);
  if (settings === null) return { keeps: "unknown", trashMs };
  const isVersioned = statusOf(settings?.versioned ?? []) === "Enabled";
  const keeps = isVersioned ? "versions" : hasTrash(store, settings) ? "trash" : "nothing";
  const { bucket, listing: { prefix: own } = { prefix: "" } } = onFolder("ListBucket", folder);
  const hasLifecycle =
    !(await store.rights.allows(onBucket("GetLifecycleConfiguration", bucket))) ||
    settings?.lifecycle.some(
      ({ isOff, discardAfterMs, prefix }) =>
        !isOff && discardAfterMs !== undefined && (own.startsWith(prefix) || prefix.startsWith(own)),
    );
  const hasAutoPurge = keeps === "trash" && keepMs === undefined && store.client.map.policy.autoPurge;
  const hasObjectLock = settings?.objectLock !== undefined;
  return {
    keeps,
    trashMs,
    ...(hasLifecycle && { hasLifecycle }),
    ...(hasAutoPurge && { hasAutoPurge }),
    ...(hasObjectLock && { hasObjectLock }),
  };
}

/**
 * Whether deleting or replacing the current version would lose it permanently. That is so in a bucket without a trash, or with
 * `--keep-versions 0`, unless the bucket's versioning keeps it. Undefined if the token may not read the bucket's settings.
 */
export async function isDeletionPermanent(store: Store, path: string, current: Version): Promise<boolean | undefined> {
  const settings = await currentSettings(store, path);
  if (settings === null) return undefined;
  return !hasTrash(store, settings) && !mustStay(settings?.versioned ?? [], current, store.client.timeMs());
}

export async function checkOverwrite(store: Store, path: string): Promise<OverwriteCheck> {
  const current = await store.client.head(path);
  return {
    version: current?.version ?? 0,
    isLostForGood: current !== undefined && (await isDeletionPermanent(store, path, current)) !== false,
  };
}
