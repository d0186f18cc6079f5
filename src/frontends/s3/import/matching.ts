/**
 * Matches the stored versions of an object with those of a source, for imports and mirrors. A version gets a new ID wherever it
 * is copied to, so after a restore or a move, the source knows it by another ID than the one that was recorded here. Pure.
 */

import type { FileVersion } from "../../../client/types.ts";
import { NULL, ownId, storedId } from "../../buckets/versions.ts";
import type { RemoteObject } from "../../s3-client/listing.ts";
import { etagOf, formatOrigin, type Origin, originsIn, UPLOAD } from "../../s3-protocol/attributes.ts";

/** Returns the index of the source's version that is the same as a stored one, or -1. */
export type Matcher = (stored: FileVersion | undefined) => number;

/**
 * The ETag of an encrypted object may look like an MD5 without being one. rclone and others would treat each download as damaged.
 * So the copy gets an ETag as if it had been uploaded in one part.
 */
export const inOnePart = (etag: string): string => `${etag}-1`;

/** Whether a file with this ETag and size is a copy of the object. Always false if the object has no ETag. */
export function isCopy(etag: string | undefined, sizeBytes: number, object: RemoteObject): boolean {
  return object.etag !== "" && sizeBytes === object.sizeBytes && (etag === object.etag || etag === inOnePart(object.etag));
}

/** The time of a version at the source. Undefined: the source gives none. */
export function timeOf({ modifiedAt = "" }: Pick<RemoteObject, "modifiedAt">): number | undefined {
  const atMs = Date.parse(modifiedAt);
  return atMs > 0 ? atMs : undefined;
}

/** The ID and time of a version in this cluster. */
export function ownOrigin(stored: FileVersion): Origin {
  return { versionId: ownId(storedId(stored)), modifiedAt: new Date(stored.writtenAtMs).toISOString() };
}

/** Matches only by the recorded origin, which is enough as long as the source stays the same. */
export function originMatcher(versions: readonly RemoteObject[]): Matcher {
  const indexes = new Map(versions.map((version, at) => [formatOrigin(version), at]));
  return (stored) => {
    const at = indexes.get(stored?.headers[UPLOAD] ?? "") ?? -1;
    const version = versions[at];
    if (stored === undefined || version === undefined || version.isDeleteMarker) return -1;
    // A null version can be replaced within the resolution of its time.
    const isIdentified = (version.versionId ?? NULL) !== NULL || version.etag === "";
    return isIdentified || isCopy(etagOf(stored), stored.sizeBytes, version) ? at : -1;
  };
}

/** Also matches versions with the same content that have had the same ID anywhere, or else the same time. */
export function matcher(versions: readonly RemoteObject[]): Matcher {
  const byOrigin = originMatcher(versions);
  const named = versions.flatMap((version, at) =>
    namesOf([version, ...(version.origins ?? [])]).map((name) => ({ name, version, at })),
  );
  const byName = Map.groupBy(named, ({ name }) => name);
  return (stored) => {
    if (stored === undefined || stored.tombstone) return -1;
    // If several versions fit, the oldest counts, so that none of the later ones is taken as already copied.
    const find = (name: string | number): number =>
      byName.get(name)?.find(({ version }) => isCopy(etagOf(stored), stored.sizeBytes, version))?.at ?? -1;
    const own = ownOrigin(stored);
    // The own ID comes first, because a version that `qdfs restore` has made shares its origins with an earlier one.
    const found = [find(own.versionId), byOrigin(stored), ...namesOf([own, ...originsIn(stored.headers)]).map(find)];
    return found.find((at) => at !== -1) ?? -1;
  };
}

/** The IDs, and then the times. */
function namesOf(origins: readonly Partial<Origin>[]): readonly (string | number)[] {
  const ids = origins.map(({ versionId = NULL }) => versionId).filter((id) => id !== NULL);
  return [...ids, ...origins.flatMap((origin) => timeOf(origin) ?? [])];
}

export interface UnseenVersions {
  /** The source's versions and delete markers after the last one that is stored, oldest first. */
  readonly later: readonly RemoteObject[];
  /** The current stored version is the source's current one. */
  readonly isCurrent: boolean;
}

/** `versions`: those of the source, oldest first. `stored`: newest first, at least down to the first that matches. */
export function unseenVersions(
  versions: readonly RemoteObject[],
  stored: readonly FileVersion[],
  indexOf: Matcher,
): UnseenVersions {
  const [top] = stored;
  const matched = stored.map(indexOf).find((at) => at !== -1) ?? -1;
  // Delete markers have no origin, so those after the match are counted.
  const deletions = leading(stored, ({ tombstone }) => tombstone);
  const markers = leading(versions.slice(matched + 1), ({ isDeleteMarker = false }) => isDeleteMarker);
  let last = matched + Math.min(deletions, markers);
  // Nothing may be left here but a delete marker, which has kept its time.
  const isTop = (version: RemoteObject): boolean => version.isDeleteMarker === true && timeOf(version) === top?.writtenAtMs;
  if (matched === -1 && deletions > 0) last = Math.max(last, versions.findIndex(isTop));
  const isCurrent = versions.at(-1)?.isDeleteMarker ? deletions > 0 : indexOf(top) === versions.length - 1;
  return { later: versions.slice(last + 1), isCurrent };
}

function leading<Item>(items: readonly Item[], isCounted: (item: Item) => boolean): number {
  const end = items.findIndex((item) => !isCounted(item));
  return end === -1 ? items.length : end;
}
