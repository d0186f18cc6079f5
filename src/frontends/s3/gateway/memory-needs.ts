/** How much memory each operation reserves (../request-memory.ts). Short operations with small answers reserve none. */

import { DOWNLOAD_PIECE_BYTES, KIB } from "../../../core/limits.ts";
import { CUSTOMER_KEY, SOURCE_KEY } from "../../s3-protocol/customer-key.ts";
import type { Payload } from "../../s3-protocol/payload.ts";
import type { S3Request } from "../../s3-protocol/request.ts";
import type { Reservation } from "../request-memory.ts";

/** The objects of a connection and its request. */
const REQUEST_BYTES = 16 * KIB;
/** A download of larger inline content takes more once it knows its version (inline-body.ts). */
const DOWNLOAD_BYTES = REQUEST_BYTES + DOWNLOAD_PIECE_BYTES;
/** An upload holds the start of its body, and what its socket has delivered. The largest inline body takes no more. */
const UPLOAD_BYTES = 256 * KIB;
/** An entry of a listing, as objects and as XML. */
const LISTED_BYTES = 2 * KIB;
const LISTED_MAX = 1_000;
/** A body is in memory in this many forms, such as its pieces, their concatenation, its text and the parsed document. */
const BODY_COPIES = 4;

export function memoryNeedOf(operation: string, request: S3Request): number {
  // A cipher holds one more piece.
  const isCiphered = request.headers.has(CUSTOMER_KEY) || request.headers.has(SOURCE_KEY);
  if (isCiphered && operation === "CopyObject") return UPLOAD_BYTES + 2 * DOWNLOAD_PIECE_BYTES; // it may write the bytes again
  const needBytes = plainNeedOf(operation, request);
  return needBytes > 0 && isCiphered ? needBytes + DOWNLOAD_PIECE_BYTES : needBytes;
}

function plainNeedOf(operation: string, { headers, query }: S3Request): number {
  switch (operation) {
    case "GetObject":
    case "CopyObject":
      return DOWNLOAD_BYTES;
    case "PutObject":
    case "UploadPart":
      return Math.min(UPLOAD_BYTES, REQUEST_BYTES + BODY_COPIES * countIn(headers.get("content-length"), UPLOAD_BYTES));
    case "UploadPartCopy":
      return UPLOAD_BYTES;
    case "ListObjects":
    case "ListObjectsV2":
    case "ListObjectVersions":
      return REQUEST_BYTES + LISTED_BYTES * countIn(query.get("max-keys"), LISTED_MAX);
    case "ListMultipartUploads":
    case "ListParts":
      return REQUEST_BYTES + LISTED_BYTES * LISTED_MAX;
    default:
      return 0;
  }
}

/** The number in a header or parameter, up to `max`. A malformed one is refused later, by the operation. */
function countIn(text: string | undefined, max: number): number {
  return /^\d+$/.test(text ?? "") ? Math.min(Number(text), max) : max;
}

/** For a body that is kept whole. It reserves memory as the bytes arrive, so announcing a large body takes none from others. */
export function reserveWhileReading(payload: Payload, memory: Reservation | undefined): Payload {
  async function* body(): AsyncGenerator<Uint8Array, undefined> {
    for await (const piece of payload.body) {
      await memory?.add(BODY_COPIES * piece.length);
      yield piece;
    }
  }
  return { ...payload, body: body() };
}
