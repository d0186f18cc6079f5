/** The web console's API calls that list and empty the trash. */

import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { QdfsError } from "../../../core/base/errors.ts";
import { ifFound } from "../../../core/base/if-found.ts";
import { formatMany } from "../../../core/base/units.ts";
import { isLocked } from "../../../core/cluster/retention/locks.ts";
import { ownKeepMs } from "../../../core/cluster/retention/mirror-keep.ts";
import { isKept } from "../../../core/cluster/retention/versioning.ts";
import { FILES_IN_FLIGHT } from "../../../core/limits.ts";
import { moveOf } from "../../../core/wire/rename-record.ts";
import { areSettingsHidden, protectWindow, WRITE_RULES } from "../../buckets/object-writes.ts";
import { keptVersions, storedId, storedVersions } from "../../buckets/versions.ts";
import type { TrashEntry, TrashPage } from "../models/file-model.ts";
import type { UncheckedRequest } from "../requests/call.ts";
import { settingsOf } from "../requests/deletion-rules.ts";
import { isVisibleInTrash } from "../requests/hidden-versions.ts";
import { onObject } from "../requests/needs.ts";
import type { Page } from "./files.ts";
import { trashEntry } from "./trash-entry.ts";
import { type DeletedEntry, TrashListing, timeCursor } from "./trash-listing.ts";

/**
 * A page of the deleted files below a folder that the caller may see. The query can have `newestFirst`, and for operators
 * `withMoved`. Hidden files are skipped before the page ends, so that no cursor names one.
 */
export async function trash(request: UncheckedRequest, path: string, { after, limit }: Page): Promise<TrashPage> {
  const listing = await TrashListing.of(request, path);
  const isByTime = request.query.has("newestFirst");
  const found: DeletedEntry[] = [];
  for await (const deleted of isByTime ? listing.newestFirst(after) : listing.byName(after)) {
    if (request.rights.isOperator || (await isVisibleInTrash(deleted.request, deleted.entry))) found.push(deleted);
    if (found.length > limit || request.signal.aborted) break;
  }
  const entries: TrashEntry[] = [];
  await forEachConcurrently(found.slice(0, limit).entries(), FILES_IN_FLIGHT, async ([index, { request: permitted, entry }]) => {
    entries[index] = await trashEntry(permitted, request.rights.isOperator ? entry : { ...entry, by: "" });
  });
  const last = found.length > limit ? found[limit - 1]?.entry : undefined;
  return { entries, next: last === undefined ? "" : isByTime ? timeCursor(last) : last.path, incomplete: listing.incomplete };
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
  // Only operators may delete what a move has left. Its tombstone also keeps the versions before it from being read.
  const isSpared = (version: typeof deletion): boolean => !request.rights.isOperator && moveOf(version) !== undefined;
  if (isSpared(deletion)) throw new QdfsError("NOT_ALLOWED", "it was moved, so only an operator can delete it here", { path });
  // If the settings are hidden from this token, `protectWindow` cannot see a window, so the DataNode has to check.
  const sparesWindow = await areSettingsHidden(request, path);
  let [deleted, locked] = [0, 0];
  const erase = async (version: typeof deletion): Promise<void> => {
    const { client, by } = await unchecked.permit(onObject("DeleteObjectVersion", path, version.version));
    await protectWindow(request, WRITE_RULES.console, path, version);
    await ifFound(client.removeVersion(path, storedId(version), { by, sparesWindow }));
  };
  try {
    for await (const version of storedVersions(request, path, deletion.version)) {
      if (isSpared(version)) break;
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
