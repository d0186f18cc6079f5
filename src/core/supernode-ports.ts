/** The interfaces between a SuperNode and the outside world, besides those that every process has (ports.ts). */

import type { Path } from "./base/ids.ts";
import type { Savings } from "./base/savings.ts";
import type {
  Ballot,
  ClusterEvent,
  ClusterMap,
  EventsRequest,
  HeardDisk,
  Kind,
  LastSeen,
  ListEntry,
  ListKind,
  NamePage,
  NamesRequest,
  StoredVote,
} from "./wire/generated/messages.ts";

/** An incarnation of a disk, and the highest commit count that it has reported. */
export type HeardCommits = Pick<HeardDisk, "run" | "commits">;

// -------------------------------------------------------------------------------------- stable storage

/** Keeps all that a SuperNode must never forget: the newest map that it knows to be in force, and its vote. */
export interface MapStore {
  /** The last saved map; undefined: none was ever saved. @throws QdfsError DATA_DIR_UNUSABLE (it is damaged) */
  load(): ClusterMap | undefined;
  /**
   * Durable when it resolves.
   * @throws QdfsError STORAGE_FULL (the old map stays), DATA_DIR_UNUSABLE
   */
  save(map: ClusterMap): Promise<void>;
  /** The last saved vote (P25). A backup has none. @throws QdfsError DATA_DIR_UNUSABLE */
  loadVote(): StoredVote;
  /** Like `save`. Only for a cluster that has had several SuperNodes. */
  saveVote(vote: StoredVote): Promise<void>;
  /**
   * `load` returns a restored backup. It may be older than maps issued since, so no map may be based on it alone (P17).
   * False after `save`.
   */
  readonly isBackup: boolean;
  /** Makes a checkpoint if one is due. A store in memory needs none. @throws QdfsError DATA_DIR_UNUSABLE */
  maintain?(): void;
  close(): void;
}

/** Backups of the last saved map, for `qdfs backup`. */
export interface BackupSource {
  /** Returns a new backup. @throws QdfsError STORAGE_FULL, DATA_DIR_UNUSABLE */
  backup(): Uint8Array;
  /** Records the time of a backup that any SuperNode has made. @throws QdfsError like `backup` */
  noteBackup(wallMs: number): void;
  /** When the last backup was made, Unix epoch; 0: never, as far as this disk knows. */
  readonly backedUpAtMs: number;
}

/** Records when accounts were last used. If the file is lost, the record starts over. */
export interface LastSeenFile {
  read(): LastSeen | undefined;
  /** @throws QdfsError STORAGE_FULL, DATA_DIR_UNUSABLE */
  write(seen: LastSeen): void;
}

/** What has happened to the cluster. Nothing else depends on it. */
export interface EventStore {
  /**
   * Gives the event the next serial number. `find` shows it at once. Durable when it resolves.
   * @throws QdfsError STORAGE_FULL …
   */
  add(event: Omit<ClusterEvent, "serial">): Promise<void>;
  /** Puts events of another SuperNode in place of all own ones from their first serial number on. @throws QdfsError like `add` */
  replace(events: readonly ClusterEvent[]): void;
  /** The serial number of the newest event; 0: there is none. */
  readonly last: number;
  /** The matching events among the newest EVENTS_KEPT_MAX, the oldest first. */
  find(request: EventsRequest): readonly ClusterEvent[];
  close(): void;
}

// ------------------------------------------------------------------------------------- live changes

export type QuorumChangeEnd =
  /** All partitions use the new quorum, and the map says so. */
  | { readonly kind: "done" }
  /** The policy is the old one again, or one that another request has set. */
  | { readonly kind: "failed"; readonly why: string };

/** Safely changes the quorums of all partitions while the cluster runs (P16). */
export interface QuorumChanger {
  /** Begins a change and resolves when it has ended, which may take as long as the copying. Only one at a time. */
  change(to: { readonly w: number; readonly r: number }): Promise<QuorumChangeEnd>;
}

/** A file in the catalogue: its current version as of `ballot`. */
export interface CatalogueFile extends Savings {
  readonly path: Path;
  readonly ballot: Ballot;
  /** The file's partition. It is the same for all ballots of a path. */
  readonly partition: number;
  readonly version: number;
  /** The file is deleted. It is listed as TRASH and not counted. */
  readonly tombstone: boolean;
  /** The tombstone is at the old name of a moved file (wire/rename-record.ts). */
  readonly moved?: boolean;
  /** Size of the current version; for a tombstone, the size that the trash shows. */
  readonly sizeBytes: number;
  /** Bytes of all kept versions in one replica, including the current one. */
  readonly storedBytes: number;
  /** Number of earlier versions that are kept, without deletions. */
  readonly oldVersions: number;
  readonly modifiedAtMs: number;
  readonly writtenAtMs: number;
  readonly by: string;
  readonly checksum: string;
  readonly kind: Kind;
  /** The ETag header; empty: the file has none. */
  readonly etag: string;
  /** See wire/object-labels.ts. Absent: 0. A link has none. */
  readonly labels?: number;
}

/** A file, and which versions its head names. The catalogue finds out from this which of them are new. */
export interface ListedFile extends CatalogueFile {
  /** The highest number that a version of the file ever had. Default: that of the current one. */
  readonly last?: number;
  /** As in HeadSummary. Only S3 listings need it, so it is left out for files without an ETag, which saves a write. */
  readonly soleOperation?: string | undefined;
  /** The versions in the head, the current one included. Default: only that one. */
  readonly kept?: readonly Pick<CatalogueFile, "version" | "writtenAtMs">[];
  /** The version with which the current file took the name over from another file or a deletion, if the head shows that. */
  readonly replacing?: Pick<CatalogueFile, "version" | "writtenAtMs"> | undefined;
}

export interface ErasedFile {
  readonly path: Path;
  readonly ballot: Ballot;
  /** The file was deleted before. Otherwise its only version was discarded. */
  readonly wasDeleted?: boolean;
  /** When the SuperNode learned of the erasure. */
  readonly atMs?: number;
}

/** How far the catalogue's own change log reaches. */
export interface CatalogueLog {
  /** The id of the log. It changes with a rebuild. */
  readonly id: string;
  /** The last sequence number that was assigned, at least 1. So 0 is before everything. */
  readonly sequence: number;
  /**
   * By top-level directory (`topOf`): whoever has read the log up to there has seen every deletion of a file in it that is no
   * longer listed. The entry with an empty key comes from an older catalogue, and holds for all directories.
   */
  readonly erased: ReadonlyMap<Path, number>;
}

export interface ListedChange {
  readonly sequence: number;
  readonly file: CatalogueFile;
  /** Versions from this one on were listed after `base`. */
  readonly first: number;
}

/** One transaction. The fields are applied in this order. */
export interface CatalogueWrites {
  /** Applied in order. An entry is ignored if the listed one has the same or a higher ballot. */
  readonly files: readonly ListedFile[];
  /** Erased files. The entry is removed, even a tombstone, unless its ballot is higher than this one. */
  readonly erased?: readonly ErasedFile[];
  /** The position in each disk's change log up to which the stored listing is complete. It is never ahead of the listing. */
  readonly cursors?: readonly { readonly diskId: string; readonly sequence: number }[];
  /** By disk: what it has last said of itself in its change log (P34). */
  readonly heard?: ReadonlyMap<string, HeardCommits>;
  /** Entries of `CatalogueStore.wholeSince`, which replace those with the same keys. */
  readonly wholeSince?: ReadonlyMap<string, number>;
}

export interface CatalogueQuery {
  /** A directory; `/` for all. A file with exactly this name is not below it. */
  readonly prefix: Path;
  /**
   * True: all files below, and the markers of directories (base/register-name.ts). False: the directory's own files, and one
   * entry for each subdirectory.
   */
  readonly recursive: boolean;
  readonly kind: ListKind;
  /** Only files of which an earlier version is kept. Subdirectories are listed in any case. */
  readonly restorable?: boolean;
  /** Leaves out the old names of moved files, except those that may also keep a deleted file (`isOnlyOldName`). */
  readonly withoutMoved?: boolean;
  /** Only paths after this one, in byte order; empty: from the start. */
  readonly after: string;
  /** Entries per page, at least 1. A file and a directory of the same name always share a page, which then has one more entry. */
  readonly limit: number;
  /** Only files of these partitions, and directories that contain such a file at any depth. */
  readonly partitions?: ReadonlySet<number>;
}

export interface CataloguePage {
  /**
   * In byte order of the paths. A directory has no trailing slash, unless its own name is empty (base/register-name.ts). It comes
   * after a file of the same name.
   */
  readonly entries: readonly ListEntry[];
  /** There are more entries after the last one. */
  readonly more: boolean;
}

/** `limit` is at least 1. */
export type NamesQuery = Omit<NamesRequest, "eventual" | "known" | "times" | "subdirectories">;
export type FoundNames = Omit<NamePage, "incomplete" | "tag">;

/**
 * Totals of files that are not tombstones. Directory markers do not count as files. Those of a partition may lack the savings.
 */
export interface CatalogueTotals extends Savings {
  readonly files: number;
  readonly sizeBytes: number;
  /** Bytes in one replica, as in CatalogueFile. */
  readonly storedBytes: number;
}

export interface CatalogueUsage extends CatalogueTotals {
  readonly oldVersions: number;
}

/**
 * The catalogue. It is derived data that can be rebuilt from the DataNodes' change logs at any time. Applied writes survive a
 * crash of the process. A power loss may undo the latest ones, but entries and cursors always together. All calls are
 * synchronous, and take about as long in a large catalogue as in a small one.
 *
 * Only `entry` and `names` show multipart uploads and their parts (base/register-name.ts).
 */
export interface CatalogueStore {
  /** The damage that was found. Until `clear` is called, reads and writes of files then throw CLUSTER_WAITING. */
  readonly damage?: string | undefined;
  /** True if this process has replaced a damaged catalogue by an empty one. */
  readonly wasReplaced?: boolean;
  /** @throws QdfsError STORAGE_FULL (nothing was applied), DATA_DIR_UNUSABLE */
  apply(writes: CatalogueWrites): void;
  entry(path: Path): CatalogueFile | undefined;
  list(query: CatalogueQuery): CataloguePage;
  names(query: NamesQuery): FoundNames;
  /** At most `limit` directories that exist directly in the directory of this marker, as common prefixes, in any order. */
  subdirectories(marker: Path, limit: number): FoundNames["entries"];
  /** When the entries of the directory of this marker last changed (storage/directory-times.ts); 0: unknown. */
  changedAtUs(marker: Path): number;
  /** Totals of the files below a directory, including a file with exactly this name. */
  usage(prefix: Path): CatalogueUsage;
  /**
   * Like `usage`, for the files that were deleted, if that was before `beforeMs`. The first call for a prefix scans them.
   * `sizeBytes`: what was deleted. `storedBytes`: all that is still kept of it.
   */
  trashUsage(prefix: Path, beforeMs?: number): CatalogueTotals;
  /** The part of `trashUsage` that lies at the old names of moved files. */
  movedUsage(prefix: Path): CatalogueTotals;
  /** Totals by partition. Partitions without files may be missing. The sum over a node's partitions is what it holds. */
  totals(): ReadonlyMap<number, CatalogueTotals>;
  /**
   * The catalogue's own change log (storage/catalogue-log.ts). As in that of a DataNode, a file has one entry, which moves to the
   * end with each new version. Directory markers and multipart uploads have none.
   */
  readonly log: CatalogueLog;
  /** The first entries after a sequence number, in ascending order. `base`: as in ListedChange, at most `after`. */
  changes(after: number, base: number, limit: number): readonly ListedChange[];
  /** The last sequence number of that disk's change log that is included; 0: none. */
  cursor(diskId: string): number;
  heard(diskId: string): HeardCommits | undefined;
  /** Since when the past of each top-level directory is whole (supernode/catalogue/whole-past.ts). */
  wholeSince(): ReadonlyMap<string, number>;
  /** Removes everything except `heard`, so that a rebuild can begin. */
  clear(): void;
  /** Work for idle moments, such as a checkpoint of a long log. */
  maintain(): void;
  /** Whether `maintain` is in the middle of a check of the whole catalogue. */
  readonly hasWorkLeft?: boolean;
  close(): void;
}
