/** Keeps an import or a mirror from publishing objects that are private at the source. */

import type { Client } from "../../../client/client.ts";
import { BucketError } from "../../../core/bucket-settings/bucket-error.ts";
import type { Runtime } from "../../../core/ports.ts";
import { parsePolicy, type Statement } from "../../iam/policy/parse.ts";
import { type Exposure, exposureOf, refuseWiderCopy, storedExposure } from "../../iam/reach/wider-copy.ts";
import { refusalIn } from "../../s3-client/connection.ts";
import type { SourceBucket } from "../../s3-client/source.ts";
import { keyOf, type Scope } from "./pairing.ts";

export interface PlannedCopy extends Scope {
  readonly client: Client;
  readonly runtime: Pick<Runtime, "clock" | "timers" | "random">;
  readonly remote: SourceBucket;
  /** The name of the source's bucket. */
  readonly bucket: string;
}

/** Checks the objects whose paths here begin with `beginning`. @throws QdfsError WRONG_STATE */
export async function refusePublicTarget(copy: PlannedCopy, beginning: string): Promise<void> {
  const { client, runtime, remote, bucket } = copy;
  const prefix = keyOf(copy, beginning);
  await refuseWiderCopy(await storedExposure(client, runtime, beginning), () => remoteExposure(remote, bucket, prefix));
}

/** What the policy of another service's bucket opens, as far as the key may read it. */
export async function remoteExposure(remote: SourceBucket, bucket: string, prefix: string): Promise<Exposure> {
  const policy = await unlessRefused(remote.policy());
  const block = policy === undefined ? undefined : await unlessRefused(remote.setting("publicAccessBlock"));
  const isBlocked = block?.textOf("RestrictPublicBuckets")?.toLowerCase() === "true";
  return exposureByPolicy(bucket, prefix, isBlocked ? undefined : policy);
}

/** A policy that qdfs cannot read shows nothing to be public. */
export function exposureByPolicy(bucket: string, prefix: string, policy: string | undefined): Exposure {
  let statements: readonly Statement[] = [];
  try {
    if (policy !== undefined) statements = parsePolicy(policy, bucket).statements;
  } catch (error) {
    if (!(error instanceof BucketError)) throw error;
  }
  return exposureOf(bucket, prefix, {}, statements);
}

/** Undefined if the service lacks the setting, or the key may not read it. */
async function unlessRefused<Value>(setting: Promise<Value>): Promise<Value | undefined> {
  try {
    return await setting;
  } catch (error) {
    if (![400, 403, 405, 501].includes(refusalIn(error).status ?? 0)) throw error;
    return undefined;
  }
}
