/** Says which writers the rules of a bucket do not bind, for `qdfs bucket` and `qdfs doctor`. */

import { shellCommand } from "../../core/base/shell.ts";
import { bindingRules } from "../../core/bucket-settings/binding.ts";
import type { Bucket } from "./buckets.ts";

const FOLDER_TOKENS = "mounts and consoles whose token covers only a part of the bucket";
const RULES = [
  { rule: "quota", label: "quota", others: FOLDER_TOKENS },
  { rule: "defaultRetention", label: "default retention", others: FOLDER_TOKENS },
  { rule: "readOnlyCopy", label: "read-only state", others: "mounts" },
] as const;

export function unboundRulesOf(
  bucket: Partial<Bucket> & Pick<Bucket, "name">,
): readonly { readonly what: string; readonly fix: string }[] {
  const [binding, present] = [bindingRules(bucket), bindingRules({ ...bucket, exemptsWriters: false })];
  return RULES.filter(({ rule }) => present[rule] && !binding[rule]).map(({ label, others }) => ({
    what: `the ${label} of the bucket ${bucket.name} does not bind commands such as qdfs put, the library, gRPC, or ${others}`,
    fix: shellCommand`qdfs bucket set ${bucket.name} --strict on`,
  }));
}
