/** Which deleted file a name keeps. The trash lists it, a restore brings it back, and emptying the trash deletes it. */
import type { Version } from "../wire/generated/messages.ts";
import { isOldName, moveOf } from "../wire/rename-record.ts";
import { MOVED_TYPE } from "./file-id.ts";

/** A deleted file is looked for in this many of the newest versions of a name whose later file was moved away. */
export const COVERING_VERSIONS_MAX = 100;

export interface DeletedFile {
  /** Its last version. */
  readonly content: Version;
  /** The tombstone that follows that version. */
  readonly deletion: Version;
}

/**
 * The newest file that was deleted under a name before a later file of that name was moved away. A file that was restored in
 * between is not deleted. `versions` are newest first. Undefined also if the name's newest file was not moved.
 */
export function deletedBeforeMove(versions: readonly Version[]): DeletedFile | undefined {
  if (!versions[0]?.tombstone || !(isMove(versions[0]) || isOldName(versions, isMove))) return undefined;
  for (const [at, content] of versions.entries()) {
    const deletion = versions[at - 1];
    if (content.tombstone || !deletion?.tombstone || isMove(deletion) || deletion.contentType === MOVED_TYPE) continue;
    if (!versions.slice(0, at).some((later) => isRestoreOf(content, later))) return { content, deletion };
  }
  return undefined;
}

/**
 * What has ended a file that was moved to a name: its next move, or its deletion. `versions` are those of the name, newest first,
 * and `arrival` is the number that the file got there. `source` is its content, which the name may no longer keep.
 * A file that is deleted and then restored goes on, but a later file of that name is another one.
 */
export function endAfterArrival(versions: readonly Version[], arrival: number, source: Version | undefined): Version | undefined {
  const since = versions.filter(({ version }) => version >= arrival);
  const move = since.findLast(isMove);
  const stay = since.filter(({ version }) => move === undefined || version < move.version);
  const deletion = stay.find(({ tombstone, contentType }) => tombstone && (move === undefined || contentType !== MOVED_TYPE));
  if (deletion === undefined) return move;
  const deleted = stay.filter(({ version, tombstone }) => version < deletion.version && !tombstone).concat(source ?? []);
  const later = stay.filter(({ version }) => version > deletion.version);
  return later.some((one) => deleted.some((content) => isRestoreOf(content, one))) ? move : deletion;
}

function isMove(version: Version): boolean {
  return moveOf(version) !== undefined;
}

function isRestoreOf(content: Version, later: Version): boolean {
  const { sizeBytes, checksum, modifiedAtMs } = later;
  return (
    !later.tombstone && sizeBytes === content.sizeBytes && checksum === content.checksum && modifiedAtMs === content.modifiedAtMs
  );
}
