/**
 * Decrypts the keys, ETags and checksums of an object's encrypted versions. MINIO_KMS_SECRET_KEY protects a data key, which
 * protects the object key. Both are bound to the object's name. All other keys are derived from the object key.
 */
import * as v from "valibot";
import { codeOf } from "../../core/base/errors.ts";
import { parseJson } from "../../core/base/json.ts";
import { KMS_VARIABLE } from "../../core/base/minio-kms-key.ts";
import { inOnePart } from "../../frontends/s3/import/matching.ts";
import { kmsKeyNameOf, makeKmsLabel } from "../../frontends/s3-protocol/kms-label.ts";
import type { Services } from "./bucket-services.ts";
import { decryptDareValue } from "./dare.ts";
import { decryptDataKey } from "./encrypted-record.ts";
import { requireShape } from "./message-pack.ts";
import { etagOf, type StoredObject } from "./stored-object.ts";
import { deriveKey, isEncrypted, SEALING, type Transform } from "./transform.ts";
import { unsupported } from "./unreadable.ts";
import { keyAt } from "./walk.ts";
import type { StoredContent } from "./xl-meta.ts";

const SEAL_ALGORITHM = "DAREv2-HMAC-SHA256";
const Context = v.nullish(v.record(v.string(), v.string()), {});
/** An MD5 in one package. The ETag of a multipart upload is not encrypted. */
const SEALED_ETAG = /^[0-9a-f]{96}$/;

export type Unsealing = Pick<Services, "kmsKey" | "canEncrypt">;

/**
 * Encrypted content can be read only from the result of this function, which refuses to decrypt for an unencrypted target.
 * @param path that of the object in MinIO's directory
 * @throws QdfsError WRONG_STATE, CORRUPT
 */
export function unsealObject<Stored extends StoredObject>(object: Stored, path: string, unsealing: Unsealing): Stored {
  if (!hasEncryptedVersion(object)) return object;
  const versions = object.versions.map((one) => ({
    ...one,
    content: one.content && unsealContent(one.content, path, unsealing),
  }));
  return { ...object, versions };
}

export function hasEncryptedVersion({ versions }: StoredObject): boolean {
  return versions.some(({ content }) => isEncrypted(content?.transform));
}

function unsealContent(content: StoredContent, path: string, { kmsKey, canEncrypt }: Unsealing): StoredContent {
  const { transform, checksum } = content;
  if (!isEncrypted(transform)) return content;
  const { sealing } = transform;
  if (sealing.has(SEALING.keyForClient)) throw unsupported("it is encrypted with a client's key (SSE-C)");
  if (sealing.get(SEALING.algorithm) !== SEAL_ALGORITHM) throw unsupported("it is encrypted in a format that qdfs does not know");
  if (kmsKey === undefined) throw unsupported(`it is encrypted, and ${KMS_VARIABLE} is not set`);
  if (!canEncrypt) throw unsupported("it is encrypted, and the cluster is not (docs/operations/security.md#encryption-at-rest)");
  const objectKey = decryptObjectKey(transform, path, kmsKey);
  const isKms = sealing.has(SEALING.keyForKms);
  const keyName = kmsKeyNameOf(sealing.get(SEALING.keyName) ?? "");
  return {
    ...content,
    headers: new Map(content.headers).set("etag", revealEtag(etagOf(content), objectKey, isKms)),
    checksum: checksum && revealChecksum(checksum, objectKey),
    transform: { ...transform, objectKey, kmsLabel: isKms ? makeKmsLabel(keyName, sealing.get(SEALING.context)) : undefined },
  };
}

function decryptObjectKey({ sealing }: Transform, path: string, kmsKey: Uint8Array): Uint8Array {
  const bytesOf = (field: string): Buffer => Buffer.from(sealing.get(field) ?? "", "base64");
  const bucket = path.slice(0, path.indexOf("/"));
  const name = `${bucket}/${keyAt(path)}`.replace(/\/$/, "");
  const isKms = sealing.has(SEALING.keyForKms);
  const context = { [bucket]: name, ...(isKms && requireShape(Context, parseJson(bytesOf(SEALING.context).toString()))) };
  let dataKey: Uint8Array;
  try {
    dataKey = decryptDataKey(bytesOf(SEALING.dataKey), kmsKey, context);
  } catch {
    throw unsupported(`it is encrypted with another key than ${KMS_VARIABLE}, or under another name`);
  }
  const sealingKey = deriveKey(dataKey, bytesOf(SEALING.iv), isKms ? "SSE-KMS" : "SSE-S3", SEAL_ALGORITHM, name);
  return decryptDareValue(bytesOf(isKms ? SEALING.keyForKms : SEALING.keyForS3), sealingKey);
}

/**
 * A copy inherits the checksum as its source stored it: unencrypted, or under the source's key. MinIO then shows no checksum.
 * This hides no damage, because `xl.meta` has a hash, and the content is authenticated.
 */
function revealChecksum(stored: Uint8Array, objectKey: Uint8Array): Uint8Array | undefined {
  try {
    return decryptDareValue(Buffer.from(stored), deriveKey(objectKey, "object-checksum"));
  } catch (error) {
    if (codeOf(error) !== "CORRUPT") throw error;
    return undefined;
  }
}

/** With SSE-KMS, MinIO shows the end of the encrypted ETag. That is no MD5, so it is marked as any other import would mark it. */
function revealEtag(stored: string, objectKey: Uint8Array, isKms: boolean): string {
  if (isKms) return stored.includes("-") ? stored : inOnePart(stored.slice(-32));
  if (!SEALED_ETAG.test(stored)) return stored;
  return decryptDareValue(Buffer.from(stored, "hex"), deriveKey(objectKey, "SSE-etag")).toString("hex");
}
