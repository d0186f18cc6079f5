/** Puts and deletes objects. */

import type { LockOptions, ObjectAttributes } from "../../../client/objects.ts";
import type { FileVersion, PutResult } from "../../../client/types.ts";
import { codeOf } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import type { Periods } from "../../../core/cluster/retention/versioning.ts";
import { ObjectWrite, protectWindow, WRITE_RULES } from "../../buckets/object-writes.ts";
import { NULL, recentVersions, storedId } from "../../buckets/versions.ts";
import { attributesIn, checksumHeaders, etagOf, MADE_BY, UPLOAD } from "../../s3-protocol/attributes.ts";
import { type Algorithm, checksumsOfNothing, DEFAULT_ALGORITHM } from "../../s3-protocol/checksums.ts";
import { storedAs } from "../../s3-protocol/find-version.ts";
import { KMS_LABEL } from "../../s3-protocol/kms-label.ts";
import { fits } from "../../s3-protocol/part-checksums.ts";
import type { Payload } from "../../s3-protocol/payload.ts";
import { refused } from "../../s3-protocol/s3-error.ts";
import { header, nameOf, targetOf } from "../../s3-protocol/target.ts";
import { sourceOf } from "../notifications/event-sources.ts";
import { aclHeaders } from "./acl.ts";
import { type Call, lockOptions, type S3Response } from "./call.ts";
import { checkConditions, checkSizeCondition, conditionally } from "./conditions.ts";
import { newObjectKey, openedVersion, storedForm } from "./customer-keys.ts";
import { expirationHeaders } from "./expiration.ts";
import { lockOf } from "./locks.ts";
import { ANY_MD5, checkAttributeSizes, checkSize } from "./size-limits.ts";
import { deletedHeaders, versionHeaders, writtenHeaders } from "./versioning.ts";

type Headers = FileVersion["headers"];

/** This header of a "snowball" upload looks like metadata, but asks MinIO to unpack the body, which is a tar archive. */
const UNPACK = "x-amz-meta-snowball-auto-extract";

/** Clients take an ETag with this suffix for that of a multipart upload, and so do not compare it with an MD5. */
const NO_MD5 = "-1";

/** The response headers of a successful write. */
export function doneHeaders(periods: Periods, done: PutResult): Record<string, string> {
  return { ...writtenHeaders(periods, done), "x-qdfs-guarantee": done.guarantee, "x-qdfs-acks": String(done.acks) };
}

export async function putObject(call: Call): Promise<S3Response> {
  refuseUnpacking(call);
  const path = nameOf(call.request);
  const write = await ObjectWrite.begin(call, WRITE_RULES.s3, path);
  const { settings } = write;

  // Whatever the headers show to be wrong is refused before the body is read.
  const { headers = {}, ...attributes } = attributesIn(call);
  const lock = lockOf(call, settings);
  const payload = call.payload();
  const acl = await aclHeaders(call, settings);
  const invocation = invocationOf(call);
  const upload = {
    path,
    payload,
    attributes,
    headers: { ...headers, ...lock, ...acl, ...call.kmsLabel },
    marks: marksOf(call, invocation),
  };
  if (call.customerKey !== undefined || call.kmsLabel !== undefined) payload.waiveMd5();
  checkSizes(upload);
  addDefaultChecksum(upload);

  try {
    const body = await write.withinQuota(payload.body, payload.sizeBytes);
    const { done, etag } = await storeBody(call, upload, body);
    call.sources?.add(done.random, sourceOf(call));
    await write.confirm(done);
    const { checksums } = payload.summary();
    const expiration = await expirationHeaders(call, { sizeBytes: done.sizeBytes, headers });
    return {
      headers: {
        etag: `"${etag}"`,
        ...checksumHeaders(checksums),
        ...call.kmsLabel,
        ...expiration,
        ...doneHeaders(settings.versioned, done),
      },
    };
  } catch (error) {
    if (invocation === undefined) throw error;
    const earlier = await answerOfEarlierAttempt(call, path, invocation, settings.versioned);
    if (earlier === undefined) throw error;
    return earlier;
  }
}

/** What a PutObject request asks to store. */
interface ObjectUpload {
  readonly path: Path;
  readonly payload: Payload;
  readonly attributes: Omit<ObjectAttributes, "headers">;
  /** The object's own headers, with those of its lock and its ACL. */
  readonly headers: Headers;
  /** The headers that say which request has made the version. */
  readonly marks: Headers;
}

function refuseUnpacking(call: Call): void {
  if (header(call, UNPACK)?.toLowerCase() === "true") throw refused(UNPACK, " Upload the files of the archive one by one.");
}

function marksOf({ isForm }: Call, invocation: string | undefined): Headers {
  return { ...(invocation !== undefined && { [UPLOAD]: invocation }), ...(isForm && { [MADE_BY]: "Post" }) };
}

/** All headers of the new version. Its ETag and checksums are known only after the body has been read. */
function storedHeaders({ headers, marks }: ObjectUpload, etag: string, checksums: Headers): Headers {
  return { ...headers, ...checksums, etag, ...marks };
}

/** Headers that are as long as the stored ones will be, if the version gets these checksums. */
function placeholderHeaders(upload: ObjectUpload, algorithms: Iterable<Algorithm>): Headers {
  const etag = KMS_LABEL.keyName in upload.headers ? ANY_MD5 + NO_MD5 : ANY_MD5;
  return storedHeaders(upload, etag, checksumsOfNothing(algorithms));
}

/** @throws S3Error EntityTooLarge, MetadataTooLarge */
function checkSizes(upload: ObjectUpload): void {
  const { payload, attributes } = upload;
  checkSize(payload.sizeBytes);
  checkAttributeSizes({ ...attributes, headers: placeholderHeaders(upload, payload.algorithms) });
}

/** An object that is sent without a checksum gets the default one, if its headers have room for it. */
function addDefaultChecksum(upload: ObjectUpload): void {
  const { algorithms } = upload.payload;
  if (algorithms.size === 0 && fits(placeholderHeaders(upload, [DEFAULT_ALGORITHM]))) algorithms.add(DEFAULT_ALGORITHM);
}

/** Reads and verifies the body, and stores it as a new version if the conditions of the request hold. */
async function storeBody(call: Call, upload: ObjectUpload, plain: Payload["body"]): Promise<{ done: PutResult; etag: string }> {
  const { client, by } = call;
  const { path, payload, attributes } = upload;
  const size = { sizeHintBytes: payload.sizeBytes, isSizeExact: true, isRarelyEdited: true };
  const key = newObjectKey(call);
  const { body, encryptedHeaders } = storedForm(plain, key);
  // As in Amazon S3, the ETag need not be an MD5 with SSE-KMS. With a client's key, `encryptedHeaders` replaces it anyway.
  let chosen: string | undefined;
  const etag = (): string => (chosen ??= payload.summary().md5 ?? call.random.hex(32) + (key === undefined ? NO_MD5 : ""));
  const headers = () => encryptedHeaders(storedHeaders(upload, etag(), payload.summary().checksums));
  const done = await conditionally(call, path, (condition) =>
    client.put(path, body, { ...attributes, ...condition, ...size, by, headers }),
  );
  return { done, etag: key?.keyedEtag(etag()) ?? etag() };
}

/** The answer that an earlier attempt of this request got or would have got. Undefined if none has stored the object. */
async function answerOfEarlierAttempt(
  call: Call,
  path: Path,
  invocation: string,
  periods: Periods,
): Promise<S3Response | undefined> {
  const made = (await recentVersions(call, path)).find((version) => version.headers[UPLOAD] === invocation);
  if (made === undefined) return undefined;
  const described = {
    ...checksumHeaders(openedVersion(call, made).headers),
    ...call.kmsLabel,
    ...(await expirationHeaders(call, made)),
  };
  return { headers: { etag: `"${etagOf(made)}"`, ...described, ...writtenHeaders(periods, storedId(made)) } };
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
