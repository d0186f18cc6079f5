/** The finding about restored buckets whose lifecycle rules and notifications have not been activated. */
import { formatMany } from "../base/units.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import type { Observations } from "./observations.ts";

export function pausedRuleFindings({ withPausedRules: buckets = [] }: Observations): readonly DoctorFinding[] {
  if (buckets.length === 0) return [];
  const what = `lifecycle rules and notifications are paused in ${formatMany(buckets.length, "restored bucket")}, so nothing expires there and no webhook is called`;
  const fix = ["qdfs restore-backup --activate   # once this store is in use; objects that are due then expire"];
  return [finding("restored-rules-paused", "warning", what, { count: buckets.length, examples: buckets, fix })];
}
