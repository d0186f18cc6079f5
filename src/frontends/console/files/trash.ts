/** The web console's API calls that list and empty the trash. */

import type { FileVersion } from "../../../client/types.ts";
import { forEachConcurrently } from "../../../core/base/concurrency/parallel.ts";
import { codeOf, QdfsError } from "../../../core/base/errors.ts";
import { ifFound } from "../../../core/base/if-found.ts";
import { formatMany } from "../../../core/base/units.ts";
import { BucketError } from "../../../core/bucket-settings/bucket-error.ts";
import { isLocked } from "../../../core/cluster/retention/locks.ts";
import { ownKeepMs } from "../../../core/cluster/retention/mirror-keep.ts";
import { isKept } from "../../../core/cluster/retention/versioning.ts";
import { FILES_IN_FLIGHT } from "../../../core/limits.ts";
import { moveOf } from "../../../core/wire/rename-record.ts";
import { bucketOf } from "../../buckets/bucket-name.ts";
import { areSettingsHidden, protectWindow, WRITE_RULES } from "../../buckets/object-writes.ts";
import { earlierDeleted, keptVersions, recentVersions, storedId, storedVersions } from "../../buckets/versions.ts";
import type { Outcome, TrashEntry, TrashPage } from "../models/file-model.ts";
import type { ConsoleRequest, UncheckedRequest } from "../requests/call.ts";
import { settingsOf } from "../requests/deletion-rules.ts";
import { isVisibleInTrash } from "../requests/hidden-versions.ts";
import { onObject } from "../requests/needs.ts";
import type { Page } from "./files.ts";
import { type OldName, OldNames } from "./old-names.ts";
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

const oldNamesOfBatch = new WeakMap<UncheckedRequest, OldNames>();

/**
 * Permanently deletes the versions of a deleted file, also at its old names, except for locked ones. `listed` is the version that
 * the trash has shown, which precedes the deletion. So a file that has been restored or written since is left alone. The result
 * says if another bucket keeps the file under an old name. With `isMoved`, the listed file is the one that was moved away.
 * @throws QdfsError ACCESS_DENIED, VERSION_DIFFERS; NOT_ALLOWED: some versions stay
 */
export async function purge(
  unchecked: UncheckedRequest,
  path: string,
  listed: number,
  isMoved = false,
): Promise<Pick<Outcome, "keptBy">> {
  const request = await unchecked.permit(onObject("DeleteObjectVersion", path, listed + 1));
  const chosen = await chosenFile(request, path, listed, isMoved);
  if (chosen === undefined) return {};
  const { deletion, above } = chosen;
  const fileIds = await fileIdsOf(request, path, deletion);
  // Only operators may delete what the move of another file has left. Its tombstone also keeps those versions from being read.
  const isSpared = (version: FileVersion): boolean => !request.rights.isOperator && isMoveOfOther(version, fileIds);
  if (isSpared(deletion)) throw new QdfsError("NOT_ALLOWED", "it was moved, so only an operator can delete it here", { path });
  const oldNames = oldNamesOfBatch.get(unchecked) ?? new OldNames();
  oldNamesOfBatch.set(unchecked, oldNames);
  const eraser = new Eraser(unchecked, request);
  try {
    // The old names come first, because only the file's own versions lead to them.
    for (const name of await oldNames.of(request.client, fileIds)) await eraser.eraseOldName(name, path);
    for await (const version of storedVersions(request, path, deletion.version)) {
      if (version.version <= above || isSpared(version)) break;
      await eraser.erase(path, version);
    }
  } catch (error) {
    if (eraser.deleted === 0 || !(error instanceof QdfsError)) throw error;
    throw new QdfsError("NOT_ALLOWED", `only ${formatMany(eraser.deleted, "version")} could be deleted: ${error.message}`);
  }
  const { deleted, locked, keptBy, wasRefused } = eraser;
  if (locked > 0)
    throw new QdfsError("NOT_ALLOWED", `object lock protects ${formatMany(locked, "version")}; ${deleted} deleted`, { path });
  // Versioning would keep the delete marker forever. Any other deletion expires, and mirrors and sync read it until then.
  const { versioned = [], keep } = (await settingsOf(request, path)) ?? {};
  if (isKept(versioned, deletion.writtenAtMs) && ownKeepMs(keep) === undefined) await eraser.erase(path, deletion);
  if (wasRefused)
    throw new QdfsError("NOT_ALLOWED", "it was deleted here, but stays under a former name, where you may not delete it", {
      path,
    });
  return keptBy.size === 0 ? {} : { keptBy: [...keptBy].join(" and ") };
}

/**
 * The versions of the listed file lie between the number `above` and its `deletion`. A name can keep both a deleted file and a
 * later one that was moved away, and each is deleted on its own. Undefined: nothing is left of the listed file, as after an
 * attempt whose answer was lost. @throws QdfsError VERSION_DIFFERS
 */
async function chosenFile(
  request: ConsoleRequest,
  path: string,
  listed: number,
  isMoved: boolean,
): Promise<{ readonly deletion: FileVersion; readonly above: number } | undefined> {
  const recent = await recentVersions(request, path);
  const [current] = recent;
  if (current === undefined) return undefined;
  const earlier = (await earlierDeleted(request, path, recent))?.deletion;
  if (earlier?.version === listed + 1) return { deletion: earlier, above: 0 };
  if (!current.tombstone || current.version !== listed + 1) {
    if (moveOf(current) !== undefined && (await keptVersions(request, path, { below: listed + 1, limit: 1 })).length === 0)
      return undefined;
    throw new QdfsError("VERSION_DIFFERS", "it has been restored or written meanwhile, and was left alone", { path });
  }
  if (earlier === undefined) return { deletion: current, above: 0 };
  const keepsMoved = recent.some(({ tombstone, version }) => !tombstone && version > earlier.version);
  if (keepsMoved) return { deletion: current, above: earlier.version };
  // Once the moved file is gone, the trash lists the deleted one under the same number.
  return isMoved ? undefined : { deletion: earlier, above: 0 };
}

/** The IDs that the versions of a deleted file may have got in a move, back to where another file was moved away. */
async function fileIdsOf(request: ConsoleRequest, path: string, deletion: FileVersion): Promise<ReadonlySet<string>> {
  const fileIds = new Set<string>();
  if (moveOf(deletion) !== undefined) return fileIds;
  for await (const version of storedVersions(request, path, deletion.version)) {
    if (isMoveOfOther(version, fileIds)) break;
    if (version.fileId) fileIds.add(version.fileId);
  }
  return fileIds;
}

function isMoveOfOther(version: FileVersion, fileIds: ReadonlySet<string>): boolean {
  const move = moveOf(version);
  return move !== undefined && !fileIds.has(move.fileId);
}

/** Deletes single versions with the caller's rights, and counts them. */
class Eraser {
  deleted = 0;
  locked = 0;
  /** What keeps the file under an old name, as in "the history of photos". */
  readonly keptBy = new Set<string>();
  /** Whether the caller may not delete the file under one of its old names. */
  wasRefused = false;
  readonly #unchecked: UncheckedRequest;
  readonly #request: ConsoleRequest;

  constructor(unchecked: UncheckedRequest, request: ConsoleRequest) {
    this.#unchecked = unchecked;
    this.#request = request;
  }

  async erase(path: string, version: FileVersion): Promise<void> {
    const request = this.#request;
    if (isLocked(version.headers, request.client.timeMs(), false)) {
      this.locked += 1;
      return;
    }
    const { client, by } = await this.#unchecked.permit(onObject("DeleteObjectVersion", path, version.version));
    // If the settings are hidden from this token, `protectWindow` cannot see a window, so the DataNode has to check.
    const sparesWindow = await areSettingsHidden(request, path);
    await protectWindow(request, WRITE_RULES.console, path, version);
    await ifFound(client.removeVersion(path, storedId(version), { by, sparesWindow }));
    this.deleted += 1;
  }

  /** The user has not been asked about the versioning of another bucket, so that keeps its versions, as a history does. */
  async eraseOldName({ path, versions }: OldName, deletedPath: string): Promise<void> {
    const [newest] = versions;
    if (newest === undefined) return;
    const bucket = bucketOf(path);
    try {
      // Only those who may delete there learn the bucket's name.
      await this.#unchecked.permit(onObject("DeleteObjectVersion", path, newest.version));
      if (bucket !== bucketOf(deletedPath) && (await settingsOf(this.#request, path))?.versioned?.length)
        this.keptBy.add(`the versioning of ${bucket}`);
      else for (const version of versions) await ifFound(this.erase(path, version));
    } catch (error) {
      if (error instanceof BucketError && error.code === "AccessDenied") this.keptBy.add(`the history of ${bucket}`);
      else if (codeOf(error) === "ACCESS_DENIED") this.wasRefused = true;
      else throw error;
    }
  }
}
