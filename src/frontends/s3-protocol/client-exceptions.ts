/**
 * The only place where an S3 answer depends on the client's library. An entry is justified only if no form of the answer suits
 * all clients. Anybody can send any user agent, so an entry must never change what a request does, or let it do more.
 */
import type { S3Request } from "./request.ts";
import { asS3Error, refused, S3Error } from "./s3-error.ts";

const MINIO_JAVA_8 = /\bminio-java\/[1-8]\./;

/** Parts of answers, and the user agents that lose them, or reject a whole answer because of them. */
const UNREADABLE = {
  /** The checksums in CompleteMultipartUploadResult. */
  checksumsOfCompletedUpload: MINIO_JAVA_8,
  /** BucketKeyEnabled and BlockedEncryptionTypes in ServerSideEncryptionConfiguration. */
  encryptionOptions: MINIO_JAVA_8,
  /** The status 204 of PutBucketTagging. MinIO's libraries are written for its 200, but boto 2 and fog-aws accept only 204. */
  noContentAfterTagging: /^MinIO \(/i,
  /** The message of InvalidRequest after PutObject, which the AWS SDK for Go drops. rclone replaces that SDK's user agent. */
  invalidRequestOfPut: /\baws-sdk-go-v2\/|^rclone\//,
} as const;

export function canRead({ headers }: S3Request, part: keyof typeof UNREADABLE): boolean {
  return !UNREADABLE[part].test(headers.get("user-agent") ?? "");
}

/** Gives the refusal of a PutObject a code with the same status, if the client would otherwise not show its message. */
export function withReadableCode(request: S3Request, thrown: unknown): unknown {
  const { method, key, query, headers } = request;
  const isPut = method === "PUT" && key !== "" && !headers.has("x-amz-copy-source");
  if (!isPut || [...query.keys()].some((name) => name !== "x-id") || canRead(request, "invalidRequestOfPut")) return thrown;
  const { code, message, details } = asS3Error(thrown);
  return code === "InvalidRequest" ? new S3Error("InvalidArgument", message, details) : thrown;
}

/**
 * MinIO replicates objects with their version IDs, which qdfs refuses. Before it accepts a target, it only asks for the bucket's
 * versioning, so that request is the one chance to tell the owner. A batch job to a target of the type `minio` even reports
 * success although nothing has arrived. That request does not show a job's type or direction, so all batch jobs are refused.
 * @throws S3Error NotImplemented
 */
export function refuseMinioReplication({ headers }: S3Request): void {
  const agent = headers.get("user-agent") ?? "";
  if (/\bminio-replication-target\//.test(agent))
    throw refused(
      "being a target of MinIO's replication",
      " Run `qdfs mirror` at the target, which follows the bucket of MinIO.",
    );
  if (/\bminio-batch-jobs\//.test(agent)) throw refused("MinIO's batch jobs", " Run `qdfs import` or `mc mirror` instead.");
}
