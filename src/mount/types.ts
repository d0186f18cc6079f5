/**
 * What a mount offers to a kernel, and what it needs of the machine. Nothing here knows FUSE, so the simulator can run mounts,
 */
import type { LockCalls } from "./locks/types.ts";

/** The kernel's name for a file or directory. It is never used again. */
export type NodeId = number;
export const ROOT_NODE: NodeId = 1;

/** An open file or directory. */
export type HandleId = number;

export type FileType = "file" | "directory" | "link";

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** The kernel gives this id to processes outside the mount's PID namespace. */
export const UNKNOWN_PID = 0;

/** The process that makes a call. */
export interface Caller extends Owner {
  /** The id of its thread, or UNKNOWN_PID. */
  readonly pid: number;
}

/** A descriptor for writing that is being closed. */
export interface Closed {
  readonly inode: bigint;
  readonly appends: boolean;
  /** The id of the thread that opened it. */
  readonly opener: number;
}

/** The process that closes a descriptor. The kernel does not say whether that is the last one, so the mount has to ask. */
export interface Closer {
  /** The id of its thread, or UNKNOWN_PID. */
  readonly pid: number;
  /** Whether this thread is running in another process. False if that cannot be found out. */
  isOtherProcess(thread: number): Promise<boolean>;
  /** Whether it, the thread that opened the file, or a relative of theirs still has a descriptor like the one that is closed. */
  isOpenElsewhere(closed: Closed): Promise<boolean>;
}

/** A time as versions have it: ms since the Unix epoch, and ns to be added. */
export interface Time {
  readonly ms: number;
  readonly ns: number;
}

export interface Stat extends Owner {
  readonly node: NodeId;
  /** The number that programs see. It is the same on every mount, and commits and renames keep it. */
  readonly inode: bigint;
  readonly type: FileType;
  /** Permission bits. */
  readonly mode: number;
  /** 0: it has no name any more. */
  readonly links: 0 | 1;
  readonly sizeBytes: number;
  /** Also stands for the time of the last access. */
  readonly modified: Time;
  readonly changedAtMs: number;
  /** How long the kernel may keep this, and the name. */
  readonly validMs: number;
  /** The kernel may keep only the attributes, and must look the name up for each call. */
  readonly isNameUncached?: true;
}

export interface AttributeChanges {
  readonly sizeBytes?: number;
  readonly mode?: number;
  readonly uid?: number;
  readonly gid?: number;
  readonly modified?: Time | "now";
}

export interface OpenFlags {
  readonly writes: boolean;
  readonly appends: boolean;
  readonly truncates: boolean;
  /** Only for `create`. */
  readonly isExclusive?: boolean;
}

export interface Opened {
  readonly handle: HandleId;
  /** False: the kernel must drop the pages that it has of this file. */
  readonly keepsPages: boolean;
}

export interface DirectoryEntry {
  readonly name: string;
  readonly stat: Stat;
  /** The offset at which the listing goes on. */
  readonly next: number;
}

export interface Space {
  /** As files can use them, so without the space of further copies. */
  readonly totalBytes: number;
  readonly freeBytes: number;
  readonly files: number;
}

/**
 * The calls of a kernel. Any number may run at a time. All reject with a MountError (errors.ts), and anything else is a bug.
 *
 * A Stat from `lookUp`, `create`, `makeDirectory` or `makeLink` counts one reference to its node, which `forget` gives back.
 */
export interface FileSystem {
  lookUp(parent: NodeId, name: string, caller: Caller): Promise<Stat>;
  forget(node: NodeId, references: number): void;
  stat(node: NodeId): Promise<Stat>;
  /** `handle`: the call was made through it, as `ftruncate` is. */
  setAttributes(node: NodeId, changes: AttributeChanges, handle?: HandleId): Promise<Stat>;

  /** Rejects with ESTALE if the kernel's attributes are outdated. It then looks the name up, and opens it once more. */
  open(node: NodeId, flags: OpenFlags, caller: Caller): Promise<Opened>;
  /** For a name that `lookUp` has just missed. */
  create(parent: NodeId, name: string, mode: number, flags: OpenFlags, caller: Caller): Promise<Opened & { readonly stat: Stat }>;
  /** Fewer bytes only at the end of the file. The pieces belong to the caller, who may free them. */
  read(handle: HandleId, offset: number, sizeBytes: number): Promise<readonly Uint8Array[]>;
  /**
   * `bytes` must stay as they are until the call has ended. `writer`: the id of the thread, or "mapping" if the kernel writes
   * mapped pages back.
   */
  write(handle: HandleId, offset: number | "end", bytes: Uint8Array, writer: number | "mapping"): Promise<void>;
  /** A descriptor is being closed. Commits the changes, unless they are those of a process that still has the file open. */
  flush(handle: HandleId, closer: Closer): Promise<void>;
  sync(handle: HandleId): Promise<void>;
  /**
   * The last descriptor and the last mapping are gone. Commits what is left, and logs a failure, because nobody waits for this.
   */
  release(handle: HandleId): Promise<void>;

  makeLink(parent: NodeId, name: string, target: Uint8Array, caller: Caller): Promise<Stat>;
  readLink(node: NodeId): Promise<Uint8Array>;
  makeDirectory(parent: NodeId, name: string, mode: number, caller: Caller): Promise<Stat>;
  unlink(parent: NodeId, name: string): Promise<void>;
  removeDirectory(parent: NodeId, name: string): Promise<void>;
  rename(parent: NodeId, name: string, newParent: NodeId, newName: string, mayReplace: boolean): Promise<void>;

  openDirectory(node: NodeId): HandleId;
  /**
   * Offers entries from `offset` on, "." and ".." first, until `take` returns false. Offset 0 lists the directory anew. Each
   * entry that is taken counts one reference, except for those two.
   */
  readDirectory(handle: HandleId, offset: number, take: (entry: DirectoryEntry) => boolean): Promise<void>;
  releaseDirectory(handle: HandleId): void;

  /** Extended attributes, by their full names, as in `user.colour`. */
  listXattrs(node: NodeId): Promise<readonly string[]>;
  getXattr(node: NodeId, name: string): Promise<Uint8Array>;
  setXattr(node: NodeId, name: string, value: Uint8Array, only?: "create" | "replace"): Promise<void>;
  removeXattr(node: NodeId, name: string): Promise<void>;

  /** Undefined: the kernel keeps `flock` and `fcntl` locks itself, so they hold only within this mount. */
  readonly locks?: LockCalls | undefined;

  /** For the file system of this node. In a bucket with a quota, that is the bucket. */
  space(node?: NodeId): Promise<Space>;
  /**
   * Commits all open files with their mapped pages, and refuses further changes with EROFS. Resolves with the number of files
   * that could not be stored.
   */
  stop(): Promise<number>;
}

export interface MountOptions {
  /** The directory of the cluster that is mounted. */
  readonly root: string;
  readonly isReadOnly: boolean;
  /** Shows the files as they were at this time, read-only. */
  readonly atMs?: number | undefined;
  /** Whether every directory has a hidden `.versions`. */
  readonly hasVersions: boolean;
  /** Whether `flock` and `fcntl` locks hold across mounts. Those of a read-only mount never do. */
  readonly sharesLocks?: boolean;
  /** After this time without a renewal, another mount may take locks over. Default: LEASE_MS. All mounts must agree on it. */
  readonly leaseMs?: number;
  /** Of files that have none. */
  readonly owner: Owner;
  /** Who makes the changes, as versions record it. */
  readonly by: string;
  /** The name of this machine, for conflict files. */
  readonly host: string;
  /** How long a call waits for a quorum. */
  readonly timeoutMs: number;
  /** How long appended bytes wait for their write-back. Default: WRITE_BACK_MS. */
  readonly writeBackMs?: number;
}

/** Notices to the kernel. */
export interface Kernel {
  /**
   * Makes it drop the attributes of a node, and its pages if `withPages`. With pages, this waits for reads and writes of the
   * node, and it first writes the pages that were changed through a mapping.
   */
  invalidate(node: NodeId, withPages: boolean): Promise<void>;
  /** Makes it look a name up again. This waits for calls that change the directory. */
  invalidateName(parent: NodeId, name: string): Promise<void>;
  /**
   * Puts bytes into its pages of a file, and raises its size of the file to their end. Linux uses that size for appends and for
   * page faults without asking again, even after `invalidate`. The simulator's model has no such calls.
   */
  store?(node: NodeId, offset: number, bytes: Uint8Array): Promise<void>;
}
