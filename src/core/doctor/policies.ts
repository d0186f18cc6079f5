/** Findings about bucket policies and S3 users. */
import { type DoctorFinding, finding } from "./finding.ts";
import type { Observations } from "./observations.ts";

const USERS_FINDINGS = {
  unadopted: finding("users-not-adopted", "warning", "no S3 user can sign in, because the users wait for adoption", {
    fix: ["qdfs user adopt   # lists them for review"],
  }),
  corrupt: finding("users-unreadable", "warning", "no S3 user can sign in, because the stored users are damaged", {
    fix: [
      "qdfs scrub --until-done   # first, with all DataNodes up: it replaces damaged copies by intact ones",
      "qdfs user adopt --discard   # only if that does not help: deletes all users, groups and named policies",
      "qdfs user import FILE   # after that, from your last `qdfs user export`",
    ],
  }),
} as const;

const STORE_AGAIN = [
  "qdfs user policy POLICY FILE   # stores a corrected named policy; for a bucket: aws s3api put-bucket-policy",
];

export function policyFindings({
  lapsedPolicies = [],
  policyWarnings = [],
  usersProblem,
}: Observations): readonly DoctorFinding[] {
  const lapsed = lapsedPolicies.map(({ what, fix, isOfUser }) => {
    const remark = "with a secret in QDFS_S3_SECRET_KEY; or replace or delete the policy with another key";
    return finding("policy-without-author", "warning", what, { fix: [isOfUser ? fix : `${fix}   # ${remark}`] });
  });
  const unmatched =
    policyWarnings.length === 0
      ? []
      : [
          finding("policy-never-matches", "note", "parts of stored policies do not match as they are written", {
            examples: policyWarnings,
            fix: STORE_AGAIN,
          }),
        ];
  return [...(usersProblem === undefined ? [] : [USERS_FINDINGS[usersProblem]]), ...lapsed, ...unmatched];
}
