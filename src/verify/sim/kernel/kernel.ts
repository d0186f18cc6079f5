/**
 * A model of the caches that Linux keeps above a FUSE file system, with the features that src/frontends/mount/fuse asks for. It
 * lets tests and the simulator use a mount without /dev/fuse. Programs make their calls through program.ts.
 *
 * It has no permissions, no mapped files and no reading ahead, and it does not follow symbolic links.
 */

import { Semaphore } from "../../../core/base/concurrency/semaphore.ts";
import { assert } from "../../../core/base/errors.ts";
import type { Clock } from "../../../core/ports.ts";
import { MountError } from "../../../frontends/mount/errors.ts";
import {
  type Caller,
  type FileSystem,
  type Kernel,
  type NodeId,
  ROOT_NODE,
  type Stat,
  UNKNOWN_PID,
} from "../../../frontends/mount/types.ts";
import { Inode } from "./inode.ts";

export interface KernelOptions {
  /** Default: 4,096. */
  readonly pageBytes?: number;
  /** Awaited before each request and after each answer, to simulate a thread waiting for a CPU. */
  readonly pause?: () => Promise<void>;
  /** The mount runs in a PID namespace of its own, and cannot see the ids of its callers. */
  readonly hidesPids?: boolean;
}

/** One try of a system call. */
export interface Call {
  readonly caller: Caller;
  /** The first try has ended with ESTALE, so every name is looked up again. */
  readonly isRetry: boolean;
  /** The inodes that the call holds, which are released when it ends. */
  readonly held: Inode[];
}

export class ModelKernel implements Kernel {
  readonly pageBytes: number;
  /** Serializes renames between directories. */
  readonly renames = new Semaphore(1);
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #pause: (() => Promise<void>) | undefined;
  readonly #hidesPids: boolean;
  readonly #notices = new Semaphore(1);
  readonly #inodes = new Map<NodeId, Inode>();
  /** Requests that no program waits for. */
  readonly #background = new Set<Promise<void>>();
  #files: FileSystem | undefined;
  #counter = 0;
  readonly #lockOwners = new WeakMap<object, bigint>();
  #lastLockOwner = 0n;

  constructor(clock: Pick<Clock, "monotonicMs">, { pageBytes = 4096, pause, hidesPids = false }: KernelOptions = {}) {
    this.#clock = clock;
    this.pageBytes = pageBytes;
    this.#pause = pause;
    this.#hidesPids = hidesPids;
  }

  /** The process id as the mount sees it. */
  pidOf(pid: number): number {
    return this.#hidesPids ? UNKNOWN_PID : pid;
  }

  /** Mounts a file system that was made with this kernel. */
  async attach(files: FileSystem): Promise<void> {
    this.#files = files;
    const root = new Inode(await files.stat(ROOT_NODE));
    root.holds = Number.POSITIVE_INFINITY;
    this.#inodes.set(ROOT_NODE, root);
  }

  get files(): FileSystem {
    assert(this.#files !== undefined, "a file system is attached before it is used");
    return this.#files;
  }

  get root(): Inode {
    const root = this.#inodes.get(ROOT_NODE);
    assert(root !== undefined, "a file system is attached before it is used");
    return root;
  }

  /** Number of inodes that the kernel has not forgotten, excluding the root. */
  get nodeCount(): number {
    return this.#inodes.size - 1;
  }

  /** The attribute version counter. Read it before sending a request whose answer has attributes. */
  get counter(): number {
    return this.#counter;
  }

  async ask<T>(request: (files: FileSystem) => Promise<T>): Promise<T> {
    await this.#pause?.();
    try {
      return await request(this.files);
    } finally {
      await this.#pause?.();
    }
  }

  /** The owner of a process's `fcntl` locks, by its table of descriptors. */
  lockOwnerOf(descriptors: object): bigint {
    const owner = this.#lockOwners.get(descriptors) ?? ++this.#lastLockOwner;
    this.#lockOwners.set(descriptors, owner);
    return owner;
  }

  /** Runs `work` in the background. Only `idle` waits for it. */
  later(work: Promise<void>): void {
    const ended = work.finally(() => this.#background.delete(ended));
    this.#background.add(ended);
  }

  /** Waits until all closed files are released. */
  async idle(): Promise<void> {
    while (this.#background.size > 0) await Promise.all(this.#background);
  }

  invalidate(node: NodeId, withPages: boolean): Promise<void> {
    return withPages ? this.#inOrder(() => this.#invalidate(node, true)) : this.#invalidate(node, false);
  }

  async #invalidate(node: NodeId, withPages: boolean): Promise<void> {
    await this.#pause?.();
    const inode = this.#inodes.get(node);
    if (inode === undefined) return;
    this.changed(inode);
    inode.modeValidUntilMs = Number.NEGATIVE_INFINITY;
    if (!withPages) return;
    await Promise.allSettled(inode.transfers);
    inode.pages.clear();
  }

  invalidateName(parent: NodeId, name: string): Promise<void> {
    return this.#inOrder(async () => {
      await this.#pause?.();
      const directory = this.#inodes.get(parent);
      await directory?.locked("exclusive", async () => this.dropName(directory, name));
    });
  }

  /** A real mount sends the notices that may wait from one thread, so none of them overtakes another. */
  async #inOrder(notice: () => Promise<void>): Promise<void> {
    await this.#notices.wait();
    await notice().finally(() => this.#notices.give());
  }

  /** Evicts all unused cache entries, as under memory pressure. */
  dropCaches(directory = this.root): void {
    for (const [name, { inode }] of [...directory.entries]) {
      this.dropCaches(inode);
      if (inode.holds === 1 && inode.entries.size === 0) this.dropName(directory, name);
    }
  }

  // ------------------------------------------------------------------------------------------------- attributes

  /** The kernel knows that the attributes have changed, and asks for them when it next needs them. */
  changed(inode: Inode, sizeBytes = inode.stat.sizeBytes): void {
    this.#counter += 1;
    inode.changedAt = this.#counter;
    inode.stat = { ...inode.stat, sizeBytes };
    inode.validUntilMs = Number.NEGATIVE_INFINITY;
  }

  /** Takes the attributes from the answer to a request that was made when `counter` was `askedAt`, unless it has newer ones. */
  learn(inode: Inode, stat: Stat, askedAt: number): void {
    if (inode.changedAt > askedAt || inode.isResizing) return;
    const { sizeBytes, modified } = inode.stat;
    if (stat.sizeBytes !== sizeBytes || stat.modified.ms !== modified.ms || stat.modified.ns !== modified.ns) inode.pages.clear();
    this.changed(inode);
    inode.stat = stat;
    inode.validUntilMs = this.#clock.monotonicMs() + stat.validMs;
    inode.modeValidUntilMs = inode.validUntilMs;
  }

  /** Asks for the attributes of a file if the check of its permissions needs that. */
  async checkPermissions(inode: Inode): Promise<void> {
    if (this.#clock.monotonicMs() >= inode.modeValidUntilMs) await this.attributes(inode);
  }

  /** Returns the cached attributes, or requests them if they have expired. */
  async attributes(inode: Inode): Promise<Stat> {
    if (this.#clock.monotonicMs() < inode.validUntilMs) return inode.stat;
    const askedAt = this.#counter;
    const stat = await this.ask((files) => files.stat(inode.stat.node));
    this.learn(inode, stat, askedAt);
    return stat;
  }

  // ------------------------------------------------------------------------------------------------------ names

  /**
   * Resolves a name to its inode. `isLocked`: the caller holds the directory's lock. `isForced`: look the name up even if its
   * cache entry has not expired. Missing names are never cached.
   */
  async entry(
    call: Call,
    directory: Inode,
    name: string,
    { isLocked = false, isForced = false } = {},
  ): Promise<Inode | undefined> {
    if (!directory.isDirectory) throw new MountError("ENOTDIR");
    const known = directory.entries.get(name);
    if (known !== undefined) {
      const inode = this.hold(call, known.inode);
      if (!isForced && !call.isRetry && this.#clock.monotonicMs() < known.validUntilMs) return inode;
      const askedAt = this.#counter;
      // Whatever goes wrong here, the name is dropped and looked up once more.
      const stat = await this.#lookUp(call, directory, name).catch((error) => void rethrowBug(error));
      if (stat?.node === inode.stat.node) {
        inode.references += 1;
        this.learn(inode, stat, askedAt);
        known.validUntilMs = this.#nameValidUntilMs(stat);
        return inode;
      }
      if (stat !== undefined) this.files.forget(stat.node, 1);
      if (directory.entries.get(name) === known) this.dropName(directory, name);
    }
    const lookUp = async (): Promise<Inode | undefined> => {
      const askedAt = this.#counter;
      const stat = await this.#lookUp(call, directory, name);
      return stat && this.hold(call, this.link(directory, name, stat, askedAt));
    };
    return await (isLocked ? lookUp() : directory.locked("shared", lookUp));
  }

  async #lookUp({ caller }: Call, directory: Inode, name: string): Promise<Stat | undefined> {
    try {
      return await this.ask((files) => files.lookUp(directory.stat.node, name, caller));
    } catch (error) {
      if (error instanceof MountError && error.errno === "ENOENT") return undefined;
      throw error;
    }
  }

  /** Caches a name from an answer that increments the lookup count. */
  link(directory: Inode, name: string, stat: Stat, askedAt: number): Inode {
    const inode = this.#inodes.get(stat.node) ?? new Inode(stat);
    this.#inodes.set(stat.node, inode);
    inode.references += 1;
    this.learn(inode, stat, askedAt);
    this.setName(directory, name, inode, this.#nameValidUntilMs(stat));
    return inode;
  }

  #nameValidUntilMs({ validMs, isNameUncached }: Stat): number {
    return this.#clock.monotonicMs() + (isNameUncached ? 0 : validMs);
  }

  setName(directory: Inode, name: string, inode: Inode, validUntilMs: number): void {
    inode.holds += 1;
    this.dropName(directory, name);
    directory.entries.set(name, { inode, validUntilMs });
  }

  dropName(directory: Inode, name: string): void {
    const dentry = directory.entries.get(name);
    directory.entries.delete(name);
    if (dentry !== undefined) this.release(dentry.inode);
  }

  /** Expires a cached name, so that it is looked up on its next use. */
  expire(directory: Inode, name: string): void {
    const dentry = directory.entries.get(name);
    if (dentry !== undefined) dentry.validUntilMs = Number.NEGATIVE_INFINITY;
  }

  hold({ held }: Pick<Call, "held">, inode: Inode): Inode {
    inode.holds += 1;
    held.push(inode);
    return inode;
  }

  release(inode: Inode): void {
    inode.holds -= 1;
    if (inode.holds > 0) return;
    for (const name of [...inode.entries.keys()]) this.dropName(inode, name);
    this.#inodes.delete(inode.stat.node);
    this.files.forget(inode.stat.node, inode.references);
  }
}

/** A mount rejects with a MountError. Anything else is a bug. */
export function rethrowBug(error: unknown): MountError {
  if (error instanceof MountError) return error;
  throw error;
}
