/**
 * Decides what a plus sign in `x-amz-copy-source` means. Amazon S3 reads it as a space, and gocloud.dev relies on that. MinIO
 * reads it as a plus sign, so other programs do not encode it. The choice is made once, before the request is authorized, so that
 * policies, the copy and the log all see the same key.
 */
import { Authorizer } from "../../iam/authorize.ts";
import type { ConditionContext } from "../../iam/condition-values.ts";
import { type OperationRequest, permissionFor, usedHeader } from "../../iam/needs.ts";
import type { Owners } from "../../iam/owners.ts";
import { refuseLeftOut, versionIfAny } from "../../s3-protocol/find-version.ts";
import type { S3Request } from "../../s3-protocol/request.ts";
import { copySource, isUnencodedSource, nameOf, type Target } from "../../s3-protocol/target.ts";
import type { RequestRecord } from "../log/request-record.ts";
import { resolveKey, withCopySource } from "./resolve-keys.ts";

const SOURCE = "x-amz-copy-source";

/** The source's key if its plus signs stand for spaces. Undefined: it has none, or the client writes spaces in another way. */
export function sourceKeyWithSpaces(call: OperationRequest): string | undefined {
  const sent = usedHeader(call, SOURCE);
  if (!sent?.includes("+") || / |%20/.test(sent) || isUnencodedSource(sent)) return undefined;
  return copySource({ request: withSource(call.request, sent.replaceAll("+", "%20")) }).key;
}

/**
 * Returns the request with `spacedKey` as its source if only that object exists. If the caller may not read it, the request stays
 * as it is, so that the answer does not reveal the object.
 */
export async function chooseCopySource(
  owners: Owners,
  context: Omit<ConditionContext, "document">,
  spacedKey: string,
  record: RequestRecord | undefined,
): Promise<S3Request> {
  const literal = copySource(context);
  const spaced = { ...literal, key: await resolveKey(owners, { ...literal, key: spacedKey }) };
  const exists = async (target: Target): Promise<boolean> => {
    await refuseLeftOut(owners.gateway, target.bucket, nameOf(target));
    return (await versionIfAny(owners.gateway, target)) !== undefined;
  };
  const mayRead = await new Authorizer(owners, { ...context, document: undefined }).allows(permissionFor("GetObject", spaced));
  if (!mayRead || (await exists(literal)) || !(await exists(spaced))) return context.request;
  return withCopySource(context.request, spaced, record);
}

function withSource(request: S3Request, source: string): S3Request {
  return { ...request, headers: new Map(request.headers).set(SOURCE, source) };
}
