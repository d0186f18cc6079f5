/** Reads an object, a range of it, or one of its parts. */

import type { FoundFile } from "../../../client/files/get.ts";
import type { FileVersion, ReadOptions } from "../../../client/types.ts";
import { type ByteRange, parseRange } from "../../../core/base/byte-range.ts";
import { codeOf } from "../../../core/base/errors.ts";
import { DOWNLOAD_PIECE_BYTES } from "../../../core/limits.ts";
import { hasCustomerKey } from "../../../core/register/customer-key.ts";
import { isInline } from "../../../core/register/head.ts";
import { CHECKSUM_TYPE, headersOf, PARTS, partSizes } from "../../s3-protocol/attributes.ts";
import { customerKeyHeaders } from "../../s3-protocol/customer-key.ts";
import { withoutChecksums } from "../../s3-protocol/customer-key-content.ts";
import { partChecksums } from "../../s3-protocol/part-checksums.ts";
import { invalidValue, S3Error } from "../../s3-protocol/s3-error.ts";
import { ENVELOPE_ID, envelopeDocumentOf, envelopeIdOf, STORED } from "../../s3-protocol/stored-bytes.ts";
import { header, nameOf, targetOf } from "../../s3-protocol/target.ts";
import { sourceOf } from "../notifications/event-sources.ts";
import { type Call, partNumber, type S3Response } from "./call.ts";
import { checkConditions, fitsIfRange } from "./conditions.ts";
import { decrypted, requireKeyOf } from "./customer-keys.ts";
import { expirationHeaders } from "./expiration.ts";
import { largeInlineBody } from "./inline-body.ts";
import { versionHeaders } from "./versioning.ts";
import { missing, openVersion } from "./versions.ts";

/** With `x-qdfs-consistency: eventual`, a single replica answers. This is faster, but the answer may be out of date. */
function consistency(call: Call): Pick<ReadOptions, "consistency"> {
  const asked = header(call, "x-qdfs-consistency");
  if (asked === undefined) return {};
  if (asked !== "strong" && asked !== "eventual") throw invalidValue("x-qdfs-consistency", asked);
  return { consistency: asked };
}

/**
 * The response headers that an unsigned link may choose. Other values could make a browser render anybody's upload as a web page,
 * or make a shared cache keep an object for longer than its owner allows.
 */
const HARMLESS_OVERRIDES: ReadonlyMap<string, RegExp> = new Map([
  ["response-content-disposition", /^attachment *(?:;\P{Cc}*)?$/iu],
  ["response-content-type", /^(?:application|binary)\/octet-stream$/i],
  ["response-content-language", /^[\w, -]+$/],
  ["response-cache-control", /^no-(?:cache|store)(?:, ?no-(?:cache|store))?$/i],
]);

/** @throws S3Error AccessDenied */
function requireHarmlessOverrides(query: ReadonlyMap<string, string>): void {
  for (const [name, value] of query) {
    if (!name.startsWith("response-") || value === "" || HARMLESS_OVERRIDES.get(name)?.test(value)) continue;
    const advice = "An unsigned link can ask for a download with response-content-disposition=attachment.";
    throw new S3Error("AccessDenied", `Only a signed request can have this value of ${name}. ${advice}`);
  }
}

export async function getObject(call: Call): Promise<S3Response> {
  const { query } = call.request;
  const target = targetOf(call);
  if (call.signer === undefined) requireHarmlessOverrides(query);
  const part = query.has("partNumber") ? partNumber(call) : undefined;
  const wanted = header(call, "range");
  // The size is not known yet, but any size above 0 tells whether the header is one to ignore.
  if (part !== undefined && parseRange(wanted, 1) !== undefined)
    throw new S3Error("InvalidRequest", "A request has a Range or a partNumber, not both.");
  try {
    const [settings, stored] = await Promise.all([
      call.buckets.settings(target.bucket),
      openVersion(call, target, consistency(call)),
    ]);
    const form = storedFormAsked(call);
    if (form === "seal") return { headers: { "content-type": "application/json" }, body: envelopeDocumentOf(stored.version) };
    const isAsStored = form === "content" && hasCustomerKey(stored.version);
    const found = isAsStored ? asStored(stored) : decrypted(stored, requireKeyOf(call, stored.version), call.memory);
    const periods = target.atMs === undefined ? (settings?.versioned ?? []) : [];
    checkConditions(call, found.version, "", versionHeaders(periods, found.version));
    const answer = part === undefined ? ranged(call, found, wanted) : onePart(call, found, part);
    const expiration = target.versionId === undefined ? await expirationHeaders(call, found.version) : undefined;
    const envelope = isAsStored && {
      ...customerKeyHeaders(undefined),
      [ENVELOPE_ID]: envelopeIdOf(envelopeDocumentOf(stored.version)),
    };
    const headers = { ...answer.headers, ...expiration, ...envelope, ...versionHeaders(periods, found.version) };
    const body = typeof answer.body === "object" ? { body: await withFirstPieceRead(answer.body) } : undefined;
    const how = call.request.method === "HEAD" ? "Head" : "Get";
    const read = {
      kind: "read",
      how,
      path: nameOf(target),
      versionId: target.versionId,
      stored: stored.version,
      by: call.by,
      atMs: call.nowMs,
      range: header(call, "range"),
      contentLength: answer.headers?.["content-length"],
    } as const;
    call.listeners.noteRead(target.bucket, read);
    if (settings?.notifications.length) call.readNotifier?.notify(target.bucket, settings, read, sourceOf(call));
    return { ...answer, headers, ...body };
  } catch (error) {
    if (codeOf(error) === "NOT_FOUND" && target.atMs === undefined) throw await missing(call, target);
    throw error;
  }
}

/** Only a signed request without a key can ask for what is stored (stored-bytes.ts). Any other one is an ordinary read. */
function storedFormAsked({ request, signer, customerKey }: Call): string | undefined {
  return signer === undefined || customerKey !== undefined ? undefined : request.query.get(STORED);
}

function asStored(found: FoundFile): FoundFile {
  const { version } = found;
  return { ...found.asStored(), version: { ...version, headers: withoutChecksums(version.headers) } };
}

/** Reads the first piece before the status is sent, so that a failure becomes an error response instead of a truncated 200. */
async function withFirstPieceRead<Piece>(body: AsyncIterable<Piece>): Promise<AsyncIterable<Piece>> {
  const pieces = body[Symbol.asyncIterator]();
  let first: IteratorResult<Piece> | undefined = await pieces.next();
  const next = async (): Promise<IteratorResult<Piece>> => {
    const piece = first ?? (await pieces.next());
    first = undefined;
    return piece;
  };
  return { [Symbol.asyncIterator]: () => ({ next, return: pieces.return?.bind(pieces) }) };
}

/** `range` is the one that `found` has been opened with. */
function bodyOf({ memory, zeroCopy }: Call, found: FoundFile, range: ByteRange): NonNullable<S3Response["body"]> {
  const isLargeInline = found.version.sizeBytes > DOWNLOAD_PIECE_BYTES && isInline(found.version);
  return isLargeInline && memory !== undefined ? largeInlineBody(found, range, memory) : found.zeroCopyBody(zeroCopy);
}

function whole(call: Call, found: FoundFile, checksums = found.version.headers): S3Response {
  const { version, guarantee } = found;
  const headers = {
    ...headersOf(call.request, version, checksums),
    "x-qdfs-guarantee": guarantee,
    "content-length": String(version.sizeBytes),
  };
  const range = { start: 0, end: version.sizeBytes - 1 };
  return { headers, ...(call.request.method === "GET" && { body: bodyOf(call, found, range) }) };
}

function partial(call: Call, found: FoundFile, { start, end }: ByteRange, checksums = {}): S3Response {
  const { version, guarantee } = found;
  const headers = {
    ...headersOf(call.request, version, checksums),
    "x-qdfs-guarantee": guarantee,
    "content-length": String(end - start + 1),
    "content-range": `bytes ${start}-${end}/${version.sizeBytes}`,
  };
  return { status: 206, headers, ...(call.request.method === "GET" && { body: bodyOf(call, found, { start, end }) }) };
}

/** The whole object, or the wanted range of it. */
function ranged(call: Call, found: FoundFile, wanted: string | undefined): S3Response {
  const { sizeBytes } = found.version;
  const range = parseRange(wanted, sizeBytes);
  if (range === undefined || !fitsIfRange(call, found.version)) return whole(call, found);
  if (range !== "unsatisfiable") return partial(call, found.withRange(range), range);
  const headers = { "content-range": `bytes */${sizeBytes}` };
  throw new S3Error("InvalidRange", "The object has no such range.", { ActualObjectSize: sizeBytes }, { headers });
}

function onePart(call: Call, found: FoundFile, part: number): S3Response {
  const sizes = partSizes(found.version);
  const sizeBytes = sizes[part - 1];
  if (sizeBytes === undefined) {
    const details = { PartNumberRequested: part, ActualPartCount: sizes.length };
    throw new S3Error("InvalidPartNumber", "The object has no such part.", details);
  }
  const start = sizes.slice(0, part - 1).reduce((sum, size) => sum + size, 0);
  const count: Record<string, string> = PARTS in found.version.headers ? { "x-amz-mp-parts-count": String(sizes.length) } : {};
  const checksums = checksumsOfPart(found.version, part);
  if (sizeBytes === 0) return { headers: { ...whole(call, found, checksums).headers, ...count, "content-length": "0" } };
  const range = { start, end: start + sizeBytes - 1 };
  const answer = partial(call, found.withRange(range), range, checksums);
  return { ...answer, headers: { ...answer.headers, ...count } };
}

/** The checksum headers of a part. A single-part object uses its own checksum. The checksum type is always the object's. */
function checksumsOfPart(version: FileVersion, part: number): FileVersion["headers"] {
  const { [PARTS]: parts, [CHECKSUM_TYPE]: type = "FULL_OBJECT" } = version.headers;
  return parts === undefined ? version.headers : { ...partChecksums(version)[part - 1], [CHECKSUM_TYPE]: type };
}
