/** The lock calls that a mount offers to a kernel. Nodes and handles are those of FileSystem. */

/** The highest offset that Linux knows. A lock that ends here covers all bytes that the file will ever have. */
export const LAST_BYTE = 2n ** 63n - 1n;

/** An inclusive byte range, together with its lock owner. */
export interface OwnedRange {
  /** The kernel's id of a process (`fcntl`) or of an open file (`flock`, OFD locks). */
  readonly owner: bigint;
  /** The call is `flock`, and not `fcntl`. */
  readonly flock: boolean;
  readonly first: bigint;
  readonly last: bigint;
}

export interface FileLock extends OwnedRange {
  readonly exclusive: boolean;
  /** The file handle through which the lock was taken. */
  readonly handle: number;
  /** 0: the process is on another machine, or in a PID namespace that the mount cannot see. */
  readonly pid: number;
}

export type BlockingLock = Pick<FileLock, "exclusive" | "first" | "last" | "pid">;

export interface LockRequest {
  readonly node: number;
  readonly lock: FileLock;
  /** Whether a process has a shared, writable mapping of the file with this inode number. False if that cannot be found out. */
  readonly hasMapped: (pid: number, inode: bigint) => Promise<boolean>;
}

/** All calls reject with a MountError. */
export interface LockCalls {
  /**
   * Takes or converts a lock. With `waitUntil`, it waits for the lock until that signal fires (EINTR). Without it, it fails with
   * EAGAIN. Other errors: EDEADLK, ENOLCK, and EIO if the cluster does not answer or the mount has lost the file's locks.
   */
  take(request: LockRequest, waitUntil?: AbortSignal): Promise<void>;
  /** One of the locks that keep this one from being taken, as F_GETLK reports it. */
  test(request: LockRequest): Promise<BlockingLock | undefined>;
  /** Stores the file's changes first. The range is unlocked even if that fails. */
  unlock(node: number, range: OwnedRange): Promise<void>;
  /** Ends the locks that were taken through a handle. To be called before the handle is released. */
  releaseHandle(node: number, handle: number): Promise<void>;
  /** The kernel is writing back a page that a program has changed through a mapping. */
  noteMappedWrite(node: number): void;
}
