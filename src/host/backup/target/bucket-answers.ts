/** Interprets the answers of a target bucket. An answer of a proxy must never pass for a missing, damaged or stored file. */
import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { messageOf, QdfsError } from "../../../core/base/errors.ts";
import { refusalIn, TransientError, wrongAnswer } from "../../../frontends/s3-client/connection.ts";
import { ArchivedFile, type ByteRange } from "./target.ts";

const INSUFFICIENT_STORAGE = 507;
/** S3 has no quotas, so each service has its own words for them. */
const FULL = /QuotaExceeded|storage cap exceeded/i;

/** Error and sign-in pages of proxies can have the status 200. @throws TransientError */
export function requireFromService(headers: IncomingHttpHeaders, what: string): void {
  const isOfS3 = Object.keys(headers).some((name) => /^x-amz-(?!cf-)/.test(name)) || /[0-9a-f]{32}/i.test(headers.etag ?? "");
  if (!isOfS3 && /^text\/|json|xml/i.test(headers["content-type"] ?? "")) throw notFromService(what);
}

/** A backup stores no file with an encoding, so such an answer would pass for a damaged file. @throws TransientError */
export function requireUncompressed(headers: IncomingHttpHeaders, what: string): void {
  const [encoding] = /\b(gzip|br|deflate|zstd)\b/i.exec(headers["content-encoding"] ?? "") ?? [];
  if (encoding !== undefined)
    throw wrongAnswer(
      `${what}: the service or a proxy compresses its answers with ${encoding} without being asked; turn that off`,
    );
}

function notFromService(what: string): TransientError {
  return wrongAnswer(
    `${what}: this answer is not from an S3 service; check the address, and any proxy in between. If the endpoint has a path, give it in --endpoint-url`,
  );
}

/** Gives a refusal the meaning that it has for a backup. Any other error is returned as it is. */
export function explained(error: unknown, what: string): unknown {
  const { status, s3Code } = refusalIn(error);
  if (status === undefined || error instanceof TransientError) return error;
  const [message, details] = [messageOf(error), { status, s3Code }];
  if (status === INSUFFICIENT_STORAGE || FULL.test(`${s3Code} ${message.slice(what.length)}`))
    return new QdfsError("STORAGE_FULL", message, details);
  if (s3Code === "InvalidObjectState") {
    const hint = "have the service restore the backup's objects from its archive, and remove the lifecycle rule that moves them";
    return new ArchivedFile("NOT_ALLOWED", `${what} is in an archive storage class, and cannot be read`, { ...details, hint });
  }
  if (s3Code === "NoSuchBucket") {
    const hint = "check the name. `qdfs backup --to TARGET --init` starts a new backup";
    return new QdfsError("NOT_FOUND", message, { ...details, hint });
  }
  return status === 404 && s3Code !== "NoSuchKey" ? notFromService(message) : error;
}

/** The part of the file that a successful GET carries. Undefined: the whole file, of unknown size. @throws TransientError */
export function partIn({ statusCode, headers }: IncomingMessage, what: string, asked?: ByteRange): ByteRange | undefined {
  if (asked === undefined || statusCode === 200)
    return headers["content-length"] === undefined ? undefined : { offset: 0, length: Number(headers["content-length"]) };
  const [, first, last, size] = /^bytes (\d+)-(\d+)\/(\d+|\*)$/.exec(headers["content-range"] ?? "") ?? [];
  const [offset, end] = [Number(first), Number(last) + 1];
  if (offset === asked.offset && end > offset && (end === offset + asked.length || end === Number(size)))
    return { offset, length: end - offset };
  throw wrongAnswer(`${what}: the answer has another range than was requested`);
}

/** Reads a body that carries the part `sent` of a file, and keeps only the part `wanted` in memory. @throws TransientError */
export async function readPart(
  body: AsyncIterable<Uint8Array>,
  what: string,
  sent: ByteRange,
  wanted: ByteRange = sent,
): Promise<Buffer> {
  const skippedBytes = wanted.offset - sent.offset;
  const bytes = Buffer.allocUnsafeSlow(Math.max(0, Math.min(wanted.length, sent.length - skippedBytes)));
  let receivedBytes = 0;
  for await (const piece of body) {
    const at = receivedBytes - skippedBytes;
    if (at < bytes.length) bytes.set(piece.subarray(Math.max(0, -at), bytes.length - at), Math.max(0, at));
    receivedBytes += piece.length;
    if (receivedBytes > sent.length) break;
  }
  if (receivedBytes !== sent.length) throw wrongAnswer(`${what}: the answer does not have the expected ${sent.length} bytes`);
  return bytes;
}
