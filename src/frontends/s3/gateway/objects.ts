/** Puts and deletes objects. */

import type { LockOptions } from "../../../client/objects.ts";
import type { FileVersion, PutResult } from "../../../client/types.ts";
import { codeOf } from "../../../core/base/errors.ts";
import type { Periods } from "../../../core/cluster/retention/versioning.ts";
import { ObjectWrite, protectWindow, WRITE_RULES } from "../../buckets/object-writes.ts";
import { NULL, recentVersions, storedId } from "../../buckets/versions.ts";
import { attributesIn, checksumHeaders, etagOf, MADE_BY, UPLOAD } from "../../s3-protocol/attributes.ts";
import { type Algorithm, checksumsOfNothing, DEFAULT_ALGORITHM } from "../../s3-protocol/checksums.ts";
import { storedAs } from "../../s3-protocol/find-version.ts";
import { fits } from "../../s3-protocol/part-checksums.ts";
import type { PayloadSummary } from "../../s3-protocol/payload.ts";
import { refused } from "../../s3-protocol/s3-error.ts";
import { header, nameOf, targetOf } from "../../s3-protocol/target.ts";
import { sourceOf } from "../webhooks/event-sources.ts";
import { aclHeaders } from "./acl.ts";
import { type Call, lockOptions, type S3Response } from "./call.ts";
import { checkConditions, checkSizeCondition, conditionally } from "./conditions.ts";
import { expirationHeaders } from "./expiration.ts";
import { lockOf } from "./locks.ts";
import { ANY_MD5, checkAttributeSizes, checkSize } from "./size-limits.ts";
import { deletedHeaders, versionHeaders, writtenHeaders } from "./versioning.ts";

/** This header of a "snowball" upload looks like metadata, but asks MinIO to unpack the body, which is a tar archive. */
const UNPACK = "x-amz-meta-snowball-auto-extract";

/** The response headers of a successful write. */
export function doneHeaders(periods: Periods, done: PutResult): Record<string, string> {
  return { ...writtenHeaders(periods, done), "x-qdfs-guarantee": done.guarantee, "x-qdfs-acks": String(done.acks) };
}

export async function putObject(call: Call): Promise<S3Response> {
  const { client, by } = call;
  if (header(call, UNPACK)?.toLowerCase() === "true") throw refused(UNPACK, " Upload the files of the archive one by one.");
  const path = nameOf(call.request);
  const write = await ObjectWrite.begin(call, WRITE_RULES.s3, path);
  const { settings } = write;
  const { versioned } = settings;
  const { headers = {}, ...attributes } = attributesIn(call);
  const lock = lockOf(call, settings);
  const payload = call.payload();
  const acl = await aclHeaders(call, settings);
  const invocation = invocationOf(call);
  const request = { ...(invocation !== undefined && { [UPLOAD]: invocation }), ...(call.isForm && { [MADE_BY]: "Post" }) };
  const stored = ({ md5, checksums }: Omit<PayloadSummary, "sizeBytes">) => {
    return { ...headers, ...lock, ...acl, ...checksums, etag: md5, ...request };
  };
  const storedWith = (algorithms: Iterable<Algorithm>) => stored({ md5: ANY_MD5, checksums: checksumsOfNothing(algorithms) });
  checkSize(payload.sizeBytes);
  checkAttributeSizes({ ...attributes, headers: storedWith(payload.algorithms) });
  if (payload.algorithms.size === 0 && fits(storedWith([DEFAULT_ALGORITHM]))) payload.algorithms.add(DEFAULT_ALGORITHM);
  const written = () => stored(payload.summary());
  try {
    const body = await write.withinQuota(payload.body, payload.sizeBytes);
    const size = { sizeHintBytes: payload.sizeBytes, isSizeExact: true };
    const done = await conditionally(call, path, (condition) =>
      client.put(path, body, { ...attributes, ...condition, ...size, by, headers: written }),
    );
    call.sources?.add(done.random, sourceOf(call));
    await write.confirm(done);
    const { md5, checksums } = payload.summary();
    const expiration = await expirationHeaders(call, { sizeBytes: done.sizeBytes, headers });
    return { headers: { etag: `"${md5}"`, ...checksumHeaders(checksums), ...expiration, ...doneHeaders(versioned, done) } };
  } catch (error) {
    const kept = invocation === undefined ? [] : await recentVersions(call, path);
    const made = kept.find((version) => version.headers[UPLOAD] === invocation);
    if (made === undefined) throw error;
    const described = { ...checksumHeaders(made.headers), ...(await expirationHeaders(call, made)) };
    return { headers: { etag: `"${etagOf(made)}"`, ...described, ...writtenHeaders(versioned, storedId(made)) } };
  }
}

/**
 * SDKs send the same ID with each attempt of a request. If the answer to a conditional put is lost, the ID shows that the object
 * was written by an earlier attempt, so the next one can succeed.
 */
function invocationOf(call: Call): string | undefined {
  const isConditional = header(call, "if-match") !== undefined || header(call, "if-none-match") !== undefined;
  const id = header(call, "amz-sdk-invocation-id") ?? "";
  return isConditional && /^[\w-]{16,64}$/.test(id) ? id : undefined;
}

export async function deleteObject(call: Call): Promise<S3Response> {
  const { bucket, versionId: id } = targetOf(call);
  const options = lockOptions(call);
  const { versioned } = await call.buckets.require(bucket);
  // Without versioning, the null version is the current object. Versioning may have begun since the authorizer looked.
  if (id === undefined || (id === NULL && versioned.length === 0) || call.authorizer.isPlainDeletion)
    return await deleteCurrent(call, versioned);
  return await deleteVersion(call, versioned, id, options);
}

async function deleteCurrent(call: Call, periods: Periods): Promise<S3Response> {
  const { request, client, by } = call;
  const path = nameOf(request);
  const always = periods.length > 0;
  try {
    const done = await conditionally(call, path, async (condition) =>
      condition?.ifAbsent ? undefined : await client.remove(path, { by, ifVersion: condition?.ifVersion, always }),
    );
    if (done === undefined) return { status: 204 };
    call.sources?.add(done.random, sourceOf(call));
    return { status: 204, headers: deletedHeaders(periods, done) };
  } catch (error) {
    if (codeOf(error) !== "NOT_FOUND") throw error;
    return { status: 204 };
  }
}

/** Permanently deletes a version or delete marker. A missing one is no error: an earlier attempt may have deleted it. */
async function deleteVersion(call: Call, periods: Periods, id: string, options: LockOptions): Promise<S3Response> {
  const { request, client } = call;
  const path = nameOf(request);
  const find = async (): Promise<readonly FileVersion[]> => {
    const found: FileVersion[] = [];
    for await (const version of storedAs(call, path, periods, id))
      if (found.push(version) === 1) await protectWindow(call, WRITE_RULES.s3, path, version);
    return found;
  };
  let stored = await find();
  if (stored.length === 0 && (await call.buckets.settings(request.bucket))?.leftOut !== undefined) {
    // The version may be one that a move has left out. A fetch can store it until the object is struck from the record.
    await client.leftOut.strike(path);
    stored = await find();
  }
  const [shown] = stored;
  if (shown !== undefined) {
    checkConditions(call, shown);
    checkSizeCondition(call, shown);
  }
  // Delete the newest version last, or an older one would become visible in its place.
  for (const version of stored.toReversed()) {
    try {
      await client.removeVersion(path, storedId(version), options);
    } catch (error) {
      if (codeOf(error) !== "NOT_FOUND") throw error;
    }
  }
  return { status: 204, headers: { "x-amz-version-id": id, ...(shown && versionHeaders(periods, shown)) } };
}
