/** The finding about settings that have outlived their bucket. The warnings of commands give the same advice. */

import { oneLine } from "../base/text.ts";
import { leftoverRemedies } from "../bucket-settings/leftover.ts";
import { DOCTOR_EXAMPLES_MAX, type DoctorFinding, finding } from "./finding.ts";
import type { Observations } from "./observations.ts";

export function leftoverFindings({ leftoverBuckets = [] }: Observations): readonly DoctorFinding[] {
  return [...Map.groupBy(leftoverBuckets, ({ endangersFiles }) => endangersFiles)].map(([endangersFiles, group]) => {
    const subject = group.length === 1 ? "a deleted bucket" : `${group.length} deleted buckets`;
    const what = `the settings of ${subject} still apply to new files under the same name`;
    return finding("leftover-bucket-settings", endangersFiles ? "warning" : "note", what, {
      examples: group.map(({ name, settings }) => `${oneLine(name)}: ${settings.join(", ")}`),
      fix: group.slice(0, DOCTOR_EXAMPLES_MAX).flatMap((leftover) => leftoverRemedies(leftover, [])),
    });
  });
}
