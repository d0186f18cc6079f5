/** The findings about restores that have not finished, or whose lifecycle rules and notifications have not been activated. */
import { shellCommand } from "../base/shell.ts";
import { formatMany } from "../base/units.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import type { Observations, UnfinishedRestore } from "./observations.ts";

export function pausedRuleFindings({ withPausedRules: buckets = [] }: Observations): readonly DoctorFinding[] {
  if (buckets.length === 0) return [];
  const what = `lifecycle rules and notifications are paused in ${formatMany(buckets.length, "restored bucket")}, so nothing expires there and no notification is sent`;
  const fix = ["qdfs restore-backup --activate   # once this store is in use; objects that are due then expire"];
  return [finding("restored-rules-paused", "warning", what, { count: buckets.length, examples: buckets, fix })];
}

export function finishingCommand({ path, from, generation }: UnfinishedRestore): string {
  return shellCommand`qdfs restore-backup --from ${from} --backup-key FILE --generation ${String(generation)} ${path}`;
}

export function unfinishedRestoreFindings({ unfinishedRestores = [] }: Observations): readonly DoctorFinding[] {
  return unfinishedRestores.map((restore) => {
    const what = `the restore of ${JSON.stringify(restore.path)} has not finished, so this store may lack files of the backup`;
    const fix = [
      `${finishingCommand(restore)}   # unless it is still running`,
      shellCommand`qdfs backup --to ${restore.from} --backup-key FILE --adopt --accept   # only if this store replaces the saved one, and you give up the rest`,
    ];
    return finding("restore-unfinished", "warning", what, { fix });
  });
}
