/** The actions that a request needs: that of its operation (operations.ts), and those for what its headers ask besides. */
import { type Action, OF_VERSION } from "../../buckets/policy/actions.ts";
import { LOCK } from "../../cluster/locks.ts";
import { TAGGING } from "../attributes.ts";
import type { S3Request } from "../request.ts";
import { isTrue } from "../values.ts";
import type { Need } from "./authorize.ts";
import { BYPASS } from "./call.ts";
import { PUBLIC_READ } from "./canned-acl.ts";
import { copySource, type Target, targetOf } from "./target.ts";

function needOf(action: Action, target: Target): Need {
  return { ...target, action: target.versionId === undefined ? action : (OF_VERSION[action] ?? action) };
}

/** `understood`: the headers of the operation. The others have no effect, so they need no right. */
export function needsOf(action: Action, understood: ReadonlySet<string>, request: S3Request): readonly Need[] {
  const target = targetOf({ request });
  const sent = (name: string): string => (understood.has(name) ? (request.headers.get(name) ?? "") : "");
  const isNew = action === "PutObject";
  const wanted: readonly (Action | false)[] = [
    action,
    action === "GetObjectAttributes" && "GetObject",
    isTrue(BYPASS, sent(BYPASS)) && "BypassGovernanceRetention",
    isNew && sent("x-amz-acl") === PUBLIC_READ && "PutObjectAcl",
    isNew && sent(TAGGING) !== "" && "PutObjectTagging",
    isNew && sent(LOCK.MODE) !== "" && "PutObjectRetention",
    isNew && sent(LOCK.HOLD) !== "" && "PutObjectLegalHold",
    action === "CreateBucket" && sent("x-amz-acl") === PUBLIC_READ && "PutBucketAcl",
  ];
  const needs = wanted.filter((one) => one !== false).map((one) => needOf(one, target));
  return understood.has("x-amz-copy-source") ? [...needs, needOf("GetObject", copySource({ request }))] : needs;
}
