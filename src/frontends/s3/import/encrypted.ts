/** Keeps what MinIO has encrypted from being stored as plain text. Amazon encrypts every object, so its header says nothing. */

import type { Client } from "../../../client/client.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { canEncrypt } from "../../../core/cluster/levels/encryption.ts";
import type { RemoteObject } from "../../s3-client/listing.ts";
import type { OpenedObject, SourceBucket } from "../../s3-client/source.ts";

function mayLoseEncryption(client: Client, remote: SourceBucket): boolean {
  return remote.isMinio === true && !canEncrypt(client.map);
}

/** Whether this cluster would store the object unencrypted, although its owner has asked MinIO for encryption. */
export function losesEncryption(client: Client, remote: SourceBucket, headers: OpenedObject["headers"]): boolean {
  return headers.has("x-amz-server-side-encryption") && mayLoseEncryption(client, remote);
}

/** Lets a dry run fail where the copy of this version would. @throws QdfsError NOT_ALLOWED */
export async function checkEncryption(
  { client, remote, acceptsUnencrypted }: { client: Client; remote: SourceBucket; acceptsUnencrypted?: boolean | undefined },
  version: RemoteObject,
): Promise<void> {
  if (acceptsUnencrypted || version.isDeleteMarker || !mayLoseEncryption(client, remote)) return;
  if (losesEncryption(client, remote, await remote.headers(version))) throw encryptionRefusal();
}

export function encryptionRefusal(): QdfsError {
  return new QdfsError(
    "NOT_ALLOWED",
    "MinIO stores this object encrypted, and this cluster would not. Encrypt the cluster (docs/operations/security.md#encryption-at-rest), or give `qdfs import` or `qdfs mirror` the flag --accept-unencrypted",
  );
}
