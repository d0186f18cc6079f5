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
  if (provisionDrift === undefined) return failures;
  return [
    ...failures,
    ...provisionDrift.outdated.map(olderFinding),
    ...droppedFindings(provisionDrift),
    ...driftFindings(provisionDrift),
  ];
}

function olderFinding(server: string): DoctorFinding {
  const what = `${server || "the server"} has skipped a part of its provisioning file, because a newer file has been applied`;
  const fix = ["qdfs provision FILE   # with the file that is to be in force; give every machine that file"];
  return finding("provision-older", "note", what, { fix });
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
