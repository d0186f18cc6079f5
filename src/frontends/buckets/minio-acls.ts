/**
 * MinIO accepts public ACLs and ignores them, so applications send them without publishing anything. This stays true for the
 * buckets and the users that come from MinIO, until somebody who may set the bucket's policy turns IgnorePublicAcls off. Unlike
 * S3, qdfs does not store such an ACL, so that turning the setting off does not publish earlier uploads. Garage, Silo and
 * RustFS ignore public ACLs, too, so a bucket from an unrecognized service is treated in the same way.
 */

import type { Client } from "../../client/client.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { asQdfsError } from "../../core/bucket-settings/bucket-error.ts";
import { aclsInForce, type BucketSettings } from "../../core/bucket-settings/settings.ts";
import type { Runtime } from "../../core/ports.ts";
import { type BucketLister, Buckets } from "./buckets.ts";

export type AclSettings = Pick<BucketSettings, "hasMinioAcls" | "publicAccessBlock">;

/** The change that makes a bucket ignore or honor public ACLs. */
export function withIgnoredAcls({ publicAccessBlock }: AclSettings, ignorePublicAcls: boolean): AclSettings {
  const unblocked = { blockPublicAcls: false, blockPublicPolicy: false, restrictPublicBuckets: false };
  return { hasMinioAcls: true, publicAccessBlock: { ...unblocked, ...publicAccessBlock, ignorePublicAcls } };
}

/** The change for a bucket that receives objects from MinIO. If it already uses public ACLs or has chosen, it stays as it is. */
export function asOnMinio(own: BucketSettings): AclSettings {
  return own.hasMinioAcls || usesPublicAcls(own) ? {} : withIgnoredAcls(own, true);
}

/** Applies `asOnMinio` to the target of an import or a mirror, and tells the user if that changes the bucket. */
export async function keepUploadsPrivate(
  buckets: Buckets,
  bucket: string,
  by: string,
  say?: (text: string) => void,
): Promise<void> {
  const before = await buckets.readSettings(bucket);
  const after = await buckets.change(bucket, asOnMinio, by);
  if (before?.publicAccessBlock?.ignorePublicAcls || !after.publicAccessBlock?.ignorePublicAcls) return;
  const command = shellCommand`qdfs bucket set ${bucket} --public-acls honor`;
  say?.(
    `the bucket ${bucket} ignores public ACLs, because its source is not known to honor them. To change that, run: ${command}`,
  );
}

export interface UnprotectedBucket {
  readonly bucket: string;
  readonly usesPublicAcls: boolean;
}

/**
 * The buckets that an earlier release has copied from a MinIO directory, and for which nobody has chosen since. Undefined: the
 * buckets cannot be listed.
 */
export async function movedWithAcls(
  client: Client,
  runtime: Runtime,
  lister: BucketLister = new Buckets(client, runtime),
): Promise<readonly UnprotectedBucket[] | undefined> {
  const buckets = await lister.list().catch((error: unknown) => ignoreFailure(asQdfsError(error)));
  return buckets
    ?.filter(({ importedFrom, hasMinioAcls }) => importedFrom?.startsWith("/") && !hasMinioAcls)
    .map((one) => ({ bucket: one.name, usesPublicAcls: usesPublicAcls(one) }));
}

function usesPublicAcls(settings: BucketSettings): boolean {
  const grants = aclsInForce(settings);
  return grants?.byObjects === true || grants?.isListed === true;
}
