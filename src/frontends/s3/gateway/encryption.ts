/**
 * Server-side encryption (SSE-S3). The DataNodes encrypt their whole data directories, so encryption covers all objects or none.
 * A request for it either marks the cluster as encrypted permanently (cluster/encryption.ts), or is rejected.
 */
import { codeOf, messageOf } from "../../../core/base/errors.ts";
import type { ClusterAccess } from "../../iam/owners.ts";
import { canRead } from "../../s3-protocol/client-exceptions.ts";
import { invalidValue, refused, S3Error } from "../../s3-protocol/s3-error.ts";
import { isTrue, oneOf } from "../../s3-protocol/values.ts";
import { xml } from "../../s3-protocol/xml.ts";
import type { Call, S3Response } from "./call.ts";

export const ENCRYPTION = "x-amz-server-side-encryption";
const AES256 = "AES256";
const KMS_HINT = ` It has no key service. Ask for ${AES256}.`;

/**
 * Ensures encryption for a write of an object or part, if the request or the bucket's default asks for it.
 * @throws S3Error InvalidRequest, InvalidArgument, NotImplemented
 */
export async function honourEncryption(call: ClusterAccess & Pick<Call, "request">): Promise<void> {
  const { headers, bucket } = call.request;
  const asked = headers.get(ENCRYPTION);
  if (asked !== undefined) validateAlgorithm(ENCRYPTION, asked);
  if (call.client.map.encrypted) return;
  if (asked !== undefined) await call.buckets.require(bucket);
  if (asked !== undefined || (await call.buckets.settings(bucket))?.encryption !== undefined) await requireEncryption(call);
}

/** The encryption header of a response about an object or part. As in S3, it is sent even if the writer did not ask for it. */
export function encryptionHeaders({ client }: ClusterAccess): Readonly<Record<string, string>> {
  return client.map.encrypted ? { [ENCRYPTION]: AES256 } : {};
}

export async function getBucketEncryption({ buckets, request }: Call): Promise<S3Response> {
  const { encryption } = await buckets.requireCurrent(request.bucket);
  if (encryption === undefined)
    throw new S3Error("ServerSideEncryptionConfigurationNotFoundError", "The bucket has no default encryption.");
  const { hasBucketKey, blockedType } = encryption;
  const options = { BucketKeyEnabled: hasBucketKey, BlockedEncryptionTypes: blockedType && { EncryptionType: blockedType } };
  const Rule = {
    ApplyServerSideEncryptionByDefault: { SSEAlgorithm: AES256 },
    ...(canRead(request, "encryptionOptions") && options),
  };
  return { body: xml("ServerSideEncryptionConfiguration", { Rule }) };
}

export async function putBucketEncryption(call: Call): Promise<S3Response> {
  const { buckets, request, by } = call;
  const rule = (await call.document()).first("Rule");
  const byDefault = rule?.first("ApplyServerSideEncryptionByDefault");
  const hasBucketKey = isTrue("BucketKeyEnabled", rule?.textOf("BucketKeyEnabled"));
  const blocked = rule?.first("BlockedEncryptionTypes");
  for (const { name, text } of blocked?.children ?? []) oneOf(name, text, ["SSE-C", "NONE"]);
  const blockedType = blocked?.textOf("EncryptionType");
  if (blocked !== undefined && byDefault === undefined) {
    await buckets.require(request.bucket);
    await buckets.change(request.bucket, ({ encryption }) => ({ encryption: encryption && { ...encryption, blockedType } }), by);
    return {};
  }
  const algorithm = byDefault?.textOf("SSEAlgorithm");
  if (algorithm === undefined) throw new S3Error("MalformedXML", "The configuration needs a Rule with an SSEAlgorithm.");
  validateAlgorithm("SSEAlgorithm", algorithm);
  if (byDefault?.textOf("KMSMasterKeyID")) throw refused("KMSMasterKeyID", KMS_HINT);
  await buckets.require(request.bucket);
  await requireEncryption(call);
  await buckets.change(request.bucket, () => ({ encryption: { hasBucketKey, blockedType } }), by);
  return {};
}

/** Removes only the bucket's default setting. The cluster stays encrypted. */
export async function deleteBucketEncryption({ buckets, request, by }: Call): Promise<S3Response> {
  await buckets.change(request.bucket, () => ({ encryption: undefined }), by);
  return { status: 204 };
}

/** Accepts only the exact spelling of the algorithm, because policy conditions compare it literally. */
function validateAlgorithm(name: string, algorithm: string): void {
  if (algorithm === AES256) return;
  throw algorithm.startsWith("aws:") ? refused(`encryption with ${algorithm}`, KMS_HINT) : invalidValue(name, algorithm);
}

/** Reports WRONG_STATE as InvalidRequest, because clients would retry on its usual status, and s3cmd also retries on 501. */
async function requireEncryption({ client }: ClusterAccess): Promise<void> {
  try {
    await client.requireEncryption();
  } catch (error) {
    if (codeOf(error) !== "WRONG_STATE") throw error;
    throw new S3Error("InvalidRequest", `This cluster cannot encrypt objects yet: ${messageOf(error)}.`);
  }
}
