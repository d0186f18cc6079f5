/** The web console's API calls that list and empty the trash. */

import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { ifFound } from "../../../core/base/if-found.ts";
import { ROOT } from "../../../core/base/path.ts";
import { formatMany } from "../../../core/base/units.ts";
import { isLocked } from "../../../core/cluster/retention/locks.ts";
import { ownKeepMs } from "../../../core/cluster/retention/mirror-keep.ts";
import { isKept } from "../../../core/cluster/retention/versioning.ts";
import { FILES_IN_FLIGHT } from "../../../core/limits.ts";
import { protectWindow, WRITE_RULES } from "../../buckets/object-writes.ts";
import { keptVersions, storedId, storedVersions } from "../../buckets/versions.ts";
import type { TrashEntry, TrashPage } from "../models/file-model.ts";
import type { ConsoleRequest, UncheckedRequest } from "../requests/call.ts";
import { settingsOf } from "../requests/deletion-rules.ts";
import { visibleTrash } from "../requests/hidden-versions.ts";
import { onFolder, onObject } from "../requests/needs.ts";
import type { Page } from "./files.ts";
import { trashEntry } from "./trash-entry.ts";

/** The deleted files below a folder. For a user, the root folder covers the buckets whose versions they may list. */
export async function trash(request: UncheckedRequest, path: string, page: Page): Promise<TrashPage> {
  if (path !== ROOT || request.rights.isOperator) return await trashBelow(await request.permit(listing(path)), path, page);
  const entries: TrashEntry[] = [];
  let incomplete = "";
  for (const marker of (await request.rights.visibleBuckets()).map(({ name }) => `/${name}/`).sort()) {
    const isBegun = page.after.startsWith(marker);
    if ((marker < page.after && !isBegun) || !(await request.rights.allows(listing(marker)))) continue;
    const rest = { after: isBegun ? page.after : "", limit: page.limit - entries.length };
    const found = await trashBelow(await request.permit(listing(marker)), marker, rest);
    entries.push(...found.entries);
    incomplete ||= found.incomplete;
    if (found.next !== "") return { entries, next: found.next, incomplete };
    if (entries.length === page.limit) return { entries, next: entries.at(-1)?.path ?? "", incomplete };
  }
  return { entries, next: "", incomplete };
}

function listing(path: string): ReturnType<typeof onFolder> {
  return onFolder("ListBucketVersions", path, { isRecursive: true });
}

async function trashBelow(request: ConsoleRequest, path: string, { after, limit }: Page): Promise<TrashPage> {
  const { found, incomplete } = await visibleTrash(request, path, after, limit + 1);
  const shown = found.slice(0, limit);
  const entries: TrashEntry[] = [];
  await forEachConcurrently(shown.entries(), FILES_IN_FLIGHT, async ([index, entry]) => {
    entries[index] = await trashEntry(request, entry);
  });
  return { entries, next: found.length > limit ? (found[limit - 1]?.path ?? "") : "", incomplete };
}

/**
 * Permanently deletes the versions of a deleted file, except for locked ones. `listed` is the version that the trash has shown,
 * which precedes the deletion. So a file that has been restored or written since is left alone.
 * @throws QdfsError ACCESS_DENIED, VERSION_DIFFERS; NOT_ALLOWED: some versions stay
 */
export async function purge(unchecked: UncheckedRequest, path: string, listed: number): Promise<void> {
  const request = await unchecked.permit(onObject("DeleteObjectVersion", path, listed + 1));
  const [deletion] = await keptVersions(request, path, { limit: 1 });
  if (deletion === undefined) return;
  if (!deletion.tombstone || deletion.version !== listed + 1)
    throw new QdfsError("VERSION_DIFFERS", "it has been restored or written meanwhile, and was left alone", { path });
  let [deleted, locked] = [0, 0];
  const erase = async (version: typeof deletion): Promise<void> => {
    const { client, by } = await unchecked.permit(onObject("DeleteObjectVersion", path, version.version));
    await protectWindow(request, WRITE_RULES.console, path, version);
    await ifFound(client.removeVersion(path, storedId(version), { by }));
  };
  try {
    for await (const version of storedVersions(request, path, deletion.version)) {
      if (isLocked(version.headers, request.client.timeMs(), false)) locked += 1;
      else deleted += await erase(version).then(() => 1);
    }
  } catch (error) {
    if (deleted === 0 || !(error instanceof QdfsError)) throw error;
    throw new QdfsError("NOT_ALLOWED", `only ${formatMany(deleted, "version")} could be deleted: ${error.message}`);
  }
  if (locked > 0)
    throw new QdfsError("NOT_ALLOWED", `object lock protects ${formatMany(locked, "version")}; ${deleted} deleted`, { path });
  // Versioning would keep the delete marker forever. Any other deletion expires, and mirrors and sync read it until then.
  const { versioned = [], keep } = (await settingsOf(request, path)) ?? {};
  if (isKept(versioned, deletion.writtenAtMs) && ownKeepMs(keep) === undefined) await erase(deletion);
}
