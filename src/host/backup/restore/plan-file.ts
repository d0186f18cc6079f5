/** Decides which saved versions of one file are written, given the versions that the store has. Pure. */

import { isDeepStrictEqual } from "node:util";
import { unreachable } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { isMarker } from "../../../core/base/register-name.ts";
import { type BucketSettings, rulesInForce } from "../../../core/bucket-settings/settings.ts";
import { expiresAtMs, isOldVersionExpired, type LifecycleRule, ruleApplies } from "../../../core/cluster/retention/lifecycle.ts";
import { LOCK, retainedUntilMs, withoutLock } from "../../../core/cluster/retention/locks.ts";
import { isKept } from "../../../core/cluster/retention/versioning.ts";
import { KEY_ENVELOPE } from "../../../core/register/customer-key.ts";
import { Kind, type Version } from "../../../core/wire/generated/messages.ts";
import { NULL, ownId, statusOf, storedId } from "../../../frontends/buckets/versions.ts";
import { etagOf, originIn, originsIn } from "../../../frontends/s3-protocol/attributes.ts";
import type { Line, SavedVersion } from "../format/records.ts";

export interface Step {
  readonly version: SavedVersion;
  /** False: the version gets the present time. */
  readonly keepsTime: boolean;
}

export interface FilePlan {
  /** Oldest first. */
  readonly steps: readonly Step[];
  /** How the store's current version differs from the saved one, if it stays all the same. This continues "the file …". */
  readonly difference?: string | undefined;
  /** The store's current version equals the saved one. This step replaces it if its content turns out to be damaged. */
  readonly repair?: Step;
  /** The number of older saved versions that the store lacks, and that cannot be put under this name. */
  readonly skippedVersions: number;
}

/** How the file in the store relates to the saved one. `current` is the version that was current in the backup. */
type FileState =
  /** The store has no version of the file, or only those that an interrupted restore has written. */
  | { readonly kind: "unfinished"; readonly remaining: readonly Step[] }
  | { readonly kind: "deleted-in-backup" }
  | { readonly kind: "deleted-in-store"; readonly current: SavedVersion }
  | { readonly kind: "same"; readonly current: SavedVersion; readonly top: Version }
  | { readonly kind: "different"; readonly current: SavedVersion; readonly difference: string };

/** `stored` are all versions in the store, newest first, and `settings` are those of their bucket. */
export function planFile(
  { path, versions }: Line,
  stored: readonly Version[],
  settings: BucketSettings,
  overwrite: boolean,
  nowMs: number,
  isOlder = false,
): FilePlan {
  const storedIds = idsOf(stored);
  const state = isOlder ? fallenBack(versions, stored, settings) : classifyFile(versions, stored, storedIds, settings, nowMs);
  const action = actionFor(state, path, overwrite);
  return { ...action, skippedVersions: countSkipped(versions, action.steps, storedIds) };
}

/** A file that has lost its latest changes (lost-versions.ts) gets them again. */
function fallenBack(versions: readonly SavedVersion[], [top]: readonly Version[], settings: BucketSettings): FileState {
  const remaining = historySteps(versions, settings).filter(({ version }) => version.version > (top?.version ?? 0));
  return { kind: "unfinished", remaining };
}

function classifyFile(
  versions: readonly SavedVersion[],
  stored: readonly Version[],
  storedIds: ReadonlySet<string>,
  settings: BucketSettings,
  nowMs: number,
): FileState {
  const history = historySteps(versions, settings);
  const [top] = stored;
  if (top === undefined) return { kind: "unfinished", remaining: history };
  const remaining = remainingSteps(history, stored);
  // If the store has one of the later versions, the restored one was put on top of it, and no restore was interrupted.
  const hasLaterVersion = remaining.some(({ version }) => storedIds.has(ownId(version)));
  if (remaining.length > 0 && !hasLaterVersion) return { kind: "unfinished", remaining };

  const current = versions.at(-1);
  if (current === undefined || current.kind === "deleted") return { kind: "deleted-in-backup" };
  if (top.tombstone) return { kind: "deleted-in-store", current };
  if (!isSame(top, current)) return { kind: "different", current, difference: "differs from the backup" };
  const lockLoss = settings.objectLock && lostLock(top, current, nowMs);
  if (lockLoss !== undefined) return { kind: "different", current, difference: lockLoss };
  return { kind: "same", current, top };
}

function actionFor(state: FileState, path: string, overwrite: boolean): Omit<FilePlan, "skippedVersions"> {
  switch (state.kind) {
    case "unfinished":
      return { steps: state.remaining };
    case "deleted-in-backup":
      // A restore never deletes a file that somebody else has written, not even with `overwrite`.
      return { steps: [] };
    case "deleted-in-store":
      return { steps: [stepOnTop(state.current)] };
    case "same":
      // An empty file has no content that could be damaged.
      if (state.current.sizeBytes === 0) return { steps: [] };
      return { steps: [], repair: repairOf(state.top, state.current) };
    case "different": {
      if (overwrite) return { steps: [stepOnTop(state.current)] };
      const isDirectory = isMarker(path) && state.current.sizeBytes === 0;
      return isDirectory ? { steps: [] } : { steps: [], difference: state.difference };
    }
    default:
      return unreachable(state);
  }
}

/** With its old time, the version would make the one below it count as replaced long ago, and retention would discard that. */
function stepOnTop(version: SavedVersion): Step {
  return { version, keepsTime: false };
}

/** The IDs that these versions have in the store, and those that they had before they were restored or imported. */
export function idsOf(stored: readonly Version[]): ReadonlySet<string> {
  return new Set(stored.flatMap((one) => [ownId(storedId(one)), ...originsIn(one.headers).map(({ versionId }) => versionId)]));
}

/** Counts the older saved versions with content that the store neither has nor gets. */
function countSkipped(versions: readonly SavedVersion[], steps: readonly Step[], storedIds: ReadonlySet<string>): number {
  const written = new Set(steps.map(({ version }) => version));
  return versions.slice(0, -1).filter((one) => one.kind !== "deleted" && !written.has(one) && !storedIds.has(ownId(one))).length;
}

/** A repair changes only the content. A lock that was added since the backup stays, and a withdrawn ACL does not return. */
function repairOf(stored: Version, saved: SavedVersion): Step {
  const { modifiedAtMs, modifiedNs, headers } = stored;
  return stepOnTop({ ...saved, modifiedAtMs, modifiedNs, headers: { ...headers, etag: etagOf(stored) } });
}

function lostLock(stored: Version, saved: SavedVersion, nowMs: number): string | undefined {
  if (saved.headers[LOCK.HOLD] === "ON" && stored.headers[LOCK.HOLD] !== "ON")
    return "lacks the legal hold that it has in the backup";
  const isShorter = retainedUntilMs(saved.headers) > Math.max(nowMs, retainedUntilMs(stored.headers));
  return isShorter ? "has a shorter retention than in the backup" : undefined;
}

/**
 * Versions keep their times, with two exceptions. A version has an S3 ID only if its time is in one of the bucket's periods of
 * versioning. And an old time would falsify the past of a bucket whose window (`--keep`) is open.
 */
function historySteps(versions: readonly SavedVersion[], { versioned, keep }: BucketSettings): readonly Step[] {
  const keepsTime = keep?.sinceMs === undefined;
  const firstMoved = versions.findIndex((one) => !keepsTime || (one.versionId !== NULL && !isKept(versioned, one.writtenAtMs)));
  if (firstMoved === -1 && versioned.length > 0) return versions.map((version) => ({ version, keepsTime }));
  if (statusOf(versioned) === "Enabled") return versions.map((version, index) => ({ version, keepsTime: index < firstMoved }));
  return versions.slice(-1).flatMap((version) => (version.kind === "deleted" ? [] : { version, keepsTime }));
}

/** What an interrupted restore has left, if nobody has written the file since. Delete markers have no origin, and are counted. */
function remainingSteps(history: readonly Step[], stored: readonly Version[]): readonly Step[] {
  const content = stored.find(({ tombstone }) => !tombstone);
  const markers = (content === undefined ? stored : stored.slice(0, stored.indexOf(content))).toReversed();
  const origin = content && originIn(content.headers)?.versionId;
  const next = history.findIndex(({ version }) => ownId(version) === origin && content && isSameContent(content, version)) + 1;
  if (content !== undefined && next === 0) return [];
  const areRestored = markers.every((_, index) => history[next + index]?.version.kind === "deleted");
  return areRestored ? history.slice(next + markers.length) : [];
}

export function isSameContent(stored: Version, saved: SavedVersion): boolean {
  if (stored.tombstone || stored.sizeBytes !== saved.sizeBytes) return false;
  return stored.checksum !== "" && saved.checksum !== "" ? stored.checksum === saved.checksum : etagOf(stored) === etagOf(saved);
}

/** Times and locks are not compared: a file is not written again because it was touched, or because its lock was extended. */
function isSame(stored: Version, saved: SavedVersion): boolean {
  const attributesOf = ({ contentType, metadata, mode, owner, headers }: Version | SavedVersion) => {
    const shown = Object.entries(withoutLock(headers)).filter(([name]) => !/^(?:etag$|x-qdfs-|x-amz-checksum-)/.test(name));
    return [contentType, headers[KEY_ENVELOPE], new Map(Object.entries(metadata)), mode, owner?.uid, owner?.gid, new Map(shown)];
  };
  if ((stored.kind === Kind.LINK) !== (saved.kind === "link")) return false;
  return isSameContent(stored, saved) && isDeepStrictEqual(attributesOf(stored), attributesOf(saved));
}

/** A lifecycle rule of the bucket that would delete one of these versions as soon as it is restored to `path`. */
export function expiringRule(
  settings: BucketSettings,
  path: Path,
  steps: readonly Step[],
  nowMs: number,
): LifecycleRule | undefined {
  const key = path.slice(path.indexOf("/", 1) + 1);
  const timeOf = ({ version, keepsTime }: Step): number => (keepsTime ? version.writtenAtMs : nowMs);
  return rulesInForce(settings).find((rule) =>
    steps.some((step, index) => {
      if (key === "" || step.version.kind === "deleted" || !ruleApplies(rule, key, step.version)) return false;
      const next = steps[index + 1];
      if (next !== undefined) return isOldVersionExpired(rule, timeOf(next), steps.length - index - 2, nowMs);
      return (expiresAtMs(rule, timeOf(step)) ?? Number.POSITIVE_INFINITY) <= nowMs;
    }),
  );
}
