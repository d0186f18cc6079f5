/**
 * Translates between the headers of S3 and the fields of a version (head.proto). `metadata` holds the user metadata, and
 * `headers` the other headers.
 */

import { TIME_SET_AFTER } from "../../client/files/directory-time.ts";
import type { ObjectAttributes } from "../../client/objects.ts";
import type { FileVersion } from "../../client/types.ts";
import { checksumOf } from "../../core/base/checksum.ts";
import { PUBLIC_ACL } from "../../core/bucket-settings/public-acl.ts";
import { LOCK } from "../../core/cluster/retention/locks.ts";
import { DATE_MS_MAX, HEADERS_BYTES_MAX, PARTS_MAX } from "../../core/limits.ts";
import { KEY_ENVELOPE } from "../../core/register/customer-key.ts";
import { STORAGE_CLASSES } from "../../core/wire/object-labels.ts";
import { algorithmOf } from "./checksums.ts";
import type { XmlNode } from "./parse-xml.ts";
import type { S3Request } from "./request.ts";
import { invalidValue, S3Error } from "./s3-error.ts";
import { oneOf } from "./values.ts";
import { asXmlText } from "./xml.ts";

/** The owner of all buckets and objects. */
export const OWNER = { ID: "qdfs", DisplayName: "qdfs" };

const META = "x-amz-meta-";
export const CHECKSUM = "x-amz-checksum-";
export const CHECKSUM_TYPE = `${CHECKSUM}type`;
/** Headers that are stored unchanged. */
const KEPT = ["cache-control", "content-disposition", "content-language", "expires"] as const;
/** The content type of S3 objects without one. */
export const TYPE_DEFAULT = "binary/octet-stream";
const TAGS_MAX = 10;
/** Size limit of an object's tags. They share the version's header space with its checksums, object lock and so on. */
const TAGS_BYTES_MAX = HEADERS_BYTES_MAX - 512;

export const STORAGE_CLASS = "x-amz-storage-class";
/**
 * Storage classes that are stored as STANDARD. That includes the archive classes, because clients refuse to read such objects.
 */
const UNLABELLED = ["", "STANDARD", "GLACIER", "DEEP_ARCHIVE"];
export const REDIRECT = "x-amz-website-redirect-location";

export const TAGGING = "x-amz-tagging";
/** The sizes of the parts of a multipart upload, in order, as in `5242880*3,77`. */
export const PARTS = "x-qdfs-parts";
/** The upload or request that created a version. It identifies the retry of a client that missed the answer. */
export const UPLOAD = "x-qdfs-upload";
/**
 * `Copy` or `Post`, if one of these requests created a version, or `CompleteMultipartUpload`, if some of its parts were copied.
 * Notifications report this, and a restore recognizes copies by it.
 */
export const MADE_BY = "x-qdfs-made-by";
export { PUBLIC_ACL };
/** The origins of an imported version before the one in UPLOAD, nearest first, with commas between them. */
export const EARLIER_ORIGINS = "x-qdfs-earlier-origins";
/** The fingerprints of the path, tags, lock and metadata with which an import has stored a version (s3/import/labels.ts). */
export const IMPORTED = "x-qdfs-imported";
/** A GET with this header is answered with all origins of the version, in a header of the same name. */
export const ORIGINS = "x-qdfs-origins";
const EARLIER_ORIGINS_MAX = 8;
/** Stored headers that are not sent as they are. */
const HIDDEN: readonly string[] = [
  "etag",
  TAGGING,
  PARTS,
  UPLOAD,
  EARLIER_ORIGINS,
  IMPORTED,
  MADE_BY,
  PUBLIC_ACL,
  TIME_SET_AFTER,
  KEY_ENVELOPE,
];

/** Where an imported version comes from: its ID and time at the other service. They are stored in the header UPLOAD. */
export interface Origin {
  readonly versionId: string;
  readonly modifiedAt: string;
}

/** A null version can be replaced, so the ID alone does not identify a version. */
export function formatOrigin({ versionId = "null", modifiedAt = "" }: Partial<Origin>): string {
  return `${versionId} ${modifiedAt}`;
}

/** Undefined: the version was not imported, or was imported without its origin. */
export function originIn(headers: FileVersion["headers"]): Origin | undefined {
  const [, versionId, modifiedAt = ""] = /^(\S+) (.*)$/.exec(headers[UPLOAD] ?? "") ?? [];
  return versionId === undefined ? undefined : { versionId, modifiedAt };
}

/** Every ID and time that a version has had elsewhere, nearest first. */
export function originsIn(headers: FileVersion["headers"]): readonly Origin[] {
  const nearest = originIn(headers);
  // An old copy may have earlier origins without a nearest one. They are those of its source.
  return nearest === undefined ? [] : [nearest, ...parseOrigins(headers[EARLIER_ORIGINS])];
}

/** Leaves out malformed entries, because the text may come from another service. */
export function parseOrigins(text = ""): readonly Origin[] {
  const entries = text.split(",").filter((entry) => /^[!-~]{1,128} [!-~]{0,40}$/.test(entry));
  return entries.flatMap((entry) => originIn({ [UPLOAD]: entry }) ?? []);
}

/**
 * The headers that record these origins. If there are too many, or too little room is left beside the `others`, those in the
 * middle are dropped first: the last one has the ID that the writer of the version got.
 */
export function originHeaders(
  nearest: Partial<Origin>,
  earlier: readonly Origin[],
  others: FileVersion["headers"],
): FileVersion["headers"] {
  const own = { [UPLOAD]: formatOrigin(nearest) };
  const entries = earlier.map(formatOrigin).filter((entry, at, all) => entry !== own[UPLOAD] && all.lastIndexOf(entry) === at);
  for (; entries.length > 0; entries.splice(-2, 1)) {
    if (entries.length > EARLIER_ORIGINS_MAX) continue;
    const headers = { ...own, [EARLIER_ORIGINS]: entries.join(",") };
    if (Buffer.byteLength(JSON.stringify({ ...others, ...headers, [KEY_ENVELOPE]: undefined })) <= HEADERS_BYTES_MAX)
      return headers;
  }
  return own;
}

/** A checksum of the tags and the lock of a version, by which a mirror sees that they have changed. */
export function fingerprintOf(headers: FileVersion["headers"]): string {
  return checksumOf(Buffer.from(JSON.stringify([TAGGING, ...Object.values(LOCK)].map((name) => headers[name] ?? ""))));
}

/** The ETag without quotes. A file that was not written through S3 has no MD5, so its ETag must not look like one. */
export function etagOf({ headers, checksum, version }: Pick<FileVersion, "headers" | "checksum" | "version">): string {
  return headers.etag ?? `${checksum.replace("xxh3:", "")}-${version}`;
}

/**
 * The metadata and headers of the object that the request creates.
 * @throws S3Error InvalidTag, InvalidStorageClass, InvalidArgument
 */
export function attributesIn({ request: { headers: all } }: { readonly request: Pick<S3Request, "headers"> }): ObjectAttributes {
  const headers: Record<string, string> = {};
  for (const name of KEPT) {
    const value = all.get(name);
    if (value !== undefined) headers[name] = value;
  }
  const encoding = (all.get("content-encoding") ?? "").split(",").filter((one) => !/^\s*(?:aws-chunked\s*)?$/i.test(one));
  if (encoding.length > 0) headers["content-encoding"] = encoding.join(",").trim();
  const tagging = all.get(TAGGING);
  if (tagging !== undefined && tagging !== "") headers[TAGGING] = checkedTags([...new URLSearchParams(tagging)]);
  const storageClass = (all.get(STORAGE_CLASS) ?? "").toUpperCase();
  const isLabelled = !UNLABELLED.includes(storageClass);
  if (isLabelled && !STORAGE_CLASSES.includes(storageClass))
    throw new S3Error("InvalidStorageClass", `There is no storage class ${storageClass}. Use STANDARD.`);
  if (isLabelled) headers[STORAGE_CLASS] = storageClass;
  const redirect = all.get(REDIRECT) ?? "";
  if (/^(?:\/|https?:\/\/)/.test(redirect)) headers[REDIRECT] = redirect;
  else if (redirect !== "") throw invalidValue(REDIRECT, redirect);
  const metadata: Record<string, string> = {};
  for (const [name, value] of all) if (name.startsWith(META)) metadata[name.slice(META.length)] = value;
  return { contentType: all.get("content-type") ?? TYPE_DEFAULT, metadata, headers, ...modifiedAt(metadata.mtime) };
}

/** rclone and s3fs store the modification time in the metadata, in seconds. This makes it visible to all clients of qdfs. */
function modifiedAt(mtime: string | undefined): { readonly modifiedAtMs?: number } {
  const ms = Math.round(Number(mtime ?? Number.NaN) * 1_000);
  return Math.abs(ms) < DATE_MS_MAX ? { modifiedAtMs: ms } : {};
}

/** The file's own mtime, or undefined if it equals the time of the write, allowing a second for clock skew. */
export function modifiedBefore({
  modifiedAtMs,
  writtenAtMs,
}: Pick<FileVersion, "modifiedAtMs" | "writtenAtMs">): number | undefined {
  return Math.abs(modifiedAtMs - writtenAtMs) > 1_000 ? modifiedAtMs : undefined;
}

export function tagsOf(encoded: string): ReadonlyMap<string, string> {
  return new Map(new URLSearchParams(encoded));
}

export type Tags = readonly (readonly [name: string, value: string])[];

/** The tags in an element such as TagSet. */
export function tagsIn(set: XmlNode | undefined): Tags {
  return (set?.all("Tag") ?? []).map((tag) => [tag.textOf("Key") ?? "", tag.textOf("Value") ?? ""]);
}

/** The tags of an XML document, encoded as in the header `x-amz-tagging`. */
export function taggingIn(sent: XmlNode): string {
  return encodeTags(tagsIn(sent.first("TagSet")));
}

/** Encodes tags like a query string, but leaves non-ASCII characters unescaped, which takes a third of the space. */
function encodeTags(tags: Tags): string {
  const encode = (text: string) =>
    text.replace(/[ -~\p{Cc}]+/gu, (ascii) => new URLSearchParams({ "": ascii }).toString().slice(1));
  return tags.map(([name, value]) => `${encode(name)}=${encode(value)}`).join("&");
}

/** The tags of an object, as they are stored. @throws S3Error InvalidTag */
export function checkedTags(tags: Tags): string {
  validateTags(tags, TAGS_MAX);
  const bad = tags.flat().find((text) => asXmlText(text) !== text);
  if (bad !== undefined) throw new S3Error("InvalidTag", `A tag cannot have the control character in ${JSON.stringify(bad)}.`);
  const encoded = encodeTags(tags);
  if (Buffer.byteLength(encoded) <= TAGS_BYTES_MAX) return encoded;
  throw new S3Error("InvalidTag", `The tags of an object have at most ${TAGS_BYTES_MAX} bytes together.`);
}

/** @throws S3Error InvalidTag */
export function validateTags(tags: Tags, countMax: number): void {
  const fits = tags.every(([name, value]) => name !== "" && [...name].length <= 128 && [...value].length <= 256);
  if (tags.length <= countMax && fits && new Map(tags).size === tags.length) return;
  const message = `At most ${countMax} tags with different names are allowed. A name has 1 to 128 characters, a value up to 256.`;
  throw new S3Error("InvalidTag", message);
}

export function partsHeader(sizes: readonly number[]): string {
  const runs: { size: number; count: number }[] = [];
  for (const size of sizes) {
    const last = runs.at(-1);
    if (last?.size === size) last.count += 1;
    else runs.push({ size, count: 1 });
  }
  return runs.map(({ size, count }) => (count === 1 ? String(size) : `${size}*${count}`)).join(",");
}

/** An object that was not uploaded in parts counts as one part. Writers with other tools can store any text in the header. */
export function partSizes({ headers, sizeBytes }: Pick<FileVersion, "headers" | "sizeBytes">): readonly number[] {
  const sizes: number[] = [];
  for (const run of (headers[PARTS] ?? String(sizeBytes)).split(",")) {
    const [size = 0, count = 1] = run.split("*").map(Number);
    for (let part = 0; part < count && sizes.length < PARTS_MAX; part += 1) sizes.push(size);
  }
  return sizes;
}

/** The checksum headers of a version, with their type. The type is not stored for single-part objects: it is FULL_OBJECT. */
export function checksumHeaders(headers: FileVersion["headers"]): Record<string, string> {
  const checksums = Object.entries(headers).filter(([name]) => algorithmOf(name) !== undefined);
  if (checksums.length === 0) return {};
  return { ...Object.fromEntries(checksums), [CHECKSUM_TYPE]: headers[CHECKSUM_TYPE] ?? "FULL_OBJECT" };
}

/** Checksums as XML elements, such as `ChecksumCRC32`. */
export function checksumElements(headers: FileVersion["headers"]): Record<string, string> {
  const elements: Record<string, string> = {};
  for (const [name, value] of Object.entries(headers)) {
    const algorithm = algorithmOf(name);
    if (algorithm !== undefined) elements[`Checksum${algorithm}`] = value;
    if (name === CHECKSUM_TYPE) elements.ChecksumType = value;
  }
  return elements;
}

/** The response headers that describe a version. `checksums`: the checksums of the bytes being returned, if known. */
export function headersOf(
  request: S3Request,
  version: FileVersion,
  checksums: FileVersion["headers"] = {},
): Record<string, string> {
  const { headers, writtenAtMs } = version;
  const shown: Record<string, string> = {
    etag: `"${etagOf(version)}"`,
    "last-modified": new Date(writtenAtMs).toUTCString(),
    "accept-ranges": "bytes",
    "content-type": contentTypeOf(request.key, version),
  };
  for (const [name, value] of Object.entries(headers)) {
    if (!HIDDEN.includes(name) && !name.startsWith(CHECKSUM)) shown[name] = value;
  }
  const mode = oneOf("x-amz-checksum-mode", request.headers.get("x-amz-checksum-mode"), ["ENABLED", "DISABLED"]);
  if (mode === "ENABLED") Object.assign(shown, checksumHeaders(checksums));
  for (const [name, value] of Object.entries(metadataOf(version))) shown[`${META}${name}`] = value;
  const origins = request.headers.has(ORIGINS) ? originsIn(headers) : [];
  if (origins.length > 0) shown[ORIGINS] = origins.map(formatOrigin).join(",");
  const tags = tagsOf(headers[TAGGING] ?? "").size;
  if (tags > 0) shown["x-amz-tagging-count"] = String(tags);
  for (const name of ["content-type", ...KEPT, "content-encoding"]) {
    const wanted = request.query.get(`response-${name}`);
    if (wanted !== undefined && wanted !== "") shown[name] = wanted;
  }
  return shown;
}

/** The user metadata as S3 shows it. */
export function metadataOf(version: FileVersion): FileVersion["metadata"] {
  const modifiedAtMs = nativeModifiedAtMs(version);
  return { ...(modifiedAtMs !== undefined && { mtime: String(modifiedAtMs / 1_000) }), ...version.metadata };
}

/** The mtime of a file that was not written through S3. rclone and s3fs look for it in the metadata. */
function nativeModifiedAtMs(version: FileVersion): number | undefined {
  const { headers, checksum, modifiedAtMs } = version;
  if (headers.etag === undefined) return modifiedBefore(version);
  // A restore stores the ETag that `etagOf` had derived, and the time of the original write.
  const writtenAt = headers.etag.startsWith(`${checksum.replace("xxh3:", "")}-`) ? originIn(headers)?.modifiedAt : undefined;
  return writtenAt ? modifiedBefore({ modifiedAtMs, writtenAtMs: Date.parse(writtenAt) }) : undefined;
}

/** The headers of a 304. They tell a cache which version is still valid, and for how long. */
export function validatorsOf(request: S3Request, version: FileVersion): Record<string, string> {
  const all = Object.entries(headersOf(request, version));
  return Object.fromEntries(all.filter(([name]) => ["etag", "last-modified", "cache-control", "expires"].includes(name)));
}

/** The stored content type, or one guessed from the extension, because `qdfs put` stores none. `Bun.file` opens no file here. */
export function contentTypeOf(key: string, { contentType }: Pick<FileVersion, "contentType">): string {
  if (contentType !== "") return contentType;
  const type = Bun.file(`name${/\.\w{1,16}$/.exec(key)?.[0].toLowerCase() ?? ""}`).type;
  return type === "application/octet-stream" ? TYPE_DEFAULT : type;
}
