/**
 * The `flock` and `fcntl` locks of one file on one mount. The table lists the locks that programs hold, and the mount's lease
 * always covers them (P50). A sole lease excludes all other mounts, so locks can be granted from memory. A mutex serializes the
 * calls; a call that waits for a file lock releases the mutex between attempts.
 */

import { leaseGone } from "../../client/files/mutate.ts";
import { Semaphore } from "../../core/base/concurrency/semaphore.ts";
import { isOperatingFailure, messageOf } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { LineLimit } from "../../core/base/line-limit.ts";
import { LEASED_LOCKS_MAX } from "../../core/limits.ts";
import type { Cancel } from "../../core/ports.ts";
import { fileIdOf } from "../../core/register/file-id.ts";
import { isLive } from "../../core/register/head.ts";
import { holdingsConflict, holdsAnything, locksConflict } from "../../core/register/leases.ts";
import type { Head, Lease } from "../../core/wire/generated/messages.ts";
import { MountError } from "./errors.ts";
import type { LockedContent } from "./locked-content.ts";
import { type LeasePorts, NO_LOCKS, OwnLease, SOLE, SOLE_MAPPED, type Terms } from "./locks/lease.ts";
import { isSharedMemory, protectedNames } from "./locks/sqlite-files.ts";
import { LAST_LEASED_BYTE, LockTable, leasedLocks } from "./locks/table.ts";
import type { TakeoverWatch } from "./locks/takeover.ts";
import { type BlockingLock, type FileLock, LAST_BYTE, type LockRequest, type OwnedRange } from "./locks/types.ts";
import type { Node } from "./node.ts";

/** A lease without locks is kept for this long, in case a program takes the next one. */
const LINGER_MS = 1_000;
/** How often the holder of a sole lease polls the file's head for other mounts: while programs are locking, and when idle. */
const [BUSY_WATCH_MS, IDLE_WATCH_MS] = [100, 250];
/** Maximum number of locks on one file on one mount. */
const LOCKS_MAX = 16_384;

export interface FileLocksPorts extends LeasePorts {
  readonly content: LockedContent;
  readonly watch: TakeoverWatch;
  /** Whether the mount is below its limit of sole leases, each of which needs polling. */
  readonly mayBeSole: () => boolean;
  /** Called when a lock is released, or when the lease has ended. */
  readonly onChange: (file: FileLocks) => void;
}

/** Why a lock cannot be taken now. */
export type LockBlocker =
  | { readonly by: "this mount"; readonly lock: FileLock }
  | { readonly by: "another mount"; readonly lock: BlockingLock }
  /** The outcome is still open: another mount has to respond first, or has won a race. */
  | { readonly by: "undecided" };

const UNDECIDED: LockBlocker = { by: "undecided" };
const WHOLE_FILE: BlockingLock = { exclusive: true, first: 0n, last: LAST_BYTE, pid: 0 };

export interface LockAttempt extends LockRequest {
  /** The call blocks until the lock is granted. */
  readonly waits: boolean;
  /** The call has only just begun to wait, so mounts that were already waiting go first. */
  readonly defers: boolean;
}

export class FileLocks {
  readonly table = new LockTable();
  /** The locks hold only within this mount. */
  isLocal: boolean;
  /** The number of lock calls in progress. */
  calls = 0;
  hasMappedWrites = false;
  readonly #ports: FileLocksPorts;
  readonly #lease: OwnLease;
  readonly #mutex = new Semaphore(1);
  /** Updates are retried several times a second, so their failure is logged once a minute. */
  readonly #warnings = new LineLimit(1, 60_000);
  /** The node of the latest call, which provides the file's current name. */
  #node: Node;
  /** The nodes that were open when they were last refreshed to the newest version. */
  #nodes: readonly Node[] = [];
  /** True if `#nodes` still have the newest version, because the lease has been sole since their refresh. */
  #isShown = false;
  #hasMapped: LockRequest["hasMapped"] | undefined;
  /** `failing`: the lease was taken over while it was needed. `failed`: the descriptors have been failed, but locks are left. */
  #loss: "failing" | "failed" | undefined;
  #usedMs = 0;
  #cancelWatch: Cancel | undefined;

  constructor(ports: FileLocksPorts, node: Node, fileId: string, isLocal: boolean) {
    this.#ports = ports;
    this.#node = node;
    this.isLocal = isLocal;
    this.#lease = new OwnLease(ports, node.path, fileId, {
      namedPath: () => (this.#node.standing === "named" && this.#isThisFile(this.#node) ? this.#node.path : undefined),
      onGone: () => this.#onGone(),
    });
  }

  get fileId(): string {
    return this.#lease.fileId;
  }

  get isSole(): boolean {
    return this.#lease.terms.sole;
  }

  /** Nothing is held, and nothing is in progress. */
  get isUnused(): boolean {
    return this.table.isEmpty && this.calls === 0 && this.#lease.id === undefined && this.#loss === undefined;
  }

  #isThisFile({ stored }: Node): boolean {
    return stored !== undefined && fileIdOf(stored) === this.fileId;
  }

  #nowMs(): number {
    return this.#ports.runtime.clock.monotonicMs();
  }

  /** Runs a change of the locks under the mutex, and then schedules the next check of the lease. */
  #change<T>(work: () => Promise<T>): Promise<T> {
    return this.#mutex.run(work).finally(() => this.#scheduleWatch());
  }

  // ------------------------------------------------------------------------------------------- calls of programs

  /** One attempt to take the lock. Returns undefined on success, and otherwise the obstacle. */
  take(node: Node, request: LockAttempt): Promise<LockBlocker | undefined> {
    const { lock } = request;
    const calledMs = this.#nowMs();
    return this.#change(async () => {
      const obstacle = this.#begin(node, request);
      if (obstacle !== undefined) return obstacle;
      if (this.table.all.length >= LOCKS_MAX) throw new MountError("ENOLCK", `${node.path} has ${LOCKS_MAX} locks already`);
      const isDowngrade = !lock.exclusive && this.table.heldIn(lock).some(({ exclusive }) => exclusive);
      if (isDowngrade) await this.#storeBeforeUnlock([lock]);
      if (!this.isLocal && !this.#mayGrantFromMemory(node)) {
        const blocked = await this.#acquire(node, request, calledMs);
        if (blocked !== undefined) return blocked;
      }
      if (!this.isLocal) await this.#ports.content.alignSplitProtected(node);
      this.table.set(lock);
      if (isDowngrade) await this.#unlocked();
      return undefined;
    });
  }

  /** One attempt to test the lock without taking it. Returns undefined if the lock is available. */
  test(node: Node, request: LockRequest): Promise<LockBlocker | undefined> {
    return this.#change(async () => {
      const obstacle = this.#begin(node, request);
      if (obstacle !== undefined || this.isLocal || (this.isSole && this.#isTrusted)) return obstacle;
      await this.#lease.read();
      const wanted = { ...NO_LOCKS, locks: leasedLocks([request.lock]) };
      return await this.#obstacleTo(wanted, request.lock, false, []);
    });
  }

  unlock(ranges: () => readonly OwnedRange[]): Promise<void> {
    return this.#change(async () => {
      const held = ranges().filter((range) => this.table.heldIn(range).length > 0);
      if (held.length === 0) return;
      this.#usedMs = this.#nowMs();
      try {
        await this.#storeBeforeUnlock(held);
      } finally {
        for (const range of held) this.table.remove(range);
        await this.#unlocked();
      }
    });
  }

  /** On unmount: stores the remaining changes and releases the lease. */
  async stop(): Promise<void> {
    await this.#change(() => this.#reporting(() => this.#end()));
    this.#loss = this.table.isEmpty ? undefined : "failed";
  }

  #begin(node: Node, { lock, hasMapped }: LockRequest): LockBlocker | undefined {
    this.#usedMs = this.#nowMs();
    this.#hasMapped = hasMapped;
    if (node.standing === "named" || this.#node.standing !== "named" || this.#node.file === undefined) this.#node = node;
    if (!this.isLocal && node.file?.failure !== undefined) throw node.file.failure;
    const blocker = this.table.blockerOf(lock);
    if (blocker !== undefined) return { by: "this mount", lock: blocker };
    return this.#loss === undefined ? undefined : { by: "another mount", lock: WHOLE_FILE };
  }

  // --------------------------------------------------------------------------------------------------- acquiring

  /** Whether the lease was read recently. If not, the process may have been suspended, and must check the lease again. */
  get #isTrusted(): boolean {
    return this.#nowMs() - this.#lease.seen.atMs < 2 * this.#ports.renewMs;
  }

  /**
   * Whether a lock needs no request to the cluster. The first lock always reads the file's head, because a writer that takes no
   * locks may have created a newer version.
   */
  #mayGrantFromMemory(node: Node): boolean {
    const isCurrent = this.#isShown && this.#nodes.length === 1 && this.#nodes[0] === node;
    return isCurrent && this.isSole && !this.table.isEmpty && this.#isTrusted;
  }

  /** Extends the lease to cover the lock, and refreshes the open nodes to the newest version. */
  async #acquire(node: Node, request: LockAttempt, calledMs: number): Promise<LockBlocker | undefined> {
    const lease = this.#lease;
    this.#isShown &&= this.isSole;
    // Usually no other mount uses the file, so try for a sole lease before reading anything.
    if (lease.id === undefined && this.#ports.mayBeSole()) await lease.extend(SOLE);
    if (!this.isSole) {
      if (lease.seen.atMs <= calledMs) await lease.read();
      const obstacle = await this.#extend(node, request);
      if (obstacle !== undefined) return obstacle;
    }
    const { id } = lease;
    const head = await lease.read();
    if (lease.id === id) await this.#show(head);
    if (id === undefined || lease.id !== id) return UNDECIDED;
    // Two nodes of one file do not share their pages.
    const isSplit = this.#nodes.length > 1 && node.standing !== "named" && isSharedMemory(node.name);
    return isSplit ? { by: "another mount", lock: WHOLE_FILE } : undefined;
  }

  async #extend(node: Node, { lock, waits, defers }: LockAttempt): Promise<LockBlocker | undefined> {
    const lease = this.#lease;
    const { rivals } = lease.seen;
    const isFree = this.table.isEmpty && !rivals.some(holdsAnything);
    if (defers && isFree && !lease.terms.waiting && rivals.some(({ waiting }) => waiting)) return UNDECIDED;
    const isMapped = await this.#isMapped([lock, ...this.table.all]);
    const listed = { ...NO_LOCKS, locks: leasedLocks([lock, ...this.table.all]) };
    const wanted = isMapped ? SOLE_MAPPED : rivals.length === 0 && this.#ports.mayBeSole() ? SOLE : listed;
    const dead: Lease[] = [];
    const obstacle = await this.#obstacleTo(wanted, lock, waits, dead);
    if (obstacle !== undefined || this.#loss !== undefined) return obstacle ?? UNDECIDED;
    const answer = listed.locks.length > LEASED_LOCKS_MAX && !wanted.sole ? "full" : await lease.extend(wanted, dead);
    if (answer === "full") throw new MountError("ENOLCK", `${node.path} has too many locks, or too many mounts lock it`);
    if (answer !== "done") return UNDECIDED;
    if (dead.length > 0)
      this.#ports.runtime.log.warn("took over the locks of a mount that does not answer", { path: lease.path });
    return undefined;
  }

  /** Checks other mounts' leases, as last read, for conflicts. Expired ones that may be taken over are added to `dead`. */
  async #obstacleTo(wanted: Terms, lock: FileLock, waits: boolean, dead: Lease[]): Promise<LockBlocker | undefined> {
    const lease = this.#lease;
    const { rivals, atMs, ownAtMs } = lease.seen;
    const blocking = rivals.filter((rival) => holdingsConflict(rival, wanted));
    const judged = Map.groupBy(blocking, (rival) => this.#ports.watch.judge(rival, atMs, ownAtMs));
    dead.push(...(judged.get("dead") ?? []));
    if (dead.length === blocking.length) return undefined;
    // Storing a lease without locks asks a sole holder to share the file, and reveals the coordinator's clock.
    if (lease.id === undefined || (waits && !lease.terms.waiting)) {
      const answer = await lease.extend({ ...lease.terms, waiting: waits });
      if (answer === "full") throw new MountError("ENOLCK", `too many mounts lock ${lease.path}`);
      return UNDECIDED;
    }
    const [holder] = judged.get("holds") ?? [];
    if (holder === undefined) return UNDECIDED;
    const held = holder.locks.find((one) => leasedLocks([lock]).some((own) => locksConflict(one, own)));
    if (held === undefined) return { by: "another mount", lock: WHOLE_FILE };
    const last = held.last === LAST_LEASED_BYTE ? LAST_BYTE : BigInt(held.last);
    return { by: "another mount", lock: { exclusive: held.exclusive, first: BigInt(held.first), last, pid: 0 } };
  }

  async #show(head: Head | undefined): Promise<void> {
    const { content } = this.#ports;
    const isUndisturbed = this.#isShown;
    this.#isShown = false;
    this.#nodes = content.nodesOf(this.fileId);
    for (const node of this.#nodes) await content.show(node, head?.current);
    if (!isUndisturbed) await content.showProtected(this.#node);
    this.#isShown = this.isSole;
  }

  /** Whether the file is memory-mapped. FUSE does not report mmap, so this uses the name, writes of mapped pages, and /proc. */
  async #isMapped(locks: readonly FileLock[]): Promise<boolean> {
    if (this.hasMappedWrites || isSharedMemory(this.#node.name)) return true;
    for (const { file, cache } of this.#ports.content.nodesOf(this.fileId)) {
      if (cache.inode === undefined || !file?.handles.values().some(({ writes }) => writes)) continue;
      for (const pid of new Set(locks.map(({ pid }) => pid))) if (await this.#hasMapped?.(pid, cache.inode)) return true;
    }
    return false;
  }

  // --------------------------------------------------------------------------------------------------- releasing

  /** Commits changes before an unlock. With a sole lease, mapped pages and SQLite's side files wait until another mount asks. */
  async #storeBeforeUnlock(ranges: readonly OwnedRange[]): Promise<void> {
    if (this.isLocal) return;
    // A program that unlocks without an error may believe that its changes are stored.
    if (this.#loss !== undefined) throw new MountError("EIO");
    if (!this.isSole) await this.#storeDeferred();
    const ending = ranges.flatMap((range) => this.table.heldIn(range));
    for (const node of this.#nodes) {
      if (ending.some((lock) => mayHaveChanged(lock, node))) await this.#ports.content.store(node);
      if (node.file?.failure !== undefined) throw node.file.failure;
    }
  }

  /** Commits SQLite's side files and mapped pages. Other changes were made without a lock, or are committed at their unlock. */
  async #storeDeferred(): Promise<void> {
    const { content } = this.#ports;
    for (const node of content.protectedBy(this.#node)) await content.store(node);
    for (const node of content.nodesOf(this.fileId)) {
      await content.fetchMappedPages(node);
      if (this.hasMappedWrites) await content.store(node);
    }
  }

  /** Shrinks the lease after an unlock. If the cluster is unreachable, the next renewal does so, or the lease expires. */
  async #unlocked(): Promise<void> {
    const lease = this.#lease;
    if (this.table.isEmpty && this.#loss === "failed") this.#loss = undefined;
    await this.#reporting(async () => {
      if (this.table.isEmpty && lease.terms.mapped) await this.#end();
      else if (!this.isSole) await lease.reduce({ ...NO_LOCKS, locks: leasedLocks(this.table.all) });
    });
    this.#ports.onChange(this);
  }

  async #end(): Promise<void> {
    if (this.isSole) await this.#storeDeferred();
    this.hasMappedWrites = false;
    await this.#lease.release();
  }

  async #reporting(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (error instanceof MountError) return; // the commit has logged it
      if (!isOperatingFailure(error)) throw error;
      const { clock, log } = this.#ports.runtime;
      const more = this.#warnings.next(clock.monotonicMs());
      if (more !== undefined)
        log.warn("the locks of a file could not be updated", { path: this.#lease.path, why: messageOf(error), ...more });
    }
  }

  // --------------------------------------------------------------------------------------- watching the head

  #scheduleWatch(): void {
    if (this.#cancelWatch !== undefined || this.#lease.id === undefined) return;
    const isBusy = this.#nowMs() - this.#usedMs < LINGER_MS;
    const delayMs = !this.isSole ? LINGER_MS : isBusy ? BUSY_WATCH_MS : IDLE_WATCH_MS;
    this.#cancelWatch = this.#ports.runtime.timers.after(delayMs, () => void this.#watch());
  }

  async #watch(): Promise<void> {
    const lease = this.#lease;
    await this.#reporting(async () => {
      const isFresh = this.#nowMs() - lease.seen.atMs < BUSY_WATCH_MS;
      if (lease.id !== undefined && !isFresh && (this.isSole || this.#ports.mayBeSole())) {
        // A writer that takes no locks may have made a version.
        const { random } = (await lease.read())?.current.operation ?? {};
        this.#isShown &&= this.#nodes.every(({ stored, isDirty }) => isDirty || stored?.operation.random === random);
      }
      await this.#change(() => this.#adapt());
    });
    this.#cancelWatch = undefined;
    this.#scheduleWatch();
    if (this.isUnused) this.#ports.onChange(this);
  }

  /** Releases an idle lease, shares a sole lease when another mount asks, or makes it sole again once the others have left. */
  async #adapt(): Promise<void> {
    const lease = this.#lease;
    if (lease.id === undefined) return;
    this.#isShown &&= this.isSole;
    const isAsked = lease.seen.rivals.length > 0;
    if (this.table.isEmpty) {
      const isIdle = this.calls === 0 && this.#nowMs() - this.#usedMs >= LINGER_MS;
      if (isIdle || (this.isSole && isAsked)) await this.#end();
    } else if (this.isSole && isAsked) await this.#share();
    else if (!isAsked && (lease.terms.mapped || (!this.isSole && this.#ports.mayBeSole()))) await lease.extend(SOLE);
  }

  /** Reduces the sole lease to the locks that are held. If that is impossible, marks it as mapped, so other mounts know. */
  async #share(): Promise<void> {
    const lease = this.#lease;
    const locks = leasedLocks(this.table.all);
    if (locks.length <= LEASED_LOCKS_MAX && !(await this.#isMapped(this.table.all))) {
      await this.#storeDeferred();
      if (!this.hasMappedWrites && (await lease.reduce({ ...NO_LOCKS, locks })) !== "full") return;
    }
    if (!lease.terms.mapped) await lease.extend(SOLE_MAPPED);
  }

  // ----------------------------------------------------------------------------------------------------- fencing

  /** The lease IDs that fence a write to this path (P51). Undefined if these locks do not protect the path. */
  fenceOf(path: Path): Promise<readonly string[]> | undefined {
    const node = this.#node;
    if (this.isLocal || (this.table.isEmpty && this.#loss === undefined) || node.standing === "unlinked") return undefined;
    if (path === this.#lease.path) {
      const named = node.parent?.children?.get(node.name);
      if (this.#loss === "failed" && named !== undefined && !this.#isThisFile(named)) return undefined;
      const { id } = this.#lease;
      return id === undefined ? Promise.reject(leaseGone(path)) : Promise.resolve([id]);
    }
    // Another mount has renamed the file, and the lease has followed it. The file can have come back to this name since.
    if (path === node.path) return this.#fenceAfterRename(path);
    const isProtected = protectedNames(node.name).some((name) => path.endsWith(name) && path === node.parent?.pathOf(name));
    return isProtected ? this.#checkLease() : undefined;
  }

  /**
   * A rename back to `path` copies the file and its leases there before the lease's holder is told. So the write is fenced if
   * the file is at `path` now. If it arrives only later, the write's precondition fails.
   */
  async #fenceAfterRename(path: Path): Promise<readonly string[]> {
    await this.#lease.read();
    const head = await this.#ports.leases.read(path, this.#ports.timeoutMs);
    const isBack = isLive(head) && fileIdOf(head.current) === this.fileId;
    const { id } = this.#lease;
    if (this.#loss !== undefined || id === undefined) throw leaseGone(path);
    return isBack || path === this.#lease.path ? [id] : [];
  }

  /** A write to a side file cannot be fenced by this lease, so a mount that may have been suspended checks the lease first. */
  async #checkLease(): Promise<readonly string[]> {
    if (!this.#isTrusted) await this.#lease.read();
    if (this.#loss !== undefined) throw leaseGone(this.#lease.path);
    return [];
  }

  #onGone(): void {
    // A deleted file's head may be erased together with its leases. Writes to such a file stay local anyway.
    if (this.#node.standing === "unlinked" && !this.table.isEmpty) this.isLocal = true;
    else if (!this.table.isEmpty) void this.#failDescriptors();
  }

  async #failDescriptors(): Promise<void> {
    const { content, runtime, onChange } = this.#ports;
    const { path } = this.#lease;
    this.#loss = "failing";
    runtime.log.warn("another mount has taken over the locks of a file, so its open descriptors fail from now on", { path });
    for (const node of [...content.nodesOf(this.fileId), ...content.protectedBy(this.#node)])
      await content.fail(node, leaseGone(path));
    this.#loss = this.table.isEmpty ? undefined : "failed";
    onChange(this);
  }
}

/** Whether to commit when this lock ends. Releasing a read lock must not publish another program's unfinished save. */
function mayHaveChanged({ exclusive, handle, pid }: FileLock, { file }: Node): boolean {
  return file !== undefined && (exclusive || file.isChangedThrough(handle) || file.writers.includes(pid));
}
