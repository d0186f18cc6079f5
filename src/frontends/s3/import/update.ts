/** Brings the copy of one object up to date, and leaves alone what others have changed in the target. */
import type { Client } from "../../../client/client.ts";
import type { FileVersion } from "../../../client/types.ts";
import { retry } from "../../../core/base/concurrency/retry.ts";
import { lostRace } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { andList } from "../../../core/base/text.ts";
import { LOCK } from "../../../core/cluster/retention/locks.ts";
import { type Condition, ifUnchanged } from "../../buckets/unchanged.ts";
import { recentVersions, storedId, storedVersions } from "../../buckets/versions.ts";
import { isSameEtag, parseEtag } from "../../s3-client/etag.ts";
import type { RemoteObject } from "../../s3-client/listing.ts";
import type { SourceBucket } from "../../s3-client/source.ts";
import { originIn, TAGGING } from "../../s3-protocol/attributes.ts";
import { importedAttributes } from "./attributes.ts";
import { checkEncryption } from "./encrypted.ts";
import type { ForeignWrites } from "./foreign-writes.ts";
import { type Label, type Relabelling, relabelling } from "./labels.ts";
import type { LastImport } from "./last-import.ts";
import { timeOf } from "./matching.ts";
import { type CopyOptions, copyMatcher, copyVersion, missingVersions, taggingAndLock } from "./objects.ts";
import type { Pair } from "./pairing.ts";

/** How often an object is compared again, if somebody writes it here meanwhile. */
const TRIES_MAX = 3;
const ENCODING = "content-encoding";

export interface UpdateParts extends Pick<CopyOptions, "keepsTime" | "beforeRewrite"> {
  readonly client: Client;
  readonly remote: SourceBucket;
  readonly by: string;
  readonly dryRun: boolean;
  /** Also replace what others have changed in the target. */
  readonly overwrites?: boolean | undefined;
  readonly acceptsUnencrypted?: boolean | undefined;
  readonly foreign: ForeignWrites;
  readonly lastImport: LastImport;
  /** The target had no trace of any object when the import began. */
  readonly wasEmpty: boolean;
  /** A move has left objects of this bucket out. */
  readonly hasLeftOut: boolean;
  /** The key may read the locks of the source's objects. */
  readonly seesLocks: boolean;
  onCopied(path: Path, version: RemoteObject): void;
}

export interface Update {
  readonly isCopied: boolean;
  /** The labels that versions have got from the source. */
  readonly carried: readonly Label[];
  /** Why the copy still differs from the source. */
  readonly leftAlone: string | undefined;
}

/** Every write depends on the version that was compared, so none replaces what somebody writes meanwhile. */
export async function updateObject(parts: UpdateParts, pair: Pair): Promise<Update> {
  let mayExist = !parts.wasEmpty;
  return await retry({ limit: TRIES_MAX, on: lostRace }, async () => {
    const stored = mayExist ? await storedOf(parts, pair) : [];
    mayExist = true;
    return await update(parts, pair, stored);
  });
}

function storedOf(parts: UpdateParts, { path, versions }: Pair): Promise<readonly FileVersion[]> {
  return versions[0]?.versionId === undefined ? recentVersions(parts, path) : Array.fromAsync(storedVersions(parts, path));
}

async function update(parts: UpdateParts, pair: Pair, stored: readonly FileVersion[]): Promise<Update> {
  const { client, foreign, lastImport, overwrites } = parts;
  const { path, versions } = pair;
  const latest = versions.at(-1);
  const mark = parts.hasLeftOut ? await client.leftOut.read(path) : undefined;
  const wasImported = !overwrites && mark === undefined && latest !== undefined && lastImport.includes(path, latest);
  // Both sides have deleted the object. What is missing of its past has been discarded here.
  const isGone = wasImported && latest.isDeleteMarker && stored[0]?.tombstone !== false;
  const missing = isGone ? [] : missingVersions(versions, stored);
  const change = overwrites || missing.length === 0 ? undefined : foreign.changeOf(path, versions, stored, wasImported);
  const { carried, kept } = await relabel(parts, pair, stored, missing.length === 0);
  const copies = carried.includes("metadata") ? versions.slice(-1) : change === undefined ? missing : [];
  await copy(parts, path, copies, stored[0], mark);
  const leftAlone = change ?? (kept.length === 0 ? undefined : `it has its own ${andList(kept)} here`);
  return { isCopied: copies.length > 0, carried, leftAlone };
}

/** Gives the stored versions the tags and locks of their sources. Metadata counts only for the current one, if `isCurrent`. */
async function relabel(parts: UpdateParts, { path, versions }: Pair, stored: readonly FileVersion[], isCurrent: boolean) {
  const { client, by, dryRun } = parts;
  const [carried, kept, seen] = [new Set<Label>(), new Set<Label>(), new Set<RemoteObject>()];
  const indexOf = copyMatcher(versions);
  const hasVersions = versions[0]?.versionId !== undefined;
  for (const version of hasVersions ? stored : stored.slice(0, isCurrent ? 1 : 0)) {
    const object = versions[indexOf(version)];
    if (object === undefined || seen.has(object)) continue;
    seen.add(object);
    const { headers, ...labels } = await compareLabels(parts, path, version, object);
    const counts = (label: Label): boolean => label !== "metadata" || (isCurrent && version === stored[0]);
    for (const label of labels.kept.filter(counts)) kept.add(label);
    // Another copy would also replace the labels that are to stay.
    for (const label of labels.carried.filter(counts)) (label === "metadata" && kept.size > 0 ? kept : carried).add(label);
    if (!dryRun && Object.keys(headers).length > 0)
      await client.amend(path, storedId(version), headers, { by, bypass: LOCK.MODE in headers });
  }
  return { carried: [...carried], kept: [...kept] };
}

async function compareLabels(parts: UpdateParts, path: Path, own: FileVersion, object: RemoteObject): Promise<Relabelling> {
  const { client, remote, foreign, overwrites, seesLocks } = parts;
  const isImported = foreign.isImported(path, own, object);
  const answer = await remote.headers(object);
  const attributes = importedAttributes(answer);
  // Some services unpack a gzip object for this request, and then omit its encoding.
  const isRewritten = timeOf(originIn(own.headers) ?? object) !== timeOf(object);
  const encoding = !isRewritten && own.headers[ENCODING] !== undefined && { [ENCODING]: own.headers[ENCODING] };
  const headers: Record<string, string> = {
    ...encoding,
    ...attributes.headers,
    ...(await taggingAndLock(remote, object, answer)),
  };
  // Amazon does not count the tags for a key that may not read them. So their removal is confirmed.
  if (own.headers[TAGGING] && !headers[TAGGING]) headers[TAGGING] = await remote.tags(object);
  const replaces = overwrites ? "all" : isImported ? "imported" : "none";
  const found = relabelling(own, { ...attributes, headers }, { path, replaces, seesLocks, nowMs: client.timeMs() });
  // The source has replaced the object since it listed it, so these labels belong to other content.
  const isReplaced = object.versionId === undefined && !isSameEtag(parseEtag(answer.get("etag")) || object.etag, object.etag);
  return isReplaced && replaces !== "none" ? { headers: {}, carried: ["metadata"], kept: found.kept } : found;
}

async function copy(
  parts: UpdateParts,
  path: Path,
  versions: readonly RemoteObject[],
  top: FileVersion | undefined,
  mark: string | undefined,
): Promise<void> {
  const { client, remote, by, keepsTime, beforeRewrite } = parts;
  const acceptsUnencrypted = (): boolean => parts.acceptsUnencrypted === true;
  const writtenAtMs = top?.tombstone === false ? top.writtenAtMs : 0;
  let condition: Condition | Pick<CopyOptions, "leftOut"> = mark ? { leftOut: { expected: mark, next: "" } } : ifUnchanged(top);
  for (const version of versions) {
    if (parts.dryRun) await checkEncryption(parts, version);
    else {
      const isSetBack = (timeOf(version) ?? 0) < writtenAtMs;
      const options = { ...condition, keepsTime, isSetBack, beforeRewrite, acceptsUnencrypted, recordsLabels: true };
      const made = await copyVersion(client, remote, version, path, by, options);
      condition = { ifVersion: { version: made.version, random: made.random } };
    }
    parts.onCopied(path, version);
  }
}
