/**
 * The types of the npm package (library.ts). Times are in ms, sizes in bytes, wall-clock times since the Unix epoch. These types
 * stay compatible, so nothing is imported here: other types may change with the protocol.
 */

export interface ConnectOptions {
  /** HOST:PORT of SuperNodes or DataNodes, or a token. Default: QDFS_SUPERNODE (comma-separated), then 127.0.0.1:7000. */
  readonly addresses?: readonly string[];
  /** Where to cache cluster maps, in case no given address answers. Null: nowhere. Default: the user's cache directory. */
  readonly cacheDir?: string | null;
  /** Time limit for each operation. Default: 30 s for the quorum part; transfers may take as long as bytes are moving. */
  readonly timeoutMs?: number;
  /** How long listings and status try again while no SuperNode runs, because one may be about to start. Default: 4.3 s. */
  readonly absentMs?: number;
  /**
   * Called at the start of each operation on a file. Returns the `traceparent` (W3C Trace Context) of the request that it
   * serves, if there is one. The servers then record their work as a part of this trace, and name it in their logs.
   */
  readonly traceparent?: () => string | undefined;
}

/**
 * A connection to one cluster, as `connect` returns it. Any number of operations may run at a time.
 *
 * A path is any text without NUL, of at most 1,100 bytes in UTF-8, and is stored exactly. A missing "/" at its beginning is
 * added. So `/a//b` is not `/a/b`, and two Unicode forms of a word are two names. Commands write such names as `exact:/a//b`.
 *
 * Every method rejects with QdfsError: BAD_PATH and BAD_USAGE before anything is sent, CLUSTER_WAITING while the cluster has too
 * few DataNodes.
 */
export interface FileClient {
  /**
   * Stores a new version of a file. Linearizable and durable at W when it resolves, unless `ack` asks for less.
   * @throws QdfsError ALREADY_EXISTS, VERSION_DIFFERS, QUORUM_UNAVAILABLE, STORAGE_FULL (nothing was done); OUTCOME_UNKNOWN
   */
  put(path: string, content: Content, options?: PutOptions): Promise<PutResult>;
  /**
   * Changes some bytes of a file, as one new version. Only the chunks that change are sent. The file keeps its mode, owner, type,
   * metadata, tags and headers. It loses its ACL and the checksums of S3, and gets a new ETag. If another writer is faster, the
   * edits are applied to its version instead, unless `ifVersion` is given. A version has at most 32,768 chunks, in at most 10,000
   * extents (runs that were written together). Beyond that, `put` the file again.
   * @throws QdfsError NOT_FOUND; CONFLICT: others were faster until the time limit; BAD_USAGE: it is a link, an edit ends beyond
   * `sizeBytes`, or the file would have too many chunks or extents; and as `put`
   */
  patch(path: string, edits: readonly Edit[], options?: PatchOptions): Promise<PutResult>;
  /**
   * Makes a directory, which then exists even while it is empty. In every method, the directory's own name ends with "/".
   * @throws QdfsError ALREADY_EXISTS
   */
  makeDirectory(path: string, options?: DirectoryOptions): Promise<PutResult>;
  /** A version's metadata and a stream of its verified bytes. @throws QdfsError NOT_FOUND, QUORUM_UNAVAILABLE, CORRUPT */
  get(path: string, options?: GetOptions): Promise<GetResult>;
  /** Like `get`, but returns all bytes at once, for files that fit into memory. */
  read(path: string, options?: ReadOptions): Promise<ReadResult>;
  /**
   * The verified chunk that holds the byte at `offset`, of a version that `head` or another call has returned. This is one
   * request to one DataNode. A small file is a single chunk.
   * @throws QdfsError NOT_FOUND: the version is gone; BAD_USAGE: it has no such byte; QUORUM_UNAVAILABLE, CORRUPT
   */
  readChunkAt(path: string, version: FileVersion, offset: number): Promise<FileChunk>;
  /** A version's metadata. @throws QdfsError NOT_FOUND, QUORUM_UNAVAILABLE */
  stat(path: string, options?: ReadOptions): Promise<ReadFacts>;
  /**
   * A version's metadata, with one strong read. Undefined if the file is missing or deleted, or the version is not kept.
   * @throws QdfsError QUORUM_UNAVAILABLE
   */
  head(path: string, options?: HeadOptions): Promise<FileVersion | undefined>;
  /**
   * Changes what is given of the current version, in place. Changes of different attributes never undo each other.
   * @throws QdfsError VERSION_DIFFERS: `version` is not current; BAD_USAGE: too much metadata; NOT_ALLOWED: the metadata of a
   * locked version; and as `put`
   */
  setAttributes(path: string, version: ExpectedVersion, changes: AttributeChanges, options?: OperationOptions): Promise<void>;
  /** The versions that are kept, newest first, including tombstones. @throws QdfsError NOT_FOUND, QUORUM_UNAVAILABLE */
  versions(path: string, options?: VersionsOptions): Promise<readonly FileVersion[]>;
  /**
   * Makes a kept version current again by writing it as a new version. `version` 0 means the last one of a deleted file.
   * @throws QdfsError NOT_FOUND; BAD_USAGE: version 0 of a file that is not deleted; and as `put`
   */
  restore(path: string, version: number, options?: ChangeOptions): Promise<RestoreResult>;
  /** Deletes a file: writes a tombstone. Earlier versions are kept as usual. @throws QdfsError NOT_FOUND, and as `put` */
  remove(path: string, options?: RemoveOptions): Promise<ChangeResult>;
  /** Writes a version of `from` to `to`. However large it is, its chunks stay where they are, and both files own them. */
  copy(from: string, to: string, options?: CopyOptions): Promise<PutResult>;
  /**
   * Copies, then removes the source. Of several moves of one file, one wins, and the others change nothing: NOT_FOUND.
   * @throws QdfsError VERSION_DIFFERS with `details.from`: the source changed after it was copied, so it stays; and as `put`
   */
  move(from: string, to: string, options?: MoveOptions): Promise<ChangeResult>;
  /**
   * Moves a directory with all that is below it: copies everything, then removes everything. Of several moves of one directory,
   * one wins. `timeoutMs` is the limit of each step. Needs the SuperNode. It never replaces a file that somebody else has
   * written at the target. Like `finishMove`, it finishes an interrupted move.
   * @throws QdfsError NOT_FOUND, ALREADY_EXISTS (`to` is not empty), BAD_PATH (a name would get too long), BAD_USAGE (with
   * `details.entries`: too many): nothing was moved. VERSION_DIFFERS: others have written files meanwhile, so some stay at
   * `from`. OUTCOME_UNKNOWN: the move has stopped halfway, and `finishMove` goes on with it
   */
  moveDirectory(from: string, to: string, options?: MoveDirectoryOptions): Promise<void>;
  /**
   * If a directory is being moved, from or to this name, waits until that has ended. If its mover has stopped, finishes the move.
   * @throws QdfsError CONFLICT: the move goes on for longer than `timeoutMs`; OUTCOME_UNKNOWN as `moveDirectory`
   */
  finishMove(directory: string, options?: FinishMoveOptions): Promise<void>;
  /** The files and directories under a prefix, or the file with exactly this name. Iterating rejects with CLUSTER_UNREACHABLE. */
  list(prefix: string, options?: ListOptions): FileList;
  /** Deleted files whose versions are still kept. `version` is the last one before the deletion. */
  trash(prefix: string, options?: ListOptions): FileList;
  /**
   * Every new version below a directory, or of a file, as soon as it is listed. It comes at least once, and after the earlier
   * versions of the same file. Waits for more until `signal` is aborted, even while servers are down. Iterating rejects with
   * BAD_USAGE (a bad position) and ACCESS_DENIED, and without `onTrouble` at the beginning with CLUSTER_UNREACHABLE.
   */
  watch(prefix: string, options?: WatchOptions): AsyncIterable<WatchEvent>;
  /** Waits a moment for the last copies of chunks, then closes all connections. Operations in progress fail. */
  close(): Promise<void>;
}

/**
 * The bytes of a file: all at once, or a stream of pieces of any size. A piece may be overwritten once the next one is requested.
 */
export type Content = Uint8Array | AsyncIterable<Uint8Array>;

/** A string is stored as UTF-8. */
export type AnyBytes = string | ArrayBufferLike | ArrayBufferView;

/** What the library's `put` takes. A Blob or a File also gives its type. */
export type AnyContent = AnyBytes | Blob | AsyncIterable<AnyBytes> | Iterable<AnyBytes>;

/** A version's number, or what a change, `head` or a read has returned. */
export type AnyVersion = number | ExpectedVersion | FileVersion | ReadFacts;

/** Values are stored as text. */
export type AnyMetadata = Readonly<Record<string, string | number | boolean | null | undefined>>;

export interface AnyEdit extends Omit<Edit, "bytes"> {
  readonly bytes: AnyBytes;
}

interface OtherForms {
  readonly addresses: string;
  readonly ifVersion: AnyVersion;
  readonly metadata: AnyMetadata;
  readonly modified: Date | number;
  readonly modifiedAtMs: Date;
  /** The defaults are the first and the last byte. */
  readonly range: { readonly start?: number; readonly end?: number };
}

/** The options, with the further forms that the library takes for some of them. */
export type Lenient<Options> = {
  readonly [Name in keyof Options]: Options[Name] | (Name extends keyof OtherForms ? OtherForms[Name] : never);
};

/**
 * `linearizable`: decided by quorums. `early-ack`: answered before W replicas had it. `eventual`: the answer of a single replica.
 */
export type Guarantee = "linearizable" | "early-ack" | "eventual";

export interface OperationOptions {
  /** Time limit for the operation. Default: the client's `timeoutMs`, or else 30 s for the quorum part. */
  readonly timeoutMs?: number;
}

export interface VersionsOptions extends OperationOptions {
  /** Only versions with a lower number. */
  readonly below?: number;
  /** Maximum number of versions. */
  readonly limit?: number;
}

/**
 * The version that a conditional change expects. `random`, the id of the operation that created it, distinguishes a file from an
 * erased one of the same name.
 */
export interface ExpectedVersion {
  readonly version: number;
  readonly random?: string;
}

export interface PutOptions extends OperationOptions {
  /** Fail with ALREADY_EXISTS if the file exists. */
  readonly ifAbsent?: boolean;
  /** Fail with VERSION_DIFFERS unless this is the current version. */
  readonly ifVersion?: ExpectedVersion;
  /** Answer once this many replicas hold it durably, 1 … N. Default: the policy's W. */
  readonly ack?: number;
  readonly contentType?: string;
  readonly metadata?: Readonly<Record<string, string>>;
  /** Default: now. */
  readonly modifiedAtMs?: number;
  /** To be added to `modifiedAtMs`, for file systems that are more precise. */
  readonly modifiedNs?: number;
  /** `link`: a symbolic link, whose content is its target. Default: `file`. */
  readonly kind?: "file" | "link";
  /** Permission bits. 0, the default, means unknown, and 0o100000 none. */
  readonly mode?: number;
  readonly owner?: FileOwner;
  /** Who makes the change. Any text; it is kept with the version. */
  readonly by?: string;
  /** The expected size of a stream. A very large file needs larger chunks. */
  readonly sizeHintBytes?: number;
  /**
   * Identifies the content of a large stream, for example by a local file's size and time. If the put is interrupted, another one
   * with the same key resumes it, even from another process.
   */
  readonly resumeKey?: string;
  /** Called with the number of bytes that are durable so far. */
  readonly onProgress?: (bytes: number) => void;
  /** Aborts the operation: with INTERRUPTED during the upload, with OUTCOME_UNKNOWN once the change may have been proposed. */
  readonly signal?: AbortSignal;
}

/** Bytes that replace those at `offset`. A gap after the end is filled with zeros. "end" is the end after the earlier edits. */
export interface Edit {
  readonly offset: number | "end";
  readonly bytes: Uint8Array;
}

export interface PatchOptions extends ChangeOptions, Pick<PutOptions, "ifVersion" | "modifiedAtMs" | "modifiedNs" | "signal"> {
  /** The size of the new version: the file is cut off, or filled with zeros. Default: it grows as far as the edits reach. */
  readonly sizeBytes?: number;
}

/** The user and the group that a mounted file system shows. They give no rights in the cluster. */
export interface FileOwner {
  readonly uid: number;
  readonly gid: number;
}

export interface AttributeChanges {
  /** As in PutOptions. */
  readonly mode?: number;
  /** `ns` is added to `ms`, and is below 1,000,000. */
  readonly modified?: { readonly ms: number; readonly ns?: number };
  readonly owner?: FileOwner;
  /** Null removes a key. Keys that are not named stay. */
  readonly metadata?: Readonly<Record<string, string | null>>;
}

/** The attributes of a directory. `ifAbsent: false` replaces those of an existing one. */
export type DirectoryOptions = OperationOptions &
  Pick<PutOptions, "ifAbsent" | "modifiedAtMs" | "modifiedNs" | "mode" | "owner" | "metadata" | "by">;

/** The facts about one version of a file. */
export interface FileVersion {
  readonly version: number;
  /** The version is a deletion. */
  readonly tombstone: boolean;
  /** The operation that created the version. `random` is its id, which `ifVersion` takes. */
  readonly operation: { readonly random: string };
  readonly sizeBytes: number;
  /** `xxh3:` and 16 hex digits, as the xxhsum tool prints it. Empty after a multipart upload or a change in place. */
  readonly checksum: string;
  readonly contentType: string;
  readonly metadata: Readonly<Record<string, string>>;
  readonly modifiedAtMs: number;
  /** To be added to `modifiedAtMs`. */
  readonly modifiedNs: number;
  readonly writtenAtMs: number;
  /** Permission bits. 0 means unknown, and 0o100000 none. */
  readonly mode: number;
  readonly owner?: FileOwner | null;
  readonly by: string;
  /** HTTP headers that S3 clients get with this version, with names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
}

/** A rule of a bucket that a change has bypassed. `unreadableSettings` means that the rules could not be checked. */
export interface RuleWarning {
  readonly bucket: string;
  readonly rule: "quota" | "defaultRetention" | "readOnlyCopy" | "unreadableSettings";
  readonly message: string;
}

export interface PutResult {
  readonly path: string;
  readonly version: number;
  /** The id of the operation that created the version. With it, `ifVersion` can take this result. */
  readonly random: string;
  readonly sizeBytes: number;
  readonly checksum: string;
  readonly guarantee: Guarantee;
  /** Replicas that held the version durably when the put was answered. */
  readonly acks: number;
  readonly elapsedMs: number;
  /** The coordinator. */
  readonly node: string;
  /** The rules of buckets that the change has bypassed. Missing if there are none. */
  readonly warnings?: readonly RuleWarning[];
}

export interface HeadOptions extends OperationOptions {
  /** 0, the default, means the current version. */
  readonly version?: number;
}

export interface ReadOptions extends OperationOptions {
  /** 0, the default, means the current version. */
  readonly version?: number;
  readonly consistency?: "strong" | "eventual";
}

export interface GetOptions extends ReadOptions {
  /** Bytes start … end, inclusive. An `end` beyond the last byte means the last byte. */
  readonly range?: { readonly start: number; readonly end: number };
}

export interface ReadFacts {
  readonly path: string;
  readonly version: FileVersion;
  readonly guarantee: Guarantee;
  /** For eventual reads, if the replica knows it: the answer includes every put that was acknowledged at least this long ago. */
  readonly ageMs?: number;
  /** The node that sent the head. */
  readonly node: string;
}

export interface GetResult extends ReadFacts {
  /** The bytes, verified before they are yielded. Can be iterated once. */
  readonly body: AsyncIterable<Uint8Array>;
  /** A faster alternative to `body`: each piece is overwritten once the next one is requested. */
  readonly passingBody: AsyncIterable<Uint8Array>;
}

export interface ReadResult extends ReadFacts {
  readonly bytes: Uint8Array;
}

export interface FileChunk {
  /** The chunk's offset in the file. */
  readonly offset: number;
  readonly bytes: Uint8Array;
}

export interface ChangeOptions extends OperationOptions {
  readonly by?: string;
}

export interface RestoreOptions extends ChangeOptions {
  /** Restore a numbered version only if this is the current version or deletion. */
  readonly ifVersion?: ExpectedVersion;
}

export interface CopyOptions extends ChangeOptions {
  /** The version to copy. 0, the default, means the current version. */
  readonly version?: number;
}

export interface RemoveOptions extends ChangeOptions {
  /** Write a tombstone even if there is no file, as S3 does in a bucket with versioning. */
  readonly always?: boolean;
  readonly ifVersion?: ExpectedVersion;
  /** False: the file does not go to the trash, unless versioning or a lock keeps it. Earlier files of this name stay there. */
  readonly trash?: boolean;
}

export interface MoveOptions extends ChangeOptions {
  /** Fail with ALREADY_EXISTS if the target exists. */
  readonly ifAbsent?: boolean;
  /** False: the old name keeps no versions of the file. See RemoveOptions. */
  readonly trash?: boolean;
}

export type FinishMoveOptions = Omit<MoveOptions, "ifAbsent">;

export interface MoveDirectoryOptions extends FinishMoveOptions {
  /** The maximum number of files and directories below the source. The default and the upper limit is 100,000. */
  readonly entriesMax?: number;
}

export interface ListOptions {
  readonly recursive?: boolean;
  /** Only files that this node should hold, even if it is down. Takes its name, number or address. */
  readonly node?: string | number;
  /** Maximum number of entries. */
  readonly limit?: number;
  /** Only entries after this path. */
  readonly after?: string;
  /** Makes `trash` also list the old names of moved files, with `moved` set. Each name then shows its newest file. */
  readonly withMoved?: boolean;
  /** Do not wait for the DataNodes' change logs. The answer may be outdated. */
  readonly eventual?: boolean;
  /** How long to look for a SuperNode that answers; default: 4.3 s. */
  readonly reachMs?: number;
  /** Do not fail if the list may lack recent changes. Its field `incomplete` then says so. */
  readonly allowIncomplete?: boolean;
}

/**
 * The entries, ordered by the bytes of their paths. They are fetched during iteration. If the list may lack recent changes, the
 * iteration throws QdfsError LISTING_INCOMPLETE after the last entry.
 */
export interface FileList extends AsyncIterable<FileEntry> {
  /**
   * Valid once the iteration has ended. Empty if the list has every put that returned before it began. Otherwise it says what may
   * be missing.
   */
  readonly incomplete: string;
}

export interface WatchOptions {
  /** The `position` of an earlier event: resumes there. `start`: first everything that is kept. Default: from now on. */
  readonly after?: string;
  /** Ends the iteration, but first waits for the request in progress. Usually that takes three seconds at most. */
  readonly signal?: AbortSignal;
  /** Called when the watch begins to wait for servers that do not answer. If set, the watch also waits for them at the start. */
  readonly onTrouble?: (error: Error) => void;
}

/** `position`: pass it as `after` once you have processed the event, and you miss nothing. */
export type WatchEvent =
  | ({ readonly kind: "version"; readonly position: string } & WatchedVersion)
  /** Says what may be missing here, such as versions that were not kept for long enough. */
  | { readonly kind: "gap"; readonly position: string; readonly gap: string }
  /** Nothing new, only a later position. Without `after`, the first event is one of these. */
  | { readonly kind: "position"; readonly position: string };

/** A new version of a file. */
export interface WatchedVersion {
  readonly path: string;
  readonly version: number;
  /** The version is a deletion. */
  readonly deleted: boolean;
  readonly sizeBytes: number;
  readonly modifiedAtMs: number;
  readonly writtenAtMs: number;
  readonly by: string;
  readonly checksum: string;
  /** A symbolic link. */
  readonly link: boolean;
}

export interface FileEntry {
  readonly path: string;
  readonly directory: boolean;
  /** A symbolic link. */
  readonly link: boolean;
  readonly sizeBytes: number;
  readonly version: number;
  readonly modifiedAtMs: number;
  readonly writtenAtMs: number;
  readonly by: string;
  readonly checksum: string;
}

export interface ChangeResult {
  readonly path: string;
  /** The new version. For a removal, this is the tombstone. */
  readonly version: number;
  /** The id of the operation that created the version. */
  readonly random: string;
  readonly elapsedMs: number;
  readonly node: string;
  /** The rules of buckets that the change has bypassed. Missing if there are none. */
  readonly warnings?: readonly RuleWarning[];
}

export interface RestoreResult extends ChangeResult {
  /** The version whose content the new one has. */
  readonly restored: number;
}
