/** Imports objects from another S3 service. A second run imports only what has changed since the first. */
import { createHash } from "node:crypto";
import { QdfsError } from "../base/errors.ts";
import type { Path } from "../base/ids.ts";
import { markerOf } from "../base/register-name.ts";
import { compareUtf8 } from "../base/utf8-order.ts";
import type { Client } from "../client/client.ts";
import type { FileVersion } from "../client/types.ts";
import { LOCK } from "../cluster/locks.ts";
import type { NameEntry } from "../wire/name-messages.ts";
import { hashed } from "./checksums.ts";
import { factsIn, TAGGING, UPLOAD } from "./gateway/facts.ts";
import { storedVersions } from "./gateway/versions.ts";
import type { RemoteBucket, RemoteObject } from "./remote-bucket.ts";

/** A remote object and its file in the cluster. One of them may be missing. */
export interface Pair {
  readonly path: Path;
  /** The versions to copy, oldest first. Empty: the remote object no longer exists. */
  readonly versions: readonly RemoteObject[];
  /** Undefined: there is no file. */
  readonly file: NameEntry | undefined;
}

/** Pairs the remote objects with the files below `directory`. Both listings have the same order. */
export async function* pairsOf(
  client: Client,
  objects: AsyncIterable<RemoteObject>,
  prefix: string,
  directory: Path,
): AsyncGenerator<Pair> {
  const top = markerOf(directory);
  const files = filesBelow(client, top);
  let file = await files.next();
  for await (const versions of byKey(objects)) {
    const path = `${top}${versions[0]?.key.slice(prefix.length)}`;
    for (; !file.done && compareUtf8(file.value.name, path) < 0; file = await files.next())
      yield { path: file.value.name, versions: [], file: file.value };
    const isThere = !file.done && file.value.name === path;
    yield { path, versions, file: isThere ? file.value : undefined };
    if (isThere) file = await files.next();
  }
  for (; !file.done; file = await files.next()) yield { path: file.value.name, versions: [], file: file.value };
}

/** The versions of each object, oldest first. */
async function* byKey(objects: AsyncIterable<RemoteObject>): AsyncGenerator<readonly RemoteObject[]> {
  let versions: RemoteObject[] = [];
  for await (const object of objects) {
    if (versions.length > 0 && versions[0]?.key !== object.key) {
      yield versions.reverse();
      versions = [];
    }
    versions.push(object);
  }
  if (versions.length > 0) yield versions.reverse();
}

async function* filesBelow(client: Client, top: Path): AsyncGenerator<NameEntry, undefined> {
  for (let after = top, more = true; more; ) {
    const page = await client.names(top, { after });
    if (page.incomplete !== "")
      throw new QdfsError("CLUSTER_WAITING", `the files in the cluster cannot be listed: ${page.incomplete}`);
    yield* page.entries;
    after = page.entries.at(-1)?.name ?? after;
    more = page.more;
  }
}

/** Identifies a remote version in the file that was made from it. A null version can be replaced, so its time is included. */
function originOf({ versionId, modifiedAt }: RemoteObject): string | undefined {
  return versionId && `${versionId} ${modifiedAt}`;
}

/**
 * The ETag of an encrypted object may look like an MD5 without being one. rclone and others would treat each download as damaged.
 * So the copy gets an ETag as if it had been uploaded in one part.
 */
const inOnePart = (etag: string) => `${etag}-1`;

/** Whether these are the ETag and the size of a copy of the object. */
function isCopy(etag: string | undefined, sizeBytes: number, object: RemoteObject): boolean {
  return sizeBytes === object.sizeBytes && (etag === object.etag || etag === inOnePart(object.etag));
}

/** The remote version from which a version of the file was made; -1: none of them. */
function sourceOf({ tombstone, headers, sizeBytes }: FileVersion, versions: readonly RemoteObject[]): number {
  if (tombstone) return -1;
  const origin = headers[UPLOAD];
  if (origin !== undefined) return versions.findIndex((version) => originOf(version) === origin);
  // It was imported before there was versioning. If there are older versions, all must be copied in order.
  const [oldest] = versions;
  return oldest !== undefined && isCopy(headers.etag, sizeBytes, oldest) ? 0 : -1;
}

/** The versions that the file lacks, oldest first. */
export async function missingVersions(client: Client, { path, versions, file }: Pair): Promise<readonly RemoteObject[]> {
  const latest = versions.at(-1);
  if (latest === undefined) return [];
  if (latest.versionId === undefined) return file && isCopy(file.etag, file.sizeBytes, latest) ? [] : versions;
  let known = -1;
  let others = 0;
  let deletions = 0;
  for await (const stored of storedVersions({ client }, path)) {
    known = sourceOf(stored, versions);
    if (known !== -1) break;
    if (!stored.tombstone) others += 1;
    else if (others === 0) deletions += 1;
  }
  const later = versions.slice(known + 1);
  // Delete markers have no headers, so those after the last known version are counted.
  const markers = later.findIndex(({ isDeleteMarker }) => !isDeleteMarker);
  const missing = later.slice(Math.min(deletions, markers === -1 ? later.length : markers));
  const isCurrent = others === 0 && (latest.isDeleteMarker ?? false) === deletions > 0;
  return missing.length === 0 && !isCurrent ? [latest] : missing;
}

/**
 * Copies one version with its metadata, headers, tags, lock and ETag, or repeats a deletion.
 * @throws QdfsError CORRUPT: the bytes do not match the ETag
 */
export async function copyVersion(
  client: Client,
  remote: RemoteBucket,
  object: RemoteObject,
  path: Path,
  by: string,
): Promise<void> {
  if (object.isDeleteMarker) {
    await client.remove(path, { by, always: true });
    return;
  }
  const { headers, body } = await remote.open(object);
  const { headers: kept = {}, ...facts } = factsIn({ request: { headers } });
  const added: Record<string, string> = {};
  if (headers.has("x-amz-tagging-count")) added[TAGGING] = await remote.tags(object);
  const origin = originOf(object);
  if (origin !== undefined) {
    added[UPLOAD] = origin;
    for (const name of Object.values(LOCK)) {
      const value = headers.get(name);
      if (value !== undefined) added[name] = value;
    }
  }
  const etag = (headers.get("etag") ?? "").replaceAll('"', "");
  const md5 = createHash("md5");
  const written = () => {
    const isRight = !/^[0-9a-f]{32}$/.test(etag) || md5.digest("hex") === etag;
    if (!isRight && !headers.has("x-amz-server-side-encryption"))
      throw new QdfsError("CORRUPT", "the received bytes do not match the ETag");
    return { ...kept, ...added, etag: isRight ? etag : inOnePart(etag) };
  };
  const modifiedAtMs = facts.modifiedAtMs ?? (Date.parse(headers.get("last-modified") ?? "") || undefined);
  const options = { ...facts, modifiedAtMs, by, sizeHintBytes: object.sizeBytes, headers: written };
  await client.put(path, hashed(body, md5), options);
}
