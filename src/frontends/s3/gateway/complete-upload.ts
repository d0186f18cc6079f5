/** Completes a multipart upload: the parts become one object. */

import type { Part } from "../../../client/files/multipart.ts";
import type { FileVersion } from "../../../client/types.ts";
import { lostRace } from "../../../core/base/errors.ts";
import { wholeNumber } from "../../../core/base/units.ts";
import { PARTS_MAX } from "../../../core/limits.ts";
import { hasCustomerKey, KEY_ENVELOPE } from "../../../core/register/customer-key.ts";
import type { Version } from "../../../core/wire/generated/messages.ts";
import { ObjectWrite, WRITE_RULES } from "../../buckets/object-writes.ts";
import { ifUnchanged } from "../../buckets/unchanged.ts";
import { recentVersions, storedId } from "../../buckets/versions.ts";
import {
  CHECKSUM_TYPE,
  checksumElements,
  etagOf,
  MADE_BY,
  modifiedBefore,
  PARTS,
  partsHeader,
  UPLOAD,
} from "../../s3-protocol/attributes.ts";
import {
  type Algorithm,
  CHECKSUM_ALGORITHMS,
  CHECKSUM_HEADERS,
  compositeChecksum,
  DEFAULT_ALGORITHM,
  fullObjectChecksum,
  headerOf,
  multipartEtag,
  parseAlgorithm,
} from "../../s3-protocol/checksums.ts";
import { canRead } from "../../s3-protocol/client-exceptions.ts";
import { customerKeyHeaders } from "../../s3-protocol/customer-key.ts";
import { envelopeOf, formatEnvelope, type ObjectKey } from "../../s3-protocol/customer-key-content.ts";
import { kmsLabelIn } from "../../s3-protocol/kms-label.ts";
import type { XmlNode } from "../../s3-protocol/parse-xml.ts";
import { fits, withinLimit, withPartChecksums } from "../../s3-protocol/part-checksums.ts";
import { S3Error } from "../../s3-protocol/s3-error.ts";
import { header, nameOf } from "../../s3-protocol/target.ts";
import { oneOf } from "../../s3-protocol/values.ts";
import { xml } from "../../s3-protocol/xml.ts";
import { sourceOf } from "../notifications/event-sources.ts";
import type { Call, S3Response } from "./call.ts";
import { conditionally, untilUnchanged } from "./conditions.ts";
import { requireKeyOf } from "./customer-keys.ts";
import { expirationHeaders } from "./expiration.ts";
import { ALGORITHM, CONDITION, inUpload, keyForChecksums, uploadId, usualType, withKnownChecksums } from "./multipart.ts";
import { doneHeaders } from "./objects.ts";
import { writtenHeaders } from "./versioning.ts";

const PART_BYTES_MIN = 5 * 1024 * 1024;

interface Named {
  readonly number: number;
  readonly element: XmlNode;
}

function namedParts(sent: XmlNode): readonly Named[] {
  const named = sent.all("Part").map((element) => ({ number: wholeNumber(element.textOf("PartNumber")), element }));
  if (named.some(({ number }) => !Number.isInteger(number) || number < 1 || number > PARTS_MAX))
    throw new S3Error("InvalidPart", `Each part needs a PartNumber from 1 to ${PARTS_MAX}.`);
  if (named.length === 0 || named.length > PARTS_MAX)
    throw new S3Error("MalformedXML", `The request must name 1 to ${PARTS_MAX} parts.`);
  if (named.some(({ number }, at) => at > 0 && number <= (named[at - 1]?.number ?? 0)))
    throw new S3Error("InvalidPartOrder", "The parts are not in ascending order.");
  return named;
}

/**
 * Without its key, the checksums of an encrypted part are unknown. Its ETag shows all the same that it is the one that was named.
 * @throws S3Error InvalidPart, EntityTooSmall
 */
function chosenParts(
  named: readonly Named[],
  stored: readonly (Part | undefined)[],
  key: ObjectKey | undefined,
): readonly Part[] {
  const parts = named.map(({ number, element }, at) => {
    const part = stored[at];
    const etag = (element.textOf("ETag") ?? "").replaceAll('"', "");
    if (part === undefined || etagOf(part.version) !== etag)
      throw new S3Error("InvalidPart", "A part was not uploaded, or has a different ETag.", { PartNumber: number, ETag: etag });
    const known = withKnownChecksums(part.version, key);
    const own: Record<string, string> = { Size: String(known.sizeBytes), ...checksumElements(known.headers) };
    const compared = hasCustomerKey(known) ? /^Size/ : /^(?:Size|Checksum)/;
    const differing = element.children.find(({ name, text }) => compared.test(name) && text !== "" && text !== own[name]);
    if (differing === undefined) return part;
    throw new S3Error("InvalidPart", `A part was not uploaded with this ${differing.name}.`, { PartNumber: number });
  });
  const small = parts.slice(0, -1).find(({ version }) => version.sizeBytes < PART_BYTES_MIN);
  if (small === undefined) return parts;
  const details = { PartNumber: small.number, ProposedSize: small.version.sizeBytes };
  throw new S3Error("EntityTooSmall", "Every part but the last must have at least 5 MiB.", details);
}

/**
 * A client that misses the answer repeats the request, perhaps while the first one is still running. Only one of them may
 * create a version, so the file must not change after its versions were read. After a failure, they are read again.
 */
export async function completeMultipartUpload(call: Call): Promise<S3Response> {
  const named = namedParts(await call.document());
  const id = uploadId(call);
  return await untilUnchanged(call, async () => {
    const { current, answer } = await look(call, id);
    if (answer !== undefined) return answer;
    try {
      return await complete(call, named, current);
    } catch (error) {
      if (lostRace(error)) throw error; // the next attempt reads the versions again
      const { answer } = await look(call, id);
      if (answer !== undefined) return answer;
      throw error;
    }
  });
}

/** The file's current version and, if this upload has already created a version, the response to send for it. */
async function look(call: Call, id: string): Promise<{ current: FileVersion | undefined; answer: S3Response | undefined }> {
  const kept = await recentVersions(call, nameOf(call.request));
  const made = kept.find(({ headers }) => headers[UPLOAD] === id);
  const periods = await call.buckets.versioned(call.request.bucket);
  const answer = made && (await completed(call, made, writtenHeaders(periods, storedId(made))));
  return { current: kept[0], answer };
}

/** `before`: the only version that may be replaced. It may be a deletion. Undefined: there must be no file. */
async function complete(call: Call, named: readonly Named[], before: FileVersion | undefined): Promise<S3Response> {
  const { request, client, by } = call;
  const path = nameOf(request);
  return await inUpload(call, async (upload) => {
    const numbers = named.map(({ number }) => number);
    const [begun, stored] = await Promise.all([client.uploads.attributes(upload), client.uploads.parts(upload, numbers)]);
    const hasChecksum = CHECKSUM_HEADERS.some((name) => header(call, name) !== undefined);
    const key = hasChecksum ? requireKeyOf(call, begun) : keyForChecksums(call, begun);
    const parts = chosenParts(named, stored, key);
    const { contentType, metadata, headers: all } = begun;
    const { [ALGORITHM]: algorithm, [CHECKSUM_TYPE]: type, ...rest } = all;
    const kept = Object.fromEntries(Object.entries(rest).filter(([name]) => !name.startsWith(CONDITION)));
    const versions = parts.map(({ version }) => withKnownChecksums(version, key));
    const checksums = await checksumOfObject(call, versions, parseAlgorithm(algorithm), type);
    const sizeBytes = versions.reduce((sum, part) => sum + part.sizeBytes, 0);
    const said = header(call, "x-amz-mp-object-size") ?? String(sizeBytes);
    if (said !== String(sizeBytes))
      throw new S3Error("InvalidRequest", `The parts have ${sizeBytes} bytes, but x-amz-mp-object-size says ${said}.`);
    const write = await ObjectWrite.begin(call, WRITE_RULES.s3, path);
    await write.requireRoom(sizeBytes);
    const copied = versions.some((part) => part.headers[MADE_BY]) && { [MADE_BY]: "CompleteMultipartUpload" };
    const plain = await headersOfObject({ ...kept, ...copied, [UPLOAD]: upload.id }, checksums, versions);
    const headers = withEnvelopeOfParts(plain, begun, parts, key);
    const attributes = { contentType, metadata, modifiedAtMs: modifiedBefore(begun), headers };
    const done = await conditionally(withConditionsOf(begun, call), path, (condition = ifUnchanged(before)) =>
      client.uploads.complete(upload, parts, attributes, { ...condition, by }),
    );
    call.sources?.add(done.random, sourceOf(call));
    await write.confirm(done);
    return await completed(call, { sizeBytes, headers }, doneHeaders(await call.buckets.versioned(request.bucket), done));
  });
}

/**
 * Adds the ETag, part sizes and checksums to the upload's headers. If the client chose no checksum algorithm, the object gets the
 * default one, and the per-part checksums are not stored, because every read would have to fetch them.
 */
async function headersOfObject(
  ofUpload: Version["headers"],
  checksums: Version["headers"],
  parts: readonly Version[],
): Promise<Version["headers"]> {
  const etag = multipartEtag(parts.map(etagOf));
  const headers = { ...ofUpload, ...checksums, etag, [PARTS]: partsHeader(parts.map(({ sizeBytes }) => sizeBytes)) };
  if (Object.keys(checksums).length > 0) return withPartChecksums(headers, parts);
  const withDefault = withinLimit({ ...headers, ...(await checksumOfParts(parts, DEFAULT_ALGORITHM, "FULL_OBJECT")) });
  return fits(withDefault) ? withDefault : withinLimit(headers);
}

/**
 * An object's envelope has the key of its upload, and the segments of its parts. Without the client's key, it has no checksums.
 */
function withEnvelopeOfParts(
  headers: Version["headers"],
  begun: Version,
  parts: readonly Part[],
  key: ObjectKey | undefined,
): Version["headers"] {
  const envelope = envelopeOf(begun);
  const plainPart = envelope && parts.find(({ version }) => !hasCustomerKey(version));
  if (plainPart)
    throw new S3Error("InvalidPart", "A part was uploaded without the client's key.", { PartNumber: plainPart.number });
  if (envelope === undefined) return headers;
  const segments = parts.flatMap(({ version }) => envelopeOf(version)?.segments ?? []);
  return key?.withEnvelope(headers, segments) ?? { ...headers, [KEY_ENVELOPE]: formatEnvelope({ ...envelope, segments }) };
}

/** Adds the preconditions (If-Match, If-None-Match) that were sent with CreateMultipartUpload to the request's headers. */
function withConditionsOf({ headers: stored }: Version, call: Call): Call {
  const begun = Object.entries(stored).filter(([name]) => name.startsWith(CONDITION));
  const headers = new Map([
    ...begun.map(([name, value]) => [name.slice(CONDITION.length), value] as const),
    ...call.request.headers,
  ]);
  return { ...call, request: { ...call.request, headers } };
}

async function completed(
  call: Call,
  made: Pick<Version, "sizeBytes" | "headers">,
  done: Readonly<Record<string, string>>,
): Promise<S3Response> {
  const { request, origin } = call;
  const { headers } = withKnownChecksums(made, call.customerKey && requireKeyOf(call, made));
  const encryption = hasCustomerKey(made) ? customerKeyHeaders(call.customerKey) : kmsLabelIn(headers);
  const etag = `"${headers.etag}"`;
  return {
    headers: { etag, ...encryption, ...(await expirationHeaders(call, made)), ...done },
    body: xml("CompleteMultipartUploadResult", {
      // Clients store `Location` as the URL of the object.
      Location: `${origin}${request.path}`,
      Bucket: request.bucket,
      Key: request.key,
      ETag: etag,
      ...(canRead(request, "checksumsOfCompletedUpload") && checksumElements(headers)),
    }),
  };
}

/**
 * The checksum of the object, as headers. It is of the algorithm and type with which the upload began, or else of those that the
 * request has. Every checksum in the request is verified.
 * @throws S3Error BadDigest; InvalidRequest: the checksums of the parts cannot verify one
 */
async function checksumOfObject(
  call: Call,
  parts: readonly Version[],
  begun: Algorithm | undefined,
  begunType: string | undefined,
): Promise<Readonly<Record<string, string>>> {
  const saidType = oneOf(CHECKSUM_TYPE, header(call, CHECKSUM_TYPE), ["COMPOSITE", "FULL_OBJECT"]);
  const type = begunType ?? saidType;
  if ((saidType ?? type) !== type) throw new S3Error("BadDigest", `The upload began with the checksum type ${type}.`);
  let verified: Readonly<Record<string, string>> | undefined;
  for (const algorithm of CHECKSUM_ALGORITHMS) {
    const name = headerOf(algorithm);
    const said = header(call, name);
    if (said === undefined) continue;
    const types = type === undefined ? ["COMPOSITE", "FULL_OBJECT"] : [type];
    const possible = await Promise.all(types.map((one) => checksumOfParts(parts, algorithm, one)));
    if (possible.every((one) => one[name] === undefined))
      throw new S3Error("InvalidRequest", `${name} cannot be verified. Begin the upload with ${ALGORITHM}: ${algorithm}.`);
    // Some clients omit "-" and the number of parts.
    verified = possible.find((one) => one[name] === said || one[name]?.split("-")[0] === said);
    if (verified === undefined) throw new S3Error("BadDigest", `The ${name} you specified did not match the parts.`);
  }
  if (begun === undefined) return verified ?? {};
  return await checksumOfParts(parts, begun, type ?? usualType(begun));
}

/**
 * The object's checksum headers, computed from its parts. Empty if a part lacks a checksum of this algorithm, or if the algorithm
 * does not support this checksum type.
 */
async function checksumOfParts(parts: readonly Version[], algorithm: Algorithm, type: string): Promise<Record<string, string>> {
  const name = headerOf(algorithm);
  const known = parts.flatMap(({ headers, sizeBytes }) =>
    headers[name] === undefined ? [] : [{ checksum: headers[name], sizeBytes }],
  );
  if (known.length < parts.length) return {};
  const checksums = known.map(({ checksum }) => checksum);
  const checksum = type === "COMPOSITE" ? await compositeChecksum(algorithm, checksums) : fullObjectChecksum(algorithm, known);
  return checksum === undefined ? {} : { [name]: checksum, [CHECKSUM_TYPE]: type };
}
