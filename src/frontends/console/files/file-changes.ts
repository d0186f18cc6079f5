/** The web console's API calls that create a folder, or delete, move or restore one file. */

import type { VersionId } from "../../../client/objects.ts";
import type { ChangeResult, FileVersion, RestoreResult } from "../../../client/types.ts";
import { codeOf, isOperatingFailure, messageOf, QdfsError } from "../../../core/base/errors.ts";
import { ifFound } from "../../../core/base/if-found.ts";
import { baseName } from "../../../core/base/path.ts";
import { checkedName, isMarker, markerOf, unmarked } from "../../../core/base/register-name.ts";
import { countsOldVersions } from "../../../core/cluster/retention/mirror-keep.ts";
import { bucketOf, isBucketName } from "../../buckets/bucket-name.ts";
import { ObjectWrite, WRITE_RULES } from "../../buckets/object-writes.ts";
import { deletedContent, keptVersions, lastContent, storedId } from "../../buckets/versions.ts";
import { requireRestorable } from "../../past/restorable.ts";
import { PUBLIC_ACL, TAGGING } from "../../s3-protocol/attributes.ts";
import { isPublicObject } from "../../s3-protocol/canned-acl.ts";
import type { RemovalResult } from "../models/model.ts";
import type { ConsoleRequest, UncheckedRequest } from "../requests/call.ts";
import { isDeletionPermanent } from "../requests/deletion-rules.ts";
import { type Need, onCreation, onObject, withInheritedHeaders } from "../requests/needs.ts";

/** With `mayExist`, an existing folder is no error. @throws QdfsError ALREADY_EXISTS, BAD_USAGE */
export async function createFolder(request: ConsoleRequest, path: string): Promise<object> {
  const write = await ObjectWrite.begin(request, WRITE_RULES.console, markerOf(path));
  const { client, query, by } = request;
  const exists = (what: string) =>
    new QdfsError("ALREADY_EXISTS", `there is already a ${what} called ${baseName(unmarked(path))}`);
  if ((await client.head(unmarked(path))) !== undefined) throw exists("file");
  try {
    await write.confirm(await client.makeDirectory(path, { by }));
  } catch (error) {
    if (codeOf(error) !== "ALREADY_EXISTS") throw error;
    if (!query.has("mayExist")) throw exists("folder");
  }
  return {};
}

/** A bucket has settings beside its folder, so the calls for files leave its marker alone. @throws QdfsError BAD_USAGE */
export function requireNoBucket(name: string, done: string): void {
  if (isMarker(name) && isBucketName(name.slice(1, -1)))
    throw new QdfsError("BAD_USAGE", `a top-level folder is a bucket, and cannot be ${done} in the file browser`);
}

/** `seen` is the version that the user was shown, and 0 stands for a deleted file. @throws QdfsError VERSION_DIFFERS */
function requireSeen(path: string, current: FileVersion | undefined, seen: number | undefined): void {
  if (seen !== undefined && seen !== (current?.tombstone === false ? current.version : 0))
    throw new QdfsError("VERSION_DIFFERS", `${path} has changed since it was shown, and was left alone`, { path });
}

/**
 * Deletes a file, and reports whether it is in the trash. `toTrash` means that the user was not warned, so a permanent deletion
 * is refused. @throws QdfsError WRONG_STATE, NOT_FOUND, VERSION_DIFFERS
 */
export async function remove(
  request: Pick<ConsoleRequest, "client" | "buckets" | "runtime" | "by">,
  path: string,
  toTrash: boolean,
  seen?: number,
): Promise<ChangeResult & RemovalResult> {
  const { client, by } = request;
  const current = await client.head(path);
  if (current === undefined) throw new QdfsError("NOT_FOUND", `${path} does not exist`, { path });
  requireSeen(path, current, seen);
  const isLost = await isDeletionPermanent(request, path, current);
  if (toTrash && isLost !== false)
    throw new QdfsError("WRONG_STATE", `${baseName(path)} was not deleted, because there is no trash here`);
  const removed = await client.remove(path, { by, ifVersion: storedId(current) });
  // A DataNode that has not heard of a new setting yet keeps the content, but only for a moment.
  if (isLost) return { ...removed, isInTrash: false };
  try {
    const left = (await ifFound(client.versions(path, { limit: 2 }))) ?? [];
    return { ...removed, isInTrash: left.some(({ tombstone }) => !tombstone) };
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    return { ...removed, isInTrash: null };
  }
}

/**
 * Gives a file or a marker another name. It never replaces a file. A marker whose target exists is only removed, so that an
 * interrupted move of a folder can be repeated. @throws QdfsError ACCESS_DENIED, NOT_FOUND, ALREADY_EXISTS; BucketError
 */
export async function move(unchecked: UncheckedRequest, from: string, to: string): Promise<void> {
  const request = await unchecked.permit(onObject("GetObject", from), onObject("DeleteObject", from), onCreation(to));
  const { client, by } = request;
  for (const name of [from, checkedName(to)]) requireNoBucket(name, "moved");
  if (from === to || isMarker(from) !== isMarker(to)) throw new QdfsError("BAD_USAGE", `${from} cannot be moved to ${to}`);
  // The write is not confirmed afterwards, because undoing it would delete the only copy of the file.
  const write = await ObjectWrite.begin(request, WRITE_RULES.console, to);
  const source = await client.head(from);
  if (source === undefined) throw new QdfsError("NOT_FOUND", `${from} does not exist`, { path: from });
  request.requireJudged(from, source);
  await permitInherited(request, source, { path: from, version: 0 }, onCreation(to));
  // Within a bucket, a move takes no more room, unless the bucket keeps the old name.
  const isFree = bucketOf(from) === bucketOf(to) && !countsOldVersions(write.settings);
  if (!isFree) await write.requireRoom(source.sizeBytes);
  try {
    await applyDefaultLock(request, write, await client.move(from, to, { by, source, ifAbsent: true }));
  } catch (error) {
    if (codeOf(error) !== "ALREADY_EXISTS") throw error;
    if (!isMarker(from) || source.sizeBytes > 0) throw new QdfsError("ALREADY_EXISTS", `${to} exists, and was not replaced`);
    await client.remove(from, { by, ifVersion: storedId(source) });
  }
}

/**
 * Makes an old version current again. Version 0 is the last one of a deleted file. "moved" is that of the file which was moved
 * away, even if the name also keeps a deleted one. @throws QdfsError ACCESS_DENIED, NOT_FOUND
 */
export async function restore(
  unchecked: UncheckedRequest,
  path: string,
  wanted: number | "moved",
  seen?: number,
): Promise<RestoreResult> {
  const [version, lastOf] = wanted === "moved" ? [0, lastContent] : [wanted, deletedContent];
  const writer = await unchecked.permit(onObject("PutObject", path));
  const [current] = version === 0 || seen !== undefined ? await keptVersions(writer, path, { limit: 1 }) : [];
  const source = version === 0 ? await lastOf(writer, path) : await writer.client.head(path, { version });
  const request = await unchecked.permit(onObject("GetObjectVersion", path, source?.version ?? Math.max(1, version)));
  if (source === undefined) throw new QdfsError("NOT_FOUND", `this version of ${path} is not kept`, { path });
  requireSeen(path, current, seen);
  if (version === 0 && current?.tombstone === false)
    throw new QdfsError("BAD_USAGE", `${path} is not deleted, and was left alone`, { path });
  await permitInherited(request, source, { path, version: source.version }, onObject("PutObject", path));
  const write = await ObjectWrite.begin(request, WRITE_RULES.consoleRestore, path);
  await write.requireRoom(source.sizeBytes);
  await requireRestorable(request, path, source);
  // Exactly the version that was permitted is restored. The file stays if somebody has written it meanwhile.
  const restored = await request.client.restore(path, source.version, {
    by: request.by,
    ifVersion: current && storedId(current),
  });
  await applyDefaultLock(request, write, restored);
  return restored;
}

/** A moved or restored version keeps its tags and its public ACL, so the caller needs the rights to set them. */
export async function permitInherited(
  request: ConsoleRequest,
  source: FileVersion,
  from: { readonly path: string; readonly version: number },
  write: Need,
): Promise<void> {
  if (source.headers[TAGGING]) await request.permit(onObject("GetObjectTagging", from.path, from.version));
  if (source.headers[TAGGING] || source.headers[PUBLIC_ACL]) await request.permit(withInheritedHeaders(write, source));
  // An upload needs no permission for an ACL that is discarded, but this one is kept.
  if (source.headers[PUBLIC_ACL]) await request.permit({ ...withInheritedHeaders(write, source), action: "PutObjectAcl" });
  const settings = request.rights.isOperator ? undefined : await request.buckets.settings(write.bucket);
  if (settings?.publicAccessBlock?.blockPublicAcls && isPublicObject(settings, source))
    throw new QdfsError("ACCESS_DENIED", "This file is public, and the public access block of the bucket forbids a public ACL.");
}

/** A moved or restored version has no lock, so it gets the default retention of its bucket afterwards. */
export async function applyDefaultLock(
  request: ConsoleRequest,
  write: ObjectWrite,
  { path, version, random }: VersionId & { readonly path: string },
): Promise<void> {
  try {
    const lock = await write.retentionHeaders();
    if (Object.keys(lock).length > 0) await request.client.amend(path, { version, random }, lock);
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    throw new QdfsError(
      "WRONG_STATE",
      `${path} was written, but may lack the default retention of its bucket: ${messageOf(error)}`,
    );
  }
}
