/**
 * A client finds its unfinished upload of `/a` by listing the uploads with that prefix, and comparing their keys with its own. So
 * a bucket that drops leading slashes resolves this prefix before authorization, and answers in the client's spelling.
 */
import { codeOf } from "../../../core/base/errors.ts";
import { requireComplete } from "../../buckets/buckets.ts";
import { withoutLeadingSlashes } from "../../buckets/leading-slashes.ts";
import type { Owners } from "../../iam/owners.ts";
import type { S3Request } from "../../s3-protocol/request.ts";

/** The prefix stays as it is while uploads are stored with it, as a key does in resolve-keys.ts. */
export async function resolveUploadPrefix({ gateway }: Owners, request: S3Request): Promise<S3Request> {
  const { bucket, query } = request;
  const sentPrefix = query.get("prefix") ?? "";
  const prefix = withoutLeadingSlashes(sentPrefix);
  if (prefix === sentPrefix) return request;
  try {
    if (!(await gateway.buckets.settings(bucket))?.dropsLeadingSlashes) return request;
    const { uploads, incomplete } = await gateway.client.uploads.open(`/${bucket}/${sentPrefix}`, { path: "", id: "" }, 1);
    if (uploads.length > 0) return request;
    requireComplete(incomplete);
  } catch (error) {
    // The gateway does not serve this bucket, so authorization refuses the request.
    if (codeOf(error) === "ACCESS_DENIED") return request;
    throw error;
  }
  const marker = replacePrefix(query.get("key-marker") ?? "", sentPrefix, prefix);
  return { ...request, sentPrefix, query: new Map(query).set("prefix", prefix).set("key-marker", marker) };
}

/** A listed key or prefix in the client's spelling. */
export function spelledAsSent({ query, sentPrefix }: S3Request, key: string): string {
  return sentPrefix === undefined ? key : replacePrefix(key, query.get("prefix") ?? "", sentPrefix);
}

function replacePrefix(key: string, from: string, to: string): string {
  return key.startsWith(from) ? to + key.slice(from.length) : key;
}
