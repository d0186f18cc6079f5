/** Findings about bucket quotas. */
import { type DoctorFinding, finding } from "./finding.ts";
import type { Observations } from "./observations.ts";

export function unboundRuleFindings({ unboundRules = [] }: Observations): readonly DoctorFinding[] {
  return unboundRules.map(({ what, fix }) => finding("rule-exempts-writers", "note", what, { fix: [fix] }));
}
