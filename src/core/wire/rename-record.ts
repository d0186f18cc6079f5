/**
 * The tombstone that a move leaves at the old name says where the file went. The record is a header of that tombstone.
 */
import type { Path } from "../base/ids.ts";
import type { Version } from "./generated/messages.ts";

export const MOVED_TO = "qdfs-moved-to";
/** How many moves in a row are followed. */
export const MOVES_MAX = 100;

/** With this many kept versions, the old name of a moved file may also keep a deleted file (register/deleted-file.ts). */
export const TWO_FILES_VERSIONS_MIN = 2;

/** Whether the catalogue's entry alone shows that a name has nothing for the trash. */
export function isOnlyOldName({ moved, oldVersions }: { readonly moved?: boolean; readonly oldVersions: number }): boolean {
  return moved === true && oldVersions < TWO_FILES_VERSIONS_MIN;
}

export interface MoveRecord {
  readonly to: Path;
  /** The number of the version that the move has made there. */
  readonly version: number;
  readonly fileId: string;
}

export function moveHeaders({ to, version, fileId }: MoveRecord): Version["headers"] {
  return { [MOVED_TO]: `${fileId} ${version} ${to}` };
}

/** Undefined for content, for a deletion, and for the old tombstones of moves, which lack the header. */
export function moveOf({ tombstone, headers }: Pick<Version, "tombstone" | "headers">): MoveRecord | undefined {
  const [, fileId = "", version, to] = (tombstone && /^(\S*) (\d+) (.+)$/s.exec(headers[MOVED_TO] ?? "")) || [];
  return to === undefined ? undefined : { to, version: Number(version), fileId };
}

/**
 * Whether a name is the old name of a moved file: the newest content that it keeps, if any, was moved away.
 * `versions` are those of its head, newest first.
 */
export function isOldName<One extends Pick<Version, "version" | "tombstone">>(
  versions: readonly One[],
  isMove: (version: One) => boolean,
): boolean {
  const at = versions.findIndex(({ tombstone }) => !tombstone);
  const [content, end] = [versions[at], versions[at === -1 ? 0 : at - 1]];
  return end !== undefined && isMove(end) && (content === undefined || content.version === end.version - 1);
}
