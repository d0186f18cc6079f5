/** Counts the old data of each bucket: its old versions and its trash. */

import type { Client } from "../../client/client.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { ROOT } from "../../core/base/path.ts";
import { type SizesByKind, usageOf } from "./usage.ts";

const BUCKETS_MAX = 1_000;
const BUCKETS_AT_ONCE = 8;
/** The root may hold any number of files beside the buckets. */
const ROOT_ENTRIES_MAX = 20_000;

export interface BucketOldData extends SizesByKind {
  readonly name: string;
}

export interface OldDataByBucket {
  /** The buckets that have old data, beginning with the one that has most. */
  readonly buckets: readonly BucketOldData[];
  /** False if there were too many buckets, or if some could not be counted. */
  readonly isComplete: boolean;
}

export function oldBytesOf({ oldVersionBytes, trashBytes }: SizesByKind): number {
  return oldVersionBytes + trashBytes;
}

/** Includes deleted buckets. The client must be allowed to list the root. */
export async function oldDataByBucket(client: Client, bucketsMax: number = BUCKETS_MAX): Promise<OldDataByBucket> {
  const paths = new Set<string>();
  let isComplete = true;
  for (const listing of [client.trash(ROOT, { recursive: false }), client.list(ROOT)]) {
    let entries = 0;
    for await (const { path, directory } of listing) {
      if (directory) paths.add(path);
      if (++entries > ROOT_ENTRIES_MAX || paths.size > bucketsMax) break;
    }
    isComplete &&= entries <= ROOT_ENTRIES_MAX && paths.size <= bucketsMax && listing.incomplete === "";
  }
  const buckets: BucketOldData[] = [];
  await forEachConcurrently([...paths].slice(0, bucketsMax), BUCKETS_AT_ONCE, async (path) => {
    const { reply, sizes } = await usageOf(client, path);
    if (reply.incomplete !== "") isComplete = false;
    else if (oldBytesOf(sizes) > 0) buckets.push({ name: path.slice(1), ...sizes });
  });
  return { buckets: buckets.toSorted((a, b) => oldBytesOf(b) - oldBytesOf(a) || (a.name < b.name ? -1 : 1)), isComplete };
}
