/**
 * The only place where an S3 answer depends on the client's library. An entry is justified only if no form of the answer suits
 * all clients. Anybody can send any user agent, so an entry must never affect what a request does or may do.
 */
import type { S3Request } from "./request.ts";

const MINIO_JAVA_8 = /\bminio-java\/[1-8]\./;

/** Parts of answers, and the user agents that reject a whole answer because of them. */
const UNREADABLE = {
  /** The checksums in CompleteMultipartUploadResult. */
  checksumsOfCompletedUpload: MINIO_JAVA_8,
  /** BucketKeyEnabled and BlockedEncryptionTypes in ServerSideEncryptionConfiguration. */
  encryptionOptions: MINIO_JAVA_8,
  /** The status 204 of PutBucketTagging. MinIO's libraries are written for its 200, but boto 2 and fog-aws accept only 204. */
  noContentAfterTagging: /^MinIO \(/i,
} as const;

export function canRead({ headers }: S3Request, part: keyof typeof UNREADABLE): boolean {
  return !UNREADABLE[part].test(headers.get("user-agent") ?? "");
}
