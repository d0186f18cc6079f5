/**
 * Drops the leading slashes of keys in buckets that have this setting. That happens once, after the signature check and before
 * authorization, so that policies, the operation and the log all see the same key.
 */
import { codeOf } from "../../../core/base/errors.ts";
import { uriEncoded } from "../../../core/base/uri.ts";
import { withoutLeadingSlashes } from "../../buckets/leading-slashes.ts";
import { type OperationRequest, usedHeader, usedParameter } from "../../iam/needs.ts";
import type { ClusterAccess, Owners } from "../../iam/owners.ts";
import { storedAs, versionIfAny } from "../../s3-protocol/find-version.ts";
import type { S3Request } from "../../s3-protocol/request.ts";
import { asS3Error } from "../../s3-protocol/s3-error.ts";
import { copySource, EXACT_KEY, nameOf, type Target, UPLOAD_ID } from "../../s3-protocol/target.ts";
import type { RequestRecord } from "../log/request-record.ts";

const SOURCE = "x-amz-copy-source";

/**
 * The key of the object that a client means. An object, version or upload that is stored with the slash keeps its key: it may be
 * from the bucket's past or a restore, and a client that has listed it must not reach another object.
 */
export async function resolveKey({ gateway }: Owners, target: Target, uploadId?: string): Promise<string> {
  const { bucket, key } = target;
  const shorter = withoutLeadingSlashes(key);
  if (shorter === key) return key;
  try {
    if (!(await gateway.buckets.settings(bucket))?.dropsLeadingSlashes) return key;
    const exists = uploadId === undefined ? isStored(gateway, target) : isUploading(gateway, target, uploadId);
    return (await exists) ? key : shorter;
  } catch (error) {
    // The gateway does not serve this bucket. Authorization refuses the request, and hides why from anonymous callers.
    if (codeOf(error) === "ACCESS_DENIED") return key;
    // The operation reports an invalid name or ID, but only to callers who are authorized.
    if (asS3Error(error).status === 400) return shorter;
    throw error;
  }
}

/** A delete marker counts only if the request names it. */
async function isStored(store: ClusterAccess, target: Target): Promise<boolean> {
  const { bucket, versionId } = target;
  if (versionId === undefined) return (await versionIfAny(store, target)) !== undefined;
  return !(await storedAs(store, nameOf(target), await store.buckets.versioned(bucket), versionId).next()).done;
}

async function isUploading({ client }: ClusterAccess, target: Target, id: string): Promise<boolean> {
  if (!UPLOAD_ID.test(id)) return false;
  try {
    await client.uploads.attributes({ path: nameOf(target), id });
    return true;
  } catch (error) {
    if (codeOf(error) !== "NOT_FOUND") throw error;
    return false;
  }
}

/** False for nearly all requests, which then need no `resolveKeys`. */
export function mayHaveLeadingSlash(call: OperationRequest): boolean {
  return call.request.key.startsWith("/") || usedHeader(call, SOURCE) !== undefined;
}

/** Resolves the key of the request and that of its copy source, each by the setting of its own bucket. */
export async function resolveKeys(owners: Owners, call: OperationRequest, record: RequestRecord | undefined): Promise<S3Request> {
  // Imports and mirrors ask in this way whether `/a` is gone. The answer must not be about `a`.
  if (call.request.method === "GET" && call.request.query.has(EXACT_KEY)) return call.request;
  const target = { ...call.request, versionId: usedParameter(call, "versionId") };
  const key = await resolveKey(owners, target, call.request.query.get("uploadId"));
  if (record !== undefined) record.key = key;
  const request = { ...call.request, key };
  if (usedHeader(call, SOURCE) === undefined) return request;
  const source = copySource(call);
  const sourceKey = await resolveKey(owners, source);
  return sourceKey === source.key ? request : withCopySource(request, { ...source, key: sourceKey }, record);
}

/** Replaces the source of a copy, in the request and in its log record. */
export function withCopySource(request: S3Request, source: Target, record: RequestRecord | undefined): S3Request {
  if (record !== undefined) record.source = nameOf(source);
  const version = source.versionId === undefined ? "" : `?versionId=${source.versionId}`;
  return { ...request, headers: new Map(request.headers).set(SOURCE, uriEncoded(nameOf(source), "/") + version) };
}
