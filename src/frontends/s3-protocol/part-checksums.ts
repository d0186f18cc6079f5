/**
 * The checksums of an object's parts. They share the headers of its version with everything else, so they are kept only while
 * there is room. An object without them has its own checksum all the same, and its parts are served without one.
 */

import type { FileVersion } from "../../client/types.ts";
import { HEADERS_BYTES_MAX } from "../../core/limits.ts";
import { headerBytes } from "../../core/register/customer-key.ts";
import { PARTS, partSizes } from "./attributes.ts";
import { algorithmOf, isChecksum } from "./checksums.ts";

type Headers = FileVersion["headers"];

/** The stored header with the parts' checksums, concatenated in base64. */
export const PART_CHECKSUMS = "x-amz-checksum-parts";
/** A small limit, because every read fetches the header. It fits 1,000 parts with CRC32, 500 with CRC64NVME, 125 with SHA256. */
const PART_CHECKSUMS_BYTES_MAX = 4_000;

/** The name of the header with the object's checksum. */
function checksumNameIn(headers: Headers): string | undefined {
  return Object.keys(headers).find((name) => algorithmOf(name) !== undefined);
}

/** The headers of a completed upload, with the checksums of its parts if they fit. */
export function withPartChecksums(headers: Headers, parts: readonly { readonly headers: Headers }[]): Headers {
  const name = checksumNameIn(headers);
  if (name === undefined) return withinLimit(headers);
  const joined = Buffer.concat(parts.map((part) => Buffer.from(part.headers[name] ?? "", "base64")));
  if (joined.length > PART_CHECKSUMS_BYTES_MAX) return withinLimit(headers);
  return withinLimit({ ...headers, [PART_CHECKSUMS]: joined.toString("base64") });
}

/** Whether these headers fit into the size limit of a version. */
export function fits(headers: Headers): boolean {
  return headerBytes(headers) <= HEADERS_BYTES_MAX;
}

/**
 * The headers of a new version. If they are too large, the checksums of the parts are left out, and then their sizes, which take
 * much room if they all differ. The object then counts as one part.
 */
export function withinLimit(headers: Headers): Headers {
  const { [PART_CHECKSUMS]: _checksums, ...withSizes } = headers;
  const { [PARTS]: _sizes, ...others } = withSizes;
  return [headers, withSizes].find(fits) ?? others;
}

/** The changes to a version's headers, which also remove the checksums of the parts if their room is needed. */
export function makingRoom(stored: Headers, changes: Headers): Headers {
  const isFull = stored[PART_CHECKSUMS] !== undefined && headerBytes({ ...stored, ...changes }) > HEADERS_BYTES_MAX;
  return isFull ? { ...changes, [PART_CHECKSUMS]: "" } : changes;
}

/** For each part, its checksum as a header. Empty: they are not kept. */
export function partChecksums(version: Pick<FileVersion, "headers" | "sizeBytes">): readonly Headers[] {
  const { headers } = version;
  const name = checksumNameIn(headers) ?? "";
  const algorithm = algorithmOf(name);
  if (algorithm === undefined || headers[PART_CHECKSUMS] === undefined) return [];
  const joined = Buffer.from(headers[PART_CHECKSUMS], "base64");
  const sizes = partSizes(version);
  const each = joined.length / sizes.length;
  const checksums = sizes.map((_, at) => joined.subarray(at * each, (at + 1) * each).toString("base64"));
  // Writers with other tools can store any text in the header.
  if (!checksums.every((checksum) => isChecksum(algorithm, checksum))) return [];
  return checksums.map((checksum) => ({ [name]: checksum }));
}
