/** The headers with which a client sends its own encryption key (SSE-C). No error quotes their values. */
import { createHash } from "node:crypto";
import { S3Error } from "./s3-error.ts";

const KEY_BYTES = 32;
const AES256 = "AES256";

export const CUSTOMER_ALGORITHM = "x-amz-server-side-encryption-customer-algorithm";
export const CUSTOMER_KEY = "x-amz-server-side-encryption-customer-key";
const CUSTOMER_KEY_MD5 = `${CUSTOMER_KEY}-md5`;
export const CUSTOMER_KEY_HEADERS: readonly string[] = [CUSTOMER_ALGORITHM, CUSTOMER_KEY, CUSTOMER_KEY_MD5];
/** The same for the source of a copy. */
export const SOURCE_KEY_HEADERS: readonly string[] = CUSTOMER_KEY_HEADERS.map(ofSource);
export const SOURCE_KEY = ofSource(CUSTOMER_KEY);

export interface CustomerKey {
  readonly secret: Uint8Array;
  /** In base64. */
  readonly md5: string;
}

/**
 * The key in the three headers `names`, or undefined if the request has none of them.
 * @throws S3Error InvalidArgument, InvalidEncryptionAlgorithmError
 */
export function parseCustomerKey(
  headers: ReadonlyMap<string, string>,
  names: readonly string[],
  isSecure: boolean,
): CustomerKey | undefined {
  if (!names.some((name) => headers.has(name))) return undefined;
  if (!isSecure)
    throw invalid(
      "A client's key (SSE-C) needs HTTPS. A proxy that ends TLS must send X-Forwarded-Proto, and be a --trusted-proxy.",
    );
  const missing = names.find((name) => !headers.get(name));
  if (missing !== undefined) throw invalid(`A request with a client's key (SSE-C) needs ${missing}.`);
  const [algorithm, encoded = "", sentMd5 = ""] = names.map((name) => headers.get(name));
  if (algorithm !== AES256) throw new S3Error("InvalidEncryptionAlgorithmError", `${names[0]} must be ${AES256}.`);
  const secret = Buffer.from(encoded, "base64");
  if (secret.length !== KEY_BYTES) throw invalid(`${names[1]} must be a key of 256 bits in base64.`);
  const md5 = createHash("md5").update(secret).digest();
  if (!md5.equals(Buffer.from(sentMd5, "base64"))) throw invalid(`${names[2]} is not the MD5 of the key in base64.`);
  return { secret, md5: md5.toString("base64") };
}

/** The headers of a response about an object that has a client's key. Some requests need not send that key. */
export function customerKeyHeaders(key: CustomerKey | undefined): Record<string, string> {
  return { [CUSTOMER_ALGORITHM]: AES256, ...(key && { [CUSTOMER_KEY_MD5]: key.md5 }) };
}

function ofSource(header: string): string {
  return header.replace("x-amz-", "x-amz-copy-source-");
}

function invalid(message: string): S3Error {
  return new S3Error("InvalidArgument", message);
}
