/** Says which setting would have let a run save a bucket as it was at one moment. */

import type { Client } from "../../../client/client.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { oneLine } from "../../../core/base/text.ts";
import type { BackupFinding } from "../../../core/cluster/health/backup-status.ts";
import type { Runtime } from "../../../core/ports.ts";
import { bucketOf } from "../../../frontends/buckets/bucket-name.ts";
import { Buckets } from "../../../frontends/buckets/buckets.ts";
import { keepsDeleted } from "../../../frontends/buckets/keeping.ts";
import { type InexactDirectory, notesOf } from "../format/notes.ts";
import type { Generation } from "../format/records.ts";
import type { Cause, Snapshot } from "./snapshot.ts";

const NAMED_MAX = 10;

export function inexactFindings(generation: Generation): BackupFinding[] {
  return formatInexact(notesOf(generation).inexact ?? []).map((what) => ({ kind: "backup-inexact", what }));
}

/** One sentence for each of the first directories, and one for the rest. */
export function formatInexact(directories: readonly InexactDirectory[]): string[] {
  const sentences = directories
    .slice(0, NAMED_MAX)
    .map(({ path, advice }) =>
      oneLine(`${path} changed during the run, and is not saved as of one moment. To prevent that, ${advice}`),
    );
  const restCount = directories.length - NAMED_MAX;
  if (restCount > 0) sentences.push(`\`qdfs backup --list --json\` names ${restCount} more that are not saved as of one moment`);
  return sentences;
}

export async function describeInexact(client: Client, runtime: Runtime, { inexact }: Snapshot): Promise<InexactDirectory[]> {
  const buckets = new Buckets(client, runtime);
  const described: InexactDirectory[] = [];
  for (const [directory, cause] of inexact)
    described.push({ path: directory.slice(0, -1) || "/", advice: await adviceFor(buckets, directory, cause) });
  return described.sort((a, b) => (a.path < b.path ? -1 : 1));
}

/**
 * The directories whose owners expect them to be saved as of one moment, but which are not. Whoever turns the trash off has given
 * that up. A directory into which files were moved shares the cause of the one from which they came.
 */
export async function missedMoment(client: Client, runtime: Runtime, { inexact }: Snapshot): Promise<string[]> {
  const buckets = new Buckets(client, runtime);
  const missed: string[] = [];
  for (const [directory, cause] of inexact) {
    const bucket = bucketOf(`${directory}file`);
    const settings = bucket === undefined ? undefined : await buckets.readSettings(bucket);
    if (cause !== "moved" && keepsDeleted(client, settings)) missed.push(directory.slice(0, -1) || "/");
  }
  return missed.sort();
}

async function adviceFor(buckets: Buckets, directory: string, cause: Cause): Promise<string> {
  if (cause === "clock") return "keep the servers' clocks synchronized";
  if (cause === "moved") return "follow the advice for the bucket from which files were moved here";
  const bucket = bucketOf(`${directory}file`);
  if (bucket === undefined) return "raise the server's --keep-versions, or move these files into a bucket with --keep";
  const { keep, hasNoTrash } = (await buckets.readSettings(bucket)) ?? {};
  // A suggested period could be shorter than the present one, and would then delete history.
  if (keep?.forMs) return "make the bucket's --keep longer than a backup takes, and do not purge it during one";
  const command = hasNoTrash
    ? shellCommand`qdfs bucket set ${bucket} --trash on`
    : shellCommand`qdfs bucket set ${bucket} --keep 7d`;
  return `run \`${command}\``;
}
