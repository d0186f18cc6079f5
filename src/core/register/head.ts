/**
 * Change functions (CASPaxos, Rystsov 2018). From the head that R promises showed, they compute the head to propose, or the
 * outcome to answer without a proposal. They are pure functions.
 *
 * An operation is applied once. The chosen heads form one chain. An operation is applied only if its id is not in the list of the
 * head before, and its stamp is above `forgotten`. Once an id has left the list, `forgotten` is at least its stamp. So an
 * operation that was applied can never qualify again.
 */

import { textBytes } from "../base/bytes.ts";
import { assert, type ErrorCode } from "../base/errors.ts";
import { isArchivedName } from "../base/register-name.ts";
import { isLocked, mayRelock, unlocked } from "../cluster/retention/locks.ts";
import { isKept, keptFromMs, type Periods } from "../cluster/retention/versioning.ts";
import { ARCHIVED_RANGES_MAX, HEADERS_BYTES_MAX, METADATA_BYTES_MAX } from "../limits.ts";
import { plainExtents } from "../wire/extents.ts";
import type { Mutate, Precondition, SetAttributes } from "../wire/messages.ts";
import { type Head, Kind, type OperationId, type Outcome, type Version } from "../wire/messages.ts";
import { archivedUpTo, isArchived, lastNumber, olderWith, withArchived, withoutArchived } from "./archived.ts";
import { metadataBytesOf, sameAttributes, sameTexts, withAttributes } from "./attributes.ts";
import { attributesChecksum } from "./file-attributes.ts";
import { asNewFile, claimIdOf, fileIdOf, MOVED_TYPE, unclaimed } from "./file-id.ts";
import { bytesOfAll, fitsHistory, HISTORY_BYTES_MAX, historyBytes } from "./history-room.ts";
import { leaseRefusal, leasesAfterChange, leasesAfterVersion, passesFence } from "./leases.ts";

/** Operation ids that a head remembers (P12). With more concurrent writers of ONE file, some must send their operation again. */
export const WINDOW_OPERATIONS = 32;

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
}

export type Decision =
  /** The operation is in the list of recent operations, with this outcome (P12). */
  | { readonly kind: "recorded"; readonly outcome: Outcome; readonly version: Version | null }
  /** The operation is older than what the list has forgotten, so it may have been applied before (P12). Nothing is proposed. */
  | { readonly kind: "stale" }
  /** A precondition does not hold. On a later attempt, `head` is proposed to record the refusal (P13). */
  | { readonly kind: "refused"; readonly outcome: Outcome; readonly head: Head; readonly content: ContentOrigin }
  /** The head changes without a new version: leases, attributes, a claim or a mark change, or a version is discarded. */
  | { readonly kind: "revised"; readonly outcome: Outcome; readonly head: Head; readonly content: ContentOrigin }
  | {
      readonly kind: "changed";
      readonly outcome: Outcome;
      readonly version: Version;
      readonly head: Head;
      readonly content: ContentOrigin;
    };

/**
 * The head of a file that was never written, or was erased. `forgotten` comes from the answers of replicas without the file
 * (P14).
 */
export function absentHead(forgotten: number): Head {
  return { current: NO_VERSION, history: [], window: [], forgotten };
}

/** Version 0, before version 1. It also carries the recorded refusals of a file that does not exist. */
const NO_VERSION: Version = {
  version: 0,
  tombstone: true,
  operation: { stamp: 0, random: "" },
  sizeBytes: 0,
  modifiedAtMs: 0,
  writtenAtMs: 0,
  checksum: "",
  contentType: "",
  metadata: {},
  mode: 0,
  by: "",
  extents: [],
  kind: Kind.FILE,
  modifiedNs: 0,
  headers: {},
};

/** A head that names only this version. With it, the bytes of the version can be verified wherever they are stored. */
export function headAlone(version: Version): Head {
  return { current: version, history: [], window: [], forgotten: 0 };
}

/** The usual number of versions that move from a head to the archive at a time. */
const ARCHIVED_AT_ONCE = 10;
/** The maximum number of versions archived at a time, if a head has many more versions than it should. */
const ARCHIVED_AT_ONCE_MAX = 100;

/** The newest stamp in the head. When the file is erased, `forgotten` rises to it (P14). */
export function newestStamp({ current, window, forgotten }: Head): number {
  return window.reduce(
    (newest, { operation }) => Math.max(newest, operation.stamp),
    Math.max(forgotten, current.operation.stamp),
  );
}

export function isLive(head: Head | undefined): head is Head {
  return head !== undefined && !head.current.tombstone;
}

/** Whether the bytes of the version are stored inline, in the replica's row. */
export function isInline(version: Version): boolean {
  return !version.tombstone && version.extents.length === 0;
}

export function sameOperation(a: OperationId, b: OperationId): boolean {
  return a.random === b.random && a.stamp === b.stamp;
}

/** Version `number` of the file, if it is kept. 0 is the current version, even if that is a tombstone. */
export function keptVersion(head: Head, number: number): Version | undefined {
  if (number === 0 || number === head.current.version) return head.current;
  return head.history.find((version) => version.version === number);
}

/** The retention settings and the time that apply to a change of a file. */
export interface Terms {
  /** Earlier versions that a file keeps. */
  readonly keepVersions: number;
  /** Versions that were replaced before this time are dropped, whatever their number. 0: no limit by age. */
  readonly keepSinceMs: number;
  /** The time of the change. */
  readonly nowMs: number;
  /** Returns the time by which the lock of a version ends (P59). Default: `nowMs`. */
  readonly passedMs?: (version: Version) => number;
  /** The `receivedAtMs` of the new version. It is never taken from a client, or from a version that is copied or restored. */
  readonly receivedAtMs?: number | undefined;
}

/**
 * Decides a mutation against `base`, which is known to be chosen. The id is looked up before any precondition (P12). A version is
 * never older than the one before it, so the times say which one was current when.
 */
export function decide(
  base: Head,
  mutate: Mutate,
  { keepVersions, keepSinceMs, nowMs, passedMs = () => nowMs, receivedAtMs }: Terms,
  besides: ExternalLookups = {},
): Decision {
  const recorded = base.window.find((outcome) => sameOperation(outcome.operation, mutate.operation));
  if (recorded !== undefined) {
    return { kind: "recorded", outcome: recorded, version: recorded.refusal === "" ? (madeBy(base, recorded) ?? null) : null };
  }
  if (mutate.operation.stamp <= base.forgotten) return { kind: "stale" };

  const refusal = refusalOf(base, mutate, nowMs, passedMs, besides);
  if (refusal !== undefined) {
    const outcome: Outcome = { operation: mutate.operation, refusal, version: base.current.version };
    return { kind: "refused", outcome, head: { ...base, ...recordOutcome(base, outcome) }, content: storedContent(base.current) };
  }
  if (mutate.amend) {
    const { version, headers: changed, attributes, closed } = mutate.amend;
    const outcome: Outcome = { operation: mutate.operation, refusal: "", version };
    const amended = (one: Version): Version =>
      one.version === version
        ? { ...one, headers: changedHeaders(one, changed), ...attributes, ...(closed && { unclosed: undefined }) }
        : one;
    const head = { ...base, current: amended(base.current), history: base.history.map(amended), ...recordOutcome(base, outcome) };
    return { kind: "revised", outcome, head, content: storedContent(base.current) };
  }
  if (mutate.attributes || mutate.claim) {
    const { attributes, claim } = mutate;
    const current = attributes ? withAttributes(base.current, attributes) : { ...base.current, claim: claim?.claim };
    const outcome: Outcome = { operation: mutate.operation, refusal: "", version: current.version };
    return {
      kind: "revised",
      outcome,
      head: { ...base, current, ...recordOutcome(base, outcome) },
      content: storedContent(current),
    };
  }
  if (mutate.lease) {
    const outcome: Outcome = { operation: mutate.operation, refusal: "", version: base.current.version };
    const head = { ...base, leases: leasesAfterChange(base, mutate.lease, nowMs), ...recordOutcome(base, outcome) };
    return { kind: "revised", outcome, head, content: storedContent(base.current) };
  }
  if (mutate.leftOut && !mutate.put && !mutate.remove) {
    const outcome: Outcome = { operation: mutate.operation, refusal: "", version: base.current.version };
    const head = { ...base, leftOut: mutate.leftOut.next, ...recordOutcome(base, outcome) };
    return { kind: "revised", outcome, head, content: storedContent(base.current) };
  }
  if (mutate.discard) {
    const { version } = mutate.discard;
    const outcome: Outcome = { operation: mutate.operation, refusal: "", version };
    const head = { ...without(base, version, besides), ...recordOutcome(base, outcome) };
    const { current } = head;
    const content: ContentOrigin =
      current === besides.recalled && isInline(current) ? { from: "archive", version: current } : storedContent(current);
    return { kind: "revised", outcome, head, content };
  }

  const earliestMs = Math.max(nowMs, base.current.writtenAtMs);
  const { version: next, content } = nextVersion(
    base,
    mutate,
    writeTimeOf(base, mutate, keptFromMs(besides.periods ?? [], earliestMs)),
  );
  const isReplaced =
    replacesCurrent(base, mutate) &&
    !mustStay(besides.periods ?? [], base.current, next.writtenAtMs) &&
    fitsHistory(base.history.length, bytesOfAll(base.history), next);
  // A version that replaces a closed one holds that one's content, so it counts as closed, too.
  const isUnclosed = mutate.put?.unclosed === true && (!isReplaced || base.current.unclosed === true);
  const received = receivedAtMs || next.receivedAtMs ? { ...next, receivedAtMs } : next;
  const version = withSaveState(received, isReplaced ? (base.current.replaced ?? 0) + 1 : 0, isUnclosed);
  const outcome: Outcome = { operation: version.operation, refusal: "", version: version.version };
  const droppedId = mutate.remove?.noTrash && isLive(base) ? fileIdOf(base.current) : undefined;
  const head: Head = {
    current: version,
    history: isReplaced
      ? base.history
      : historyAfter(base, version, { keepVersions, keepSinceMs, nowMs: version.writtenAtMs }, besides.periods ?? [], droppedId),
    ...recordOutcome(base, outcome),
    older: olderWith(version.version, version.version, base.older?.archived ?? [], base.older?.storedBytes ?? 0),
    leases: leasesAfterVersion(base, mutate),
    leftOut: mutate.leftOut?.next,
  };
  return { kind: "changed", outcome, version, head, content };
}

/** An imported version keeps its original time, unless that is in the future or before the time of the current version. */
function writeTimeOf({ current }: Head, { originalAtMs }: Mutate, nowMs: number): number {
  return Math.max(originalAtMs ? Math.min(originalAtMs, nowMs) : nowMs, current.writtenAtMs);
}

/** P49: a put may replace only the version that it names, and only if the same writer has made that for the same file. */
function replacesCurrent({ current }: Head, { put, precondition }: Mutate): boolean {
  if (!put?.replaces || current.tombstone || !precondition?.version || precondition.random === "") return false;
  return put.version.by === current.by && put.version.fileId === fileIdOf(current);
}

/** Sets `replaced` and `unclosed`. They belong to the version's own register, so a copy or restore does not inherit them. */
function withSaveState(version: Version, replaced: number, isUnclosed: boolean): Version {
  if (replaced === (version.replaced ?? 0) && isUnclosed === (version.unclosed ?? false)) return version;
  return { ...version, replaced: replaced || undefined, unclosed: isUnclosed || undefined };
}

/**
 * Whether a version must stay until somebody discards it (P37). Versioning also keeps what was there when it began. So the
 * time at which a version was replaced counts, too. A locked version stays in any case: clocks may disagree about when that was,
 * and somebody may have replaced the settings of the bucket.
 */
export function mustStay(
  periods: Periods,
  { writtenAtMs, headers }: Pick<Version, "writtenAtMs" | "headers">,
  replacedAtMs: number,
): boolean {
  return isKept(periods, writtenAtMs) || isKept(periods, replacedAtMs) || isLocked(headers, replacedAtMs, false);
}

/**
 * The versions that must stay although the head has no room for them. They are archived before the next change. The oldest
 * go first: there are very many if the bucket's settings could not be read for a while.
 */
export function versionsBeyondRetention({ current, history }: Head, keepVersions: number, periods: Periods): readonly Version[] {
  const kept = history.filter((version, at) => mustStay(periods, version, (history[at - 1] ?? current).writtenAtMs));
  if (kept.length === 0) return [];
  const sizeBytes = bytesOfAll([current, ...kept]);
  if (sizeBytes > HISTORY_BYTES_MAX) return kept.slice(-ARCHIVED_AT_ONCE_MAX);
  if (history.length < keepVersions + ARCHIVED_AT_ONCE) return [];
  return kept.filter((version) => history.indexOf(version) >= keepVersions).slice(-ARCHIVED_AT_ONCE_MAX);
}

/** The head after these versions have moved to their own registers. What remains is newer than everything in the archive. */
export function archiving(head: Head, versions: readonly Version[]): Head {
  const archived = versions.reduce((ranges, { version }) => withArchived(ranges, version), head.older?.archived ?? []);
  const storedBytes = versions.reduce((sum, { sizeBytes }) => sum + sizeBytes, head.older?.storedBytes ?? 0);
  const newest = versions[0]?.version ?? 0;
  const history = head.history.filter(({ version }) => version > newest);
  return { ...head, history, older: olderWith(head.current.version, lastNumber(head), archived, storedBytes) };
}

/** The head without one version. If that was the current one, the one before it is current again. */
function without(base: Head, number: number, { archived: discarded, recalled }: ExternalLookups): Head {
  const archived = withoutArchived(base.older?.archived ?? [], number);
  const storedBytes = (base.older?.storedBytes ?? 0) - (isArchived(base, number) ? (discarded?.sizeBytes ?? 0) : 0);
  const last = lastNumber(base);
  if (base.current.version !== number) {
    const history = base.history.filter(({ version }) => version !== number);
    return { ...base, history, older: olderWith(base.current.version, last, archived, storedBytes) };
  }
  const [next, ...history] = base.history;
  if (next !== undefined) return { ...base, current: next, history, older: olderWith(next.version, last, archived, storedBytes) };
  const current = recalled ?? NO_VERSION;
  const left = archivedUpTo(archived, current.version - 1);
  return { ...base, current, older: olderWith(current.version, last, left, storedBytes - current.sizeBytes) };
}

/** An empty value removes a header. Others stay, so that two amendments at the same time do not undo each other. */
function changedHeaders({ headers }: Version, changed: Version["headers"]): Version["headers"] {
  return Object.fromEntries(Object.entries({ ...headers, ...changed }).filter(([, value]) => value !== ""));
}

/** Where the bytes come from when a stored version is proposed again. */
function storedContent(version: Version): ContentOrigin {
  return isInline(version) ? { from: "version", version } : { from: "nowhere" };
}

function madeBy(head: Head, outcome: Outcome): Version | undefined {
  return [head.current, ...head.history].find((version) => sameOperation(version.operation, outcome.operation));
}

function refusalOf(
  base: Head,
  mutate: Mutate,
  nowMs: number,
  passedMs: (version: Version) => number,
  { archived }: ExternalLookups,
): ErrorCode | undefined {
  const live = isLive(base);
  // P37: of two coordinators, the one that has read the newer head decides what is in the archive.
  if (isArchivedName(mutate.path) && !mutate.amend && mutate.operation.stamp <= newestStamp(base)) return "VERSION_DIFFERS";
  if (!passesFence(base, mutate)) return "WRONG_STATE";
  if (mutate.lease) return leaseRefusal(base, mutate.lease, nowMs);
  if (mutate.claim && !live) return "NOT_FOUND";
  if (mutate.precondition) {
    const refusal = preconditionRefusal(base, mutate.precondition);
    if (refusal !== undefined) return refusal;
  }
  if (mutate.leftOut?.expected && mutate.leftOut.expected !== base.leftOut) return "VERSION_DIFFERS";
  // An object that a move has left out still exists at MinIO, so its deletion must be recorded.
  if (mutate.remove && !base.leftOut && !live && mutate.remove.always !== true) return "NOT_FOUND";
  const moved = mutate.remove?.moved;
  if (moved && (claimIdOf(base.current) !== moved.claim || !sameAttributes(base.current, moved.copy))) return "VERSION_DIFFERS";
  if (mutate.claim && claimIdOf(base.current) !== mutate.claim.expected) return "CONFLICT";
  if (mutate.attributes)
    return live ? attributesRefusal(base.current, mutate.attributes, passedMs(base.current)) : "VERSION_DIFFERS";
  if (mutate.restore) {
    const version = keptVersion(base, mutate.restore.version);
    if (version === undefined || version.tombstone) return "NOT_FOUND";
  }
  if (mutate.amend) {
    const version = mutate.amend.version > 0 ? keptVersion(base, mutate.amend.version) : undefined;
    if (version === undefined || version.tombstone || version.operation.random !== mutate.amend.random) return "VERSION_DIFFERS";
    const headers = changedHeaders(version, mutate.amend.headers);
    if (textBytes(headers) > HEADERS_BYTES_MAX) return "BAD_USAGE";
    if (!mayRelock(version.headers, headers, passedMs(version), mutate.amend.bypass === true)) return "NOT_ALLOWED";
  }
  if (mutate.discard) {
    const { version, random, bypass = false } = mutate.discard;
    const kept = version > 0 ? keptVersion(base, version) : undefined;
    if (kept === undefined && !isArchived(base, version)) return "NOT_FOUND";
    const found = kept ?? archived;
    if (found !== undefined && found.operation.random !== random) return "VERSION_DIFFERS";
    if (found !== undefined && isLocked(found.headers, passedMs(found), bypass)) return "NOT_ALLOWED";
    const ranges = base.older?.archived ?? [];
    // The limit never keeps an owner from undoing the latest change, which may be a deletion.
    if (kept === base.current) return undefined;
    const leavesGap = kept !== undefined || withoutArchived(ranges, version).length > ranges.length;
    if (leavesGap && ranges.length >= 2 * ARCHIVED_RANGES_MAX) return "BAD_USAGE";
  }
  return undefined;
}

/** To S3 clients, the metadata is a part of the object, so a lock protects it. */
function attributesRefusal(current: Version, attributes: SetAttributes, nowMs: number): ErrorCode | undefined {
  const changed = withAttributes(current, attributes);
  if (metadataBytesOf(changed) > Math.max(METADATA_BYTES_MAX, metadataBytesOf(current))) return "BAD_USAGE";
  return isLocked(current.headers, nowMs, false) && !sameTexts(current.metadata, changed.metadata) ? "NOT_ALLOWED" : undefined;
}

function preconditionRefusal(base: Head, precondition: Precondition): ErrorCode | undefined {
  if (precondition.absent && isLive(base)) return "ALREADY_EXISTS";
  if (precondition.version > 0) {
    const same = base.current.version === precondition.version;
    const sameMaker = precondition.random === "" || base.current.operation.random === precondition.random;
    if (!same || !sameMaker) return "VERSION_DIFFERS";
    if (precondition.attributes && precondition.attributes !== attributesChecksum(base.current)) return "VERSION_DIFFERS";
  }
  return undefined;
}

function nextVersion(base: Head, mutate: Mutate, writtenAtMs: number): { version: Version; content: ContentOrigin } {
  const version = lastNumber(base) + 1;
  const { operation } = mutate;
  if (mutate.put) {
    const extents = plainExtents(mutate.put.version.extents);
    const made = { ...mutate.put.version, version, tombstone: false, operation, writtenAtMs, extents };
    return { version: made, content: isInline(made) ? { from: "mutation" } : { from: "nowhere" } };
  }
  if (mutate.remove) {
    const { by, moved } = mutate.remove;
    const contentType = moved?.to ? MOVED_TYPE : "";
    return {
      version: { ...NO_VERSION, version, operation, writtenAtMs, modifiedAtMs: writtenAtMs, by, contentType },
      content: { from: "nowhere" },
    };
  }
  assert(mutate.restore !== null && mutate.restore !== undefined, "a mutation puts, removes or restores");
  const source = keptVersion(base, mutate.restore.version);
  assert(source !== undefined && !source.tombstone, "refusalOf has looked the restored version up");
  const { by } = mutate.restore;
  return {
    version: { ...asNewFile(source), version, operation, writtenAtMs, by, headers: unlocked(source.headers) },
    content: storedContent(source),
  };
}

/**
 * The history, newest first, limited by number, by age and by the bytes of the chunk lists. The version that is superseded now
 * has age 0. Versions that the bucket keeps stay in any case. `nowMs`: the time of the new version. `droppedId`: the id of a
 * file whose versions are not wanted.
 */
function historyAfter(
  base: Head,
  next: Version,
  { keepVersions, keepSinceMs, nowMs }: Terms,
  periods: Periods,
  droppedId: string | undefined,
): readonly Version[] {
  if (base.current.version === 0) return base.history;
  const history: Version[] = [];
  let sizeBytes = 0;
  let replacedAtMs = nowMs;
  let hasRoom = true;
  const versions = [base.current, ...base.history];
  const superseded = oldestSuperseded(versions, next, periods);
  const isFull = (): boolean => versions.length > keepVersions || !fitsHistory(versions.length, bytesOfAll(versions), next);
  for (const version of versions) {
    if (version === superseded && isFull()) continue;
    sizeBytes += historyBytes(version);
    hasRoom &&= version === base.current || replacedAtMs >= keepSinceMs;
    hasRoom &&= history.length < keepVersions && fitsHistory(history.length + 1, sizeBytes, next);
    const isWanted = hasRoom && fileIdOf(version) !== droppedId;
    if (isWanted || mustStay(periods, version, replacedAtMs)) history.push(unclaimed(version));
    replacedAtMs = version.writtenAtMs;
  }
  return history;
}

/**
 * P49: the version that a full history drops before any closed one. It is a write-back that another write-back has extended, so
 * all of its bytes remain in a newer version. `versions` are newest first, and `next` follows them.
 */
function oldestSuperseded(versions: readonly Version[], next: Version, periods: Periods): Version | undefined {
  return versions.findLast((version, at) => {
    const successor = versions[at - 1] ?? next;
    return version.unclosed && successor.unclosed && !mustStay(periods, version, successor.writtenAtMs);
  });
}

/**
 * Adds an outcome to the list of recent operations. If it is full, the smallest stamp goes, and `forgotten` rises to it (P12).
 */
function recordOutcome(base: Head, outcome: Outcome): Pick<Head, "window" | "forgotten"> {
  const window = [...base.window, outcome];
  let { forgotten } = base;
  while (window.length > WINDOW_OPERATIONS) {
    let oldest = 0;
    for (let i = 1; i < window.length; i += 1) {
      if ((window[i]?.operation.stamp ?? 0) < (window[oldest]?.operation.stamp ?? 0)) oldest = i;
    }
    const [evicted] = window.splice(oldest, 1);
    forgotten = Math.max(forgotten, evicted?.operation.stamp ?? 0);
  }
  return { window, forgotten };
}
