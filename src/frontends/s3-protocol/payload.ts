/**
 * Decodes the body of a request, and checks its length, checksums and signatures. The iteration throws if one is wrong, so
 * content that was damaged or changed in transit never becomes a version.
 */
import { assert } from "../../core/base/errors.ts";
import { KIB } from "../../core/limits.ts";
import { type ChunkedFormat, decodeChunks } from "./aws-chunked.ts";
import {
  type Algorithm,
  algorithmOf,
  type Checksum,
  checksumStream,
  headerOf,
  isBase64,
  isChecksum,
  parseAlgorithm,
} from "./checksums.ts";
import { bodyHash } from "./hash-thread.ts";
import { PieceReader } from "./piece-reader.ts";
import { namesIn, type S3Request } from "./request.ts";
import { refused, S3Error } from "./s3-error.ts";
import type { VerifiedSignature } from "./secrets.ts";
import { contentSha256 } from "./signature.ts";

/** Up to this size, an MD5 costs little beside the rest of a request. */
const ALWAYS_HASHED_BYTES_MAX = 64 * KIB;

export interface PayloadSummary {
  readonly sizeBytes: number;
  /** In hex, as in an ETag. Undefined: it was waived. */
  readonly md5: string | undefined;
  /** The checksums that the client sent or asked for, as in `{ "x-amz-checksum-crc32": "y/Q5Jg==" }`. */
  readonly checksums: Readonly<Record<string, string>>;
}

export interface Payload {
  /** Can be read once. Each piece is valid only until the next one is requested. */
  readonly body: AsyncIterable<Uint8Array>;
  /** Length of the decoded body. Undefined: the client did not send it. */
  readonly sizeBytes: number | undefined;
  /** The checksums that the summary will have. Another one may be added until the body is read. */
  readonly algorithms: Set<Algorithm>;
  /** Says that the ETag need not be the body's MD5. A large body is then hashed only to check a Content-MD5. */
  waiveMd5(): void;
  /** Available once the body has been read to its end. */
  summary(): PayloadSummary;
}

/**
 * `source`: the encoded body. It is closed when the iteration ends or fails. `wanted`: a checksum to compute, even if none is
 * sent.
 * @throws S3Error if the headers are wrong. If the body is wrong, the iteration throws
 */
export function payloadOf(
  request: S3Request,
  signed: VerifiedSignature | undefined,
  source: AsyncIterable<Uint8Array>,
  wanted?: Algorithm,
): Payload {
  const { headers } = request;
  const sha256 = contentSha256(request);
  const format = formatOf(sha256, signed);
  const sizeBytes = sizeOf(headers.get(format === undefined ? "content-length" : "x-amz-decoded-content-length"));
  if (format !== undefined && sizeBytes === undefined) {
    throw new S3Error("MissingContentLength", "The header x-amz-decoded-content-length is missing.");
  }
  const md5 = headers.get("content-md5");
  if (md5 !== undefined && !isBase64(md5, 16)) throw new S3Error("InvalidDigest", "The Content-MD5 you specified is not valid.");
  // A request that completes a multipart upload has the checksums of the object, not those of its own body.
  const isOfObject = request.method === "POST" && request.query.has("uploadId");
  const algorithms = isOfObject ? new Set<Algorithm>() : algorithmsOf(headers, wanted);
  let summary: PayloadSummary | undefined;
  let needsMd5 = true;

  function requireDigests(ownMd5: Buffer | undefined, ownSha256: string | undefined): void {
    if (ownSha256 !== undefined && ownSha256 !== sha256.toLowerCase()) {
      throw new S3Error("XAmzContentSHA256Mismatch", "The body does not match the header x-amz-content-sha256.");
    }
    if (md5 !== undefined && md5 !== ownMd5?.toString("base64")) throw badDigest("Content-MD5");
  }

  async function* verified(): AsyncGenerator<Uint8Array, void> {
    const reader = new PieceReader(source);
    const trailer = new Map<string, string>();
    const isSigned = format === undefined && sha256 !== "UNSIGNED-PAYLOAD";
    const { names, hash } = beginHash(needsMd5, isSigned, sizeBytes);
    const streams = new Map<Algorithm, Checksum>();
    for (const algorithm of algorithms) streams.set(algorithm, await checksumStream(algorithm));
    let passedBytes = 0;
    let digests: Promise<readonly Buffer[]> | undefined;
    try {
      for await (const piece of format === undefined ? reader.pieces() : decodeChunks(reader, format, sizeBytes, trailer)) {
        passedBytes += piece.length;
        if (passedBytes > (sizeBytes ?? passedBytes)) break;
        await hash?.update(piece);
        for (const stream of streams.values()) stream.update(piece);
        yield piece;
      }
    } finally {
      digests = hash?.digests(); // also ends the hash of a body that was cut off
      await reader.close();
    }
    const own = await digests;
    const ownMd5 = own?.[names.indexOf("md5")];
    if (passedBytes !== (sizeBytes ?? passedBytes)) {
      throw new S3Error("IncompleteBody", `The headers say ${sizeBytes} bytes, but the body has ${passedBytes} or more.`);
    }
    requireDigests(ownMd5, own?.[names.indexOf("sha256")]?.toString("hex"));
    const checksums = verifiedChecksums(streams, headers, trailer);
    const unchecked = isOfObject ? undefined : [...trailer.keys()].find((name) => checksums[name] === undefined);
    if (unchecked !== undefined) throw new S3Error("MalformedTrailerError", `x-amz-trailer does not announce ${unchecked}.`);
    summary = { sizeBytes: passedBytes, md5: ownMd5?.toString("hex"), checksums };
  }

  return {
    body: verified(),
    sizeBytes,
    algorithms,
    waiveMd5: () => {
      needsMd5 = md5 !== undefined || (sizeBytes ?? 0) <= ALWAYS_HASHED_BYTES_MAX;
    },
    summary: () => {
      assert(summary !== undefined, "the summary of a payload is known when its body has ended");
      return summary;
    },
  };
}

/** The hash is undefined if no digest is needed, which saves the copy for the thread that hashes. */
function beginHash(needsMd5: boolean, needsSha256: boolean, sizeBytes: number | undefined) {
  const names = [...(needsMd5 ? ["md5"] : []), ...(needsSha256 ? ["sha256"] : [])];
  return { names, hash: names.length === 0 ? undefined : bodyHash(names, sizeBytes) };
}

/** The checksums of a body that has ended, by their header names. @throws S3Error if the client has sent other values */
function verifiedChecksums(
  streams: ReadonlyMap<Algorithm, Checksum>,
  headers: ReadonlyMap<string, string>,
  trailer: ReadonlyMap<string, string>,
): Record<string, string> {
  const announced = namesIn(headers.get("x-amz-trailer"));
  const checksums: Record<string, string> = {};
  for (const [algorithm, stream] of streams) {
    const name = headerOf(algorithm);
    if (announced.includes(name) && !trailer.has(name) && !headers.has(name))
      throw new S3Error("MalformedTrailerError", `The trailer ${name} is missing.`);
    const own = Buffer.from(stream.digest()).toString("base64");
    if ([headers.get(name), trailer.get(name)].some((sent) => sent !== undefined && sent !== own)) throw badDigest(algorithm);
    checksums[name] = own;
  }
  return checksums;
}

/** Undefined: the body is not encoded. Content-Encoding is unreliable, because some clients omit `aws-chunked` there. */
function formatOf(sha256: string, signed: VerifiedSignature | undefined): ChunkedFormat | undefined {
  if (sha256 === "UNSIGNED-PAYLOAD" || /^[0-9a-f]{64}$/i.test(sha256)) return undefined;
  if (sha256 === "STREAMING-UNSIGNED-PAYLOAD-TRAILER") return { hasTrailer: true };
  const signer = signed?.chunkSigner;
  if (signer !== undefined && sha256 === "STREAMING-AWS4-HMAC-SHA256-PAYLOAD") return { signer, hasTrailer: false };
  if (signer !== undefined && sha256 === "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER") return { signer, hasTrailer: true };
  throw new S3Error(
    "InvalidArgument",
    "x-amz-content-sha256 must be UNSIGNED-PAYLOAD, a SHA-256 in hex, or a supported STREAMING value.",
  );
}

function sizeOf(length: string | undefined): number | undefined {
  if (length === undefined) return undefined;
  if (!/^\d{1,15}$/.test(length)) throw new S3Error("InvalidArgument", "The length of the body is not a number.");
  return Number(length);
}

/** The algorithms of all checksums in the headers and in the announced trailer, and those that are only named. */
function algorithmsOf(headers: ReadonlyMap<string, string>, wanted: Algorithm | undefined): Set<Algorithm> {
  const named = ["x-amz-sdk-checksum-algorithm", "x-amz-checksum-algorithm"].map((name) => parseAlgorithm(headers.get(name)));
  const algorithms = new Set([...named, wanted].filter((algorithm) => algorithm !== undefined));
  const announced = namesIn(headers.get("x-amz-trailer")).filter((name) => name !== "");
  for (const name of [...headers.keys(), ...announced]) {
    const algorithm = algorithmOf(name);
    if (algorithm === undefined && announced.includes(name)) throw refused(`the trailer ${name}`);
    if (algorithm !== undefined) algorithms.add(algorithm);
    const value = headers.get(name);
    if (algorithm !== undefined && value !== undefined && !isChecksum(algorithm, value)) {
      throw new S3Error("InvalidRequest", `Value for ${name} header is invalid.`);
    }
  }
  return algorithms;
}

function badDigest(what: string): S3Error {
  return new S3Error("BadDigest", `The ${what} you specified did not match what we received.`);
}
