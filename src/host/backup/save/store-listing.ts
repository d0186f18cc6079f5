/** Lists the files that a backup saves, each with a stamp that stays the same only while its line would. */
import type { Client } from "../../../client/client.ts";
import type { Periods } from "../../../core/cluster/retention/versioning.ts";
import type { Runtime } from "../../../core/ports.ts";
import type { ClusterMap, NameEntry, NamePage } from "../../../core/wire/generated/messages.ts";
import { hasBegun } from "../../../frontends/buckets/versions.ts";
import { sha256Of } from "../format/backup.ts";
import { completeNames } from "../settings/complete-names.ts";
import { type SavedBucket, settingsOf } from "../settings/saved-settings.ts";
import { topDirectoryOf } from "./losses.ts";
import type { Rewind, Snapshot } from "./snapshot.ts";

const PAGE_NAMES = 2_000;

export interface ListedFile {
  readonly entry: NameEntry;
  readonly periods: Periods;
  /** Empty if the file has changed during the run. The next run then reads it again. */
  readonly stamp: string;
  readonly rewind: Rewind;
}

/** The server's stamps can be compared only within one epoch, because a restored cluster uses ballots again. */
export function epochOf({ clusterId, restored, restoredBy }: ClusterMap): string {
  return `${clusterId} ${restored ?? 0} ${restoredBy ?? ""}`;
}

/** Yields pages in the order of paths, and fetches one ahead. @throws QdfsError CLUSTER_WAITING if a page may lack files */
export async function* listNames(client: Client, runtime: Runtime, stamps = false): AsyncGenerator<readonly NameEntry[]> {
  const pageAfter = (after = ""): Promise<NamePage> =>
    completeNames(client, runtime, "/", { after, limit: PAGE_NAMES, deleted: true, stamps });
  for (let next: Promise<NamePage> | undefined = pageAfter(); next !== undefined;) {
    const { entries, more }: NamePage = await next;
    next = more ? pageAfter(entries.at(-1)?.name) : undefined;
    next?.catch(() => {}); // the next round throws it
    yield entries;
  }
}

/** Yields the files that may have a line in this snapshot. `pages` come from `listNames`, with stamps. */
export async function* listStore(
  client: Client,
  pages: AsyncIterable<readonly NameEntry[]>,
  buckets: readonly SavedBucket[],
  snapshot: Snapshot,
): AsyncGenerator<readonly ListedFile[]> {
  // The periods decide which versions are visible, and with which IDs.
  const scopeOf = (periods: Periods) => ({
    periods,
    hash: sha256Of(Buffer.from(JSON.stringify([epochOf(client.map), periods]))).slice(0, 12),
  });
  const unversioned = scopeOf([]);
  const scopes = new Map(buckets.map((bucket) => [`/${bucket.name}/`, scopeOf(settingsOf(bucket).versioned)]));
  const listed = (entry: NameEntry): ListedFile | undefined => {
    const directory = topDirectoryOf(entry.name);
    const { periods, hash } = (directory !== entry.name && scopes.get(directory)) || unversioned;
    const { isLater, rewind } = snapshot.visit(entry);
    if (entry.deleted && !isLater && !hasBegun(periods, entry.writtenAtMs)) return undefined;
    // A server that starts from a disk snapshot does not know it, and uses ballots again within its epoch.
    const stamp = entry.stamp && !isLater ? `${hash} ${entry.stamp} ${entry.writtenAtMs} ${entry.checksum}` : "";
    return { entry, periods, stamp, rewind };
  };
  for await (const entries of pages) yield entries.map(listed).filter((file) => file !== undefined);
}
