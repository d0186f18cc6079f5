/** Tells the user of a restore about the buckets whose files the generation leaves out. */
import { QdfsError } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import { ROOT } from "../../../core/base/path.ts";
import { formatExcluded } from "../../../core/cluster/health/backup-status.ts";
import { excludedFrom } from "../format/notes.ts";
import type { Generation } from "../format/records.ts";

const ADVICE = "`qdfs backup --list TARGET` shows what each generation leaves out, and --generation N chooses another one";

/** The left-out buckets that a restore of `selected` concerns. */
export function excludedAt(generation: Generation, selected: Path): readonly string[] {
  return excludedFrom(generation).filter((bucket) => selected === ROOT || selected.startsWith(bucket));
}

/** A restore that asks only for left-out files must not report success. @throws QdfsError NOT_FOUND */
export function requireIncluded(generation: Generation, selected: Path, withSettings: boolean): void {
  const excluded = excludedAt(generation, selected);
  if (selected === ROOT || excluded.length === 0 || (withSettings && excluded.includes(selected))) return;
  throw new QdfsError("NOT_FOUND", `this generation of the backup ${formatExcluded(excluded)}`, { hint: ADVICE });
}

export function exclusionWarnings(excluded: readonly string[]): readonly string[] {
  return excluded.length === 0 ? [] : [`this generation ${formatExcluded(excluded)}, so they are not restored. ${ADVICE}`];
}
