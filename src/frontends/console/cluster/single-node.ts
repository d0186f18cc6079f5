/** Rewords the status of a server with one DataNode and one copy, where partitions, replicas and quorums explain nothing. */
import { byCause } from "../../../core/doctor/causes.ts";
import type { DoctorFinding } from "../../../core/doctor/finding.ts";
import type { Headline } from "../../../core/doctor/headline.ts";

/** These findings count the files that the state of the only DataNode affects, which is always all of them. */
const PLAIN_WORDS: Readonly<Record<string, string>> = {
  unreadable: "files cannot be read",
  unwritable: "files cannot be written",
};

/** The overview itself says that there is no redundancy. */
const ABOUT_REDUNDANCY: readonly string[] = ["exposed", "below-n", "no-copy", "no-spare"];

export function singleNodeFindings(findings: readonly DoctorFinding[]): readonly DoctorFinding[] {
  const reworded = findings
    .filter(({ kind }) => !ABOUT_REDUNDANCY.includes(kind))
    .map((one) => {
      const what = PLAIN_WORDS[one.kind];
      // An alarm about an unreadable disk has the same kind, and must keep its words.
      return what !== undefined && one.what.includes("fewer replicas") ? { ...one, what, count: 1, examples: [] } : one;
    });
  // No other DataNode could take over, so giving this one up repairs nothing.
  return byCause(reworded).map((one) => ({
    ...one,
    fix: one.fix.filter((line) => !/^qdfs (remove --dead|ls -r --node)/.test(line)),
  }));
}

export function singleNodeHeadline(said: Headline, isAnswering: boolean): Headline {
  if (said.short !== "Stopped" || isAnswering) return said;
  return { ...said, sentence: "Files cannot be read or written: the storage process does not answer." };
}
