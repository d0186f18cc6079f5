/** The web console's API calls that list folders and describe files. */

import { shardsIn } from "../../../client/admin/file-health.ts";
import type { Client } from "../../../client/client.ts";
import type { Listing } from "../../../client/files/listing.ts";
import type { Stat } from "../../../client/files/stat.ts";
import type { FileVersion as StoredVersion } from "../../../client/types.ts";
import { codeOf, QdfsError } from "../../../core/base/errors.ts";
import { parseNodeName } from "../../../core/base/ids.ts";
import { ifFound } from "../../../core/base/if-found.ts";
import { ROOT } from "../../../core/base/path.ts";
import { markerOf, unmarked } from "../../../core/base/register-name.ts";
import { compareUtf8 } from "../../../core/base/utf8-order.ts";
import { nodeLabelIn } from "../../../core/cluster/membership/places.ts";
import { LOCK, retainedUntilMs } from "../../../core/cluster/retention/locks.ts";
import type { ListEntry, NameEntry } from "../../../core/wire/generated/messages.ts";
import { moveOf } from "../../../core/wire/rename-record.ts";
import { requireComplete } from "../../buckets/buckets.ts";
import { earlierDeleted, keptVersions, recentVersions } from "../../buckets/versions.ts";
import { contentTypeOf, etagOf, TAGGING, tagsOf } from "../../s3-protocol/attributes.ts";
import { shownVersions } from "../../s3-protocol/find-version.ts";
import { ALL_RIGHTS, type FileDetails, type FolderRights, VERSIONS_MAX } from "../models/file-model.ts";
import type { CopiesByPath, Copy, Entry, FileVersion, Folder } from "../models/model.ts";
import { isInBucket } from "../models/places.ts";
import type { ConsoleRequest, UncheckedRequest } from "../requests/call.ts";
import { mediaOf } from "../requests/content.ts";
import { isDeletionPermanent, settingsOf, unlessDenied } from "../requests/deletion-rules.ts";
import { isOfEarlierBucket } from "../requests/earlier-bucket.ts";
import { asConsoleError } from "../requests/failures.ts";
import { onHiddenVersions } from "../requests/hidden-versions.ts";
import { type Need, onFolder, onObject, toPublish } from "../requests/needs.ts";
import { maySeeTrash } from "./trash-listing.ts";

/** The default page size of listings, and the most files whose replicas one request compares. */
export const ENTRIES_MAX = 100;

/** One page of a listing. */
export interface Page {
  readonly after: string;
  readonly limit: number;
}

/** The entries of a folder. The root folder of a user consists of the buckets that the user may see. */
export async function folder(request: UncheckedRequest, path: string, { after, limit }: Page): Promise<Folder> {
  if (path === ROOT && !request.rights.isOperator) return await bucketsAsFolder(request, "");
  const permitted = await request.permit(onFolder("ListBucket", path));
  const listing = permitted.client.list(path, { after, limit: limit + 2, allowIncomplete: true });
  const found = await Array.fromAsync(listing);
  const { incomplete } = listing;
  if (found.length === 0 && incomplete === "" && (await lacksBucket(permitted, path)))
    return { entries: [], next: "", incomplete, hasNoBucket: true };
  // A file and a folder of one name stay on one page, because the cursor skips both.
  const count = found[limit]?.path === found[limit - 1]?.path ? limit + 1 : limit;
  const entries = permittedEntries(request, listing, found.slice(0, count)).map(shownEntry);
  return { entries, next: found.length > count ? (entries.at(-1)?.path ?? "") : "", incomplete };
}

async function lacksBucket({ buckets }: ConsoleRequest, path: string): Promise<boolean> {
  if (!isInBucket(markerOf(path))) return false;
  try {
    await unlessDenied(buckets.require(onFolder("ListBucket", path).bucket));
    return false;
  } catch (error) {
    if (codeOf(asConsoleError(error)) !== "NOT_FOUND") throw error;
    return true;
  }
}

/** The listing of a path that is a file describes that file. The right to list the prefix `a/` does not cover the object `a`. */
function permittedEntries({ rights }: UncheckedRequest, listing: Listing, found: ListEntry[]): readonly ListEntry[] {
  if (rights.isOperator) return found;
  // S3 does not tell authors, and an author can be the root key.
  return listing.prefixIsFile ? [] : found.map((entry) => ({ ...entry, by: "" }));
}

/**
 * The entries of a folder whose names begin with `begin`, with its accents composed or decomposed, as macOS stores them. The
 * others are not read, however many there are.
 */
export async function namesIn(request: UncheckedRequest, path: string, begin: string, { after, limit }: Page): Promise<Folder> {
  if (path === ROOT && !request.rights.isOperator) return await bucketsAsFolder(request, begin);
  const { client } = await request.permit(onFolder("ListBucket", path, { begin }));
  const found: NameEntry[] = [];
  let [more, incomplete] = [false, ""];
  for (const spelling of [...new Set([begin, begin.normalize("NFC"), begin.normalize("NFD")])].sort(compareUtf8)) {
    if (more || (spelling !== begin && !(await request.rights.allows(onFolder("ListBucket", path, { begin: spelling })))))
      continue;
    const page = await client.names(markerOf(path) + spelling, { delimiter: "/", after, limit });
    found.push(...page.entries);
    more = page.more || found.length > limit;
    incomplete ||= page.incomplete;
  }
  const entries = found.slice(0, limit);
  return {
    entries: entries.map((entry) => ({ ...shownName(entry), path: unmarked(entry.name) })),
    next: more ? (entries.at(-1)?.name ?? "") : "",
    incomplete,
  };
}

/**
 * All names below a folder, including the markers of folders, which end with "/". An incomplete listing is refused, because an
 * action on it would seem to have covered the whole folder. @throws BucketError ServiceUnavailable
 */
export async function tree(request: UncheckedRequest, path: string, page: Page): Promise<Folder> {
  const { client } = await request.permit(onFolder("ListBucket", path, { isRecursive: true }));
  const { entries, more, incomplete } = await client.names(markerOf(path), page);
  requireComplete(incomplete);
  return { entries: entries.map(shownName), next: more ? (entries.at(-1)?.name ?? "") : "", incomplete };
}

/** Which buttons are of use in a folder. */
export async function folderRights(request: UncheckedRequest, path: string): Promise<FolderRights> {
  const { rights } = request;
  if (path === ROOT) return rights.isOperator ? ALL_RIGHTS : await rightsInAnyBucket(request);
  const trash = onFolder("ListBucketVersions", path, { isRecursive: true });
  const may = (action: Need["action"]) => rights.mayChangeBelow(action, trash.bucket, trash.listing?.prefix ?? "");
  const [mayWrite, hasTrash] = [await may("PutObject"), await maySeeTrash(request, path)];
  return {
    mayWrite,
    writesOnlyBelow: mayWrite && !(await rights.mayUploadInto(trash.bucket, trash.listing?.prefix ?? "")),
    mayDelete: await may("DeleteObject"),
    maySeeTrash: hasTrash,
    trashOnlyBelow: hasTrash && !(await rights.allows(trash)),
    mayPublish: (await Promise.all(toPublish(path).map(rights.allows))).every(Boolean),
    mayPurge: await may("DeleteObjectVersion"),
  };
}

/** The root folder and its trash show all buckets, so a button is of use there if it is in one of them. */
async function rightsInAnyBucket(request: UncheckedRequest): Promise<FolderRights> {
  const { rights } = request;
  const buckets = (await unlessDenied(rights.visibleBuckets())) ?? [];
  const may = async (action: Need["action"]): Promise<boolean> => {
    for (const { name } of buckets) if (await rights.mayChangeBelow(action, name, "")) return true;
    return false;
  };
  return {
    mayWrite: await may("PutObject"),
    mayDelete: await may("DeleteObject"),
    maySeeTrash: buckets.length > 0 && (await maySeeTrash(request, ROOT)),
    mayPublish: false,
    mayPurge: await may("DeleteObjectVersion"),
  };
}

async function bucketsAsFolder({ rights }: UncheckedRequest, begin: string): Promise<Folder> {
  const names = (await rights.visibleBuckets()).map(({ name }) => name).filter((name) => name.startsWith(begin));
  const entries = names.map((name) => ({
    path: `/${name}`,
    isDirectory: true,
    sizeBytes: 0,
    version: 0,
    changedAtMs: 0,
    by: "",
  }));
  return { entries, next: "", incomplete: "" };
}

/** The time is S3's LastModified, which a move or a restore renews. */
export function shownEntry({ path, directory, sizeBytes, version, writtenAtMs, by }: ListEntry): Entry {
  return { path, isDirectory: directory, sizeBytes, version, changedAtMs: writtenAtMs, by };
}

function shownName({ name, sizeBytes, version, writtenAtMs }: NameEntry): Entry {
  return { path: name, isDirectory: name.endsWith("/"), sizeBytes, version, changedAtMs: writtenAtMs, by: "" };
}

/** Describes the current version of a file. @throws QdfsError NOT_FOUND */
export async function details(request: ConsoleRequest, path: string): Promise<FileDetails> {
  const current = await request.client.head(path);
  if (current === undefined) throw new QdfsError("NOT_FOUND", `${path} does not exist`, { path });
  request.requireJudged(path, current);
  const { version, sizeBytes, writtenAtMs, modifiedAtMs, metadata, headers } = current;
  const may = (action: Need["action"]): Promise<boolean> => request.rights.allows(onObject(action, path));
  const maySet = (action: Need["action"], name: string, value: string): Promise<boolean> =>
    request.rights.allows({ ...onObject(action, path), headers: new Map([[name, value]]) });
  const hasLock = (await settingsOf(request, path))?.objectLock !== undefined;
  const retention = { mode: headers[LOCK.MODE] ?? "", untilMs: retainedUntilMs(headers) };
  return {
    version,
    sizeBytes,
    writtenAtMs,
    modifiedAtMs,
    contentType: contentTypeOf(path, current),
    etag: etagOf(current),
    metadata,
    tags: (await may("GetObjectTagging")) ? [...tagsOf(headers[TAGGING] ?? "")] : null,
    retention: (await may("GetObjectRetention")) ? retention : null,
    hasLegalHold: (await may("GetObjectLegalHold")) ? headers[LOCK.HOLD] === "ON" : null,
    media: mediaOf(path, current)?.kind ?? null,
    isLostForGood: (await isDeletionPermanent(request, path, current)) !== false,
    mayTag: await maySet("PutObjectTagging", TAGGING, headers[TAGGING] ?? ""),
    mayHold: hasLock && (await maySet("PutObjectLegalHold", LOCK.HOLD, headers[LOCK.HOLD] === "ON" ? "OFF" : "ON")),
    mayWrite: await may("PutObject"),
    mayDelete: await may("DeleteObject"),
  };
}

/** The newest versions of a file. With `below`, only those with a lower number. */
export async function versions(client: Client, path: string, below?: number): Promise<readonly FileVersion[]> {
  return (await client.versions(path, { limit: VERSIONS_MAX, below })).map(shownVersion);
}

function shownVersion({ version, tombstone, headers, sizeBytes, writtenAtMs, by, checksum }: StoredVersion): FileVersion {
  return { version, isDeletion: tombstone, movedTo: moveOf({ tombstone, headers })?.to, sizeBytes, writtenAtMs, by, checksum };
}

/** Like `versions`, but a user sees no authors or checksums, and hidden versions only with the right to them. */
async function visibleVersions(request: ConsoleRequest, path: string, below?: number): Promise<readonly FileVersion[]> {
  if (request.rights.isOperator) return await versions(request.client, path, below);
  const settings = await settingsOf(request, path);
  const all = (await request.rights.allows(onHiddenVersions(path)))
    ? (await keptVersions(request, path, { limit: VERSIONS_MAX, below })).map((version) => ({ version }))
    : shownVersions(request, path, settings?.versioned ?? [], below);
  const found: FileVersion[] = [];
  for await (const { version } of all) {
    if (found.length === VERSIONS_MAX || (await isOfEarlierBucket(request, settings, path, version))) break;
    const shown = shownVersion(version);
    found.push({ ...shown, movedTo: shown.movedTo && "", by: "", checksum: "" });
  }
  if (found.length === 0 && below === undefined) throw new QdfsError("NOT_FOUND", `${path} does not exist`, { path });
  return found;
}

/** Like `visibleVersions`, but if the name's newest file was moved away, it marks the version that the trash lists. */
export async function markedVersions(request: ConsoleRequest, path: string, below?: number): Promise<readonly FileVersion[]> {
  const visible = await visibleVersions(request, path, below);
  if (below !== undefined || visible[0]?.movedTo === undefined) return visible;
  const deleted = await earlierDeleted(request, path, await recentVersions(request, path));
  return visible.map((one) => (one.version === deleted?.content.version ? { ...one, isInTrash: true } : one));
}

/** What each replica of these files holds now. */
export async function copies(client: Client, paths: readonly string[]): Promise<CopiesByPath> {
  if (paths.length > ENTRIES_MAX)
    throw new QdfsError("BAD_REQUEST", `the copies of at most ${ENTRIES_MAX} files are compared at a time`);
  const found = await Promise.all(
    paths.map(async (path) => {
      const stat = await ifFound(client.stat(path));
      if (stat === undefined) return [];
      const health = await client.chunkHealth(stat);
      const shown = stat.replicas.map((replica) => shownCopy(client, replica));
      return [[path, { copies: shown, chunkCopies: health.chunkCopies, shards: shardsIn(health) }] as const];
    }),
  );
  return Object.fromEntries(found.flat());
}

function shownCopy({ map }: Client, { node, state, version }: Stat["replicas"][number]): Copy {
  const words = {
    current: "holds the current version",
    behind: `holds version ${version}, and will catch up`,
    absent: "does not hold it yet",
    unreachable: "does not answer",
  }[state];
  return { node, label: nodeLabelIn(map, parseNodeName(node) ?? 0), state, words };
}
