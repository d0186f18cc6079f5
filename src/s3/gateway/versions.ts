/** Finds the versions of objects, and changes their headers. */

import type { Path } from "../../base/ids.ts";
import {
  currentVersion,
  hasBegun,
  idOf,
  keptVersions,
  NULL,
  type Store,
  storedId,
  storedVersions,
} from "../../buckets/versions.ts";
import type { FileVersion } from "../../client/types.ts";
import type { Periods } from "../../cluster/versioning.ts";
import { makingRoom } from "../part-checksums.ts";
import { S3Error } from "../s3-error.ts";
import { type Call, lockOptions, nameOf, type Target, targetOf } from "./call.ts";
import { untilUnchanged } from "./conditions.ts";
import { parseId, versionHeaders } from "./versioning.ts";

/** The versions without an id of their own, newest first. S3 knows only the first one. */
async function* nullVersions(store: Store, path: Path, periods: Periods): AsyncGenerator<FileVersion, undefined> {
  for await (const version of storedVersions(store, path)) {
    if (idOf(periods, version) !== NULL) continue;
    if (version.tombstone && !hasBegun(periods, version.writtenAtMs)) return;
    yield version;
  }
}

export interface ShownVersion {
  readonly id: string;
  /** It may be a delete marker. */
  readonly version: FileVersion;
  readonly isLatest: boolean;
}

/** The versions that S3 knows, newest first. `below`: only those with a lower number. */
export async function* shownVersions(
  store: Store,
  path: Path,
  periods: Periods,
  below?: number,
): AsyncGenerator<ShownVersion, undefined> {
  let isLatest = below === undefined;
  let shownNull: number | undefined;
  for await (const version of storedVersions(store, path, below)) {
    const id = idOf(periods, version);
    if (id === NULL) shownNull ??= (await nullVersions(store, path, periods).next()).value?.version ?? 0;
    if (id !== NULL || version.version === shownNull) yield { id, version, isLatest };
    isLatest = false;
  }
}

/**
 * The version or delete marker with this id, then older versions that S3 does not know, but that would inherit the id.
 * @throws S3Error InvalidArgument
 */
export async function* storedAs(store: Store, path: Path, periods: Periods, id: string): AsyncGenerator<FileVersion, undefined> {
  const named = parseId(id);
  if (named === undefined) return yield* nullVersions(store, path, periods);
  const [found] = await keptVersions(store, path, { below: named.version + 1, limit: 1 });
  if (found?.version === named.version && found.operation.random === named.random) yield found;
}

/** @throws S3Error NoSuchKey, NoSuchVersion, NoSuchBucket; MethodNotAllowed: it is a delete marker */
export async function requiredVersion(call: Call, target: Target): Promise<FileVersion> {
  const path = nameOf(target);
  if (target.versionId === undefined) {
    const current = await currentVersion(call, path);
    if (current === undefined) throw await missing(call, target);
    return current;
  }
  const { versioned } = await call.buckets.require(target.bucket);
  const { value: version } = await storedAs(call, path, versioned, target.versionId).next();
  if (version === undefined) throw await missing(call, target);
  if (!version.tombstone) return version;
  const headers = {
    ...versionHeaders(versioned, version),
    allow: "DELETE",
    "last-modified": new Date(version.writtenAtMs).toUTCString(),
  };
  const details = { Method: call.request.method, ResourceType: "DeleteMarker" };
  throw new S3Error("MethodNotAllowed", "A delete marker can only be deleted.", details, { headers });
}

/**
 * Changes stored headers of a version. An empty value removes a header. If the current version is meant, and a new one appears
 * meanwhile, that one is changed. Returns the headers of the answer.
 * @throws S3Error AccessDenied: this would weaken the lock; and as requiredVersion
 */
export async function amendObject(call: Call, headers: FileVersion["headers"]): Promise<Record<string, string>> {
  const { request, client, buckets } = call;
  return await untilUnchanged(async () => {
    const version = await requiredVersion(call, targetOf(call));
    await client.amend(nameOf(request), storedId(version), makingRoom(version.headers, headers), lockOptions(call));
    return versionHeaders(await buckets.versioned(request.bucket), version);
  });
}

/** Undefined: there is no such object or version, or it is a delete marker. */
export async function versionIfAny(store: Pick<Call, "client" | "buckets">, target: Target): Promise<FileVersion | undefined> {
  const path = nameOf(target);
  if (target.versionId === undefined) return await currentVersion(store, path);
  const { value } = await storedAs(store, path, await store.buckets.versioned(target.bucket), target.versionId).next();
  return value?.tombstone ? undefined : value;
}

/** The error for a missing object or version. */
export async function missing(call: Call, target: Target): Promise<S3Error> {
  const { versioned } = await call.buckets.require(target.bucket);
  const { key, versionId } = target;
  if (versionId !== undefined) {
    const details = { Key: key, VersionId: versionId };
    return new S3Error("NoSuchVersion", "The object has no such version.", details);
  }
  const [latest] = versioned.length === 0 ? [] : await keptVersions(call, nameOf(target), { limit: 1 });
  const isMarker = latest?.tombstone && hasBegun(versioned, latest.writtenAtMs);
  const headers = isMarker ? versionHeaders(versioned, latest) : {};
  return new S3Error("NoSuchKey", "The object does not exist.", { Key: key }, { headers });
}
