/**
 * A version *has a customer key* if an S3 gateway has encrypted its content with a client's key (SSE-C). Its *key envelope*, a
 * header, has all that a gateway needs besides that key (s3-protocol/customer-key-content.ts). Nothing else can decrypt the
 * stored bytes. So they must never be handed out as the file's content, or be kept without their envelope. Pure.
 */
import { textBytes } from "../base/bytes.ts";
import { type DetailsOf, detailsOf } from "../base/error-details.ts";
import { QdfsError } from "../base/errors.ts";
import type { Path } from "../base/ids.ts";
import { isMarker } from "../base/register-name.ts";

export const KEY_ENVELOPE = "x-qdfs-sealed";

interface WithHeaders {
  readonly headers: Readonly<Record<string, string>>;
}

export function hasCustomerKey({ headers }: WithHeaders): boolean {
  return headers[KEY_ENVELOPE] !== undefined;
}

export function envelopeBytes({ headers }: WithHeaders): number {
  return Buffer.byteLength(headers[KEY_ENVELOPE] ?? "");
}

/** The size that counts against HEADERS_BYTES_MAX. The envelope has a limit of its own, because it can never be shortened. */
export function headerBytes(headers: WithHeaders["headers"]): number {
  return textBytes(headers) - (hasCustomerKey({ headers }) ? KEY_ENVELOPE.length + envelopeBytes({ headers }) : 0);
}

/**
 * The marker of a directory is left alone unless it has content.
 * @throws QdfsError NOT_ALLOWED: the version has a client's key
 */
export function refuseCustomerKey(path: Path, version: WithHeaders & { readonly sizeBytes: number }): void {
  if (!hasCustomerKey(version) || (version.sizeBytes === 0 && isMarker(path))) return;
  const why = `${path} is encrypted with a client's key (SSE-C), so only an S3 client that has this key can read it`;
  throw new QdfsError("NOT_ALLOWED", why, { path, sealed: true } satisfies DetailsOf<"NOT_ALLOWED">);
}

/** Whether `refuseCustomerKey` has thrown this error. */
export function isCustomerKeyRefusal(error: unknown): boolean {
  return detailsOf(error, "NOT_ALLOWED").sealed === true;
}
