/**
 * Uploads from the web console. A server accepts bodies of up to 64 MiB, and browsers report only afterwards how much of a body
 * was sent. So the console sends larger files as multipart uploads.
 */
import { codeOf, QdfsError } from "../base/errors.ts";
import { parseCount } from "../base/units.ts";
import type { Buckets } from "../buckets/buckets.ts";
import { PARTS_MAX } from "../limits.ts";
import type { ConsoleRequest } from "./call.ts";

/** Stores a file that has arrived in one piece. */
export async function put({ client, buckets, body, sizeBytes, by }: ConsoleRequest, path: string): Promise<object> {
  await requireRoom(buckets, path, sizeBytes);
  return await client.put(path, body, { by, sizeHintBytes: sizeBytes });
}

/** Stores one part. A request without an `upload` id starts the upload, and the reply has the id for the later parts. */
export async function putPart({ client, buckets, query, body, sizeBytes, by }: ConsoleRequest, path: string): Promise<object> {
  const id = query.get("upload");
  if (id === null) await requireRoom(buckets, path, parseCount(query.get("totalBytes") ?? "0", "totalBytes", 0));
  const upload = id === null ? await client.uploads.begin(path, {}, by) : { path, id: checkedId(id) };
  const number = parseCount(query.get("number") ?? "", "number", 1, PARTS_MAX);
  await client.uploads.put(upload, number, body, { sizeHintBytes: sizeBytes, headers: () => ({}) });
  return { upload: upload.id };
}

/** Makes the parts 1 … `parts` the new version of the file. */
export async function completeUpload({ client, buckets, query, by }: ConsoleRequest, path: string): Promise<object> {
  const upload = { path, id: checkedId(query.get("upload") ?? "") };
  const count = parseCount(query.get("parts") ?? "", "parts", 1, PARTS_MAX);
  const numbers = Array.from({ length: count }, (_, index) => index + 1);
  const parts = (await client.uploads.parts(upload, numbers)).flatMap((part) => part ?? []);
  if (parts.length < count)
    throw new QdfsError("BAD_REQUEST", `${count - parts.length} parts of ${path} are missing; send it again`);
  await requireRoom(
    buckets,
    path,
    parts.reduce((sum, part) => sum + part.version.sizeBytes, 0),
  );
  return await client.uploads.complete(upload, parts, {}, { by });
}

/**
 * Enforces the bucket's quota. A token for only a part of a bucket cannot read the quota, and is not limited. @throws BucketError
 * QuotaExceeded
 */
async function requireRoom(buckets: Buckets, path: string, sizeBytes: number): Promise<void> {
  const [, bucket, key] = /^\/([^/]+)\/(.+)$/s.exec(path) ?? [];
  if (bucket === undefined || key === undefined) return;
  try {
    if ((await buckets.settings(bucket))?.quotaBytes !== undefined) (await buckets.quotaCheck(bucket, key))?.(sizeBytes);
  } catch (error) {
    if (codeOf(error) !== "ACCESS_DENIED") throw error;
  }
}

/** @throws QdfsError BAD_REQUEST */
function checkedId(id: string): string {
  if (/^[0-9a-f]{16}$/.test(id)) return id;
  throw new QdfsError("BAD_REQUEST", "the upload is malformed");
}
