/** The JSON types of the web console's calls for files, beside those in model.ts. Server and browser both use them. */
import type { Entry, Folder } from "./model.ts";

/** The most files that one request deletes, moves, restores or purges. */
export const BATCH_MAX = 100;

/** The page size of `GET /api/versions`. */
export const VERSIONS_MAX = 100;

/** The file in a zip archive that lists what was left out. */
export const LEFT_OUT_NAME = "qdfs-missing-files.txt";

/** The answer to `GET /api/trash`. */
export interface TrashPage extends Folder {
  readonly entries: readonly TrashEntry[];
}

export interface TrashEntry extends Entry {
  /** When the file leaves the trash at the earliest. Null if the bucket's versioning keeps it, and no rule deletes it. */
  readonly expiresAtMs: number | null;
  /** True if `expiresAtMs` ignores lifecycle rules, because the caller may not see them. */
  readonly mayExpireEarlier?: boolean;
  readonly isVersioned: boolean;
  /** True while the bucket's history keeps the file, so that nobody can delete it permanently. */
  readonly isInHistory: boolean;
  /** Whether this is the old name of a moved file. */
  readonly isMoved: boolean;
  /** Whether the old name also keeps an earlier, deleted file. A listing has only one entry for each name. */
  readonly coversDeleted: boolean;
}

/** The answer to `GET /api/keeping`: what becomes of the files that are deleted in a folder. */
export interface DeletionRule {
  /** `versions`: versioning keeps them. `nothing`: they may be lost at once. `unknown`: the token cannot tell. */
  readonly keeps: "versions" | "trash" | "nothing" | "unknown";
  readonly trashMs: number;
  /** True if a lifecycle rule may delete the files sooner, or the caller may not read the rules. */
  readonly hasLifecycle?: boolean;
  /** True if the trash is emptied early when a disk runs low. */
  readonly hasAutoPurge?: boolean;
  /** True if files may have a retention or a legal hold. */
  readonly hasObjectLock?: boolean;
}

/** The answer to `GET /api/folder-rights`. False means that the caller may do this to no file in or below the folder. */
export interface FolderRights {
  readonly mayWrite: boolean;
  /** The caller may write only in subfolders. */
  readonly writesOnlyBelow?: boolean;
  readonly mayDelete: boolean;
  readonly maySeeTrash: boolean;
  /** Only the versions of some subfolders may be listed, which is not enough to show the past of the folder. */
  readonly trashOnlyBelow?: boolean;
  readonly mayPurge: boolean;
  readonly mayPublish: boolean;
}

export const ALL_RIGHTS: FolderRights = { mayWrite: true, mayDelete: true, maySeeTrash: true, mayPurge: true, mayPublish: true };

/** The answer to `GET /api/file`. A part that the caller may not read is null. */
export interface FileDetails {
  readonly version: number;
  readonly sizeBytes: number;
  /** When this version was stored, which S3 calls LastModified. */
  readonly writtenAtMs: number;
  /** The file's own time, as a mount shows it. A move or a restore keeps it. */
  readonly modifiedAtMs: number;
  readonly contentType: string;
  readonly etag: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly tags: readonly (readonly [name: string, value: string])[] | null;
  /** `untilMs` is 0 if the version has no retention. */
  readonly retention: { readonly mode: string; readonly untilMs: number } | null;
  readonly hasLegalHold: boolean | null;
  /** How `GET /api/view` shows the file. Null if it does not. */
  readonly media: "image" | "video" | "audio" | "pdf" | null;
  /** See OverwriteCheck. */
  readonly isLostForGood: boolean;
  readonly mayTag: boolean;
  /** Whether the bucket has object lock, and the caller may switch the legal hold. */
  readonly mayHold: boolean;
  readonly mayWrite: boolean;
  readonly mayDelete: boolean;
}

/** An item of the body of `POST /api/remove-files`, `move-files`, `restore-files` and `purge-files`. */
export interface BatchItem {
  /** The exact name of a file, or of a folder's marker, which ends with "/". */
  readonly path: string;
  /** For a move, the new name. */
  readonly to?: string;
  /** For a deletion, a purge or a rollback, the version that the user was shown. Any other one is left alone. */
  readonly version?: number;
  /** For a restore or a purge, that the file which was moved away is meant, even if the name also keeps a deleted one. */
  readonly isMoved?: boolean;
}

/** An item of the answer to those calls, in the order of the request. */
export interface Outcome {
  readonly path: string;
  /** Why the change failed, or succeeded only in part. Undefined if it succeeded. */
  readonly failure?: string;
  /** True if the change may have been made in spite of the failure. */
  readonly isUnknown?: boolean;
  /** True if the file is no longer the version that the user has seen, so that the same request would fail again. */
  readonly isOutdated?: boolean;
  /** For a deletion, as in RemovalResult. */
  readonly isInTrash?: boolean | null;
  /** For a purge, what still keeps the file under a name that it had before a move, as in "the history of photos". */
  readonly keptBy?: string;
}

/** The answer to `POST /api/zip`. */
export interface PreparedZip {
  /** The query for `GET /api/zip`. */
  readonly query: readonly (readonly [name: string, value: string])[];
  readonly files: number;
}
