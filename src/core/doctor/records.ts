/** Findings about records that no replica can repair. */
import type { Path } from "../base/ids.ts";
import { typedName } from "../base/path.ts";
import { fileOf, isInternalName } from "../base/register-name.ts";
import { shellCommand } from "../base/shell.ts";
import { formatMany } from "../base/units.ts";
import { newestBackup, targetWords } from "../cluster/health/backup-status.ts";
import { ONLY_SALVAGE_HELPS } from "../cluster/map/salvage.ts";
import { hasOnlyCopies } from "../cluster/map/standing.ts";
import type { Alarm } from "../wire/generated/messages.ts";
import { lastResortHints } from "./disk-advice.ts";
import { DOCTOR_EXAMPLES_MAX, type DoctorFinding, finding } from "./finding.ts";
import type { Observations } from "./observations.ts";

const SCRUB = "qdfs scrub --until-done   # first, to find all damage; then follow docs/operations/runbooks.md#a-damaged-database";

/** The salvage of a damaged database that has the only copies of lost records. Empty if there is no such database. */
export function salvageHints({ map, status, files }: Observations): readonly string[] {
  const hasLostRecords = ({ kind, words }: Alarm): boolean =>
    kind === "damaged-database" && Boolean(files?.missing?.length || words.some((text) => text.endsWith(ONLY_SALVAGE_HELPS)));
  const damaged = status?.raised.flatMap(({ node, alarm }) => (hasLostRecords(alarm) ? node : [])) ?? [];
  const remark = "rescues the intact records, and names what is lost";
  return damaged.flatMap((node) => (hasOnlyCopies(map, node) ? lastResortHints(map, node, damaged, remark) : []));
}

export function recordFindings(observations: Observations): readonly DoctorFinding[] {
  const { files, damagedRecords = [], backups = [] } = observations;
  const backup = newestBackup(backups) ?? backups[0];
  const restore = backup && shellCommand`qdfs restore-backup --from ${targetWords(backup)} --backup-key FILE --replace-damaged`;
  const damaged = [...new Set([...(files?.damaged ?? []), ...damagedRecords])].sort();
  const missing = files?.missing ?? [];
  const found: DoctorFinding[] = [];
  if (damaged.length > 0) {
    const giveUps = (paths: readonly Path[], effect: string): string[] =>
      paths.slice(0, DOCTOR_EXAMPLES_MAX).map((path) => `${shellCommand`qdfs repair --give-up ${nameOf(path)}`}   # ${effect}`);
    const { settings = [], others = [] } = Object.groupBy(damaged, (path) =>
      isInternalName(fileOf(path)) ? "settings" : "others",
    );
    const fix = [
      SCRUB,
      ...giveUps(settings, "deletes these settings or users, and any protection that they gave"),
      ...(restore ? restoreCommands(restore, others, settings.length > 0) : []),
      ...giveUps(others, "if no backup has it: permanently deletes the versions in this record"),
    ];
    const what = `no DataNode has an intact copy of ${formatMany(damaged.length, "damaged record")}`;
    found.push(finding("damaged-records", "critical", what, { count: damaged.length, examples: damaged.map(nameOf), fix }));
  }
  if (missing.length > 0) {
    const what = `no DataNode can find the record of ${formatMany(missing.length, "listed file")}, so a database may be damaged`;
    const salvage = salvageHints(observations);
    found.push(
      finding("missing-records", "critical", what, {
        count: missing.length,
        examples: missing.map(nameOf),
        fix: salvage.length > 0 ? salvage : [SCRUB],
      }),
    );
  }
  return found;
}

/** Names the files if possible, because a restore of everything also undoes deletions. */
function restoreCommands(restore: string, records: readonly Path[], hasSettings: boolean): readonly string[] {
  const files = [...new Set(records.map(fileOf))];
  if (!hasSettings && files.length <= DOCTOR_EXAMPLES_MAX)
    return files.map((file) => `${restore} ${shellCommand`${typedName(file)}`}`);
  const flags = hasSettings ? "; add --settings or --users for what you have given up" : "";
  return [`${restore}   # also brings back files that were deleted after the backup${flags}`];
}

function nameOf(register: Path): string {
  return isInternalName(register) ? register : typedName(register);
}
