/** Reports what ACLs make public. S3 tools such as `mc anonymous get` see only policies, and call such a bucket private. */

import type { Client } from "../../client/client.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { asQdfsError } from "../../core/bucket-settings/bucket-error.ts";
import { aclsInForce, type BucketSettings } from "../../core/bucket-settings/settings.ts";
import type { Runtime } from "../../core/ports.ts";
import { type Bucket, type BucketLister, Buckets } from "./buckets.ts";

export interface PublicAcls {
  /** One sentence that names the bucket. */
  readonly what: string;
  /** The command that ends all anonymous access to the bucket. */
  readonly fix: string;
}

/** What ACLs let everybody do in the bucket, as a verb phrase. Undefined: nothing. */
export function openedByAcls(bucket: BucketSettings): string | undefined {
  const { isListed, byObjects } = aclsInForce(bucket) ?? {};
  const opened = [isListed && "list all objects", byObjects && "read any object whose ACL is public-read"];
  return opened.filter(Boolean).join(" and ") || undefined;
}

export function publicAclsOf(buckets: readonly Bucket[]): readonly PublicAcls[] {
  return buckets.flatMap((bucket) => {
    const opened = openedByAcls(bucket);
    if (opened === undefined) return [];
    const what = `in the bucket ${bucket.name}, ACLs let everybody ${opened}`;
    return { what, fix: shellCommand`qdfs bucket set ${bucket.name} --public none` };
  });
}

/** Undefined: the client may not list the buckets, or a part of the cluster does not answer. */
export async function publicAcls(
  client: Client,
  runtime: Runtime,
  lister: BucketLister = new Buckets(client, runtime),
): Promise<readonly PublicAcls[] | undefined> {
  return await lister.list().then(publicAclsOf, (error: unknown) => ignoreFailure(asQdfsError(error)));
}
