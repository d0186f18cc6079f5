/** Decides for which requests public ACLs are ignored, as on MinIO. buckets/minio-acls.ts explains the rules. */
import type { AclSettings } from "../buckets/minio-acls.ts";
import { isFromMinio, type User } from "./users/model.ts";

/** Whether these rules apply to a request. `user` is undefined if the caller is not a user. */
export function followsMinio({ hasMinioAcls }: AclSettings, user: User | undefined): boolean {
  return hasMinioAcls === true || (user !== undefined && isFromMinio(user));
}

/** Whether a public ACL in a request counts as a private one. Deleting the block of a bucket from MinIO ends that. */
export function discardsPublicAcl(settings: AclSettings, user: User | undefined): boolean {
  return followsMinio(settings, user) && (settings.publicAccessBlock?.ignorePublicAcls ?? !settings.hasMinioAcls);
}
