/** Multipart uploads, except their completion (complete-upload.ts). client/files/multipart.ts explains how they work. */

import type { MultipartUpload, OpenUpload } from "../../../client/files/multipart.ts";
import type { ByteRange } from "../../../core/base/byte-range.ts";
import { codeOf } from "../../../core/base/errors.ts";
import { PARTS_MAX } from "../../../core/limits.ts";
import { hasCustomerKey } from "../../../core/register/customer-key.ts";
import type { Version } from "../../../core/wire/generated/messages.ts";
import { labelElements } from "../../../core/wire/object-labels.ts";
import { requireComplete } from "../../buckets/buckets.ts";
import { ObjectWrite, WRITE_RULES } from "../../buckets/object-writes.ts";
import {
  attributesIn,
  CHECKSUM_TYPE,
  checksumElements,
  etagOf,
  MADE_BY,
  OWNER,
  STORAGE_CLASS,
  UPLOAD,
} from "../../s3-protocol/attributes.ts";
import {
  type Algorithm,
  checksumsOfNothing,
  DEFAULT_ALGORITHM,
  isJoinable,
  parseAlgorithm,
} from "../../s3-protocol/checksums.ts";
import { type ObjectKey, withoutChecksums } from "../../s3-protocol/customer-key-content.ts";
import { type KmsLabel, kmsLabelIn } from "../../s3-protocol/kms-label.ts";
import { invalidValue, S3Error } from "../../s3-protocol/s3-error.ts";
import { copySource, header, nameOf, UPLOAD_ID } from "../../s3-protocol/target.ts";
import { oneOf } from "../../s3-protocol/values.ts";
import { xml } from "../../s3-protocol/xml.ts";
import { aclHeaders } from "./acl.ts";
import { type Call, partNumber, type S3Response } from "./call.ts";
import { writeConditions } from "./conditions.ts";
import { sourceVersion } from "./copies.ts";
import { newObjectKey, requireKeyOf, storedForm } from "./customer-keys.ts";
import { abortHeaders } from "./expiration.ts";
import { hashedContent } from "./hashed-content.ts";
import { commonPrefixOf, encoder, limitIn, NAMES_MAX } from "./listing.ts";
import { lockOf } from "./locks.ts";
import { ANY_MD5, checkAttributeSizes, checkSize } from "./size-limits.ts";
import { spelledAsSent } from "./upload-prefix.ts";

export const ALGORITHM = "x-amz-checksum-algorithm";
/** Header prefix for storing the preconditions of CreateMultipartUpload, which are checked when the upload completes. */
export const CONDITION = "x-qdfs-upload-";

export function uploadId(call: Call): string {
  const id = call.request.query.get("uploadId") ?? "";
  if (!UPLOAD_ID.test(id)) throw noSuchUpload(id);
  return id;
}

function noSuchUpload(id: string): S3Error {
  return new S3Error("NoSuchUpload", "The specified upload does not exist. It may have been completed or aborted.", {
    UploadId: id,
  });
}

export async function inUpload<Result>(call: Call, work: (upload: MultipartUpload) => Promise<Result>): Promise<Result> {
  const id = uploadId(call);
  try {
    return await work({ path: nameOf(call.request), id });
  } catch (error) {
    if (codeOf(error) === "NOT_FOUND") throw noSuchUpload(id);
    throw error;
  }
}

export async function createMultipartUpload(call: Call): Promise<S3Response> {
  const { request, client, buckets, by } = call;
  const settings = await buckets.require(request.bucket);
  const attributes = attributesIn(call);
  const lock = lockOf(call, settings);
  const headers = { ...checksumChoice(call), ...call.kmsLabel };
  const conditions = Object.fromEntries(
    Object.entries(writeConditions(call)).map(([name, value]) => [`${CONDITION}${name}`, value]),
  );
  const acl = await aclHeaders(call, settings);
  const begun = { ...attributes.headers, ...lock, ...acl, ...headers, ...conditions };
  checkAttributeSizes({ ...attributes, headers: { ...begun, ...addedByCompletion(parseAlgorithm(headers[ALGORITHM])) } });
  const stored = newObjectKey(call)?.withEnvelope(begun, []) ?? begun;
  const { id } = await client.uploads.begin(nameOf(request), { ...attributes, headers: stored }, by);
  const result = { Bucket: request.bucket, Key: request.key, UploadId: id };
  return {
    headers: { ...headers, ...(await abortHeaders(call, call.nowMs)) },
    body: xml("InitiateMultipartUploadResult", result),
  };
}

/** The longest headers that completing the upload can add. Room is reserved for them, or the upload could never be completed. */
function addedByCompletion(algorithm: Algorithm = DEFAULT_ALGORITHM): Record<string, string> {
  const checksums = Object.entries(checksumsOfNothing([algorithm])).map(([name, value]) => [name, `${value}-${PARTS_MAX}`]);
  return {
    ...Object.fromEntries(checksums),
    [CHECKSUM_TYPE]: "FULL_OBJECT",
    [UPLOAD]: "0".repeat(16),
    etag: `${ANY_MD5}-${PARTS_MAX}`,
  };
}

/** The headers with the algorithm and the type of the object's checksum. @throws S3Error InvalidRequest, InvalidArgument */
function checksumChoice(call: Call): Record<string, string> {
  const algorithm = parseAlgorithm(header(call, ALGORITHM));
  const type = oneOf(CHECKSUM_TYPE, header(call, CHECKSUM_TYPE), ["COMPOSITE", "FULL_OBJECT"]);
  if (algorithm === undefined && type === undefined) return {};
  if (algorithm === undefined) throw new S3Error("InvalidRequest", `${CHECKSUM_TYPE} needs ${ALGORITHM}.`);
  if (type === "FULL_OBJECT" ? !isJoinable(algorithm) : type === "COMPOSITE" && algorithm === "CRC64NVME")
    throw new S3Error("InvalidRequest", `A checksum of the type ${type} cannot be made with ${algorithm}.`);
  return { [ALGORITHM]: algorithm, [CHECKSUM_TYPE]: type ?? usualType(algorithm) };
}

export function usualType(algorithm: Algorithm): string {
  return algorithm === "CRC64NVME" ? "FULL_OBJECT" : "COMPOSITE";
}

interface UploadChoices {
  /** Every part gets such a checksum, whether its client sends one or not. */
  readonly algorithm: Algorithm;
  readonly label: KmsLabel;
  readonly key: ObjectKey | undefined;
}

/** What the beginning of an upload has decided for its parts. @throws S3Error as requireKeyOf */
async function readUploadChoices(call: Call, upload: MultipartUpload): Promise<UploadChoices> {
  const begun = await call.client.uploads.attributes(upload);
  const { headers } = begun;
  const algorithm = parseAlgorithm(headers[ALGORITHM]) ?? DEFAULT_ALGORITHM;
  return { algorithm, label: kmsLabelIn(headers), key: requireKeyOf(call, begun) };
}

/** Listing and joining the parts needs the client's key only for the checksums that the upload has asked for. */
export function keyForChecksums(call: Call, begun: Version): ObjectKey | undefined {
  return call.customerKey === undefined && begun.headers[ALGORITHM] === undefined ? undefined : requireKeyOf(call, begun);
}

/** A part or an object with the checksums that the request can know. */
export function withKnownChecksums<Stored extends Pick<Version, "headers" | "sizeBytes">>(
  stored: Stored,
  key: ObjectKey | undefined,
): Stored {
  return hasCustomerKey(stored) ? (key?.open(stored) ?? { ...stored, headers: withoutChecksums(stored.headers) }) : stored;
}

export async function uploadPart(call: Call): Promise<S3Response> {
  const number = partNumber(call);
  return await inUpload(call, async (upload) => {
    const { algorithm, label, key } = await readUploadChoices(call, upload);
    const payload = call.payload(algorithm);
    checkSize(payload.sizeBytes);
    const write = await ObjectWrite.begin(call, WRITE_RULES.s3, nameOf(call.request));
    const { body, encryptedHeaders } = storedForm(await write.withinQuota(payload.body, payload.sizeBytes), key);
    if (key !== undefined) payload.waiveMd5();
    const written = () => {
      const { md5, checksums } = payload.summary();
      // The ETag is a keyed hash of this text. It depends on the content, so all attempts to send a part get the same one.
      return encryptedHeaders({ ...checksums, etag: md5 ?? JSON.stringify([payload.sizeBytes, checksums]) });
    };
    const options = { sizeHintBytes: payload.sizeBytes, hasEtag: true, headers: written };
    const { version } = await call.client.uploads.put(upload, number, body, options);
    return { headers: { ...payload.summary().checksums, ...label, etag: `"${etagOf(version)}"` } };
  });
}

export async function uploadPartCopy(call: Call): Promise<S3Response> {
  const { client } = call;
  const number = partNumber(call);
  const source = copySource(call);
  const { found, headers, key: sourceKey } = await sourceVersion(call, source, "part");
  const { sizeBytes } = found.version;
  const range = copiedRange(call, sizeBytes);
  const sizeHintBytes = range === undefined ? sizeBytes : range.end - range.start + 1;
  const write = await ObjectWrite.begin(call, WRITE_RULES.s3, nameOf(call.request));
  await write.requireRoom(sizeHintBytes);
  const { passingBody: body } = range === undefined ? found : found.withRange(range);
  return await inUpload(call, async (upload) => {
    const { algorithm, label, key } = await readUploadChoices(call, upload);
    const { content, digests } = hashedContent(body, sizeHintBytes, algorithm);
    const stored = storedForm(content, key);
    const written = () => stored.encryptedHeaders({ ...digests, [MADE_BY]: "Copy" });
    const copied = { source: found, startByte: range?.start ?? 0, sizeBytes: sizeHintBytes, content };
    // Only plain bytes can be shared with a plain part.
    const { version: part } =
      key === undefined && sourceKey === undefined
        ? await client.uploads.copy(upload, number, copied, written)
        : await client.uploads.put(upload, number, stored.body, { sizeHintBytes, hasEtag: true, headers: written });
    const result = {
      LastModified: new Date(call.nowMs).toISOString(),
      ETag: `"${etagOf(part)}"`,
      ...checksumElements(digests),
    };
    return { headers: { ...headers, ...label }, body: xml("CopyPartResult", result) };
  });
}

/** Undefined: the whole object. @throws S3Error InvalidArgument, InvalidRange */
function copiedRange(call: Call, sizeBytes: number): ByteRange | undefined {
  const name = "x-amz-copy-source-range";
  const text = header(call, name);
  if (text === undefined) return undefined;
  const [start = Number.NaN, end = Number.NaN] = (/^bytes=(\d+)-(\d+)$/.exec(text) ?? []).slice(1).map(Number);
  if (!(start <= end)) throw invalidValue(name, text);
  if (end < sizeBytes) return { start, end };
  throw new S3Error("InvalidRange", "The object has no such range.", { ActualObjectSize: sizeBytes });
}

export async function abortMultipartUpload(call: Call): Promise<S3Response> {
  await inUpload(call, (upload) => call.client.uploads.abort(upload));
  return { status: 204 };
}

export async function listParts(call: Call): Promise<S3Response> {
  const { request, client } = call;
  return await inUpload(call, async (upload) => {
    const begun = await client.uploads.attributes(upload);
    const { headers, writtenAtMs } = begun;
    const key = keyForChecksums(call, begun);
    const limit = limitIn(call, "max-parts");
    const after = request.query.get("part-number-marker") ? limitIn(call, "part-number-marker", PARTS_MAX) : 0;
    const { numbers, more, incomplete } = await client.uploads.numbers(upload, after, limit);
    requireComplete(incomplete);
    const stored = (await client.uploads.parts(upload, numbers)).flatMap((part) => part ?? []);
    return {
      headers: await abortHeaders(call, writtenAtMs),
      body: xml("ListPartsResult", {
        Bucket: request.bucket,
        Key: request.key,
        UploadId: upload.id,
        PartNumberMarker: after,
        NextPartNumberMarker: numbers.at(-1) ?? 0,
        MaxParts: limit,
        IsTruncated: more,
        Initiator: OWNER,
        Owner: OWNER,
        StorageClass: headers[STORAGE_CLASS] ?? "STANDARD",
        ChecksumAlgorithm: headers[ALGORITHM],
        ChecksumType: headers[CHECKSUM_TYPE],
        Part: stored.map(({ number, version }) => ({
          PartNumber: number,
          LastModified: new Date(version.writtenAtMs).toISOString(),
          ETag: `"${etagOf(version)}"`,
          Size: version.sizeBytes,
          ...checksumElements(withKnownChecksums(version, key).headers),
        })),
      }),
    };
  });
}

/** An upload, or the common prefix of several. */
interface Listed {
  readonly key: string;
  readonly upload?: OpenUpload;
}

/** The uploads after the markers, in order. Uploads that share a common prefix are grouped into one entry. */
async function* uploadsAfter(call: Call, keyMarker: string, id: string): AsyncGenerator<Listed, undefined> {
  const { client, request } = call;
  const bucket = `/${request.bucket}/`;
  const prefix = request.query.get("prefix") ?? "";
  let shown = commonPrefixOf(call, keyMarker);
  for (let after = { path: keyMarker === "" ? "" : `${bucket}${keyMarker}`, id }, more = true; more;) {
    const page = await client.uploads.open(`${bucket}${prefix}`, after, NAMES_MAX);
    requireComplete(page.incomplete);
    for (const upload of page.uploads) {
      const key = upload.path.slice(bucket.length);
      const common = commonPrefixOf(call, key);
      if (common === undefined) yield { key, upload };
      else if (common !== shown) yield { key: common };
      shown = common ?? shown;
      after = upload;
    }
    more = page.more;
  }
}

export async function listMultipartUploads(call: Call): Promise<S3Response> {
  const { query, bucket } = call.request;
  await call.buckets.require(bucket);
  const encoded = encoder(call);
  const shown = (key: string): string => encoded(spelledAsSent(call.request, key));
  const limit = limitIn(call, "max-uploads");
  const [keyMarker, idMarker] = [query.get("key-marker") ?? "", query.get("upload-id-marker") ?? ""];
  const delimiter = query.get("delimiter") || undefined;
  const found: Listed[] = [];
  // One entry more than asked for shows that there is another page.
  for await (const listed of uploadsAfter(call, keyMarker, idMarker)) if (found.push(listed) > limit) break;
  const page = found.slice(0, limit);
  const last = found.length > limit ? page.at(-1) : undefined;
  return {
    body: xml("ListMultipartUploadsResult", {
      Bucket: bucket,
      KeyMarker: shown(keyMarker),
      UploadIdMarker: idMarker,
      ...(last && { NextKeyMarker: shown(last.key), NextUploadIdMarker: last.upload?.id ?? "" }),
      Prefix: shown(query.get("prefix") ?? ""),
      Delimiter: delimiter && encoded(delimiter),
      MaxUploads: limit,
      EncodingType: query.get("encoding-type"),
      IsTruncated: last !== undefined,
      Upload: page.map(
        ({ key, upload }) =>
          upload && {
            Key: shown(key),
            UploadId: upload.id,
            Initiator: OWNER,
            Owner: OWNER,
            ...labelElements(upload.labels),
            Initiated: new Date(upload.beganAtMs).toISOString(),
          },
      ),
      CommonPrefixes: page.filter(({ upload }) => upload === undefined).map(({ key }) => ({ Prefix: shown(key) })),
    }),
  };
}
