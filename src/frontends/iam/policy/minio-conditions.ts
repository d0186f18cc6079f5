/** Finds the conditions that refuse more requests than on MinIO, because they see more of a request here. Pure. */
import type { Action } from "./actions.ts";
import { EXISTING_TAG } from "./condition-keys.ts";
import type { Condition } from "./conditions.ts";
import type { Statement } from "./parse.ts";

interface Rule {
  /** The beginning of the condition keys that the rule is about. */
  readonly key: string;
  readonly actions: readonly Action[];
  /** Whether MinIO let a request pass that can fail here. `passes` tells whether these values of the key let it pass. */
  isStricter(passes: (...values: string[]) => boolean): boolean;
  readonly why: string;
}

const RULES: readonly Rule[] = [
  {
    key: "s3:prefix",
    actions: ["ListBucket", "ListBucketVersions", "ListBucketMultipartUploads"],
    isStricter: (passes) => passes() && !passes(""),
    why: "a listing without a prefix counts as one with an empty prefix",
  },
  {
    key: "s3:x-amz-copy-source",
    actions: ["PutObject"],
    isStricter: (passes) => passes("/"),
    why: "every spelling of the source of a copy matches",
  },
  {
    key: "s3:requestobjecttag",
    actions: ["PutObject", "PutObjectTagging", "PutObjectVersionTagging"],
    isStricter: (passes) => passes(),
    why: "it also sees the tags that a copy inherits",
  },
  {
    key: EXISTING_TAG,
    actions: ["GetObject", "GetObjectVersion", "PutObject", "DeleteObject", "DeleteObjectVersion"],
    isStricter: (passes) => passes(),
    why: "it also sees the tags of an object that is copied, replaced or deleted",
  },
  {
    key: "s3:versionid",
    actions: ["DeleteObject", "DeleteObjectVersion"],
    isStricter: (passes) => passes("") || passes("null"),
    why: "it sees each version in a batch delete, and none in a bucket without versioning",
  },
];

export interface StricterCondition extends Pick<Rule, "actions" | "why"> {
  readonly statement: Statement;
}

export function stricterConditions(statement: Statement): readonly StricterCondition[] {
  const isStricter = (rule: Rule, { key, holds }: Condition): boolean =>
    key.startsWith(rule.key) && rule.isStricter((...values) => holds(values, "user") === (statement.effect === "Allow"));
  return RULES.filter((rule) => statement.conditions.some((condition) => isStricter(rule, condition)))
    .map(({ actions, why }) => ({ statement, why, actions: actions.filter((action) => statement.actions.has(action)) }))
    .filter(({ actions }) => actions.length > 0);
}
