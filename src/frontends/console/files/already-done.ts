/**
 * Recognizes a change of a file that is refused only because it has been made already, by an attempt whose answer was lost, or
 * in another tab. Unlike requests/repeats.ts, this reads the store, so it also works on another server, or after a restart.
 */
import { codeOf, ignoreFailure } from "../../../core/base/errors.ts";
import { COVERING_VERSIONS_MAX, deletedBeforeMove } from "../../../core/register/deleted-file.ts";
import { moveOf } from "../../../core/wire/rename-record.ts";
import { keptVersions } from "../../buckets/versions.ts";
import type { BatchItem, Outcome } from "../models/file-model.ts";
import type { UncheckedRequest } from "../requests/call.ts";
import { onObject } from "../requests/needs.ts";

type Done = Omit<Outcome, "path">;
export type DoneCheck = (request: UncheckedRequest, item: BatchItem) => Promise<Done | undefined>;

/** Awaits a change. Its refusal becomes a success if `check` finds the result in the store. */
export async function unlessDone(
  check: DoneCheck | undefined,
  request: UncheckedRequest,
  item: BatchItem,
  change: Promise<Done>,
): Promise<Done> {
  try {
    return await change;
  } catch (error) {
    const mayBeDone = ["NOT_FOUND", "VERSION_DIFFERS", "BAD_USAGE"].includes(codeOf(error) ?? "");
    const done = mayBeDone ? await check?.(request, item).catch(ignoreFailure) : undefined;
    if (done === undefined) throw error;
    return done;
  }
}

/** The file has been moved to this very name, and is still there. */
export const isMoved: DoneCheck = async (unchecked, { path, to = "" }) => {
  const request = await unchecked.permit(onObject("GetObject", path));
  const [end] = await keptVersions(request, path, { limit: 1 });
  const move = end && moveOf(end);
  return move?.to === to && (await request.client.head(to))?.version === move.version ? {} : undefined;
};

/** The version that the user has seen has been deleted, and nothing has happened to the file since. */
export const isRemoved: DoneCheck = async (unchecked, { path, version }) => {
  const [end, content] = await keptVersions(await unchecked.permit(onObject("DeleteObject", path)), path, { limit: 2 });
  if (!end?.tombstone || moveOf(end) !== undefined || end.version - 1 !== version) return undefined;
  // Whether the bucket keeps the content for long is not checked, so the report promises no trash.
  return { isInTrash: content?.tombstone === false ? null : false };
};

/** The file is back with the content and the time that it had before its deletion. An upload has a time of its own. */
export const isRestored: DoneCheck = async (unchecked, { path, isMoved: wantsMoved }) => {
  const request = await unchecked.permit(onObject("GetObject", path));
  const [current, ...older] = await keptVersions(request, path, { limit: COVERING_VERSIONS_MAX + 1 });
  const before = (wantsMoved ? undefined : deletedBeforeMove(older)?.content) ?? older.find(({ tombstone }) => !tombstone);
  const isBack = current?.tombstone === false && older[0]?.tombstone && before !== undefined;
  return isBack && current.checksum === before.checksum && current.modifiedAtMs === before.modifiedAtMs ? {} : undefined;
};
