/** When requests need a client's key (SSE-C), and what they see with it. s3-protocol/customer-key-content.ts has the cipher. */
import type { FoundFile } from "../../../client/files/get.ts";
import type { FileVersion } from "../../../client/types.ts";
import { DOWNLOAD_PIECE_BYTES, KIB } from "../../../core/limits.ts";
import { CUSTOMER_KEY, CUSTOMER_KEY_HEADERS, parseCustomerKey, SOURCE_KEY_HEADERS } from "../../s3-protocol/customer-key.ts";
import { type Encrypting, envelopeOf, ObjectKey } from "../../s3-protocol/customer-key-content.ts";
import type { S3Request } from "../../s3-protocol/request.ts";
import { S3Error } from "../../s3-protocol/s3-error.ts";
import type { Call } from "./call.ts";
import { ENCRYPTION_HEADERS } from "./encryption.ts";

type Stored = Pick<FileVersion, "headers" | "sizeBytes">;

/** While memory is plentiful, a download decrypts this much at a time, because each piece costs a write. */
const LARGE_PIECE_BYTES = 512 * KIB;

/** The keys that a request sends, if its operation `supports` their headers. @throws S3Error as parseCustomerKey */
export function keysIn(
  { headers }: S3Request,
  supports: ReadonlySet<string>,
  isSecure: boolean,
): Pick<Call, "customerKey" | "sourceKey"> {
  if (!supports.has(CUSTOMER_KEY)) return {};
  const customerKey = parseCustomerKey(headers, CUSTOMER_KEY_HEADERS, isSecure);
  const other = customerKey && ENCRYPTION_HEADERS.find((name) => headers.get(name));
  if (other) throw new S3Error("InvalidArgument", `A client's key (SSE-C) cannot be combined with ${other}.`);
  const isCopy = supports.has("x-amz-copy-source");
  return { customerKey, sourceKey: isCopy ? parseCustomerKey(headers, SOURCE_KEY_HEADERS, isSecure) : undefined };
}

/**
 * The key of a version or an upload. Undefined: it is not encrypted.
 * @throws S3Error InvalidRequest: the client's key is missing or needless; AccessDenied: it is another one
 */
export function requireKeyOf(
  call: Call,
  stored: Stored,
  sent: "customerKey" | "sourceKey" = "customerKey",
): ObjectKey | undefined {
  const key = call[sent];
  const envelope = envelopeOf(stored);
  if (envelope === undefined && key === undefined) return undefined;
  if (envelope === undefined) throw new S3Error("InvalidRequest", "The encryption parameters are not applicable to this object.");
  // Programs, such as imports, recognize the first words.
  if (key === undefined)
    throw new S3Error(
      "InvalidRequest",
      "The object was stored using a form of Server Side Encryption. The request needs the client's key (SSE-C) that was used for it.",
    );
  const objectKey = ObjectKey.unwrap(envelope, key, call.random);
  if (objectKey === undefined) throw new S3Error("AccessDenied", "The object is encrypted with another key (SSE-C).");
  return objectKey;
}

/** The version with its real checksums. @throws S3Error as requireKeyOf */
export function openedVersion<Version extends Stored>(call: Call, stored: Version): Version {
  return requireKeyOf(call, stored)?.open(stored) ?? stored;
}

/** A whole file, as it was before its encryption. It never goes by zero copy, which sends bytes as they are stored. */
export function decrypted(whole: FoundFile, key: ObjectKey | undefined, memory?: Call["memory"]): FoundFile {
  const envelope = key && envelopeOf(whole.version);
  if (key === undefined || envelope === undefined) return whole;
  const version = key.open(whole.version);
  const isRoomy = version.sizeBytes > LARGE_PIECE_BYTES && memory?.addIfPlentiful(LARGE_PIECE_BYTES - DOWNLOAD_PIECE_BYTES);
  const from = (stored: FoundFile, startByte: number): FoundFile => {
    const passingBody = key.decrypt(
      stored.passingBody,
      envelope,
      startByte,
      true,
      isRoomy ? LARGE_PIECE_BYTES : DOWNLOAD_PIECE_BYTES,
    );
    return {
      ...stored,
      version,
      body: key.decrypt(stored.passingBody, envelope, startByte, false),
      passingBody,
      zeroCopyBody: () => passingBody,
      withRange: (range) => from(stored.withRange(range), range.start),
    };
  };
  return from(whole.asStored(), 0);
}

/** What is stored of a body: it is encrypted if there is a key. */
export function storedForm(body: AsyncIterable<Uint8Array>, key: ObjectKey | undefined): Encrypting {
  return key?.encrypt(body) ?? { body, encryptedHeaders: (headers) => headers };
}

/** A key for the object that the request creates, if it is to be encrypted. */
export function newObjectKey({ customerKey, random }: Call): ObjectKey | undefined {
  return customerKey && ObjectKey.create(customerKey, random);
}
