/**
 * A version is *sealed* if an S3 gateway has encrypted its content with a client's key (SSE-C). Its header SEALED, the *seal*,
 * has all that a gateway needs besides that key (s3-protocol/sealed-content.ts). Nothing else can decrypt the stored bytes. So
 * they must never be handed out as the file's content, or be kept without their seal. Pure.
 */
import { textBytes } from "../base/bytes.ts";
import { type DetailsOf, detailsOf } from "../base/error-details.ts";
import { QdfsError } from "../base/errors.ts";
import type { Path } from "../base/ids.ts";
import { isMarker } from "../base/register-name.ts";

export const SEALED = "x-qdfs-sealed";

interface WithHeaders {
  readonly headers: Readonly<Record<string, string>>;
}

export function isSealed({ headers }: WithHeaders): boolean {
  return headers[SEALED] !== undefined;
}

export function sealBytes({ headers }: WithHeaders): number {
  return Buffer.byteLength(headers[SEALED] ?? "");
}

/** The size that counts against HEADERS_BYTES_MAX. The seal has a limit of its own, because it can never be shortened. */
export function headerBytes(headers: WithHeaders["headers"]): number {
  return textBytes(headers) - (isSealed({ headers }) ? SEALED.length + sealBytes({ headers }) : 0);
}

/** The marker of a directory is left alone unless it has content. @throws QdfsError NOT_ALLOWED: the version is sealed */
export function refuseSealed(path: Path, version: WithHeaders & { readonly sizeBytes: number }): void {
  if (!isSealed(version) || (version.sizeBytes === 0 && isMarker(path))) return;
  const why = `${path} is encrypted with a client's key (SSE-C), so only an S3 client that has this key can read it`;
  throw new QdfsError("NOT_ALLOWED", why, { path, sealed: true } satisfies DetailsOf<"NOT_ALLOWED">);
}

/** Whether `refuseSealed` has thrown this error. */
export function isSealedRefusal(error: unknown): boolean {
  return detailsOf(error, "NOT_ALLOWED").sealed === true;
}
