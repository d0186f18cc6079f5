/** Keeps what MinIO has encrypted from being stored as plain text. Amazon encrypts every object, so its header says nothing. */

import type { Client } from "../../../client/client.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { canEncrypt } from "../../../core/cluster/levels/encryption.ts";
import type { OpenedObject, SourceBucket } from "../../s3-client/source.ts";

export function mayLoseEncryption(client: Client, remote: SourceBucket): boolean {
  return remote.isMinio === true && !canEncrypt(client.map);
}

/** Whether this cluster would store the object unencrypted, although its owner has asked MinIO for encryption. */
export function losesEncryption(client: Client, remote: SourceBucket, headers: OpenedObject["headers"]): boolean {
  return headers.has("x-amz-server-side-encryption") && mayLoseEncryption(client, remote);
}

export function encryptionRefusal(): QdfsError {
  return new QdfsError(
    "NOT_ALLOWED",
    "MinIO stores this object encrypted, and this cluster would not. Encrypt the cluster (docs/operations/encryption.md), or give `qdfs import` or `qdfs mirror` the flag --accept-unencrypted",
  );
}
