/**
 * What each kind of mutation requires of a head, and what it does to it. A `check` function returns the reason for a refusal, if
 * there is one. An `apply` function runs only after that check and the shared ones of decide.ts have passed. All are pure.
 */

import { textBytes } from "../base/bytes.ts";
import { assert, type ErrorCode } from "../base/errors.ts";
import { archivedVersionIn, isArchivedName } from "../base/register-name.ts";
import { isLocked, mayRelock, withoutLock } from "../cluster/retention/locks.ts";
import { isCovered, type Keep } from "../cluster/retention/mirror-keep.ts";
import { keptFromMs, type Periods } from "../cluster/retention/versioning.ts";
import { ARCHIVED_RANGES_MAX, HEADERS_BYTES_MAX, METADATA_BYTES_MAX } from "../limits.ts";
import { plainExtents, savedBytesOf } from "../wire/extents.ts";
import type {
  Amend,
  Discard,
  Head,
  Mutate,
  Put,
  Remove,
  Restore,
  SetAttributes,
  SetClaim,
  SetLease,
  Version,
} from "../wire/generated/messages.ts";
import { moveHeaders } from "../wire/rename-record.ts";
import { archivedUpTo, isArchived, lastNumber, olderWith, withoutArchived } from "./archived.ts";
import { sameAttributes, sameTexts, withAttributes } from "./attributes.ts";
import { headerBytes } from "./customer-key.ts";
import { asNewFile, claimIdOf, fileIdOf, IMPORTED_TYPE, MOVED_TYPE } from "./file-id.ts";
import { isInline, isLive, keptVersion, NO_VERSION } from "./head.ts";
import { type HistoryLimits, historyAfter, mustStay } from "./history.ts";
import { bytesOfAll, fitsAsPrevious, fitsHistory } from "./history-room.ts";
import { leaseRefusal, leasesAfterChange, leasesAfterVersion } from "./leases.ts";

/** Where the inline bytes of a proposed head come from. */
export type ContentOrigin =
  | { readonly from: "mutation" }
  | { readonly from: "version"; readonly version: Version }
  | { readonly from: "archive"; readonly version: Version }
  | { readonly from: "nowhere" };

/** What a coordinator has looked up outside the head. */
export interface ExternalLookups {
  /** When the file's bucket had versioning. */
  readonly periods?: Periods;
  /** The archived version to discard. Undefined: it is not archived, or somebody has begun to discard it. */
  readonly archived?: Version;
  /** The newest archived version. It becomes current if the last version in the head is discarded. */
  readonly recalled?: Version;
  /** The setting of the window that a discard has asked to spare, if the bucket has one. */
  readonly spared?: Keep | undefined;
}

/** The retention settings and the time that apply to a change of a file. */
export interface Terms extends HistoryLimits {
  /** The time of the change. */
  readonly nowMs: number;
  /** Returns the time by which the lock of a version ends (P59). Default: `nowMs`. */
  readonly passedMs?: (version: Version) => number;
  /** The `receivedAtMs` of the new version. It is never taken from a client, or from a version that is copied or restored. */
  readonly receivedAtMs?: number | undefined;
}

interface Context {
  /** The chosen head that the mutation changes. */
  readonly base: Head;
  readonly mutate: Mutate;
  readonly terms: Terms;
  readonly lookups: ExternalLookups;
}

interface Applied {
  /** A "changed" head has a new version, and a "revised" one does not. */
  readonly kind: "changed" | "revised";
  /** The next head. The operation is not yet in its list of recent operations. */
  readonly head: Head;
  /** The version that the answer names. */
  readonly versionNumber: number;
  readonly content: ContentOrigin;
}

interface Mutation {
  readonly check: () => ErrorCode | undefined;
  readonly apply: () => Applied;
}

const NO_CHECK = (): undefined => undefined;

/** The decoder lets a request have only one of these kinds. The coordinator has already turned a copy into a put. */
export function mutationOf(context: Context): Mutation {
  const { put, remove, restore, amend, discard, attributes, claim, lease } = context.mutate;
  if (put) return { check: () => checkPut(context), apply: () => applyPut(context, put) };
  if (remove) return { check: () => checkRemove(context, remove), apply: () => applyRemove(context, remove) };
  if (restore) return { check: () => checkRestore(context, restore), apply: () => applyRestore(context, restore) };
  if (amend) return { check: () => checkAmend(context, amend), apply: () => applyAmend(context, amend) };
  if (discard) return { check: () => checkDiscard(context, discard), apply: () => applyDiscard(context, discard) };
  if (attributes) return { check: () => checkAttributes(context, attributes), apply: () => applyAttributes(context, attributes) };
  if (claim) return { check: () => checkClaim(context, claim), apply: () => applyClaim(context, claim) };
  if (lease) return { check: () => checkLease(context, lease), apply: () => applyLease(context, lease) };
  return { check: NO_CHECK, apply: () => applyLeftOut(context) };
}

/** Where the bytes come from when a stored version is proposed again. */
export function storedContent(version: Version): ContentOrigin {
  return isInline(version) ? { from: "version", version } : { from: "nowhere" };
}

// ---------------------------------------------------------------------------------- mutations that add a version

/** A copy from the file's own archive restores a version. That version may have been discarded since it was read (P37). */
function checkPut({ base, mutate: { copy, path } }: Context): ErrorCode | undefined {
  const restored = copy ? archivedVersionIn(copy.from, path) : undefined;
  return restored === undefined || isArchived(base, restored) || keptVersion(base, restored) ? undefined : "NOT_FOUND";
}

function applyPut(context: Context, put: Put): Applied {
  const next = { ...put.version, ...nextIdentity(context), tombstone: false, extents: plainExtents(put.version.extents) };
  return addVersion(context, next, isInline(next) ? { from: "mutation" } : { from: "nowhere" });
}

function checkRemove({ base }: Context, { always, moved }: Remove): ErrorCode | undefined {
  // An object that a migration has left out still exists at MinIO, so its deletion must be recorded.
  if (!always && !base.leftOut && !isLive(base)) return "NOT_FOUND";
  // A rename removes its source only if it still has the claim, and the target has the same attributes (P47).
  if (moved && (claimIdOf(base.current) !== moved.claim || !sameAttributes(base.current, moved.copy))) return "VERSION_DIFFERS";
  return undefined;
}

function applyRemove(context: Context, { by, moved, imported }: Remove): Applied {
  const identity = nextIdentity(context);
  const contentType = moved?.to ? MOVED_TYPE : imported ? IMPORTED_TYPE : "";
  const fileId = fileIdOf(context.base.current);
  const headers = moved?.to ? moveHeaders({ to: moved.to, version: moved.copy.version, fileId }) : {};
  const tombstone = { ...NO_VERSION, ...identity, modifiedAtMs: identity.writtenAtMs, by, contentType, headers };
  return addVersion(context, tombstone, { from: "nowhere" });
}

function checkRestore({ base }: Context, restore: Restore): ErrorCode | undefined {
  const source = keptVersion(base, restore.version);
  return source === undefined || source.tombstone ? "NOT_FOUND" : undefined;
}

function applyRestore(context: Context, { version, by }: Restore): Applied {
  const source = keptVersion(context.base, version);
  assert(source !== undefined && !source.tombstone, "checkRestore has found the restored version");
  const next = { ...asNewFile(source), ...nextIdentity(context), by, headers: withoutLock(source.headers) };
  return addVersion(context, next, storedContent(source));
}

/** A version is never older than the one before it, so the times say which one was current when. */
function nextIdentity({ base, mutate, terms, lookups }: Context): Pick<Version, "version" | "operation" | "writtenAtMs"> {
  const version = lastNumber(base) + 1;
  const earliestMs = Math.max(terms.nowMs, base.current.writtenAtMs);
  const writtenAtMs = writeTimeOf(base, mutate, keptFromMs(lookups.periods ?? [], earliestMs));
  return { version, operation: mutate.operation, writtenAtMs };
}

/** An imported version keeps its original time, unless that is in the future or before the time of the current version. */
function writeTimeOf({ current }: Head, { originalAtMs }: Mutate, nowMs: number): number {
  return Math.max(originalAtMs ? Math.min(originalAtMs, nowMs) : nowMs, current.writtenAtMs);
}

/** Makes `next` the current version. The previous one enters the history, unless `next` replaces it (P49). */
function addVersion({ base, mutate, terms, lookups: { periods = [] } }: Context, next: Version, content: ContentOrigin): Applied {
  const { receivedAtMs } = terms;
  const isReplaced =
    replacesCurrent(base, mutate) &&
    !mustStay(periods, base.current, next.writtenAtMs) &&
    (fitsHistory(base.history.length, bytesOfAll(base.history), next) || fitsAsPrevious(base.history, next));
  // A version that replaces a closed one holds that one's content, so it counts as closed, too.
  const isUnclosed = mutate.put?.unclosed === true && (!isReplaced || base.current.unclosed === true);
  const received = receivedAtMs || next.receivedAtMs ? { ...next, receivedAtMs } : next;
  const version = withSaveState(received, { replaced: isReplaced ? (base.current.replaced ?? 0) + 1 : 0, isUnclosed });
  const droppedId = mutate.remove?.noTrash && isLive(base) ? fileIdOf(base.current) : undefined;
  const { archived = [], storedBytes = 0, savedBytes } = base.older ?? {};
  const head: Head = {
    current: version,
    history: isReplaced || isArchivedAgain(base, mutate) ? base.history : historyAfter(base, version, terms, periods, droppedId),
    window: base.window,
    forgotten: base.forgotten,
    older: olderWith(version.version, version.version, archived, storedBytes, savedBytes),
    leases: leasesAfterVersion(base, mutate),
    leftOut: mutate.leftOut?.next,
  };
  return { kind: "changed", head, versionNumber: version.version, content };
}

/** Whether a coordinator repeats an interrupted move to the archive (P37). A lock must not keep the same version twice. */
function isArchivedAgain({ current }: Head, { path, operation }: Mutate): boolean {
  return operation.random === current.operation.random && isArchivedName(path);
}

/** P49: a put may replace only the version that it names, and only if the same writer has made that for the same file. */
function replacesCurrent({ current }: Head, { put, precondition }: Mutate): boolean {
  if (!put?.replaces || current.tombstone || !precondition?.version || precondition.random === "") return false;
  return put.version.by === current.by && put.version.fileId === fileIdOf(current);
}

/** Sets `replaced` and `unclosed`. They belong to the version's own register, so a copy or restore does not inherit them. */
function withSaveState(version: Version, { replaced, isUnclosed }: { replaced: number; isUnclosed: boolean }): Version {
  if (replaced === (version.replaced ?? 0) && isUnclosed === (version.unclosed ?? false)) return version;
  return { ...version, replaced: replaced || undefined, unclosed: isUnclosed || undefined };
}

// --------------------------------------------------------------------------------- mutations that add no version

function checkAmend({ base, terms }: Context, amend: Amend): ErrorCode | undefined {
  const version = amend.version > 0 ? keptVersion(base, amend.version) : undefined;
  if (version === undefined || version.tombstone || version.operation.random !== amend.random) return "VERSION_DIFFERS";
  const headers = changedHeaders(version, amend.headers);
  if (headerBytes(headers) > HEADERS_BYTES_MAX) return "BAD_USAGE";
  if (!mayRelock(version.headers, headers, lockTimeMs(terms, version), amend.bypass === true)) return "NOT_ALLOWED";
  return undefined;
}

function applyAmend({ base }: Context, { version, headers, attributes, closed }: Amend): Applied {
  const amended = (one: Version): Version =>
    one.version === version
      ? { ...one, headers: changedHeaders(one, headers), ...attributes, ...(closed && { unclosed: undefined }) }
      : one;
  const head = { ...base, current: amended(base.current), history: base.history.map(amended) };
  return { kind: "revised", head, versionNumber: version, content: storedContent(base.current) };
}

/** An empty value removes a header. Others stay, so that two amendments at the same time do not undo each other. */
function changedHeaders({ headers }: Version, changed: Version["headers"]): Version["headers"] {
  return Object.fromEntries(Object.entries({ ...headers, ...changed }).filter(([, value]) => value !== ""));
}

/** How long an editor may take back what it has written. Clients do so at once, unless the cluster is unavailable. */
const TAKE_BACK_MS = 10 * 60_000;

/** A mount stores a temporary file empty when it is created, which may be hours before its content is complete. */
function mayTakeBack(editor: string, { by, writtenAtMs, sizeBytes, tombstone }: Version, nowMs: number): boolean {
  return by === editor && (nowMs - writtenAtMs <= TAKE_BACK_MS || (sizeBytes === 0 && !tombstone));
}

function checkDiscard({ base, terms, lookups }: Context, discard: Discard): ErrorCode | undefined {
  const { version, random, bypass = false, editor } = discard;
  const kept = version > 0 ? keptVersion(base, version) : undefined;
  if (kept === undefined && !isArchived(base, version)) return "NOT_FOUND";
  const found = kept ?? lookups.archived;
  if (found !== undefined && found.operation.random !== random) return "VERSION_DIFFERS";
  if (found !== undefined && editor && !mayTakeBack(editor, found, terms.nowMs)) return "ACCESS_DENIED";
  if (found !== undefined && isLocked(found.headers, lockTimeMs(terms, found), bypass)) return "NOT_ALLOWED";
  if (found !== undefined && lookups.spared !== undefined && isCovered(lookups.spared, found)) return "ACCESS_DENIED";
  // The limit on ranges never keeps an owner from undoing the latest change, which may be a deletion.
  if (kept === base.current) return undefined;
  const ranges = base.older?.archived ?? [];
  const leavesGap = kept !== undefined || withoutArchived(ranges, version).length > ranges.length;
  return leavesGap && ranges.length >= 2 * ARCHIVED_RANGES_MAX ? "BAD_USAGE" : undefined;
}

function applyDiscard({ base, lookups }: Context, { version }: Discard): Applied {
  assert(keptVersion(base, version) !== undefined || isArchived(base, version), "checkDiscard has found the discarded version");
  const head = withoutVersion(base, version, lookups);
  const { current } = head;
  const content: ContentOrigin =
    current === lookups.recalled && isInline(current) ? { from: "archive", version: current } : storedContent(current);
  return { kind: "revised", head, versionNumber: version, content };
}

/** The head without one version. If that was the current one, the one before it is current again. */
function withoutVersion(base: Head, number: number, { archived: discarded, recalled }: ExternalLookups): Head {
  const archived = withoutArchived(base.older?.archived ?? [], number);
  const gone = (isArchived(base, number) ? discarded : undefined) ?? NO_VERSION;
  const storedBytes = (base.older?.storedBytes ?? 0) - gone.sizeBytes;
  const savedBytes = (base.older?.savedBytes ?? 0) - savedBytesOf(gone);
  const last = lastNumber(base);
  if (base.current.version !== number) {
    const history = base.history.filter(({ version }) => version !== number);
    return { ...base, history, older: olderWith(base.current.version, last, archived, storedBytes, savedBytes) };
  }
  const [next, ...history] = base.history;
  if (next !== undefined)
    return { ...base, current: next, history, older: olderWith(next.version, last, archived, storedBytes, savedBytes) };
  const current = recalled ?? NO_VERSION;
  const left = archivedUpTo(archived, current.version - 1);
  const older = olderWith(current.version, last, left, storedBytes - current.sizeBytes, savedBytes - savedBytesOf(current));
  return { ...base, current, older };
}

function checkAttributes({ base, terms }: Context, attributes: SetAttributes): ErrorCode | undefined {
  if (!isLive(base)) return "VERSION_DIFFERS";
  const { current } = base;
  const hasLock = isLocked(current.headers, lockTimeMs(terms, current), false);
  const changed = withAttributes(current, attributes);
  if (textBytes(changed.metadata) > Math.max(METADATA_BYTES_MAX, textBytes(current.metadata))) return "BAD_USAGE";
  // To S3 clients, the metadata is a part of the object, so a lock protects it.
  return hasLock && !sameTexts(current.metadata, changed.metadata) ? "NOT_ALLOWED" : undefined;
}

function applyAttributes({ base }: Context, attributes: SetAttributes): Applied {
  return revised({ ...base, current: withAttributes(base.current, attributes) });
}

function checkClaim({ base }: Context, claim: SetClaim): ErrorCode | undefined {
  return claimIdOf(base.current) !== claim.expected ? "CONFLICT" : undefined;
}

function applyClaim({ base }: Context, { claim }: SetClaim): Applied {
  return revised({ ...base, current: { ...base.current, claim } });
}

function checkLease({ base, terms }: Context, lease: SetLease): ErrorCode | undefined {
  return leaseRefusal(base, lease, terms.nowMs);
}

function applyLease({ base, terms }: Context, lease: SetLease): Applied {
  return revised({ ...base, leases: leasesAfterChange(base, lease, terms.nowMs) });
}

function applyLeftOut({ base, mutate: { leftOut } }: Context): Applied {
  assert(leftOut !== null && leftOut !== undefined, "a mutation of no other kind sets the mark of a left-out object");
  return revised({ ...base, leftOut: leftOut.next });
}

/** The result of a mutation whose answer names the current version. */
function revised(head: Head): Applied {
  return { kind: "revised", head, versionNumber: head.current.version, content: storedContent(head.current) };
}

/** The time with which the end of the version's lock is compared (P59). */
function lockTimeMs({ passedMs, nowMs }: Terms, version: Version): number {
  return passedMs?.(version) ?? nowMs;
}
