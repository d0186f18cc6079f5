/** Deletes old generations, and then the lists and packs that no remaining generation names. */
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import type { Backup } from "../format/backup.ts";
import { DAMAGED, GENERATIONS, type Generation, LISTS, PACKS } from "../format/records.ts";
import { readRetention } from "../format/retention.ts";
import { type ExpiryPlan, ExpiryPlanner } from "./expiry-plan.ts";
import type { BackupLock } from "./lock.ts";
import type { ExpiryRule } from "./period.ts";

const DELETES_IN_FLIGHT = 8;

export interface ExpiryResult {
  readonly expiredGenerations: number;
  readonly freedBytes: number;
  /** Why generations stay that may be too old. Null if none does, and absent if the run has not looked. */
  readonly heldBack?: string | null;
  /** What was deleted, but not freed, because the bucket keeps it as old versions. */
  readonly retainedBytes?: number;
}

/**
 * Expires without a new generation, which a full target has no room for. It also deletes what interrupted runs have left.
 * `keepMs` and `keepMonthly` override the remembered values for this call only.
 */
export async function expireOnly(
  backup: Backup,
  lock: BackupLock,
  keepMs: number | undefined,
  keepMonthly?: number,
): Promise<ExpiryResult> {
  return await lock.holding(async () => {
    const newest = (await backup.generationNames()).at(-1);
    if (newest === undefined) throw new QdfsError("NOT_FOUND", `the backup in ${backup.target.address} has no generation`);
    const generation = await backup.readGeneration(newest);
    const remembered = await readRetention(backup, generation);
    const rule = {
      keepMs: keepMs ?? remembered.keepMs,
      keepMonthly: keepMonthly ?? remembered.keepMonthly,
      ignoresFileTimes: keepMs !== undefined,
    };
    return await expire(backup, lock, generation, rule);
  });
}

/**
 * Ages count from `newest`, so they do not grow while backups fail.
 * @throws QdfsError CORRUPT if a generation is unreadable. Nothing is deleted then, because its packs are unknown
 */
export async function expire(backup: Backup, lock: BackupLock, newest: Generation, rule: ExpiryRule): Promise<ExpiryResult> {
  const plan = await readPlan(backup, newest, rule);
  await deletePlanned(plan, backup, lock);
  const { expired, heldBack, unusedBytes } = plan;
  const retainedBytes = unusedBytes > 0 && (await backup.target.rules?.())?.keepsVersions === true ? unusedBytes : 0;
  return { expiredGenerations: expired.length, heldBack, retainedBytes, freedBytes: unusedBytes - retainedBytes };
}

/** Gives the planner what the target holds. It changes nothing. */
export async function readPlan(backup: Backup, newest: Generation, rule: ExpiryRule): Promise<ExpiryPlan> {
  const { target } = backup;
  const names = await backup.generationNames();
  if (names.at(-1) !== newest.name) throw new QdfsError("WRONG_STATE", `${target.address} does not list the new generation last`);
  const fileTimes = new Map<string, number>();
  for await (const { name, modifiedAtMs } of target.list(GENERATIONS)) fileTimes.set(name, modifiedAtMs);
  const planner = new ExpiryPlanner(newest, rule, fileTimes);
  for (const name of names.toReversed()) planner.addGeneration(name, await backup.readGeneration(name));
  for (const folder of [GENERATIONS, LISTS, PACKS, DAMAGED])
    for await (const { name, sizeBytes } of target.list(folder)) planner.addFile(folder, name, sizeBytes);
  return planner.finish();
}

/**
 * Packs are deleted only when nothing leads to them any more, and the lock was still held after that. So no later run can use
 * them, even if this process freezes and loses the lock.
 */
async function deletePlanned({ expired, unused }: ExpiryPlan, { target }: Backup, lock: BackupLock): Promise<void> {
  // A signal or a failed renewal can end the lock at any time.
  const deleteFile = async (name: string): Promise<void> => {
    lock.requireHeld();
    await target.delete(name);
  };
  const deleteIn = (folder: string): Promise<void> =>
    forEachConcurrently(
      unused.filter((name) => name.startsWith(folder)),
      DELETES_IN_FLIGHT,
      deleteFile,
    );
  await lock.confirm();
  for (const name of expired) await deleteFile(GENERATIONS + name);
  for (const folder of [GENERATIONS, LISTS]) await deleteIn(folder);
  await lock.confirm();
  for (const folder of [PACKS, DAMAGED]) await deleteIn(folder);
}
