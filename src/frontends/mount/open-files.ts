/** Opening, reading, writing and closing. An open reads the file's head, and a close commits. */

import { NO_BYTES } from "../../core/base/bytes.ts";
import { forEachConcurrently } from "../../core/base/concurrency/parallel.ts";
import { detailsOf } from "../../core/base/error-details.ts";
import { assert, codeOf } from "../../core/base/errors.ts";
import { BoundedCache } from "../../core/base/memory/bounded-cache.ts";
import { CHUNK_BYTES_DEFAULT, FILES_IN_FLIGHT } from "../../core/limits.ts";
import { setAttributes } from "./attributes.ts";
import { commit } from "./commit.ts";
import { MountError, mountErrorOf } from "./errors.ts";
import type { Node } from "./node.ts";
import { type CommitReason, OpenFile, type OpenHandle } from "./open-file.ts";
import { ReadAhead, Reader } from "./read-ahead.ts";
import { inodeOf, modeOf } from "./stat.ts";
import type { Tree } from "./tree.ts";
import { type Caller, type Closer, type HandleId, type OpenedHandle, type OpenFlags, UNKNOWN_PID } from "./types.ts";
import { inlineOf } from "./view.ts";
import { WriteBacks } from "./write-back.ts";

interface Handle extends OpenHandle {
  readonly node: Node;
  readonly file: OpenFile;
  readonly reader: Reader;
  /** Once the kernel has this handle, it has no pages from before this generation of the node. */
  generation: number;
  /** The id of the thread that opened it. */
  readonly opener: number;
}

/** An open that got ESTALE, and that the kernel is about to retry. */
interface Retry {
  readonly name: string;
  readonly sinceMs: number;
  /** A lookup has failed since, so the kernel may have given up. */
  readonly mayBeOver?: true;
}

const TRUNCATING: OpenFlags = { writes: true, appends: false, truncates: false };
const RETRYING_MAX = 4096;
const NS_PER_MS = 1_000_000;

export class OpenFiles {
  readonly #tree: Tree;
  readonly #handles = new Map<HandleId, Handle>();
  readonly #readAhead: ReadAhead;
  /** Threads whose open got ESTALE. The kernel retries only once, so their next open must not get ESTALE again. */
  readonly #retrying = new BoundedCache<number, Retry>(RETRYING_MAX);
  /** The nodes whose names the kernel does not cache. */
  readonly #uncached = new WeakSet<Node>();
  /** The handles that were open when a program set the time of their file. */
  readonly #touched = new WeakSet<OpenFlags>();
  readonly #writeBacks: WriteBacks;
  /** Files whose mapped pages arrived after the mount had stopped. */
  readonly #tooLate = new Set<OpenFile>();
  #lastHandle: HandleId = 0;

  constructor(tree: Tree) {
    this.#tree = tree;
    this.#readAhead = new ReadAhead(tree.ports.client);
    this.#writeBacks = new WriteBacks(tree);
  }

  /**
   * Records a lookup. Callers outside the mount's PID namespace all have PID 0, so a first open cannot be told from its retry
   * after ESTALE. Once such a caller appears, the kernel's name cache is disabled for files, so that every open follows a fresh
   * lookup, as a retry does.
   */
  lookedUp(node: Node, { pid }: Caller): void {
    if (pid === UNKNOWN_PID) this.#tree.mayCacheNames = false;
    if (!this.#tree.mayCacheNames) this.#uncached.add(node);
    // Extend the retry's deadline: its lookups may have waited long for the cluster, or for a directory lock in the kernel.
    const retry = this.#retrying.get(pid);
    if (retry !== undefined && (retry.name === node.name || this.#isRetrying(pid, node, node.checkedMs)))
      this.#retrying.set(pid, { ...retry, sinceMs: this.#tree.ports.clock.monotonicMs() });
  }

  /**
   * Records a failed lookup. That usually ends a retry. But if the kernel was revalidating a cached name, it looks the name up
   * once more and may find it. So the retry is suspended until the thread finds the file's name again.
   */
  lookUpFailed({ pid }: Caller): void {
    const retry = this.#retrying.get(pid);
    if (retry !== undefined) this.#retrying.set(pid, { ...retry, sinceMs: Number.NEGATIVE_INFINITY, mayBeOver: true });
  }

  /**
   * Whether the thread is retrying an open after ESTALE. This expires, because the kernel may abort the retry (as with EACCES).
   */
  #isRetrying(pid: number, { name }: Node, atMs: number): boolean {
    const retry = this.#retrying.get(pid);
    if (retry === undefined || (retry.mayBeOver && retry.name !== name)) return false;
    return atMs - retry.sinceMs <= this.#tree.ports.options.timeoutMs;
  }

  async open(node: Node, flags: OpenFlags, caller: Caller): Promise<OpenedHandle> {
    const tree = this.#tree;
    const { clock, kernel } = tree.ports;
    const calledMs = clock.monotonicMs();
    const isRetry = caller.pid === UNKNOWN_PID ? this.#uncached.has(node) : this.#isRetrying(caller.pid, node, calledMs);
    this.#retrying.delete(caller.pid);
    if (flags.writes || flags.truncates) await tree.buckets.requireWritable(tree.writable(node).path);
    return await tree.locked(node, async () => {
      if (flags.truncates) node.cache.sizeSent(0);
      let inline = await tree.refresh(node, calledMs, true);
      // With an old size, the kernel would read too little. Only a new look-up is sure to correct it in time.
      const isOutdated = !node.cache.hasCurrentAttributes && !flags.truncates;
      if (!isRetry && (isOutdated || node.standing !== "named")) {
        this.#retrying.set(caller.pid, { name: node.name, sinceMs: clock.monotonicMs() });
        throw new MountError("ESTALE");
      }
      if (node.standing !== "named" && node.file === undefined) {
        inline = await this.#followName(node, flags, caller);
        if (node.stored === undefined) return { ...(await this.created(node, flags, caller)), keepsPages: false };
      }
      const keepsPages = node.cache.hasCurrentPages;
      // The kernel ignores the attributes in a reply if another reply, even an older one, arrived first. So invalidate them.
      if (!keepsPages && !flags.truncates) await kernel.invalidate(node.id, false);
      const handle = await this.#attach(node, flags, inline, caller.pid);
      try {
        if (flags.truncates) await this.#empty(this.#get(handle));
      } catch (error) {
        this.#detach(handle);
        throw error;
      }
      this.#get(handle).generation = node.cache.generation;
      return { handle, keepsPages };
    });
  }

  /**
   * Handles a name that changed again after the lookup of a retried open. The node's version may no longer be stored, so the node
   * adopts the file that now has the name. If there is none, a writer that may have passed O_CREAT gets a new file. Returns the
   * inline content of a small file.
   */
  async #followName(
    node: Node,
    { writes, appends, truncates }: OpenFlags,
    { uid, gid }: Caller,
  ): Promise<Uint8Array | undefined> {
    const { parent, name } = node;
    const found = await parent?.view.find(parent, name, { was: "file", withContent: true });
    if (found?.type === "file" && found.version !== undefined)
      this.#tree.adopt(node, { version: found.version, inline: found.inline });
    else if (found === undefined && writes && (appends || truncates)) {
      node.pending = { mode: modeOf(node), owner: { uid, gid } };
      node.stored = undefined;
      node.newFileId = this.#tree.ports.runtime.random.hex(16);
    } else throw new MountError(found === undefined ? "ENOENT" : "ESTALE");
    node.standing = "displaced";
    return found?.inline;
  }

  async #empty(handle: Handle): Promise<void> {
    const { node, writes } = handle;
    await this.#resize(handle, 0);
    if (node.isDirty) return writes ? undefined : await commit(this.#tree, node);
    try {
      await setAttributes(this.#tree, node, { modified: "now" }); // `: > stamp` is a way to touch a file
    } catch (error) {
      if (mountErrorOf(error).errno !== "ESTALE") throw error; // somebody else has just changed it
    }
  }

  /** Opens a file that was just created, and is empty. The caller must hold the lock on its path. */
  async created(node: Node, flags: OpenFlags, caller: Caller): Promise<OpenedHandle> {
    this.#retrying.delete(caller.pid);
    const handle = await this.#attach(node, flags, NO_BYTES, caller.pid);
    this.#get(handle).file.created(this.#get(handle), node.stored);
    try {
      if (!flags.writes) await commit(this.#tree, node); // the kernel does not report the close of such a handle in time
    } catch (error) {
      this.#detach(handle);
      throw error;
    }
    return { handle, keepsPages: true };
  }

  async read(id: HandleId, offset: number, sizeBytes: number): Promise<readonly Uint8Array[]> {
    const { node, file, reader } = this.#get(id);
    if (file.failure !== undefined) throw file.failure;
    const { stored } = node;
    if (offset + sizeBytes > file.draft.sizeBytes) node.cache.sizeSent(file.draft.sizeBytes);
    // A program that reads only the beginning of a file must not wait for a large chunk.
    const isLargeStart = offset === 0 && (file.draft.chunkAt(0).stored?.sizeBytes ?? 0) > CHUNK_BYTES_DEFAULT;
    const read = file.draft.read(offset, sizeBytes, isLargeStart || reader.isRandom(offset));
    this.#readAhead.follow(reader, node.register, file.draft, offset, sizeBytes);
    try {
      return await read;
    } catch (error) {
      if (codeOf(error) !== "CORRUPT" || stored === undefined) throw error;
      const kept = await this.#tree.ports.client.head(node.register, { version: stored.version });
      if (kept?.operation.random === stored.operation.random) throw error;
      throw new MountError("ESTALE", `version ${stored.version} of ${node.register} is open, but not kept any more`);
    }
  }

  async write(id: HandleId, at: number, bytes: Uint8Array, writer: number | "mapping", appends = false): Promise<void> {
    const handle = this.#get(id);
    const { node } = handle;
    // Linux does not pass RWF_NOAPPEND on. But it sends an append with its own size as the offset, which may be outdated.
    const offset = appends && node.cache.mayHaveSize(at) ? "end" : at;
    await this.#tree.locked(node, async () => {
      // A failed write of a mapped page is not reported to any program, so remember the file for the report at unmount.
      if (writer === "mapping" && this.#tree.isStopped && node.standing !== "unlinked") this.#tooLate.add(handle.file);
      const file = this.#changeable(node);
      const endBytes = (offset === "end" ? file.draft.sizeBytes : offset) + bytes.length;
      if (writer !== "mapping") await this.#tree.quotas.requireRoom(node, Math.max(file.draft.sizeBytes, endBytes));
      try {
        await tooLargeAsErrno(file.write(handle, writer === "mapping" ? UNKNOWN_PID : writer, offset, bytes, node.stored));
      } finally {
        this.#touch(node);
        this.#writeBacks.schedule(node, file);
      }
      if (writer !== "mapping") node.cache.written(at + bytes.length, file.handles.size === 1);
    });
  }

  /**
   * Truncates or extends a file. Through a handle (ftruncate), this is an ordinary write; without one, it is committed at once.
   * The caller must hold the lock on the path.
   */
  async resize(node: Node, sizeBytes: number, id: HandleId | undefined, beforeCommit: () => Promise<void>): Promise<void> {
    const tree = this.#tree;
    if (id !== undefined && this.#handles.has(id)) {
      await this.#resize(this.#get(id), sizeBytes);
      return await beforeCommit();
    }
    const inline = await tree.refresh(node, undefined, true);
    if (node.standing === "displaced" || (node.standing === "unlinked" && node.file === undefined))
      throw new MountError("ESTALE");
    const handle = await this.#attach(node, TRUNCATING, inline, UNKNOWN_PID);
    try {
      await this.#resize(this.#get(handle), sizeBytes);
      await beforeCommit();
      await this.#commit(node, "close");
    } finally {
      this.#detach(handle);
    }
    await tree.retention.lockAfterClose(node);
  }

  async #resize(handle: Handle, sizeBytes: number): Promise<void> {
    const { node, file } = handle;
    if (sizeBytes > file.draft.sizeBytes) await this.#tree.quotas.requireRoom(this.#tree.writable(node), sizeBytes);
    if (await tooLargeAsErrno(this.#changeable(node).resize(handle, sizeBytes, node.stored))) this.#touch(node);
  }

  /** A program has set the time of the file, as `touch` does. */
  timeSet(node: Node): void {
    for (const handle of node.file?.handles ?? []) this.#touched.add(handle);
  }

  #changeable(node: Node): OpenFile {
    const { file } = this.#tree.writable(node);
    assert(file !== undefined, "a file is open while it is changed");
    if (file.failure !== undefined) throw file.failure;
    return file;
  }

  /**
   * Gives the file a new, distinct mtime. The kernel may reread a page while a write to it is in progress, and only a changed
   * mtime makes it drop that stale page.
   */
  #touch(node: Node): void {
    const ms = this.#tree.ports.clock.wallMs();
    const before = node.pending?.modified;
    node.changedAtMs = ms;
    node.pending = { ...node.pending, modified: { ms, ns: before?.ms === ms ? (before.ns + 1) % NS_PER_MS : 0 } };
  }

  async flush(id: HandleId, closer: Closer): Promise<void> {
    const handle = this.#get(id);
    const { node, file, writes } = handle;
    if (!writes || (node.isDirty && (await this.#isStillSaving(handle, closer)))) return;
    await this.#tree.locked(node, async () => {
      const isEmptiedByAnother = node.isDirty && file.draft.sizeBytes === 0 && !file.isChangedThrough(id);
      if (!isEmptiedByAnother) await this.#commit(node, "close");
    });
  }

  /** Whether to defer the commit to a later close, as when a child process closes an inherited descriptor during a save. */
  async #isStillSaving(handle: Handle, closer: Closer): Promise<boolean> {
    const { node, file, appends, opener } = handle;
    if (file.draft.sizeBytes > 0) {
      const { writers } = file;
      if (writers.length === 0 || [closer.pid, UNKNOWN_PID].some((pid) => writers.includes(pid))) return false;
      return (await Promise.all(writers.map((writer) => closer.isOtherProcess(writer)))).every(Boolean);
    }
    // The file was only created or truncated. A shell closes `> file` once before it writes, so only the last close commits an
    // empty file. For a process with an unknown PID, the last close is detected only by the release that follows it.
    if (closer.pid === UNKNOWN_PID) return !this.#touched.has(handle);
    for (const inode of new Set([node.cache.inode, inodeOf(node)]))
      if (inode !== undefined && (await closer.isOpenElsewhere({ inode, appends, opener }))) return true;
    return false;
  }

  async sync(id: HandleId): Promise<void> {
    const { node } = this.#get(id);
    await this.#tree.locked(node, () => this.#commit(node, "sync"));
  }

  async release(id: HandleId): Promise<void> {
    const handle = this.#get(id);
    const { node, file } = handle;
    await this.#tree.locked(node, async () => {
      // The kernel releases a handle after its close has returned. The next writer may have emptied the file by then.
      const isLastWriter = handle.writes && file.handles.values().every((other) => other === handle || !other.writes);
      try {
        if (file.isChangedThrough(id) || isLastWriter || file.handles.size === 1) await this.#commitUnattended(node);
      } finally {
        this.#detach(id);
      }
      await this.#tree.retention.lockAfterClose(node);
    });
  }

  /** See FileSystem.stop. */
  async stop(): Promise<number> {
    const tree = this.#tree;
    await this.#fetchMappedPages();
    tree.isStopped = true;
    this.#writeBacks.stop();
    // A change may be in progress, and so may the commit of a release. Both get the lock first.
    const nodes = [...tree.open];
    const files = nodes.flatMap(({ file, isDirty }) => (file !== undefined && (isDirty || !hasFailed(file)) ? [file] : []));
    await forEachConcurrently(nodes, FILES_IN_FLIGHT, (node) => tree.locked(node, () => this.#commitUnattended(node)));
    await this.#fetchMappedPages();
    for (const { file, path } of tree.open)
      if (file !== undefined && this.#tooLate.has(file))
        tree.ports.runtime.log.warn("a mapped file was changed while the mount stopped, and those changes are lost", { path });
    return new Set([...files.filter(hasFailed), ...this.#tooLate]).size + (await tree.retention.stop());
  }

  /** Makes the kernel write the pages that programs have changed through mappings. */
  async #fetchMappedPages(): Promise<void> {
    const { open, ports } = this.#tree;
    const writable = [...open].filter(({ file }) => file?.handles.values().some(({ writes }) => writes));
    await Promise.all(writable.map(({ id }) => ports.kernel.invalidate(id, true)));
  }

  async #commitUnattended(node: Node): Promise<void> {
    try {
      await commit(this.#tree, node, "release");
    } catch (error) {
      if (!(error instanceof MountError)) throw error; // the commit has logged it
    }
  }

  async #commit(node: Node, reason: CommitReason): Promise<void> {
    await commit(this.#tree, node, reason);
    if (node.file?.hasConflict) throw new MountError("ESTALE");
  }

  /** `inline`: the content of a small file, if the caller has just read it. */
  async #attach(node: Node, flags: OpenFlags, inline: Uint8Array | undefined, opener: number): Promise<HandleId> {
    const { ports, open } = this.#tree;
    const { stored: version, register } = node;
    if (node.file === undefined) {
      const base = version && { version, inline: inline ?? (await inlineOf(ports.client, register, version)) };
      node.file = new OpenFile(ports, register, base);
      open.add(node);
    }
    this.#lastHandle += 1;
    const handle = { ...flags, id: this.#lastHandle, node, file: node.file, reader: new Reader(), generation: 0, opener };
    node.file.handles.add(handle);
    node.references += 1;
    this.#handles.set(handle.id, handle);
    return handle.id;
  }

  #detach(id: HandleId): void {
    const handle = this.#get(id);
    const { node, file } = handle;
    this.#handles.delete(id);
    node.cache.pagesDropped(handle.generation);
    if (file.release(handle)) {
      this.#writeBacks.cancel(file);
      node.file = undefined;
      this.#tree.open.delete(node);
    }
    this.#tree.release(node);
  }

  #get(id: HandleId): Handle {
    const handle = this.#handles.get(id);
    if (handle === undefined) throw new MountError("EBADF");
    return handle;
  }
}

function hasFailed({ failure, hasConflict }: OpenFile): boolean {
  return failure !== undefined || hasConflict;
}

async function tooLargeAsErrno<T>(change: Promise<T>): Promise<T> {
  try {
    return await change;
  } catch (error) {
    throw detailsOf(error, "BAD_USAGE").sizeBytesMax !== undefined ? new MountError("EFBIG") : error;
  }
}
