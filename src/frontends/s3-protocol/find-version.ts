/** Finds the versions of objects by the ids that S3 gives them. */

import { notArrived } from "../../client/files/preconditions.ts";
import type { VersionId } from "../../client/objects.ts";
import type { FileVersion } from "../../client/types.ts";
import type { Path } from "../../core/base/ids.ts";
import type { Periods } from "../../core/cluster/retention/versioning.ts";
import type { Buckets } from "../buckets/buckets.ts";
import { currentVersion, hasBegun, idOf, keptVersions, NULL, storedVersions, type WithClient } from "../buckets/versions.ts";
import { originsIn } from "./attributes.ts";
import { invalidValue } from "./s3-error.ts";
import { nameOf, type Target } from "./target.ts";

type WithBuckets = WithClient & { readonly buckets: Buckets };

const OWN_ID = /^(\d{1,15})-([0-9a-f]{16})$/;

/** Parses an S3 version ID. Returns undefined for the null version. @throws S3Error InvalidArgument */
export function parseId(id: string, name = "versionId"): VersionId | undefined {
  if (id === NULL) return undefined;
  const [, version, operationId] = OWN_ID.exec(id) ?? [];
  if (operationId === undefined) throw invalidValue(name, id);
  return { version: Number(version), random: operationId };
}

/** The stored versions whose S3 version ID is "null", newest first. Only the first one is visible through S3. */
async function* nullVersions(store: WithClient, path: Path, periods: Periods): AsyncGenerator<FileVersion, undefined> {
  for await (const version of storedVersions(store, path)) {
    if (idOf(periods, version) !== NULL) continue;
    if (version.tombstone && !hasBegun(periods, version.writtenAtMs)) return;
    yield version;
  }
}

export interface ShownVersion {
  readonly id: string;
  /** The stored version, which may be a delete marker. */
  readonly version: FileVersion;
  readonly isLatest: boolean;
}

/** The versions that are visible through S3, newest first. `below`: only those with a lower version number. */
export async function* shownVersions(
  store: WithClient,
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
    // All older versions are hidden, and `--keep` may have kept millions of them.
    if (id === NULL && !hasBegun(periods, version.writtenAtMs)) return;
    isLatest = false;
  }
}

export async function isShownByS3(store: WithClient, path: Path, periods: Periods, version: number): Promise<boolean> {
  return (await shownVersions(store, path, periods, version + 1).next()).value?.version.version === version;
}

/**
 * Yields the version or delete marker with this ID, then any older hidden versions that would take over the ID "null".
 * @throws S3Error InvalidArgument
 */
export async function* storedAs(
  store: WithBuckets,
  path: Path,
  periods: Periods,
  id: string,
): AsyncGenerator<FileVersion, undefined> {
  let isFound = false;
  if (id === NULL || OWN_ID.test(id))
    for await (const version of withOwnId(store, path, periods, id)) {
      isFound = true;
      yield version;
    }
  if (isFound) return;
  const [, bucket = ""] = path.split("/", 2);
  // Another store's ID can have any form, but it is never empty.
  if (id === "" || !(await store.buckets.settings(bucket))?.hasImportedIds) return void parseId(id);
  const imported = await withImportedId(store, path, periods, id);
  if (imported !== undefined) yield imported;
}

async function* withOwnId(store: WithClient, path: Path, periods: Periods, id: string): AsyncGenerator<FileVersion, undefined> {
  const named = parseId(id);
  if (named === undefined) return yield* nullVersions(store, path, periods);
  const [found] = await keptVersions(store, path, { below: named.version + 1, limit: 1 });
  if (found?.version === named.version && found.operation.random === named.random) yield found;
}

/** The version that had this ID before it was copied here. A restored version has the same origin, so the oldest one counts. */
async function withImportedId(store: WithClient, path: Path, periods: Periods, id: string): Promise<FileVersion | undefined> {
  let found: FileVersion | undefined;
  for await (const version of storedVersions(store, path)) {
    if (!originsIn(version.headers).some(({ versionId }) => versionId === id) || idOf(periods, version) === NULL) continue;
    if (id === NULL) return version; // a null version replaces the one before it
    found = version;
  }
  return found;
}

/** Undefined: there is no such object or version, or it is a delete marker. */
export async function versionIfAny(store: WithBuckets, target: Target): Promise<FileVersion | undefined> {
  const path = nameOf(target);
  if (target.atMs !== undefined) return (await store.client.versionAtTime(path, target.atMs)).version;
  if (target.versionId === undefined) return await currentVersion(store, path);
  const { value } = await storedAs(store, path, await store.buckets.versioned(target.bucket), target.versionId).next();
  return value?.tombstone ? undefined : value;
}

/** Call this before a lookup, because a fetch may end in between. @throws QdfsError WRONG_STATE: the object is left out */
export async function refuseLeftOut({ client, buckets }: WithBuckets, bucket: string, path: Path): Promise<void> {
  if ((await buckets.settings(bucket))?.leftOut === "pending" && (await client.leftOut.read(path)) !== undefined)
    throw notArrived(path);
}
