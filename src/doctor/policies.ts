/** Findings about bucket policies. */
import { type DoctorFinding, finding } from "./finding.ts";
import type { Observations } from "./observations.ts";

export function policyFindings({ lapsedPolicies = [] }: Observations): readonly DoctorFinding[] {
  return lapsedPolicies.map(({ what, fix }) =>
    finding("policy-without-author", "warning", what, {
      fix: [`${fix}   # with a secret in QDFS_S3_SECRET_KEY; or replace or delete the policy with another key`],
    }),
  );
}
