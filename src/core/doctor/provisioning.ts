/** The findings about the provisioning file. */
import { formatMany } from "../base/units.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import type { Observations, ProvisionDrift } from "./observations.ts";

export function provisionFindings({ provisionProblems = [], provisionDrift }: Observations): readonly DoctorFinding[] {
  const failures = provisionProblems.map(({ server, problem }) =>
    finding("provision-failed", "warning", `${server || "the server"} could not apply all of its provisioning file`, {
      examples: [problem],
      fix: ["qdfs provision FILE   # after you have corrected the file; a restart applies it, too"],
    }),
  );
  return provisionDrift ? [...failures, ...droppedFindings(provisionDrift), ...driftFindings(provisionDrift)] : failures;
}

function droppedFindings({ dropped }: ProvisionDrift): readonly DoctorFinding[] {
  if (dropped.length === 0) return [];
  const what = "rights or rules that a provisioning file no longer states are still in force";
  const fix = [
    "qdfs provision FILE --if-changed   # after you have added the line that ends each, or stated it again to keep it",
  ];
  return [finding("provision-dropped", "note", what, { examples: dropped, fix })];
}

function driftFindings({ file, differences }: ProvisionDrift): readonly DoctorFinding[] {
  if (differences.length === 0) return [];
  const what = `the store differs from ${file} in ${formatMany(differences.length, "place")}. A restart leaves that as it is`;
  const fix = ["qdfs provision FILE --dry-run   # shows the differences; without the flag, the file is applied again"];
  return [finding("provision-differs", "note", what, { examples: differences, fix })];
}
