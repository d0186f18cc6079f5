/**
 * A version that was written with `aws:kms` has a label among its stored headers. The label changes only what gateways report.
 * It does not use the header names of S3, because it may be restored into an unencrypted cluster.
 */
export const KMS_LABEL = { keyName: "x-qdfs-kms-key", context: "x-qdfs-kms-context" } as const;
export const AWS_KMS = "aws:kms";
export const KMS_ARN_PREFIX = "arn:aws:kms:";

export type KmsLabel = Readonly<Record<string, string>>;

/** `context` is the client's encryption context, as JSON in base64. */
export function makeKmsLabel(keyName: string, context?: string): KmsLabel {
  return { [KMS_LABEL.keyName]: keyName, ...(context && { [KMS_LABEL.context]: context }) };
}

export function kmsLabelIn(headers: Readonly<Record<string, string>>): KmsLabel {
  const keyName = headers[KMS_LABEL.keyName];
  return keyName === undefined ? {} : makeKmsLabel(keyName, headers[KMS_LABEL.context]);
}

/** MinIO takes the name of a key with or without the prefix of an ARN. */
export function kmsKeyNameOf(keyId: string): string {
  return keyId.startsWith(KMS_ARN_PREFIX) ? keyId.slice(KMS_ARN_PREFIX.length) : keyId;
}
