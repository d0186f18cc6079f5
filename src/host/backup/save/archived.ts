/** Finds out whether a service has moved files of a backup to an archive, from which they cannot be read at once. */
import { isDamage } from "../restore/selection.ts";
import { ArchivedFile, type Target, type TargetFile } from "../target/target.ts";

const PROBES_MAX = 8;

/** Whether one file is damaged or archived, while the rest of the target may work. */
export function isUnreadable(error: unknown): boolean {
  return isDamage(error) || error instanceof ArchivedFile;
}

/**
 * A storage class proves nothing, because a file keeps it while it is restored. So this reads one byte of a few files. They are
 * chosen at random, because a read can keep a file out of the archive. Returns the first refusal.
 */
export async function probeArchive(target: Target, files: Iterable<TargetFile>): Promise<ArchivedFile | undefined> {
  const suspects = [...files].filter(({ mayBeArchived }) => mayBeArchived);
  const start = Math.floor(Math.random() * suspects.length);
  try {
    for (const { name } of [...suspects.slice(start), ...suspects.slice(0, start)].slice(0, PROBES_MAX))
      await target.get(name, { offset: 0, length: 1 });
    return undefined;
  } catch (error) {
    if (error instanceof ArchivedFile) return error;
    throw error;
  }
}
