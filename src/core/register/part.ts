/**
 * The register of one part of a multipart upload. It holds a *description*: a head whose only version has the part's size,
 * extents and headers. The description is in a header of the register, which leaves the register's content for the bytes of a
 * small part. Without that header, the content is the description.
 */
import { HEADERS_BYTES_MAX } from "../limits.ts";
import { headCodec } from "../wire/codec.ts";
import type { Head, Version } from "../wire/generated/messages.ts";
import { headerBytes } from "./customer-key.ts";
import { headAlone } from "./head.ts";

const DESCRIPTION = "x-qdfs-part";

/** What the register of this part stores. `inline`: the bytes of a part without chunks. */
export function registerOfPart(part: Version, inline: Uint8Array): Pick<Version, "headers"> & { readonly content: Uint8Array } {
  const description = headCodec.encode(headAlone(part));
  const headers = { [DESCRIPTION]: Buffer.from(description).toString("base64") };
  const isTooLong = inline.length === 0 && headerBytes(headers) > HEADERS_BYTES_MAX;
  return isTooLong ? { headers: {}, content: description } : { headers, content: inline };
}

/** The encoded description in the current version of a part's register. Undefined: it is the register's content. */
export function descriptionIn({ headers }: Version): Uint8Array | undefined {
  const text = headers[DESCRIPTION];
  return text === undefined ? undefined : Buffer.from(text, "base64");
}

/** Whether the bytes of this part are the content of its register. */
export function isInlinePart({ sizeBytes, extents }: Version): boolean {
  return sizeBytes > 0 && extents.length === 0;
}

/** The bytes that a live part keeps in its register instead of in chunks. */
export function inlineBytesOf({ current }: Head): number {
  return current.tombstone || descriptionIn(current) === undefined ? 0 : current.sizeBytes;
}
