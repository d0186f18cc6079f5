/**
 * The rights that a request needs: the action of its operation (operations.ts), and the actions for what its headers ask in
 * addition. They follow Amazon's "Required permissions for Amazon S3 API operations".
 */

import { LOCK } from "../../core/cluster/retention/locks.ts";
import { TAGGING } from "../s3-protocol/attributes.ts";
import { PUBLIC_READ } from "../s3-protocol/canned-acl.ts";
import type { S3Request } from "../s3-protocol/request.ts";
import { copySource, type Target } from "../s3-protocol/target.ts";
import type { SupportedOptions } from "../s3-protocol/unsupported-input.ts";
import { isTrue, isWildcard, oneOf } from "../s3-protocol/values.ts";
import { type Action, OF_VERSION } from "./policy/actions.ts";

/** One permission that a request requires. For an action on a bucket, `key` is "". */
export interface RequiredPermission extends Target {
  readonly action: Action;
}

/** A request and its operation. */
export interface OperationRequest {
  readonly request: S3Request;
  readonly operation: SupportedOptions & { readonly name: string; readonly action: Action };
}

/** The value of a header, or undefined if the operation ignores it: an ignored header must not influence authorization. */
export function usedHeader({ request, operation }: OperationRequest, name: string): string | undefined {
  return operation.headers.has(name) ? request.headers.get(name) : undefined;
}

/** As usedHeader, for a parameter of the query. */
export function usedParameter({ request, operation }: OperationRequest, name: string): string | undefined {
  return operation.query.has(name) ? request.query.get(name) : undefined;
}

/** Whether the request is a copy that keeps the tags of its source, and therefore ignores `x-amz-tagging`. */
export function inheritsTags(call: OperationRequest): boolean {
  const name = "x-amz-tagging-directive";
  return call.operation.headers.has(name) && oneOf(name, usedHeader(call, name), ["COPY", "REPLACE"]) !== "REPLACE";
}

export function permissionFor(action: Action, target: Target): RequiredPermission {
  const isCurrent = target.versionId === undefined && target.atMs === undefined;
  return { ...target, action: isCurrent ? action : (OF_VERSION[action] ?? action) };
}

export function requiredPermissions(call: OperationRequest): readonly RequiredPermission[] {
  const { request, operation } = call;
  const { action } = operation;
  const target = { bucket: request.bucket, key: request.key, versionId: usedParameter(call, "versionId"), atMs: request.atMs };
  const needs = [action, ...impliedActions(call)].map((one) => permissionFor(one, target));
  if (!operation.headers.has("x-amz-copy-source")) return [...needs, ...permissionsForView(call, target)];
  const source = copySource(call);
  return [...needs, permissionFor("GetObject", source), ...permissionsForView(call, source)];
}

/**
 * A view shows deleted and replaced content. Whoever removed it expects that readers no longer get it, so a view also needs the
 * right to delete the object. A listing needs that right for an arbitrary key below its prefix.
 */
function permissionsForView(call: OperationRequest, target: Target): readonly RequiredPermission[] {
  if (target.atMs === undefined) return [];
  const key = call.operation.query.has("prefix") ? `${usedParameter(call, "prefix") ?? ""}*` : target.key;
  return key === "" ? [] : [{ ...target, key, action: "DeleteObject" }];
}

function impliedActions(call: OperationRequest): readonly Action[] {
  const sent = (name: string): string => usedHeader(call, name) ?? "";
  const isOn = (name: string): boolean => isTrue(name, sent(name));
  // The result of a write that is conditional on an ETag reveals the ETag, so it also requires GetObject.
  const comparesEtag = (): boolean =>
    ["if-match", "if-none-match"].some((name) => sent(name).trim() !== "" && !isWildcard(sent(name)));
  const bypass = () => isOn("x-amz-bypass-governance-retention") && "BypassGovernanceRetention";
  const only = (...actions: readonly (Action | false)[]) => actions.filter((one) => one !== false);
  switch (call.operation.action) {
    case "GetObjectAttributes":
      return ["GetObject"];
    case "DeleteObject":
      return only(bypass(), comparesEtag() && "GetObject");
    case "PutObject":
      return only(
        sent("x-amz-acl") === PUBLIC_READ && "PutObjectAcl",
        sent(TAGGING) !== "" && !inheritsTags(call) && "PutObjectTagging",
        sent(LOCK.MODE) !== "" && "PutObjectRetention",
        sent(LOCK.HOLD) !== "" && "PutObjectLegalHold",
        comparesEtag() && "GetObject",
      );
    case "CreateBucket":
      return only(
        sent("x-amz-object-ownership") !== "" && "PutBucketOwnershipControls",
        isOn("x-amz-bucket-object-lock-enabled") && "PutBucketObjectLockConfiguration",
        isOn("x-amz-bucket-object-lock-enabled") && "PutBucketVersioning",
      );
    default:
      return only(bypass());
  }
}

/** Response headers that are sent only to callers with an additional permission, listed by that permission. */
export const GUARDED_HEADERS: readonly (readonly [Action, readonly string[]])[] = [
  ["GetObjectTagging", ["x-amz-tagging-count"]],
  ["GetObjectRetention", [LOCK.MODE, LOCK.UNTIL]],
  ["GetObjectLegalHold", [LOCK.HOLD]],
];
