/** Finds the top-level directories whose names are not valid for buckets, for `qdfs doctor`. */

import type { Client } from "../../client/client.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import { asQdfsError } from "../../core/bucket-settings/bucket-error.ts";
import type { Runtime } from "../../core/ports.ts";
import { isBucketName, isListedBucket } from "../buckets/bucket-name.ts";
import { type BucketLister, Buckets } from "../buckets/buckets.ts";
import { isViewName } from "../buckets/view-name.ts";

interface InvalidBucket {
  readonly path: string;
  /** Whether ListBuckets shows it all the same. */
  readonly isListed: boolean;
  /** The name is reserved for a view, which this directory hides. */
  readonly hidesView?: true;
}

/** Returns undefined if the client may not list the buckets, or a part of the cluster does not answer. */
export async function invalidBuckets(
  client: Client,
  runtime: Runtime,
  lister: BucketLister = new Buckets(client, runtime),
): Promise<readonly InvalidBucket[] | undefined> {
  const all = await lister.list().catch((error: unknown) => ignoreFailure(asQdfsError(error)));
  return all
    ?.filter(({ name }) => !isBucketName(name) || isViewName(name))
    .map((one) => ({ path: `/${one.name}`, isListed: isListedBucket(one), ...(isViewName(one.name) && { hidesView: true }) }));
}
