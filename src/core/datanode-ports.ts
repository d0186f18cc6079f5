/** The interfaces between a DataNode and its disk. The ports that every process has are in ports.ts. */

import { detailsOf } from "./base/error-details.ts";
import type { ChunkId, Path } from "./base/ids.ts";
import type { Inodes } from "./base/inodes.ts";
import type { AllocateBytes } from "./base/memory/buffer-pool.ts";
import type { Histogram } from "./base/metrics/histogram.ts";
import type { ChunkBody, SealedBlob } from "./ports.ts";
import type { Ballot, ClusterMap, FileSystemUse, HeardDisk, Run, Stripe } from "./wire/generated/messages.ts";
import type { OwnedChunk } from "./wire/owned-chunk.ts";
import type { ShardName } from "./wire/stripe.ts";

export interface StoredRegister {
  /** Its position in the change log. */
  readonly sequence: number;
  readonly ballot: Ballot;
  readonly head: Uint8Array;
  readonly chosen: boolean;
}

/** The store may keep the given byte arrays, so callers never change them afterwards. */
export interface AcceptWrite {
  readonly path: Path;
  readonly ballot: Ballot;
  readonly head: Uint8Array;
  /** The operation that created the head's current version. The inline bytes are stored under this name. */
  readonly operationId: string;
  /** Inline bytes; null: the version is a tombstone or is stored in chunks. */
  readonly content: Uint8Array | null;
  /** The value is already known to be chosen (it was learned). */
  readonly chosen: boolean;
  /** The inline bytes of versions that were proposed together with the current one, oldest first (P38). */
  readonly earlier?: readonly VersionBytes[];
}

/** Inline bytes of an earlier version. */
export interface VersionBytes {
  /** The operation that created the version. */
  readonly operationId: string;
  /** A head with only this version, so that the bytes can be verified on disk. */
  readonly head: Uint8Array;
  readonly content: Uint8Array;
}

export interface ChunkRow extends OwnedChunk {
  readonly sizeBytes: number;
  readonly checksum: string;
}

/** The stripe that a replica has recorded for a chunk (P40). */
export interface StripeRow {
  readonly chunk: ChunkId;
  readonly stripe: Stripe;
  /** The chunk's file is here, too. */
  readonly hasCopy: boolean;
  /** When its holders last changed, Unix epoch. */
  readonly recordedAtMs: number;
}

export interface ShardRow {
  readonly shard: ShardName;
  readonly sizeBytes: number;
}

/**
 * A head that is known to be chosen has dropped versions (P23). Removes the inline bytes that were accepted below its
 * ballot, except those of versions that it still names. Everything accepted at or above that ballot stays, and so does
 * the accepted value.
 */
export interface Trim {
  readonly path: Path;
  readonly ballot: Ballot;
  /** The operations that created the versions in the head, current and earlier. */
  readonly keep: readonly string[];
}

/** A file whose tombstone is erased (P14). All its data is removed, and the change log gets an entry. */
export interface ErasedFile {
  readonly path: Path;
  /** The tombstone's ballot. */
  readonly ballot: Ballot;
  /** When the tombstone was written; 0 if the head has no version. It is not stored. */
  readonly deletedAtMs?: number;
}

/** What was erased in a partition (register/erased.ts). */
export interface Erasure {
  readonly floor: Ballot;
  readonly forgotten: number;
}

export interface ErasureWrite extends Erasure {
  readonly partition: number;
}

/** An entry of the change log: the accepted value of a file, or the erasure of its tombstone (with the tombstone's ballot). */
export interface StoredChange extends StoredRegister {
  readonly path: Path;
  readonly erased?: boolean;
}

/** A part of the change log, bounded in count and bytes (store-page.ts). It may be empty although more follows. */
export interface ChangePage {
  readonly changes: readonly StoredChange[];
  /** The next page begins after this sequence. The log was read to its end if this is not below the store's sequence. */
  readonly through: number;
}

/** The data of a file on disk. */
export interface HeldFile extends StoredRegister {
  readonly path: Path;
  /** The operations whose inline bytes are stored. */
  readonly contents: readonly string[];
}

/** A worker's note of pending work. Each worker has its own prefix for keys. A hint may be outdated or missing. */
export type Hint = readonly [key: string, value: string];
/** Stores a hint, or deletes it if the value is undefined. */
export type HintWrite = readonly [key: string, value: string | undefined];

/** One commit: all of it becomes durable, or nothing. The fields are applied in this order. */
export interface NodeWrites {
  /** Files to remove completely, because this node is no longer their replica, or joins the partition again (P15). */
  readonly dropped?: readonly Path[];
  readonly erased?: readonly ErasedFile[];
  /** Replaces the earlier entries of these partitions. */
  readonly erasures?: readonly ErasureWrite[];
  readonly accepts: readonly AcceptWrite[];
  /** Inline bytes that replace damaged or missing ones, for files with an accepted value. */
  readonly contents?: readonly ContentWrite[];
  readonly trims: readonly Trim[];
  /** Rows that lose their mark for deletion, and rows that get one (P22). */
  readonly spared?: readonly OwnedChunk[];
  readonly doomed?: readonly OwnedChunk[];
  readonly chunks: readonly ChunkRow[];
  /** Each replaces the chunk's earlier stripe. It is not written if the chunk has no row. */
  readonly stripes?: readonly StripeRow[];
  readonly droppedStripes?: readonly ChunkId[];
  /** Dropping a row removes its mark, too. A stripe goes with the chunk's last row. */
  readonly droppedChunks: readonly OwnedChunk[];
  readonly shards?: readonly ShardRow[];
  readonly droppedShards?: readonly ShardName[];
  readonly hints?: readonly HintWrite[];
  readonly ceiling?: number;
  readonly map?: ClusterMap;
  readonly followed?: FollowedSuperNode;
  /** Replaces everything that was heard of other nodes' disks. */
  readonly heard?: readonly HeardDisk[];
  /** The time of this write, Unix epoch. It later shows how old the disk's state is. */
  readonly writtenAtMs?: number;
  readonly clockJumpMs?: number;
  readonly clockSteps?: string | undefined;
  /** This incarnation has moved (P35). */
  readonly moved?: boolean;
  /** Why no DataNode may use this disk. An empty text ends the refusal (P39). */
  readonly refused?: string;
  readonly restoredAsOfMs?: number;
  /** How far this node has read the change log of a peer. */
  readonly cursors?: readonly { readonly diskId: string; readonly sequence: number }[];
  /** The scrub's position (datanode/repair/scrub-state.ts). */
  readonly scrub?: string;
  readonly purgedThroughMs?: number;
  readonly spaceSamples?: string;
  readonly unfinishedPuts?: string;
  /** The commit adds only rows of chunks, which may become durable with the next commit that is flushed (P70). */
  readonly skipsFlush?: boolean;
}

/** The SuperNode that this DataNode has promised to follow (P17). */
export interface FollowedSuperNode {
  readonly generation: number;
  /** Distinguishes it from other SuperNodes that may have asked for this generation. */
  readonly incarnation: string;
  /** Its address, HOST:PORT. Until it issues a map, no other source has it. */
  readonly supernode: string;
  /** True if it is recovering the map, and asks for a new generation. Otherwise it has started again within one (P36). */
  readonly isRecovery?: boolean;
}

/** Inline bytes of a version that a file's head names. This is not an accept, and adds no entry to the change log. */
export interface ContentWrite extends VersionBytes {
  readonly path: Path;
  /** The content is this replica's shard. It is written only if the file's accepted value still has this ballot (P75). */
  readonly thinsAt?: Ballot | undefined;
}

/** One accept, read from disk without any cache. */
export interface StoredRow {
  readonly sequence: number;
  readonly path: Path;
  readonly operationId: string;
  /** The head whose current version has its bytes in this row. */
  readonly head: Uint8Array;
  readonly content: Uint8Array | null;
  /** If this is the file's accepted value: the operations of all its rows. Otherwise undefined. */
  readonly held: readonly string[] | undefined;
}

/** Less than the sequence of any row. */
export const BEFORE_ALL_ROWS = Number.MIN_SAFE_INTEGER;

/** What a disk says about itself and its cluster. */
export interface DiskState {
  readonly ceiling: number;
  readonly map: ClusterMap | undefined;
  /** Undefined: no SuperNode has asked to be followed. */
  readonly followed: FollowedSuperNode | undefined;
  readonly scrub: string | undefined;
  /** Automatic purging for this disk has taken versions that were replaced up to this time, Unix epoch (P60). */
  readonly purgedThroughMs?: number | undefined;
  /** The free space of the last days (core/cluster/capacity/forecast.ts). */
  readonly spaceSamples?: string | undefined;
  /** The puts that were under way when the last chunk was stored (datanode/garbage/chunks/unfinished-puts.ts). */
  readonly unfinishedPuts?: string | undefined;
  /** Above 0 while an automatic restore is not confirmed: when the newest restored file was written, Unix epoch (P39). */
  readonly restoredAsOfMs?: number | undefined;
  /** The incarnations of this disk, oldest first (P33). */
  readonly incarnations: readonly Run[];
  /** What it has heard of other disks (P34). */
  readonly heard: readonly HeardDisk[];
  /** The part of the commit count that does not come from the change log (P34). */
  readonly unloggedCommits: number;
  /** Why no DataNode may use this disk any more; undefined: it may be used. */
  readonly refused: string | undefined;
  /** When the disk was last written to, accurate to about a second, Unix epoch; 0: never. */
  readonly writtenAtMs: number;
  /** The steps of the clock, as in cluster/time/stored-time.ts (P59). */
  readonly clockJumpMs: number;
  readonly clockSteps?: string | undefined;
}

/**
 * The parts of a database: the files' records, the index of their paths, the chunk index with stripes and shards, and the rest.
 */
export const DAMAGED_PARTS = ["records", "paths", "chunks", "tables"] as const;
export type DamagedPart = (typeof DAMAGED_PARTS)[number];

export interface Damage {
  readonly part: DamagedPart;
  /** An example of what is wrong, for people. */
  readonly why: string;
  /** Whole records are unreadable, so scans may leave out files. Other replicas cannot repair that. */
  readonly hidesFiles?: boolean;
  /** Files of which only the head is known to be wrong. Other replicas can repair that. */
  readonly heads?: readonly Path[];
}

/**
 * Whether a call of the store has failed because of damage that it has recorded. It has written nothing, and can still be used.
 */
export function isKnownDamage(error: unknown): boolean {
  return detailsOf(error, "DATA_DIR_UNUSABLE").isKnown === true;
}

/** Stands for a head that does not match its checksum. No release can decode it, so all of them prefer another replica's head. */
export const DAMAGED_HEAD: Uint8Array = Uint8Array.of(0xff);

/**
 * A store never returns a record that it can tell is damaged. If only the head is wrong, readers get DAMAGED_HEAD with the true
 * ballot. If the path or the ballot is wrong or unreadable, look-ups of that file and the log throw DATA_DIR_UNUSABLE, and scans
 * of the rows leave it out. While `paths` is damaged, `pathsAfter` and look-ups that find nothing throw that error, too. Each
 * read records the damage that it meets, so whoever relies on a complete scan must ask `damage` after it.
 */
export interface NodeStore {
  /**
   * The known damage, with at most one entry for each part. It survives a restart, and ends when it is repaired. Reads no disk.
   */
  damage(): readonly Damage[];
  /** Records damage that a caller has noticed. It ends when a whole later check of the database finds that part intact. */
  reportDamage(part: DamagedPart, why: string): void;
  /**
   * Does a bounded step of a check of the whole database, which updates `damage` and repairs what it can. `begins` starts a new
   * check. Returns whether more is left. Call it only between commits.
   */
  checkStep(begins: boolean): boolean;
  /**
   * A hint that `register` will be called, or `current` if `withContent` is true. Resolves when that call will probably not wait
   * for the disk. Returns undefined if there is nothing to wait for. Never fails.
   */
  prefetch?(path: Path, withContent: boolean): Promise<void> | undefined;
  /** The committed accepted value of a file; undefined: the file is absent. */
  register(path: Path): StoredRegister | undefined;
  /** Like `register`, with the inline bytes of the current version (null: none), in one look-up. */
  current(path: Path): (StoredRegister & { readonly content: Uint8Array | null }) | undefined;
  /** Committed inline bytes of the version that this operation created. Here and in rows, they may be a shard (P75). */
  content(path: Path, operationId: string): Uint8Array | undefined;
  /** The sequence of the row with these bytes. Undefined also if damage hides it. */
  sequenceOf(path: Path, operationId: string): number | undefined;
  /**
   * Makes all writes, and those of all earlier commits, durable (fsync) before it resolves, unless `skipsFlush` is set. Only one
   * commit at a time.
   * @throws QdfsError STORAGE_FULL (nothing was written), DATA_DIR_UNUSABLE (the process must end, unless `isKnownDamage`)
   */
  commit(writes: NodeWrites): Promise<void>;
  /**
   * Marks the accepted value of a file as known to be chosen. Returns false and does nothing if `ballot` is not the
   * committed accepted ballot. The mark is visible at once and written with a later commit. A crash may lose it.
   */
  choose(path: Path, ballot: Ballot): boolean;
  /** The sequence numbers of the accepted values that lack this mark. They are few, and are known without a read of the disk. */
  unmarkedSequences(): readonly number[];
  /** The sequence number of the last committed accept. Sequence numbers never repeat. */
  readonly sequence: number;
  /**
   * The changes after `sequence`, in log order: for each file only the latest accepted value, and its erasure. At least
   * the last ERASED_KEPT_MAX erasures are kept, older ones may be missing.
   */
  changesAfter(sequence: number, limit: number): ChangePage;
  /**
   * The next paths with an accepted value after `after` ("": from the start), in the order of their UTF-8 bytes. At least
   * `limit` of them, or all that are left; an empty result means the end. Call it only between commits.
   * With `verifiesAll`, each path is compared with the checksum of its record, which is slower.
   */
  pathsAfter(after: string, limit: number, verifiesAll?: boolean): readonly Path[];
  /**
   * What is stored of a file, read from disk. Neither uses nor fills the caches. Undefined: nothing is stored.
   * Call it only between commits.
   */
  held(path: Path): HeldFile | undefined;
  /** Like `pathsAfter`, for the rows of the chunk index, in the order of their names (wire/owned-chunk.ts). */
  chunksAfter(after: string, limit: number): readonly ChunkRow[];
  /** As of the last commit. The object does not change, so ask again after a commit. */
  readonly diskState: DiskState;
  /** Durably adds an incarnation. A DataNode does this before it sends anything. `from`: the current commit count. */
  addIncarnation(incarnation: string, from: number): void;
  /** The commit count (P34). Like `sequence`, it covers only committed writes. */
  readonly commits: number;
  /** What was erased, by partition. */
  erasures(): ReadonlyMap<number, Erasure>;
  /** Rows marked for deletion. */
  doomed(): readonly OwnedChunk[];
  /** The value of a hint. This and `hintsAfter` also show a commit that is being flushed. */
  hint(key: string): string | undefined;
  /** At most `limit` hints, in the order of the UTF-8 bytes of their keys. An empty result means the end. */
  hintsAfter(after: string, limit: number): readonly Hint[];
  cursor(diskId: string): number;
  /**
   * The rows of a chunk, one for each owner, or the first `limit` of them. None: the chunk is not here. With `from`, the rows are
   * sorted by owner, and begin at that name. A chunk may have thousands of rows (datanode/chunks/chunk-owners.ts).
   */
  rowsOfChunk(chunk: ChunkId, limit?: number, from?: Path): readonly ChunkRow[];
  /** Whether another owner has a row for the same bytes under almost the same ID, which may be a damaged row of this chunk. */
  mayHideOwner?(row: ChunkRow): boolean;
  /** The stripe of a chunk. Undefined also if it is damaged. This and the next three also show a commit that is being flushed. */
  stripeOf(chunk: ChunkId): StripeRow | undefined;
  /** At most `limit` stripes, in the order of their chunks. An empty result means the end. */
  stripesAfter(after: ChunkId, limit: number): readonly StripeRow[];
  /** The size of a shard. Undefined: it has no row. */
  shardBytes(shard: ShardName): number | undefined;
  /** As `stripesAfter`. */
  shardsAfter(after: ShardName, limit: number): readonly ShardRow[];
  /** Number and size of all shards. */
  shardUsage(): { readonly shards: number; readonly sizeBytes: number };
  /**
   * Rows with a sequence number above `after` and up to `through`, in this order, read from disk. The page is also bounded in
   * bytes, so fewer than `limit` rows do not mean the end (`isFullPage` in store-page.ts). An empty page does.
   */
  rowsAfter(after: number, through: number, limit: number): readonly StoredRow[];
  /** Like `rowsAfter`, but it reads neither content nor an index, and may return trimmed rows. Call it only between commits. */
  headsAfter(after: number, limit: number): readonly Pick<StoredRow, "sequence" | "path" | "head">[];
  /** The row with a file's accepted value, read from disk. Call it only while no accept of the file is being committed. */
  acceptedRow(path: Path): StoredRow | undefined;
  /** How long flushes of commits took, in ms. A store in memory has none. */
  readonly flushTimes: Histogram;
  /** Number and size of the files (heads) on this disk, for people. */
  usage(): { readonly files: number; readonly bytes: number };
  /** The size of the chunks that this disk holds as whole copies. */
  copyBytes(): number;
  /** Space that deleted rows have left inside the database. New rows use it, but chunk files cannot. */
  reusableBytes(): number;
  /** Whether the database has an old form, and can return that space only if it is rewritten as a whole. */
  needsRewrite(): boolean;
  /**
   * Returns some of that space to the disk, which has `freeBytes` left. Unless the disk `isLow`, some stays for new rows.
   * The result is true if another call may return more.
   */
  shrink(freeBytes: number, isLow: boolean): boolean;
  /** Why a copy that another program has made of the database file may be inconsistent, or "". A store in memory has no file. */
  fileCopyLapse?(): string;
  /**
   * Continues the scans of the indexes that opening a large store has left unfinished, and returns whether more is left. Until
   * they end, the sizes of chunks and shards may be too low. Call it only between commits.
   */
  continueOpening?(): boolean;
  /**
   * Announces a purge. Call the result once, when the purge has ended. `wipeStep` then overwrites what deleted rows have left in
   * the database's files. A store in memory has no files.
   */
  wipeAfter?(): () => void;
  /** What removals of any other kind have left there. */
  readonly remains?: Remains;
  /** Does a short step of a wipe that has begun. Call it only between commits. */
  wipeStep?(): Promise<WipeProgress>;
  /** Work for idle moments, such as a checkpoint of a long log. */
  maintain(): void;
  /** Whether `maintain` is in the middle of checking or rebuilding a damaged database, or of adding checksums. */
  readonly hasWorkLeft?: boolean;
  close(): void;
}

/** What a store's files still hold of heads and inline bytes that were removed. */
export interface Remains {
  /** Whether there may be any that no running wipe covers. Asking does not touch the disk. */
  readonly exist: boolean;
  /** Whether there may be more, which only a search of all files would find, as after a crash. A regular stop keeps this. */
  needsSearch: boolean;
  /** Looks for remains in the rows of a file. Call it only between commits. */
  search(path: Path): void;
  /** Makes `wipeStep` overwrite those that exist now. */
  beginWipe(options: { readonly isClosing: boolean }): void;
}

/**
 * "waiting": the disk is full, the database is damaged, or another program is copying it. "left-damage": this step has ended a
 * pass, which could not wipe some damaged pages.
 */
export type WipeProgress = "advanced" | "left-damage" | "waiting" | "done";

/** The files that hold chunks, next to the database. A shard is stored like a chunk, under its own name. */
export interface ChunkFiles {
  /**
   * Stores the stream under the chunk's name, and resolves with its size when it is durable (file and directory). If it rejects,
   * an earlier file of this name is unchanged. Only one write per chunk at a time. `indexed`: the chunk is in the index.
   * @throws QdfsError CORRUPT (the checksum differs), STORAGE_FULL, BAD_REQUEST (more than
   * `bytesMax`), NOT_FOUND (the staged file is gone), DATA_DIR_UNUSABLE (the disk fails, and the process must end)
   */
  write(chunk: ChunkId, body: ChunkBody, checksum: string, bytesMax: number, indexed: boolean): Promise<number>;
  /**
   * Reads the whole file, or returns undefined if there is none. Background work passes `allocate`: the bytes are then read into
   * its memory, and bypass the page cache if possible.
   * @throws QdfsError CORRUPT: it cannot be decrypted; CHUNKS_MISSING: it cannot be read now; OVERLOADED: too many open files
   */
  read(chunk: ChunkId, allocate?: AllocateBytes): Promise<Uint8Array | undefined>;
  /**
   * Fills `target` with the bytes from `start` on. Background work bypasses the page cache if possible.
   * @throws QdfsError NOT_FOUND; CORRUPT: the file is too short; or as `read`
   */
  readRange(chunk: ChunkId, start: number, target: Uint8Array, isBackground?: boolean): Promise<void>;
  /** A blob that an HTTP response can stream, without copying unless it is encrypted. Undefined: it cannot be opened. */
  blob(chunk: ChunkId): Blob | SealedBlob | undefined;
  /**
   * Loads these bytes into the page cache, so that sending them from `blob` does not block. Returns the absolute path of the
   * file, unless the load has failed or the file system cannot tell what is cached. @throws QdfsError NOT_FOUND
   */
  prefetch?(chunk: ChunkId, start: number, length: number): Promise<string | undefined>;
  /** Moves a damaged copy aside, where reads do not find it. If there is no copy at all, records the chunk's name there. */
  quarantine(chunk: ChunkId): Promise<void>;
  /** Moves a quarantined file with this checksum back, durably. False if there is none. @throws QdfsError if that is unknown */
  reinstate(chunk: ChunkId, checksum: string): Promise<boolean>;
  /** All chunks that have a name in the quarantine. */
  quarantined(): readonly ChunkId[];
  remove(chunk: ChunkId): Promise<void>;
  /** The names of all chunks and shards that have a file, in groups. Files that come or go meanwhile may be missing. */
  list(): AsyncIterable<readonly ChunkId[]>;
  freeBytes(): number;
  /** Undefined if the file system does not say how much of it is in use. */
  fileSystem?(): FileSystemUse | undefined;
  inodes(): Inodes;
}
