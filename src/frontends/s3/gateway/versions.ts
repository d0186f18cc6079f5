/** Finds the version that a request is about, and changes its headers. */

import type { FoundFile } from "../../../client/files/get.ts";
import type { FileVersion, ReadOptions } from "../../../client/types.ts";
import { codeOf, ignoreFailure } from "../../../core/base/errors.ts";
import { hasBegun, idOf, keptVersions, NULL, storedId } from "../../buckets/versions.ts";
import { refuseMovedAway } from "../../iam/rename-rights.ts";
import { refuseLeftOut, storedAs, versionIfAny } from "../../s3-protocol/find-version.ts";
import { makingRoom } from "../../s3-protocol/part-checksums.ts";
import { noSuchObject, S3Error } from "../../s3-protocol/s3-error.ts";
import { nameOf, type Target, targetOf } from "../../s3-protocol/target.ts";
import { type Call, lockOptions } from "./call.ts";
import { untilUnchanged, untilVersionStays } from "./conditions.ts";
import { versionHeaders } from "./versioning.ts";

/** @throws S3Error NoSuchKey, NoSuchVersion, NoSuchBucket; MethodNotAllowed: it is a delete marker */
export async function requiredVersion(call: Call, target: Target): Promise<FileVersion> {
  const path = nameOf(target);
  await refuseLeftOut(call, target.bucket, path);
  if (target.versionId === undefined) {
    const current = await versionIfAny(call, target);
    if (current === undefined) throw await missing(call, target);
    call.authorizer.requireJudged(target, current);
    if (target.atMs !== undefined) await refuseMovedAway(call.authorizer, target, current.version);
    return current;
  }
  const { versioned } = await call.buckets.require(target.bucket);
  const { value: version } = await storedAs(call, path, versioned, target.versionId).next();
  if (version === undefined) throw await missing(call, target);
  if (!version.tombstone) {
    call.authorizer.requireJudged(target, version);
    // The store's own ID also finds a version that S3 does not list.
    if (idOf(versioned, version) === NULL) await refuseMovedAway(call.authorizer, target, version.version);
    return version;
  }
  const headers = {
    ...versionHeaders(versioned, version),
    allow: "DELETE",
    "last-modified": new Date(version.writtenAtMs).toUTCString(),
  };
  const details = { Method: call.request.method, ResourceType: "DeleteMarker" };
  throw new S3Error("MethodNotAllowed", "A delete marker can only be deleted.", details, { headers });
}

/** The version with its content, which stays readable if the object is overwritten. @throws S3Error as requiredVersion */
export async function openVersion(
  call: Call,
  target: Target,
  options: Pick<ReadOptions, "consistency"> = {},
): Promise<FoundFile> {
  if (target.atMs !== undefined) return await openPast(call, target, target.atMs);
  const defersContent = call.request.method === "HEAD";
  const open = async (version?: number): Promise<FoundFile> => {
    const found = await call.client.get(nameOf(target), { ...options, version, defersContent });
    call.authorizer.requireJudged(target, found.version);
    return found;
  };
  if (target.versionId !== undefined)
    return await untilVersionStays(call, async () => open((await requiredVersion(call, target)).version));
  try {
    return await open();
  } catch (error) {
    throw codeOf(error) === "NOT_FOUND" ? await missing(call, target) : error;
  }
}

/** An object that has not changed since takes a single read, as in the live bucket. Reads of a view are never eventual. */
async function openPast(call: Call, target: Target, atMs: number): Promise<FoundFile> {
  const path = nameOf(target);
  const current = await call.client.get(path, {}).catch(ignoreFailure);
  const isUnchanged = current !== undefined && current.version.writtenAtMs <= atMs;
  const found = isUnchanged ? current : await call.client.get(path, { version: (await requiredVersion(call, target)).version });
  call.authorizer.requireJudged(target, found.version);
  return found;
}

/**
 * Changes stored headers of a version. An empty value removes a header. If the current version is meant, and a new one appears
 * meanwhile, that one is changed. Returns the headers of the answer.
 * @throws S3Error AccessDenied: this would weaken the lock; and as requiredVersion
 */
export async function amendObject(call: Call, headers: FileVersion["headers"]): Promise<Record<string, string>> {
  const { request, client, buckets } = call;
  return await untilUnchanged(call, async () => {
    const version = await requiredVersion(call, targetOf(call));
    await client.amend(nameOf(request), storedId(version), makingRoom(version.headers, headers), lockOptions(call));
    return versionHeaders(await buckets.versioned(request.bucket), version);
  });
}

/** The error for a missing object or version. */
export async function missing(call: Call, target: Target): Promise<S3Error> {
  const { versioned } = await call.buckets.require(target.bucket);
  const { key, versionId } = target;
  if (versionId !== undefined) {
    const details = { Key: key, VersionId: versionId };
    return new S3Error("NoSuchVersion", "The specified version does not exist.", details);
  }
  const [latest] =
    versioned.length === 0 || target.atMs !== undefined ? [] : await keptVersions(call, nameOf(target), { limit: 1 });
  const isMarker = latest?.tombstone && hasBegun(versioned, latest.writtenAtMs);
  const headers = isMarker ? versionHeaders(versioned, latest) : {};
  return noSuchObject({ Key: key }, { headers });
}
