/** What a version says about its file as a whole: which file it is, and whether it is being moved (P47). */
import type { Version } from "../wire/messages.ts";

/** 16 hex digits. They stay the same while a file is moved, or changed by puts that pass them on. */
export function fileIdOf({ fileId, operation }: Version): string {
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

/** Only a current version has a claim. */
export function unclaimed(version: Version): Version {
  return version.claim ? { ...version, claim: null } : version;
}

/** A copy and a restored version are new files. */
export function asNewFile(version: Version): Version {
  return version.fileId || version.claim ? { ...version, fileId: undefined, claim: null } : version;
}
