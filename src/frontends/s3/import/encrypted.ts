/** Keeps an object whose owner has chosen encryption from being stored as plain text. */

import type { Client } from "../../../client/client.ts";
import { ignoreFailure, QdfsError } from "../../../core/base/errors.ts";
import { canEncrypt } from "../../../core/cluster/levels/encryption.ts";
import type { RemoteObject } from "../../s3-client/listing.ts";
import type { OpenedObject, SourceBucket } from "../../s3-client/source.ts";

/** Amazon reports AES256 for every object, so that is no choice of the owner. A key in its key service is one. */
function isEncryptedByChoice(headers: OpenedObject["headers"]): boolean {
  const algorithm = headers.get("x-amz-server-side-encryption");
  if (algorithm === "AES256" && headers.get("server") === "AmazonS3") return false;
  return Boolean(algorithm) || headers.has("x-qdfs-encrypted");
}

/** Whether this cluster would store the object unencrypted, although its owner has chosen encryption at the source. */
export function losesEncryption(client: Client, headers: OpenedObject["headers"]): boolean {
  return isEncryptedByChoice(headers) && !canEncrypt(client.map);
}

/**
 * Lets a dry run fail where the copy of this version would. This takes a request for each version, so services that may charge
 * for it are not asked.
 * @throws QdfsError NOT_ALLOWED
 */
export async function checkEncryption(
  { client, remote, acceptsUnencrypted }: { client: Client; remote: SourceBucket; acceptsUnencrypted?: boolean | undefined },
  version: RemoteObject,
): Promise<void> {
  if (acceptsUnencrypted || version.isDeleteMarker || !(remote.isMinio || remote.isQdfs) || canEncrypt(client.map)) return;
  if (losesEncryption(client, await remote.headers(version))) throw encryptionRefusal();
}

/** A qdfs encrypts all objects or none, so one of them shows that nothing could be copied. @throws QdfsError NOT_ALLOWED */
export async function refuseEncryptedStore(client: Client, remote: SourceBucket, sample: readonly RemoteObject[]): Promise<void> {
  const version = sample.find(({ isDeleteMarker }) => !isDeleteMarker);
  if (!remote.isQdfs || version === undefined || canEncrypt(client.map)) return;
  const headers = await remote.headers(version).catch(ignoreFailure);
  if (headers && losesEncryption(client, headers)) throw encryptionRefusal("its objects");
}

export function encryptionRefusal(what: string = "this object"): QdfsError {
  return new QdfsError(
    "NOT_ALLOWED",
    `the source stores ${what} encrypted, and this cluster would not. Encrypt the cluster (docs/operations/security.md#encryption-at-rest), or give \`qdfs import\` or \`qdfs mirror\` the flag --accept-unencrypted`,
  );
}
