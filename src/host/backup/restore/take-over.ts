/**
 * A *replacement store* has another cluster ID than the backup, and has not yet taken over with `--activate` or `--adopt`. This
 * module finds out whether a store is one, and records which of its restores have finished.
 */

import { isDeepStrictEqual } from "node:util";
import type { Client } from "../../../client/client.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import type { Path } from "../../../core/base/ids.ts";
import type { UnfinishedRestore } from "../../../core/doctor/observations.ts";
import { finishingCommand } from "../../../core/doctor/restores.ts";
import {
  changeRestoreRecord,
  type FinishedRestore,
  type RestoreRecord,
  readRestoreRecord,
} from "../../../frontends/buckets/restore-record.ts";
import { isDamage, type Source, selects } from "./selection.ts";

const UNFINISHED_MAX = 100;
/** Older restores are forgotten beyond this many paths and gaps. At worst, `--adopt` then pins a generation needlessly. */
const FINISHED_PATHS_MAX = 2_000;

export async function awaitsTakeOver(client: Client, { backup, generation }: Source, record: RestoreRecord): Promise<boolean> {
  const { clusterId } = client.map;
  if (generation.clusterId === clusterId || record.hasTakenOver) return false;
  // An old record lacks `--adopt`, but the backup shows it.
  const newest = (await backup.generationNames()).at(-1);
  if (newest === undefined || newest === generation.name) return true;
  try {
    return (await backup.readGeneration(newest)).clusterId !== clusterId;
  } catch (error) {
    if (!isDamage(error)) throw error;
    return true;
  }
}

/** Replaces the record's unfinished restores at or below `path`. */
export async function recordUnfinished(client: Client, path: Path, remaining: readonly UnfinishedRestore[]): Promise<void> {
  await changeRestoreRecord(client, ({ unfinished }) => ({
    unfinished: [...unfinished.filter((one) => !selects(path, one.path)), ...remaining].slice(0, UNFINISHED_MAX),
  }));
}

export async function recordFinished(client: Client, restore: FinishedRestore): Promise<void> {
  await changeRestoreRecord(client, ({ finished = [] }) => {
    const kept: FinishedRestore[] = [];
    let pathCount = 0;
    for (const one of [restore, ...finished.filter((other) => !isDeepStrictEqual(other, restore))]) {
      pathCount += 1 + one.gaps.length;
      if (pathCount <= FINISHED_PATHS_MAX) kept.push(one);
    }
    return { finished: kept };
  });
}

/** @throws QdfsError WRONG_STATE */
export async function requireRestoresFinished(client: Client): Promise<void> {
  const [restore] = (await readRestoreRecord(client)).unfinished;
  if (restore === undefined) return;
  const why = `the restore of ${JSON.stringify(restore.path)} has not finished`;
  throw new QdfsError("WRONG_STATE", `this store cannot adopt the backup, because ${why}`, {
    hint: `Finish it with \`${finishingCommand(restore)}\`, or add --accept to leave the rest in a pinned generation`,
  });
}

export async function recordAdoption(client: Client): Promise<void> {
  await changeRestoreRecord(client, () => ({ hasTakenOver: true, unfinished: [] }));
}
