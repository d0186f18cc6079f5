/**
 * Checks the target after each run, for `doctor`: whether all generations still have their files, and what the service does with
 * them. It reads no content. Every run looks afresh, so a finding lasts exactly as long as its cause.
 */
import { codeOf, isOperatingFailure, messageOf } from "../../../core/base/errors.ts";
import { formatMany } from "../../../core/base/units.ts";
import { type BackupFinding, RULES_UNKNOWN } from "../../../core/cluster/health/backup-status.ts";
import type { Backup } from "../format/backup.ts";
import { DAMAGED, LISTS, numberOf, PACKS } from "../format/records.ts";
import { ArchivedFile, type TargetFile, type TargetRules } from "../target/target.ts";
import { probeArchive } from "./archived.ts";

const NUMBERS_SHOWN = 10;

const KEEPS_VERSIONS: BackupFinding = {
  kind: "backup-versioned",
  what: "the bucket keeps old versions, so expired generations take space until a lifecycle rule deletes noncurrent versions",
};
const DELETES_BY_AGE: BackupFinding = {
  kind: "backup-lifecycle",
  what: "a lifecycle rule of the bucket deletes objects by age, although new generations need old objects. Remove that rule",
};
const MAY_DELETE_BY_AGE: BackupFinding = {
  kind: "backup-lifecycle",
  what:
    "the bucket gives new objects an expiry date, and it is unknown whether that applies only to noncurrent versions. " +
    "Allow the key s3:GetLifecycleConfiguration, and remove any rule that deletes current objects",
};

/** Only the first run prints these notes, so that a nightly job stays quiet. The doctor always shows them. */
export function isSetupNote({ kind }: BackupFinding): boolean {
  return kind === KEEPS_VERSIONS.kind || kind === RULES_UNKNOWN;
}

/** A failure of the target is a finding, too, because the new generation is already complete. */
export async function surveyTarget(backup: Backup): Promise<readonly BackupFinding[]> {
  const { target } = backup;
  const findings: BackupFinding[] = [];
  try {
    const rules = await target.rules?.();
    if (rules !== undefined) findings.push(...ruleFindings(rules));
    const files = new Map<string, TargetFile>();
    for (const folder of [PACKS, LISTS, DAMAGED]) for await (const file of target.list(folder)) files.set(file.name, file);
    findings.push(...(await damageFindings(backup, files)));
    const refusal = await probeArchive(target, files.values());
    if (refusal !== undefined) findings.push(refusalFinding(refusal));
  } catch (error) {
    if (!isOperatingFailure(error)) throw error;
    findings.push(refusalFinding(error));
  }
  return findings;
}

function ruleFindings({ keepsVersions, deletesByAge }: TargetRules): readonly BackupFinding[] {
  const unknown = (question: string, action: string): BackupFinding => ({
    kind: RULES_UNKNOWN,
    what: `it is unknown whether ${question}, because that setting cannot be read. Check it yourself, or allow the key ${action}`,
  });
  return [
    keepsVersions === true && KEEPS_VERSIONS,
    keepsVersions === "unknown" && unknown("the bucket has versioning", "s3:GetBucketVersioning"),
    deletesByAge === true && DELETES_BY_AGE,
    deletesByAge === "suspected" && MAY_DELETE_BY_AGE,
    deletesByAge === "unknown" && unknown("a lifecycle rule deletes the backup's objects", "s3:GetLifecycleConfiguration"),
  ].filter((finding) => finding !== false);
}

function refusalFinding(error: unknown): BackupFinding {
  return error instanceof ArchivedFile
    ? { kind: "backup-archived", what: `a restore would fail: ${error.message}; ${error.details.hint}` }
    : { kind: "backup-unchecked", what: `the earlier generations could not be checked: ${messageOf(error)}` };
}

async function damageFindings(backup: Backup, files: ReadonlyMap<string, TargetFile>): Promise<readonly BackupFinding[]> {
  const numbers: number[] = [];
  let example: string | undefined;
  for (const name of await backup.generationNames()) {
    const damage = await firstDamage(backup, name, files).catch((error: unknown) => {
      if (codeOf(error) !== "CORRUPT") throw error;
      return messageOf(error);
    });
    if (damage !== undefined) numbers.push(numberOf(name));
    example ??= damage;
  }
  if (example === undefined) return [];
  const shown = (numbers.length > NUMBERS_SHOWN ? "…, " : "") + numbers.slice(-NUMBERS_SHOWN).join(", ");
  return [
    { kind: "backup-damaged", what: `there is damage in ${formatMany(numbers.length, "generation")} (${shown}): ${example}` },
  ];
}

/** @throws QdfsError CORRUPT */
async function firstDamage(
  backup: Backup,
  generation: string,
  files: ReadonlyMap<string, TargetFile>,
): Promise<string | undefined> {
  const { packs, lists } = await backup.readGeneration(generation);
  for (const { name, sizeBytes } of [...lists, ...packs.map(({ id, sizeBytes }) => ({ name: PACKS + id, sizeBytes }))])
    if (files.get(name)?.sizeBytes !== sizeBytes) return `${name} ${files.has(name) ? "has the wrong size" : "is missing"}`;
  if (files.has(DAMAGED + generation)) for (const { name, sha256 } of lists) await backup.readText(name, sha256);
  const marked = packs.find(({ id }) => files.has(DAMAGED + id));
  return marked && `${PACKS}${marked.id} is damaged`;
}
