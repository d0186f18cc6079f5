/** Refuses an upload that is known to exceed a limit, before the client has sent its body. */

import type { ObjectAttributes } from "../../../client/objects.ts";
import { textBytes } from "../../../core/base/bytes.ts";
import { FILE_BYTES_MAX, HEADERS_BYTES_MAX, METADATA_BYTES_MAX } from "../../../core/limits.ts";
import { headerBytes } from "../../../core/register/customer-key.ts";
import { S3Error } from "../../s3-protocol/s3-error.ts";

/** Placeholder for size checks, as long as the real MD5, which is known only after the upload. */
export const ANY_MD5: string = "0".repeat(32);

/** `sizeBytes` is undefined if the client has not announced it. @throws S3Error EntityTooLarge */
export function checkSize(sizeBytes: number | undefined): void {
  if (sizeBytes === undefined || sizeBytes <= FILE_BYTES_MAX) return;
  const details = { ProposedSize: sizeBytes, MaxSizeAllowed: FILE_BYTES_MAX };
  throw new S3Error("EntityTooLarge", `An upload can have at most ${FILE_BYTES_MAX} bytes.`, details);
}

/** `headers` must include those that the gateway adds later, with values of the same length. @throws S3Error MetadataTooLarge */
export function checkAttributeSizes({ metadata = {}, headers = {} }: ObjectAttributes): void {
  check("The user metadata of the object", textBytes(metadata), METADATA_BYTES_MAX);
  check("The headers and tags of the object, with its ETag and checksum,", headerBytes(headers), HEADERS_BYTES_MAX);
}

function check(what: string, Size: number, MaxSizeAllowed: number): void {
  if (Size <= MaxSizeAllowed) return;
  const message = `${what} would take ${Size} bytes, but at most ${MaxSizeAllowed} are allowed.`;
  throw new S3Error("MetadataTooLarge", message, { Size, MaxSizeAllowed });
}
