/** Describes a deleted file for the trash view: what a restore would bring back, and until when. */

import type { FileVersion } from "../../../client/types.ts";
import { dueAtMs, type LifecycleRule, ruleApplies } from "../../../core/cluster/retention/lifecycle.ts";
import { LOCK, retainedUntilMs } from "../../../core/cluster/retention/locks.ts";
import { keptUntilMs, ownKeepMs } from "../../../core/cluster/retention/mirror-keep.ts";
import { tombstoneGraceMs } from "../../../core/cluster/retention/retention.ts";
import { isKept } from "../../../core/cluster/retention/versioning.ts";
import { MOVED_TYPE } from "../../../core/register/file-id.ts";
import { mustStay } from "../../../core/register/history.ts";
import type { ListEntry } from "../../../core/wire/generated/messages.ts";
import { bucketOf } from "../../buckets/bucket-name.ts";
import { earlierDeleted, hasBegun, recentVersions, storedVersions } from "../../buckets/versions.ts";
import type { TrashEntry } from "../models/file-model.ts";
import type { ConsoleRequest } from "../requests/call.ts";
import { settingsOf } from "../requests/deletion-rules.ts";
import { onBucket, onObject } from "../requests/needs.ts";
import { shownEntry } from "./files.ts";

const NEVER = Number.POSITIVE_INFINITY;

export async function trashEntry(request: ConsoleRequest, entry: ListEntry): Promise<TrashEntry> {
  const { path, writtenAtMs } = entry;
  const { lifecycle = [], keep, objectLock } = (await settingsOf(request, path)) ?? {};
  // A restore brings back the newest content, which can lie behind several delete markers, or behind a moved file.
  let [content, deletion]: (FileVersion | undefined)[] = [];
  let newerOld = -1;
  for await (const version of storedVersions(request, path)) {
    if (!version.tombstone && version.version <= entry.version) {
      content = version;
      break;
    }
    deletion = version;
    newerOld += 1;
  }
  const isVersioned = await isKeptByVersioning(request, entry);
  const byAgeMs = isVersioned ? NEVER : writtenAtMs + (ownKeepMs(keep) ?? tombstoneGraceMs(request.client.map.policy));
  const showsRules = await maySeeRules(request, path, objectLock && content);
  const byRuleMs =
    showsRules && content && deletion ? discardedAtMs(lifecycle, path, content, deletion.writtenAtMs, newerOld) : NEVER;
  const byHistoryMs = keptUntilMs(keep, content ?? entry, deletion ?? entry);
  const expiresAtMs = Math.max(byHistoryMs, Math.min(byAgeMs, byRuleMs));
  const isMoved = deletion?.contentType === MOVED_TYPE;
  return {
    ...shownEntry(entry),
    sizeBytes: content?.sizeBytes ?? entry.sizeBytes,
    changedAtMs: writtenAtMs,
    expiresAtMs: expiresAtMs === NEVER ? null : expiresAtMs,
    ...(!showsRules && { mayExpireEarlier: true }),
    isVersioned,
    isInHistory: ownKeepMs(keep) !== undefined && byHistoryMs > request.client.timeMs(),
    isMoved,
    coversDeleted: isMoved && (await earlierDeleted(request, path, await recentVersions(request, path))) !== undefined,
  };
}

/** The time at which a rule deletes a version reveals that rule, and in a bucket with object lock also the version's lock. */
async function maySeeRules({ rights }: ConsoleRequest, path: string, lockable: FileVersion | undefined): Promise<boolean> {
  const toSeeLock = (["GetObjectRetention", "GetObjectLegalHold"] as const).map((action) =>
    onObject(action, path, lockable?.version),
  );
  for (const need of [onBucket("GetLifecycleConfiguration", bucketOf(path) ?? ""), ...(lockable ? toSeeLock : [])])
    if (!(await rights.allows(need))) return false;
  return true;
}

/** When the first lifecycle rule discards an old version. `newerOld` old versions are newer than it. */
function discardedAtMs(
  rules: readonly LifecycleRule[],
  path: string,
  version: FileVersion,
  replacedAtMs: number,
  newerOld: number,
): number {
  if (version.headers[LOCK.HOLD] === "ON") return NEVER;
  const key = path.slice(path.indexOf("/", 1) + 1);
  const times = rules
    .filter((rule) => !rule.isOff && newerOld >= (rule.keepOld ?? 0) && ruleApplies(rule, key, version))
    .map(({ discardAfterMs }) => (discardAfterMs === undefined ? NEVER : dueAtMs(discardAfterMs, replacedAtMs)));
  return Math.max(Math.min(...times), retainedUntilMs(version.headers));
}

/** A deleted file does not expire while versioning keeps any of its versions. */
async function isKeptByVersioning(request: ConsoleRequest, { path, writtenAtMs }: ListEntry): Promise<boolean> {
  const { versioned = [] } = (await settingsOf(request, path)) ?? {};
  if (!hasBegun(versioned, writtenAtMs)) return false;
  let replacedAtMs = writtenAtMs;
  if (isKept(versioned, replacedAtMs)) return true;
  for await (const version of storedVersions(request, path)) {
    if (mustStay(versioned, version, replacedAtMs)) return true;
    replacedAtMs = version.writtenAtMs;
  }
  return false;
}
