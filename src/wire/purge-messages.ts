/** The messages of `qdfs purge` (maintenance.proto). See messages.ts. */
import type { NodeNumber, Path } from "../base/ids.ts";

/** All DataNodes finish a step before any begins the next. */
export const PurgeStep = { BEGIN: 0, HEADS: 1, CHUNKS: 2, TOMBSTONES: 3 } as const;
export type PurgeStep = (typeof PurgeStep)[keyof typeof PurgeStep];

/** What a purge deletes. */
export interface PurgeScope {
  /** A file, or a directory with everything below it. With "/" at its end, it is only the directory. */
  readonly prefix: Path;
  /** Only what was deleted, replaced or begun by then, Unix epoch. */
  readonly beforeMs: number;
  readonly trash: boolean;
  readonly versions: boolean;
  readonly uploads: boolean;
  /** Directories of buckets that are purged although they have versioning. */
  readonly versioned: readonly Path[];
  readonly dryRun: boolean;
}

export interface PurgeRequest extends PurgeScope {
  /** 16 hex digits, the same in all requests of one purge. */
  readonly id: string;
  readonly step: PurgeStep;
  /** DataNodes that do not take part. The next replica sees to the files whose home they are. */
  readonly absent: readonly NodeNumber[];
}

export interface PurgeCounts {
  /** Deleted files that have left the trash, and the size of their versions. */
  readonly trashFiles: number;
  readonly trashBytes: number;
  /** Old versions that were dropped from files that exist, and their size. */
  readonly oldVersions: number;
  readonly oldVersionBytes: number;
  readonly abortedUploads: number;
  /** Versions that stay, because they are locked. */
  readonly lockedVersions: number;
  /** Bytes of the chunks that were deleted from disks. */
  readonly freedBytes: number;
  /** Bytes of the chunks that stay on disks, because their upload is not finished. */
  readonly unfinishedBytes: number;
  /** Deleted files that have no versions any more, but whose tombstone waits for a replica (P14). */
  readonly waitingTombstones: number;
  /** Files and uploads that could not be purged. */
  readonly failures: number;
}

/** What one DataNode has done in all steps so far. */
export interface PurgeReply extends PurgeCounts {
  /** The step has ended. */
  readonly done: boolean;
  /** Directories of buckets that were left alone, because they have versioning. */
  readonly skipped: readonly Path[];
  /** Why something waits or has failed, as text. Only the first few causes. */
  readonly causes: readonly string[];
}

export const NOTHING_PURGED: PurgeCounts = {
  trashFiles: 0,
  trashBytes: 0,
  oldVersions: 0,
  oldVersionBytes: 0,
  abortedUploads: 0,
  lockedVersions: 0,
  freedBytes: 0,
  unfinishedBytes: 0,
  waitingTombstones: 0,
  failures: 0,
};
