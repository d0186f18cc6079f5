/** What a version says about its file as a whole: which file it is, and whether it is being moved (P47). */
import type { Version } from "../wire/generated/messages.ts";

/** The file's ID: 16 hex digits that stay the same when the file is moved, or changed by puts that pass the ID on. */
export function fileIdOf({
  fileId,
  operation,
}: Pick<Version, "fileId"> & { readonly operation: { readonly random: string } }): string {
  return fileId || operation.random;
}

/** The id of the version's claim. Empty: it has none. */
export function claimIdOf({ claim }: Version): string {
  return claim?.id ?? "";
}

/** Whether the directory of this marker is being moved, from here or to here. */
export function isMoving({ claim }: Version): boolean {
  return Boolean(claim?.to || claim?.from);
}

/** Returns the version without its claim, because only the current version may have one. */
export function withoutClaim(version: Version): Version {
  return version.claim ? { ...version, claim: null } : version;
}

/** Returns the version without its file ID and claim, because a copy and a restored version count as new files. */
export function asNewFile(version: Version): Version {
  return version.fileId || version.claim ? { ...version, fileId: undefined, claim: null } : version;
}

/** The content type of a tombstone that a move has left at the old name. Old tombstones of moves have no more than this. */
export const MOVED_TYPE = "qdfs/moved";
/** The content type of a tombstone with which an import or a mirror has repeated a deletion at its source. */
export const IMPORTED_TYPE = "qdfs/imported";
