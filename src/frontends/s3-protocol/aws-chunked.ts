/**
 * Decodes bodies in the format `aws-chunked`, which is unrelated to the chunked encoding of HTTP:
 *
 *     10000;chunk-signature=ad80…␍␊   the size in hex. Only signed chunks have a signature
 *     (65,536 bytes)␍␊
 *     0;chunk-signature=b6c6…␍␊
 *     x-amz-checksum-crc32c:sOO8/Q==␍␊
 *     x-amz-trailer-signature:d81f…␍␊
 *     ␍␊
 */
import { KIB } from "../../core/limits.ts";
import { gathered, type PieceReader } from "./piece-reader.ts";
import { S3Error } from "./s3-error.ts";
import { type ChunkSigner, checkSignature } from "./secrets.ts";
import { sha256Hex } from "./signature.ts";

/** The line before a chunk of an upload: its size and its signature, about 90 bytes. */
const CHUNK_LINE_BYTES_MAX = 256;
/** The lines after the last chunk: checksums and a signature. */
const TRAILER_BYTES_MAX = 4 * KIB;

const TRAILER_SIGNATURE = "x-amz-trailer-signature";
const SHA256_OF_NOTHING = sha256Hex("");

export interface ChunkedFormat {
  /** Present if chunks are signed. Each signature covers the one before, so none can be left out or moved. */
  readonly signer?: ChunkSigner;
  readonly hasTrailer: boolean;
}

/** Adds the fields of the trailer to `trailer` before the iteration ends. */
export async function* decodeChunks(
  reader: PieceReader,
  { signer, hasTrailer }: ChunkedFormat,
  trailer: Map<string, string>,
): AsyncGenerator<Uint8Array, void> {
  let previous = signer?.first ?? "";
  for (let isLast = false; !isLast; ) {
    const line = await reader.line(CHUNK_LINE_BYTES_MAX);
    const [, size, signature = ""] = /^([0-9a-f]{1,12})(?:;chunk-signature=([0-9a-f]{64}))?$/i.exec(line) ?? [];
    if (size === undefined) throw new S3Error("InvalidRequest", "The body is not in the format aws-chunked.");
    const sizeBytes = Number.parseInt(size, 16);
    const hash = signer && new Bun.CryptoHasher("sha256");
    for await (const piece of reader.take(sizeBytes)) {
      hash?.update(piece);
      yield piece;
    }
    if (signer !== undefined && hash !== undefined) {
      checkSignature(signer.sign("PAYLOAD", previous, SHA256_OF_NOTHING, hash.digest("hex")), signature);
      previous = signature;
    }
    isLast = sizeBytes === 0;
    if (!isLast && (await reader.line(CHUNK_LINE_BYTES_MAX)) !== "") {
      throw new S3Error("InvalidRequest", "A chunk is longer than its stated size.");
    }
  }

  // Clients end the lines of the trailer in different ways, and some send empty lines.
  const text = (await gathered(reader.pieces(), TRAILER_BYTES_MAX)).toString();
  for (const line of text.split(/\r?\n/).filter((each) => each !== "")) {
    const [, name, value = ""] = /^([\w-]+):(.*)$/.exec(line) ?? [];
    if (name === undefined || !hasTrailer) {
      throw new S3Error("MalformedTrailerError", "The trailer after the last chunk is malformed.");
    }
    trailer.set(name.toLowerCase(), value.trim());
  }
  if (signer === undefined || !hasTrailer) return;
  const signature = trailer.get(TRAILER_SIGNATURE) ?? "";
  trailer.delete(TRAILER_SIGNATURE);
  const lines = [...trailer].map(([name, value]) => `${name}:${value}\n`).join("");
  checkSignature(signer.sign("TRAILER", previous, sha256Hex(lines)), signature);
}
