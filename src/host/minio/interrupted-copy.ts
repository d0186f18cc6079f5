/**
 * The chunks that an interrupted copy has left. The next run reuses those of large objects, and the DataNodes collect the others
 * after an hour. The check of the room cannot count on either, so they are freed at once if the room is short.
 */
import type { Client } from "../../client/client.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { codeOf } from "../../core/base/errors.ts";
import { MIB } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { readInventory } from "./inventory.ts";
import type { Pace } from "./pace.ts";
import type { Amount } from "./progress.ts";
import { keyAt } from "./walk.ts";

const RESUME_KEY = "move from MinIO";
/** A put that can be resumed costs two more writes, which smaller content is not worth. */
const RESUMABLE_BYTES_MIN = 16 * MIB;
/** DataNodes delete released chunks in the background, and then report their space with a heartbeat. */
const FREEING_POLLS = { count: 120, pauseMs: 500 };

export function resumeKeyFor(sizeBytes: number): string | undefined {
  return sizeBytes >= RESUMABLE_BYTES_MIN ? RESUME_KEY : undefined;
}

interface FreeingParts {
  readonly inventory: string;
  readonly runtime: Runtime;
  readonly pace: Pace;
  /** The cluster has never served, so every chunk without an owner is from an interrupted copy. */
  readonly isResumedInPlace?: boolean;
}

/** What the cluster has in this bucket. In place, that includes the objects whose latest version is a delete marker. */
export async function storedIn(client: Client, bucket: string, { isResumedInPlace = false }: FreeingParts): Promise<Amount> {
  const { storedBytes, savedBytes = 0, files, reclaimable } = await client.usage(`/${bucket}`, { reclaimable: isResumedInPlace });
  const [trash, old] = ["trash", "old-versions"].map((kind) => reclaimable?.find(({ why }) => why === kind));
  const versions = files + (trash?.count ?? 0) + (old?.count ?? 0);
  const contentBytes = storedBytes + savedBytes + (trash?.sizeBytes ?? 0) + (trash?.savedBytes ?? 0);
  return { versions, sizeBytes: contentBytes / client.map.policy.n };
}

/** Returns whether there was anything to free. Versions, prepared content and the uploads of others stay. */
export async function freeInterruptedPuts(client: Client, { inventory, pace, isResumedInPlace }: FreeingParts): Promise<boolean> {
  let hasFreed = false;
  for await (const [path, , , details] of readInventory(inventory)) {
    await pace.next();
    const largestBytes = (details?.versionBytes ?? []).reduce((a, b) => Math.max(a, b), 0);
    if (resumeKeyFor(largestBytes) === undefined) continue;
    const put = await client.findUpload(`/${path.split("/")[0]}/${keyAt(path)}`, RESUME_KEY);
    if (put === undefined) continue;
    await client.preparedPuts.release({ ...put, sizeBytes: largestBytes, extents: [] });
    hasFreed = true;
  }
  // A purge that selects nothing collects only chunks that nothing names. A kill leaves the newest ones without an index row.
  if (isResumedInPlace && (await client.purge("/", { keepsTombstones: true, strayFiles: true, noWait: true })).freedBytes > 0)
    hasFreed = true;
  return hasFreed;
}

/** Runs a check for space. If it fails and `free` frees something, repeats it for a minute. @throws the error of `check` */
export async function checkAfterFreeing(
  { runtime, pace }: Pick<FreeingParts, "runtime" | "pace">,
  check: () => Promise<void>,
  free: () => Promise<boolean>,
): Promise<void> {
  for (let polls = 0; ; polls++) {
    try {
      return await check();
    } catch (error) {
      if (codeOf(error) !== "STORAGE_FULL" || polls === FREEING_POLLS.count || (polls === 0 && !(await free()))) throw error;
    }
    await sleep(runtime.timers, FREEING_POLLS.pauseMs);
    await pace.next();
  }
}
