/**
 * Notices at a start that chunk files are gone, as after a partial restore, or if a disk that was mounted at `chunks` is missing.
 * The index still lists them, so only the next scrub would find out. This looks for the first chunk and the first shard of each
 * of the 256 folders. If one is missing, a scrub begins at once, and has all missing files fetched again.
 *
 * A shard's file is deleted before its row (P42), and a crash may come in between. So a missing shard counts only if a replica
 * needs it.
 */
import { chunkPartitionOf } from "../../core/cluster/map/map.ts";
import { isShardName } from "../../core/wire/stripe.ts";
import type { Worker } from "../../core/workers/worker.ts";
import type { Scrub, ScrubParts } from "./scrub.ts";

const FOLDERS = 256;
const SCRUB_POLL_MS = 200;
const ALARM_KEY = "missing at the start";
const MISSING = "files in its folder chunks/ were missing at its start. A scrub is finding out which, to fetch them again";

type SampleParts = Pick<ScrubParts, "alarms" | "chunks" | "files" | "maps" | "replica" | "store" | "stripes" | "workers">;

/** Runs in the background. The alarm lasts until the scrub has reported each missing file. */
export function sampleChunkFiles(parts: SampleParts, scrub: Scrub): void {
  const { alarms, workers } = parts;
  const step = async (): Promise<void> => {
    if (!(await lacksFiles(parts, worker).catch((error: unknown) => worker.recordOrThrow(error)))) return;
    alarms.raise("corrupt", ALARM_KEY, MISSING);
    scrub.force();
    while (!worker.isStopped && scrub.state?.finishedAtMs === 0) await worker.pause(SCRUB_POLL_MS);
    alarms.clear("corrupt", ALARM_KEY);
  };
  const worker: Worker = workers.add({ name: "file-sample", unit: "folders", step });
  worker.wake();
}

async function lacksFiles(parts: SampleParts, worker: Worker): Promise<boolean> {
  const shards: string[] = [];
  for (let folder = 0; folder < FOLDERS && !worker.isStopped; folder += 1) {
    const prefix = folder.toString(16).padStart(2, "0");
    const missing = await parts.replica.readBetweenCommits(() => missingFirstFiles(parts, prefix));
    if (!missing.every(isShardName)) return true;
    shards.push(...missing);
    worker.advance();
    await worker.yieldIfDue();
  }
  return await parts.stripes.collector.isAnyKept(shards);
}

/** Copies that are known to be bad, or that are being deleted, may have no file. */
function missingFirstFiles({ chunks, files, maps, store }: SampleParts, prefix: string): readonly string[] {
  const isOurs = (chunk: string): boolean => maps.numberOfPartition(chunkPartitionOf(maps.map, chunk)) !== undefined;
  const copies = store
    .chunksAfter(prefix, 1)
    .filter((row) => chunks.hasCopy(row.chunk) && !chunks.bad.has(row.chunk) && !chunks.isDoomed(row) && isOurs(row.chunk));
  const names = [...copies.map(({ chunk }) => chunk), ...store.shardsAfter(prefix, 1).map(({ shard }) => shard)];
  return names.filter((name) => name.startsWith(prefix) && files.blob(name) === undefined);
}
