/** Delete markers that hide no version appear in no view of the web console, but they block a bucket's deletion. */

import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { ifFound } from "../../../core/base/if-found.ts";
import { isKeeping } from "../../../core/cluster/retention/mirror-keep.ts";
import { FILES_IN_FLIGHT } from "../../../core/limits.ts";
import type { NameEntry } from "../../../core/wire/generated/messages.ts";
import { requireComplete } from "../../buckets/buckets.ts";
import { hasBegun, lastContent, storedId, storedVersions } from "../../buckets/versions.ts";
import type { ConsoleRequest } from "../requests/call.ts";
import { onObject } from "../requests/needs.ts";

/** Removes the delete markers of a bucket if it holds nothing else. @throws QdfsError ACCESS_DENIED */
export async function removeLoneMarkers(request: ConsoleRequest, bucket: string): Promise<void> {
  const { versioned, keep } = await request.buckets.requireCurrent(bucket);
  if (versioned.length === 0 || isKeeping(keep, request.client.timeMs())) return;
  const prefix = `/${bucket}/`;
  let hasContent = false;
  const forEachKey = async (visit: (entry: NameEntry) => Promise<void>): Promise<void> => {
    for (let after: string | undefined = prefix; after !== undefined && !hasContent;) {
      const { entries, more, incomplete } = await request.client.names(prefix, { after, deleted: true });
      requireComplete(incomplete);
      await forEachConcurrently(
        entries.filter(({ deleted, writtenAtMs }) => !deleted || hasBegun(versioned, writtenAtMs)),
        FILES_IN_FLIGHT,
        visit,
      );
      after = more ? entries.at(-1)?.name : undefined;
    }
  };
  await forEachKey(async ({ name }) => {
    if (!hasContent && (await lastContent(request, name)) !== undefined) hasContent = true;
  });
  await forEachKey(async ({ name }) => {
    const versions = await Array.fromAsync(storedVersions(request, name));
    // The key may have been written since the first pass. Removing a marker would then bring its content back.
    if (versions.some(({ tombstone }) => !tombstone)) return;
    for (const marker of versions.toReversed()) {
      const { client, by } = await request.permit(onObject("DeleteObjectVersion", name, marker.version));
      await ifFound(client.removeVersion(name, storedId(marker), { by }));
    }
  });
}
