/** Finds out how much a bucket still knows about a time. */

import type { Client } from "../../client/client.ts";
import { listingFailure } from "../../client/files/incomplete.ts";
import { ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { markerOf } from "../../core/base/register-name.ts";
import { isoTime } from "../../core/base/units.ts";
import { exactnessAt, type WindowClocks, type WindowFacts } from "../../core/cluster/retention/window.ts";
import type { Runtime } from "../../core/ports.ts";
import { bucketOf } from "../buckets/bucket-name.ts";
import type { Buckets } from "../buckets/buckets.ts";
import { Windows } from "../buckets/windows.ts";

export interface PastStore {
  readonly client: Client;
  readonly buckets: Buckets;
  readonly runtime: Pick<Runtime, "clock" | "timers">;
}

/** Whether the time is inside the window of the bucket. A gap in a file's history is then older, and hides nothing. */
export async function isInWindow(store: PastStore, name: Path, atMs: number, clocks: WindowClocks): Promise<boolean> {
  return exactnessAt(await factsOf(store, name, clocks), atMs).isExact;
}

/**
 * Returns an error if files of that time may be missing from a directory without a trace. Ask after reading the past, because
 * files can be erased meanwhile. @throws QdfsError CLUSTER_UNREACHABLE
 */
export async function lossIn(
  store: PastStore,
  directory: Path,
  atMs: number,
  clocks: WindowClocks,
): Promise<QdfsError | undefined> {
  const loss = (why: string): QdfsError =>
    new QdfsError("INCOMPLETE", `files of that time may be missing from ${directory}: ${why}`, { path: directory, why });
  const facts = await factsOf(store, markerOf(directory), clocks);
  const exactness = exactnessAt(facts, atMs);
  if (exactness.isExact) return undefined;
  // Outside its window, the copy of a mirror may also lack what it has never received.
  if (exactness.reason === "ambiguous" || facts.completeAtMs !== undefined) return loss(exactness.why);
  const usage = await store.client.usage(directory, { past: true });
  const { wholeSinceMs = 0 } = usage;
  if (atMs >= wholeSinceMs) return listingFailure(directory, usage);
  return loss(`its past is whole only since ${isoTime(wholeSinceMs)}, and files that were deleted earlier may have been purged`);
}

/** `name` is a file, or the marker of a directory. A bucket whose settings cannot be read counts as having no window. */
async function factsOf({ client, buckets, runtime }: PastStore, name: Path, clocks: WindowClocks): Promise<WindowFacts> {
  const bucket = bucketOf(name);
  const facts = bucket === undefined ? undefined : new Windows(client, runtime, buckets).facts(bucket, clocks);
  return (await facts?.catch(ignoreFailure)) ?? { keep: undefined, clocks };
}

/** Explains why a step of the clock has made a time ambiguous. Returns undefined if none has. */
export function ambiguityOf(clocks: WindowClocks, atMs: number): string | undefined {
  const exactness = exactnessAt({ keep: undefined, clocks }, atMs);
  return !exactness.isExact && exactness.reason === "ambiguous" ? exactness.why : undefined;
}

/** @throws QdfsError WRONG_STATE */
export function refuseAmbiguous(clocks: WindowClocks, atMs: number): void {
  const why = ambiguityOf(clocks, atMs);
  if (why !== undefined) throw new QdfsError("WRONG_STATE", `${why}. Choose an earlier or a later time`);
}
