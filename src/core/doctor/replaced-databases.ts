/** Databases of DataNodes and SuperNodes that another program has replaced while they were open. */
import { POSSIBLE_LOSS, REPLACED_DATABASE } from "../cluster/health/replaced-database.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import type { Observations } from "./observations.ts";

export function replacedDatabaseFindings({ status }: Observations): readonly DoctorFinding[] {
  const examples = (status?.alarms ?? []).filter((alarm) => alarm.includes(REPLACED_DATABASE));
  // A caller with limited rights gets the alarm without its text.
  if (examples.length === 0 && !status?.raised.some(({ alarm }) => alarm.kind === "database-replaced")) return [];
  const what = "another program, such as a cache mover, replaced the database of a running server";
  const losses = examples.filter((one) => one.includes(POSSIBLE_LOSS));
  if (losses.length === 0) return [finding("database-replaced", "warning", what, { examples })];
  const fix = ["qdfs scrub   # then check the files that were written shortly before that time"];
  return [finding("database-replaced", "critical", `${what}, and writes may be lost`, { examples: losses, fix })];
}
