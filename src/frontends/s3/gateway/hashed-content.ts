/** Computes the ETag and a checksum of content that is copied within the store. */
import { type Algorithm, checksumStream, hashInTransit, headerOf } from "../../s3-protocol/checksums.ts";
import { bodyHash } from "../../s3-protocol/hash-thread.ts";

/** Passes the bytes through. When `content` has ended, `digests` has their ETag and checksum as headers. */
export function hashedContent(
  body: AsyncIterable<Uint8Array>,
  sizeBytes: number,
  algorithm: Algorithm,
): { readonly content: AsyncIterable<Uint8Array>; readonly digests: Readonly<Record<string, string>> } {
  const digests: Record<string, string> = {};
  async function* content(): AsyncGenerator<Uint8Array, undefined> {
    const checksum = await checksumStream(algorithm);
    const md5 = bodyHash(["md5"], sizeBytes);
    try {
      for await (const piece of hashInTransit(body, checksum)) {
        await md5.update(piece);
        yield piece;
      }
    } finally {
      digests.etag = Buffer.concat(await md5.digests()).toString("hex");
      digests[headerOf(algorithm)] = Buffer.from(checksum.digest()).toString("base64");
    }
  }
  return { content: content(), digests };
}
