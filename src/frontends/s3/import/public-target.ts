/** Says that an import is about to fill a bucket that can be read without a key. */

import { shellCommand } from "../../../core/base/shell.ts";
import type { BucketSettings } from "../../../core/bucket-settings/settings.ts";
import { optionsOf } from "../../buckets/bucket-options.ts";

/** Undefined if the bucket is private or missing. */
export function describePublicTarget(bucket: string, settings: BucketSettings | undefined): string | undefined {
  const access = settings === undefined ? "none" : optionsOf(settings).public;
  if (access === "none") return undefined;
  const what = access === "read" ? "is public, so anybody can" : "has public access, so anybody may be able to";
  const close = shellCommand`qdfs bucket set ${bucket} --public none`;
  return `the bucket ${bucket} ${what} read the imported objects, even if they are private at the source. To make it private, run: ${close}`;
}
