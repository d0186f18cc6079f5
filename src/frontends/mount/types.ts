/** The interface between a mount and the kernel. It does not depend on FUSE, so the simulator can run mounts too. */
import type { LockCalls } from "./locks/types.ts";

/** The ID by which the kernel refers to a file or directory. IDs are never reused. */
export type NodeId = number;
export const ROOT_NODE: NodeId = 1;

/** The ID of an open file or directory. */
export type HandleId = number;

export type FileType = "file" | "directory" | "link";

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** The PID that the kernel reports for processes outside the mount's PID namespace. */
export const UNKNOWN_PID = 0;

/** The process that makes a call. */
export interface Caller extends Owner {
  /** The ID of the calling thread, or UNKNOWN_PID. */
  readonly pid: number;
}

/** A writable descriptor that is being closed. */
export interface ClosingDescriptor {
  readonly inode: bigint;
  readonly appends: boolean;
  /** The ID of the thread that opened the descriptor. */
  readonly opener: number;
}

/**
 * The process that closes a descriptor. The kernel does not report whether it is the last descriptor, so the mount must check.
 */
export interface Closer {
  /** The ID of the calling thread, or UNKNOWN_PID. */
  readonly pid: number;
  /** Whether the given thread belongs to another process. Returns false if that cannot be determined. */
  isOtherProcess(thread: number): Promise<boolean>;
  /** Whether the closer, the opener or a related process still has a descriptor that matches the closed one. */
  isOpenElsewhere(closed: ClosingDescriptor): Promise<boolean>;
}

/** A timestamp as versions store it: milliseconds since the Unix epoch, plus nanoseconds. */
export interface Time {
  readonly ms: number;
  readonly ns: number;
}

export interface Stat extends Owner {
  readonly node: NodeId;
  /** The inode number that programs see. It is the same on every mount, and survives commits and renames. */
  readonly inode: bigint;
  readonly type: FileType;
  /** Permission bits. */
  readonly mode: number;
  /** The link count. It is 0 after the file has been removed. */
  readonly links: 0 | 1;
  readonly sizeBytes: number;
  /** The mtime, which is also reported as the atime. */
  readonly modified: Time;
  readonly changedAtMs: number;
  /** How long the kernel may cache the attributes and the name. */
  readonly validMs: number;
  /** The kernel may cache only the attributes, and must look up the name for each system call. */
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
  /** Whether O_EXCL was given. Only `create` uses it. */
  readonly isExclusive?: boolean;
}

export interface OpenedHandle {
  readonly handle: HandleId;
  /** If false, the kernel must drop its cached pages of this file. */
  readonly keepsPages: boolean;
}

export interface DirectoryEntry {
  readonly name: string;
  readonly stat: Stat;
  /** The directory offset of the next entry. */
  readonly next: number;
}

export interface Space {
  /** The capacity available to files, which excludes the space that replicas take. */
  readonly totalBytes: number;
  readonly freeBytes: number;
  readonly files: number;
}

/**
 * The operations that the kernel calls. Any number may run concurrently. They reject with a MountError (errors.ts); any other
 * error is a bug.
 *
 * Each Stat returned by `lookUp`, `create`, `makeDirectory` or `makeLink` adds one reference to its node. `forget` releases it.
 */
export interface FileSystem {
  lookUp(parent: NodeId, name: string, caller: Caller): Promise<Stat>;
  forget(node: NodeId, references: number): void;
  stat(node: NodeId): Promise<Stat>;
  /** `handle` is set if the call was made through an open descriptor, as with `ftruncate`. */
  setAttributes(node: NodeId, changes: AttributeChanges, handle?: HandleId): Promise<Stat>;

  /** Rejects with ESTALE if the kernel's attributes are outdated. The kernel then repeats the lookup and the open once. */
  open(node: NodeId, flags: OpenFlags, caller: Caller): Promise<OpenedHandle>;
  /** Creates and opens a file. The kernel calls this after `lookUp` has found no such name. */
  create(
    parent: NodeId,
    name: string,
    mode: number,
    flags: OpenFlags,
    caller: Caller,
  ): Promise<OpenedHandle & { readonly stat: Stat }>;
  /** Returns fewer bytes than requested only at the end of the file. The caller owns the returned buffers and may free them. */
  read(handle: HandleId, offset: number, sizeBytes: number): Promise<readonly Uint8Array[]>;
  /**
   * The caller must not modify `bytes` until the call has finished. `writer` is the thread's ID, or "mapping" if the kernel is
   * writing back memory-mapped pages. `appends` says that the descriptor has O_APPEND.
   */
  write(handle: HandleId, offset: number, bytes: Uint8Array, writer: number | "mapping", appends?: boolean): Promise<void>;
  /** Called for every `close`. Commits the changes, unless they belong to a process that still has the file open. */
  flush(handle: HandleId, closer: Closer): Promise<void>;
  sync(handle: HandleId): Promise<void>;
  /**
   * Called when the last descriptor and the last memory mapping are gone. Commits the remaining changes. A failure is only
   * logged, because no program waits for the result.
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
   * Passes entries to `take` until it returns false, starting at `offset`. "." and ".." come first, and offset 0 starts a new
   * listing. Each accepted entry adds one reference to its node, except for "." and "..".
   */
  readDirectory(handle: HandleId, offset: number, take: (entry: DirectoryEntry) => boolean): Promise<void>;
  releaseDirectory(handle: HandleId): void;

  /** The calls for extended attributes use full names, such as `user.colour`. */
  listXattrs(node: NodeId): Promise<readonly string[]>;
  getXattr(node: NodeId, name: string): Promise<Uint8Array>;
  setXattr(node: NodeId, name: string, value: Uint8Array, only?: "create" | "replace"): Promise<void>;
  removeXattr(node: NodeId, name: string): Promise<void>;

  /** If undefined, the kernel manages `flock` and `fcntl` locks itself, so they hold only within this mount. */
  readonly locks?: LockCalls | undefined;

  /** Returns the figures for `df`. For a node in a bucket with a quota, they describe that bucket. */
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
  /** Whether `flock` and `fcntl` locks hold across mounts. On a read-only mount they are always local. */
  readonly sharesLocks?: boolean;
  /** The lease timeout, after which another mount may take over the locks. It must be equal on all mounts. Default: LEASE_MS. */
  readonly leaseMs?: number;
  /** The owner shown for files that have no stored owner. */
  readonly owner: Owner;
  /** The author that new versions record. */
  readonly by: string;
  /** The name of this machine, for conflict files. */
  readonly host: string;
  /** How long a call waits for a quorum. */
  readonly timeoutMs: number;
  /** How long appended bytes wait for their write-back. Default: WRITE_BACK_MS. */
  readonly writeBackMs?: number;
}

/** Notifications that the mount sends to the kernel. */
export interface Kernel {
  /**
   * Invalidates the node's cached attributes, and also its cached pages if `withPages` is set. Invalidating pages waits for the
   * node's pending reads and writes, and first writes back pages that were changed through a memory mapping.
   */
  invalidate(node: NodeId, withPages: boolean): Promise<void>;
  /** Invalidates a cached directory entry. This waits for pending calls that change the directory. */
  invalidateName(parent: NodeId, name: string): Promise<void>;
  /**
   * Writes bytes into the kernel's page cache, and extends the cached file size to cover them. Linux uses the cached size for
   * appends and page faults without revalidating it, even after `invalidate`. The simulated kernel does not implement this.
   */
  store?(node: NodeId, offset: number, bytes: Uint8Array): Promise<void>;
}
