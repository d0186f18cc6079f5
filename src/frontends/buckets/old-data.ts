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
  const names = new Set<string>();
  let isComplete = true;
  for (const listing of [
    client.trash(ROOT, { recursive: false, allowIncomplete: true }),
    client.list(ROOT, { allowIncomplete: true }),
  ]) {
    let entries = 0;
    for await (const { path, directory } of listing) {
      if (directory) names.add(path.slice(1));
      if (++entries > ROOT_ENTRIES_MAX || names.size > bucketsMax) break;
    }
    isComplete &&= entries <= ROOT_ENTRIES_MAX && listing.incomplete === "";
  }
  const counted = await oldDataOf(client, [...names], bucketsMax);
  return { ...counted, isComplete: isComplete && counted.isComplete };
}

export async function oldDataOf(
  client: Client,
  names: readonly string[],
  bucketsMax: number = BUCKETS_MAX,
): Promise<OldDataByBucket> {
  let isComplete = names.length <= bucketsMax;
  const buckets: BucketOldData[] = [];
  await forEachConcurrently(names.slice(0, bucketsMax), BUCKETS_AT_ONCE, async (name) => {
    const { reply, sizes } = await usageOf(client, `/${name}`);
    if (reply.incomplete !== "") isComplete = false;
    else if (oldBytesOf(sizes) > 0) buckets.push({ name, ...sizes });
  });
  return { buckets: buckets.toSorted((a, b) => oldBytesOf(b) - oldBytesOf(a) || (a.name < b.name ? -1 : 1)), isComplete };
}
