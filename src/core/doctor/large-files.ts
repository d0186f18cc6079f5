/** The note about files that are too large to keep the usual number of old versions. */
import { shellCommand } from "../base/shell.ts";
import { formatMany } from "../base/units.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import type { Observations } from "./observations.ts";

export function largeFileFindings({ map, withFewerVersions = [] }: Observations): readonly DoctorFinding[] {
  if (withFewerVersions.length === 0) return [];
  const what = `very large files keep fewer than the usual ${formatMany(map.policy.keepVersions, "old version")}`;
  const examples = withFewerVersions.map(({ path, oldVersionsMax }) => `${path} keeps at most ${oldVersionsMax}`);
  return [finding("fewer-versions", "note", what, { examples, fix: [keepMoreCommand()] })];
}

export function keepMoreCommand(bucket = "BUCKET"): string {
  return shellCommand`qdfs bucket set ${bucket} --keep 7d   # keeps every version for a week, which needs space; or use --versions on`;
}
