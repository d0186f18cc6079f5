/**
 * Translates between the headers of S3 and the fields of a version (head.proto). `metadata` holds the user metadata, and
 * `headers` the other headers.
 */
import type { ObjectFacts } from "../../client/objects.ts";
import type { FileVersion } from "../../client/types.ts";
import { DATE_MS_MAX, PARTS_MAX } from "../../limits.ts";
import { algorithmOf } from "../checksums.ts";
import type { XmlNode } from "../parse-xml.ts";
import type { S3Request } from "../request.ts";
import { S3Error } from "../s3-error.ts";
import { type Call, header } from "./call.ts";

const META = "x-amz-meta-";
const CHECKSUM = "x-amz-checksum-";
export const CHECKSUM_TYPE = `${CHECKSUM}type`;
/** Headers that are stored unchanged. */
const KEPT = ["cache-control", "content-disposition", "content-language", "expires"] as const;
/** The content type of S3 objects without one. */
const TYPE_DEFAULT = "binary/octet-stream";
const TAGS_MAX = 10;

export const TAGGING = "x-amz-tagging";
/** The sizes of the parts of a multipart upload, in order, as in `5242880*3,77`. */
export const PARTS = "x-qdfs-parts";
/** The upload or request that created a version. It identifies the retry of a client that missed the answer. */
export const UPLOAD = "x-qdfs-upload";
/** `Copy` or `Post`, if one of these requests created a version. Notifications report this. */
export const MADE_BY = "x-qdfs-made-by";
/** Stored headers that are not sent as they are. */
const HIDDEN: readonly string[] = ["etag", TAGGING, PARTS, UPLOAD, MADE_BY];

/** Without quotes. A file that was not written through S3 has no MD5, so its ETag must not look like one. */
export function etagOf({ headers, checksum, version }: Pick<FileVersion, "headers" | "checksum" | "version">): string {
  return headers.etag ?? `${checksum.replace("xxh3:", "")}-${version}`;
}

/** The metadata and headers of the object that the request creates. @throws S3Error InvalidTag, InvalidArgument */
export function factsIn({ request: { headers: all } }: { readonly request: Pick<S3Request, "headers"> }): ObjectFacts {
  const headers: Record<string, string> = {};
  for (const name of KEPT) {
    const value = all.get(name);
    if (value !== undefined) headers[name] = value;
  }
  const encoding = (all.get("content-encoding") ?? "").split(",").map((one) => one.trim());
  const kept = encoding.filter((one) => one !== "" && one !== "aws-chunked").join(",");
  if (kept !== "") headers["content-encoding"] = kept;
  const tagging = all.get(TAGGING);
  if (tagging !== undefined && tagging !== "") headers[TAGGING] = checkedTags(tagsOf(tagging));
  const metadata: Record<string, string> = {};
  for (const [name, value] of all) if (name.startsWith(META)) metadata[name.slice(META.length)] = value;
  return { contentType: all.get("content-type") ?? TYPE_DEFAULT, metadata, headers, ...modifiedAt(metadata.mtime) };
}

/** rclone and s3fs store the modification time in the metadata, in seconds. This makes it visible to all clients of qdfs. */
function modifiedAt(mtime: string | undefined): { readonly modifiedAtMs?: number } {
  const ms = Math.round(Number(mtime ?? Number.NaN) * 1_000);
  return Math.abs(ms) < DATE_MS_MAX ? { modifiedAtMs: ms } : {};
}

/** Undefined: the file was modified when it was written. The two clocks may differ slightly. */
export function modifiedBefore({
  modifiedAtMs,
  writtenAtMs,
}: Pick<FileVersion, "modifiedAtMs" | "writtenAtMs">): number | undefined {
  return Math.abs(modifiedAtMs - writtenAtMs) > 1_000 ? modifiedAtMs : undefined;
}

export function tagsOf(encoded: string): ReadonlyMap<string, string> {
  return new Map(new URLSearchParams(encoded));
}

/** The tags of an XML document, encoded as in the header `x-amz-tagging`. */
export function taggingIn(sent: XmlNode): string {
  const tags = new URLSearchParams();
  for (const tag of sent.first("TagSet")?.all("Tag") ?? []) tags.append(tag.textOf("Key") ?? "", tag.textOf("Value") ?? "");
  return tags.toString();
}

/** @throws S3Error InvalidTag */
export function checkedTags(tags: ReadonlyMap<string, string>): string {
  const fits = [...tags].every(([name, value]) => name !== "" && [...name].length <= 128 && [...value].length <= 256);
  if (tags.size > TAGS_MAX || !fits) throw invalidTags();
  return new URLSearchParams([...tags]).toString();
}

export function invalidTags(): S3Error {
  const message = "An object has at most 10 tags with different names. A name has 1 to 128 characters, a value up to 256.";
  return new S3Error("InvalidTag", message);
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

/** The stored checksums as XML elements, such as `ChecksumCRC32`, and their type. */
export function checksumElements(headers: FileVersion["headers"]): Record<string, string> {
  const elements: Record<string, string> = {};
  for (const [name, value] of Object.entries(headers)) {
    const algorithm = algorithmOf(name);
    if (algorithm !== undefined) elements[`Checksum${algorithm}`] = value;
    if (name === CHECKSUM_TYPE) elements.ChecksumType = value;
  }
  return elements;
}

/** The headers of an answer that describes a version. `isWhole`: the answer is about the whole object, not a range. */
export function headersOf(call: Call, version: FileVersion, isWhole: boolean): Record<string, string> {
  const { headers, metadata, contentType, writtenAtMs } = version;
  const shown: Record<string, string> = {
    etag: `"${etagOf(version)}"`,
    "last-modified": new Date(writtenAtMs).toUTCString(),
    "accept-ranges": "bytes",
    "content-type": contentType === "" ? TYPE_DEFAULT : contentType,
  };
  const wantsChecksum = isWhole && header(call, "x-amz-checksum-mode")?.toUpperCase() === "ENABLED";
  for (const [name, value] of Object.entries(headers)) {
    if (!HIDDEN.includes(name) && (wantsChecksum || !name.startsWith(CHECKSUM))) shown[name] = value;
  }
  for (const [name, value] of Object.entries(metadata)) shown[`${META}${name}`] = value;
  // Files that were not written through S3 have no stored ETag. rclone and s3fs look for their time in the metadata.
  const modifiedAtMs = headers.etag === undefined ? modifiedBefore(version) : undefined;
  if (metadata.mtime === undefined && modifiedAtMs !== undefined) shown[`${META}mtime`] = String(modifiedAtMs / 1_000);
  const tags = tagsOf(headers[TAGGING] ?? "").size;
  if (tags > 0) shown["x-amz-tagging-count"] = String(tags);
  for (const name of ["content-type", ...KEPT, "content-encoding"]) {
    const wanted = call.request.query.get(`response-${name}`);
    if (wanted !== undefined && wanted !== "") shown[name] = wanted;
  }
  return shown;
}
