/** Deletes old generations, and then the lists and packs that no remaining generation names. */
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { assert, QdfsError } from "../../../core/base/errors.ts";
import type { Backup } from "../format/backup.ts";
import { DAMAGED, GENERATION_NAME, GENERATIONS, type Generation, LIST_NAME, LISTS, PACK_ID, PACKS } from "../format/records.ts";
import { readRetention } from "../format/retention.ts";
import { TEMPORARY_SUFFIX } from "../target/target.ts";
import type { BackupLock } from "./lock.ts";
import { type ExpiryRule, judgeAge, whyHeldBack } from "./period.ts";

/** This many complete generations stay, whatever the clock says. */
export const GENERATIONS_MIN = 7;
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
 * `keepMs` overrides the remembered period for this call only.
 */
export async function expireOnly(backup: Backup, lock: BackupLock, keepMs: number | undefined): Promise<ExpiryResult> {
  return await lock.holding(async () => {
    const newest = (await backup.generationNames()).at(-1);
    if (newest === undefined) throw new QdfsError("NOT_FOUND", `the backup in ${backup.target.address} has no generation`);
    const generation = await backup.readGeneration(newest);
    const rule = { keepMs: keepMs ?? (await readRetention(backup, generation)).keepMs, ignoresFileTimes: keepMs !== undefined };
    return await expire(backup, lock, generation, rule);
  });
}

/**
 * Packs are deleted only when nothing leads to them any more, and the lock was still held after that. So no later run can use
 * them, even if this process freezes and loses the lock. Ages count from `newest`, so they do not grow while backups fail.
 * @throws QdfsError CORRUPT if a generation is unreadable. Nothing is deleted then, because its packs are unknown
 */
export async function expire(backup: Backup, lock: BackupLock, newest: Generation, rule: ExpiryRule): Promise<ExpiryResult> {
  const { target } = backup;
  const names = await backup.generationNames();
  if (names.at(-1) !== newest.name) throw new QdfsError("WRONG_STATE", `${target.address} does not list the new generation last`);
  const [kept, usedPacks] = [new Set<string>(), new Set<string>()];
  const fileTimes = new Map<string, number>();
  for await (const { name, modifiedAtMs } of target.list(GENERATIONS)) fileTimes.set(name, modifiedAtMs);
  const fileTimeOf = (name: string): number => fileTimes.get(GENERATIONS + name) ?? Number.NaN;
  let [completeCount, disputedCount] = [0, 0];
  for (const name of names.toReversed()) {
    const { finishedAtMs, problemCount, packs } = await backup.readGeneration(name);
    const isPinned = newest.pins.some(({ generation }) => generation === name);
    if (completeCount >= GENERATIONS_MIN && !isPinned) {
      const age = judgeAge(rule, newest.finishedAtMs - finishedAtMs, fileTimeOf(newest.name) - fileTimeOf(name));
      if (age === "old") continue;
      if (age === "disputed") disputedCount += 1;
    }
    if (problemCount === 0) completeCount += 1;
    kept.add(name);
    for (const { id } of packs) usedPacks.add(id);
  }
  const isUnused = (folder: string, file: string): boolean => {
    const name = file.replace(TEMPORARY_SUFFIX, "");
    const id = name.slice(folder.length);
    if (folder === GENERATIONS) return name !== file && GENERATION_NAME.test(id);
    if (folder === LISTS) return LIST_NAME.test(name) && !kept.has(id.slice(0, id.indexOf("/")));
    if (folder === DAMAGED && GENERATION_NAME.test(id)) return !kept.has(id);
    return PACK_ID.test(id) && !usedPacks.has(id);
  };
  const unused: string[] = [];
  let deletedBytes = 0;
  for (const folder of [GENERATIONS, LISTS, PACKS, DAMAGED]) {
    for await (const { name, sizeBytes } of target.list(folder)) {
      if (!isUnused(folder, name)) continue;
      unused.push(name);
      deletedBytes += sizeBytes;
    }
  }
  assert(kept.has(newest.name), "the newest generation never expires");
  const mayExpire = completeCount >= GENERATIONS_MIN && typeof rule.keepMs === "number";
  assert(mayExpire || kept.size === names.length, "a generation expires only after a period, and if enough complete ones stay");
  const needed = new Set([...Array.from(kept, (name) => GENERATIONS + name), ...Array.from(usedPacks, (id) => PACKS + id)]);
  assert(!unused.some((name) => needed.has(name)), "no remaining generation and none of its packs counts as unused");
  // A signal or a failed renewal can end the lock at any time.
  const deleteFile = async (name: string): Promise<void> => {
    lock.requireHeld();
    await target.delete(name);
  };
  await lock.confirm();
  for (const name of names) if (!kept.has(name)) await deleteFile(GENERATIONS + name);
  const deleteIn = (folder: string): Promise<void> =>
    forEachConcurrently(
      unused.filter((name) => name.startsWith(folder)),
      DELETES_IN_FLIGHT,
      deleteFile,
    );
  for (const folder of [GENERATIONS, LISTS]) await deleteIn(folder);
  await lock.confirm();
  for (const folder of [PACKS, DAMAGED]) await deleteIn(folder);
  const retainedBytes = deletedBytes > 0 && (await target.rules?.())?.keepsVersions === true ? deletedBytes : 0;
  return {
    expiredGenerations: names.length - kept.size,
    heldBack: whyHeldBack(rule, disputedCount),
    retainedBytes,
    freedBytes: deletedBytes - retainedBytes,
  };
}
