/**
 * Uploads from the web console. A server accepts bodies of up to 64 MiB, and browsers report only afterwards how much of a body
 * was sent. So the console sends larger files as multipart uploads. A file gets the ETag that the same upload through S3 would
 * give it, because sync tools compare that with the MD5 of their copy.
 */

import type { MultipartUpload } from "../../../client/files/multipart.ts";
import type { PutOptions, PutResult } from "../../../client/types.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { ifFound } from "../../../core/base/if-found.ts";
import { parseCount } from "../../../core/base/units.ts";
import { PARTS_MAX } from "../../../core/limits.ts";
import { ObjectWrite, WRITE_RULES } from "../../buckets/object-writes.ts";
import { etagOf, PARTS, partsHeader } from "../../s3-protocol/attributes.ts";
import { multipartEtag } from "../../s3-protocol/checksums.ts";
import type { ConsoleRequest } from "../requests/call.ts";

/** Stores a file that has arrived in one piece. */
export async function put(request: ConsoleRequest, path: string): Promise<PutResult> {
  const { client, query, sizeBytes, by } = request;
  const write = await ObjectWrite.begin(request, WRITE_RULES.console, path);
  const content = await contentOf(request, write);
  const lock = await write.retentionHeaders();
  const headers = () => ({ ...lock, ...content.headers() });
  const options = { ...typeIn(query), headers, ...conditionIn(query), by, sizeHintBytes: sizeBytes };
  return await write.confirm(await client.put(path, content.body, options));
}

/** Stores one part. A request without an `upload` id starts the upload, and the reply has the id for the later parts. */
export async function putPart(request: ConsoleRequest, path: string): Promise<object> {
  const { client, query, sizeBytes, by } = request;
  const number = parseCount(query.get("number") ?? "", "number", 1, PARTS_MAX);
  const isFirst = !query.has("upload");
  const write = await ObjectWrite.begin(request, WRITE_RULES.console, path);
  if (isFirst) await write.requireRoom(parseCount(query.get("totalBytes") ?? "0", "totalBytes", 0));
  const { body, headers } = await contentOf(request, write);
  const upload = isFirst ? await client.uploads.begin(path, {}, by) : uploadIn(query, path);
  if (!isFirst) await client.uploads.attributes(upload); // it may have been cancelled
  await client.uploads.put(upload, number, body, { sizeHintBytes: sizeBytes, hasEtag: true, headers });
  return { upload: upload.id };
}

/** Makes the parts 1 … `parts` the new version of the file. */
export async function completeUpload(request: ConsoleRequest, path: string): Promise<PutResult> {
  const { client, query, by } = request;
  const write = await ObjectWrite.begin(request, WRITE_RULES.console, path);
  const upload = uploadIn(query, path);
  const count = parseCount(query.get("parts") ?? "", "parts", 1, PARTS_MAX);
  const numbers = Array.from({ length: count }, (_, index) => index + 1);
  const parts = (await client.uploads.parts(upload, numbers)).flatMap((part) => part ?? []);
  // The parts of a cancelled upload stay until they are collected.
  const missing = (await ifFound(client.uploads.attributes(upload))) === undefined ? count : count - parts.length;
  if (missing > 0)
    throw new QdfsError("BAD_REQUEST", `${missing} parts of ${path} are missing; send it again`, { field: "parts" });
  const sizeBytes = parts.reduce((sum, part) => sum + part.version.sizeBytes, 0);
  await write.requireRoom(sizeBytes);
  const etag = multipartEtag(parts.map(({ version }) => etagOf(version)));
  const sizes = partsHeader(parts.map(({ version }) => version.sizeBytes));
  const attributes = { ...typeIn(query), headers: { ...(await write.retentionHeaders()), etag, [PARTS]: sizes } };
  return await write.confirm(await client.uploads.complete(upload, parts, attributes, { ...conditionIn(query), by }));
}

/** Discards the parts of a cancelled upload. */
export async function abortUpload({ client, query }: ConsoleRequest, path: string): Promise<object> {
  await client.uploads.abort(uploadIn(query, path));
  return {};
}

/** A request without a Content-Length has the size 0, so its body is counted against the quota as it arrives. */
async function contentOf({ body, sizeBytes }: ConsoleRequest, write: ObjectWrite): Promise<ReturnType<ObjectWrite["withEtag"]>> {
  return write.withEtag(await write.withinQuota(body, sizeBytes || undefined));
}

/** With `ifAbsent`, an upload replaces no file. With `current`, it replaces only that version. */
function conditionIn(query: URLSearchParams): Pick<PutOptions, "ifAbsent" | "ifVersion"> {
  const current = query.get("current");
  return {
    ifAbsent: query.has("ifAbsent"),
    ...(current !== null && { ifVersion: { version: parseCount(current, "current", 1) } }),
  };
}

/** The content type that the browser has given the file. @throws QdfsError BAD_REQUEST */
function typeIn(query: URLSearchParams): { readonly contentType?: string } {
  const contentType = query.get("type") ?? "";
  if (/^[ -~]{0,255}$/.test(contentType)) return contentType === "" ? {} : { contentType };
  throw new QdfsError("BAD_REQUEST", "the content type is malformed");
}

/** @throws QdfsError BAD_REQUEST */
function uploadIn(query: URLSearchParams, path: string): MultipartUpload {
  const id = query.get("upload") ?? "";
  if (/^[0-9a-f]{16}$/.test(id)) return { path, id };
  throw new QdfsError("BAD_REQUEST", "the upload is malformed");
}
