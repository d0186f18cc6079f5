/** Opening, reading, writing and closing. An open reads the file's head, and a close commits. */
import { BoundedCache } from "../base/bounded-cache.ts";
import { NO_BYTES } from "../base/bytes.ts";
import { assert, codeOf, QdfsError } from "../base/errors.ts";
import { several } from "../base/parallel.ts";
import { Draft } from "../client/files/draft.ts";
import { FILES_IN_FLIGHT } from "../limits.ts";
import { commit } from "./commit.ts";
import { MountError } from "./errors.ts";
import { type Edit, NO_EDIT, type Node, type OpenFile } from "./node.ts";
import { ReadAhead, Reader } from "./read-ahead.ts";
import type { Tree } from "./tree.ts";
import type { Caller, HandleId, Opened, OpenFlags } from "./types.ts";
import { inlineOf } from "./view.ts";

interface Handle extends OpenFlags {
  readonly node: Node;
  readonly file: OpenFile;
  readonly reader: Reader;
  /** That of the node at the open. After it, the kernel has no older pages. */
  readonly generation: number;
}

const TRUNCATING: OpenFlags = { writes: true, appends: false, truncates: false };
const RETRYING_MAX = 4096;

export class OpenFiles {
  readonly #tree: Tree;
  readonly #handles = new Map<HandleId, Handle>();
  readonly #readAhead: ReadAhead;
  /** Threads whose open got ESTALE. The kernel tries only once more, so their next open must not get it again. */
  readonly #retrying = new BoundedCache<number, null>(RETRYING_MAX);
  #lastHandle: HandleId = 0;

  constructor(tree: Tree) {
    this.#tree = tree;
    this.#readAhead = new ReadAhead(tree.ports.client);
  }

  /** The thread's second try to open a file has ended without an open. */
  endRetry({ pid }: Caller): void {
    this.#retrying.delete(pid);
  }

  async open(node: Node, flags: OpenFlags, caller: Caller): Promise<Opened> {
    const tree = this.#tree;
    const calledMs = tree.ports.clock.monotonicMs();
    const isRetry = this.#retrying.get(caller.pid) !== undefined;
    this.endRetry(caller);
    if (flags.writes || flags.truncates) tree.writable(node);
    return await tree.locked(node, async () => {
      const inline = await tree.refresh(node, calledMs, true);
      // With an old size, the kernel would read too little. Only a new look-up is sure to correct it in time.
      const isOutdated = node.toldGeneration !== node.generation && !flags.truncates;
      if (!isRetry && (isOutdated || node.standing === "displaced")) {
        this.#retrying.set(caller.pid, null);
        throw new MountError("ESTALE");
      }
      if (isOutdated) await tree.ports.kernel.invalidate(node.id, false);
      const keepsPages = node.pagesGeneration === node.generation;
      const handle = await this.#attach(node, flags, inline);
      try {
        if (flags.truncates) await this.#resize(node, 0);
        if (flags.truncates && !flags.writes) await commit(tree, node);
      } catch (error) {
        this.#detach(handle);
        throw error;
      }
      return { handle, keepsPages };
    });
  }

  /** Opens a file that was just created, and is empty. The caller has the name's turn. */
  async created(node: Node, flags: OpenFlags): Promise<Opened> {
    const handle = await this.#attach(node, flags, NO_BYTES);
    if (node.stored !== undefined) return { handle, keepsPages: true };
    // Unless it is written or was to be emptied, it gives way to a file that somebody else creates meanwhile.
    this.#get(handle).file.edit = flags.truncates ? { kind: "replaced" } : { kind: "appended", from: 0 };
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
    const read = file.draft.read(offset, sizeBytes);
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

  async write(id: HandleId, offset: number | "end", bytes: Uint8Array): Promise<void> {
    const { node, file } = this.#get(id);
    await this.#tree.locked(node, async () => {
      const { sizeBytes } = file.draft;
      this.#note(node, offset === "end" ? { kind: "appended", from: sizeBytes } : { kind: "in place" });
      file.isWritten = true;
      await tooLargeAsErrno(file.draft.write(offset === "end" ? sizeBytes : offset, bytes));
    });
  }

  /** Through a handle, this is a write like others. Without one, it is committed at once. The caller has the name's turn. */
  async resize(node: Node, sizeBytes: number, id: HandleId | undefined, beforeCommit: () => Promise<void>): Promise<void> {
    const tree = this.#tree;
    if (id !== undefined && this.#handles.has(id)) {
      await this.#resize(node, sizeBytes);
      return await beforeCommit();
    }
    const inline = await tree.refresh(node, undefined, true);
    if (node.standing === "displaced") throw new MountError("ESTALE");
    const handle = await this.#attach(node, TRUNCATING, inline);
    try {
      await this.#resize(node, sizeBytes);
      await beforeCommit();
      await this.#commit(node);
    } finally {
      this.#detach(handle);
    }
  }

  async #resize(node: Node, sizeBytes: number): Promise<void> {
    const { file } = node;
    assert(file !== undefined, "a file is open while it is resized");
    if (file.failure !== undefined) throw file.failure;
    // Emptying an empty file must make no version. Shells do that to the files that they lock.
    if (sizeBytes === file.draft.sizeBytes && !node.isDirty) return;
    this.#tree.writable(node);
    await tooLargeAsErrno(file.draft.resize(sizeBytes));
    this.#note(node, { kind: sizeBytes === 0 ? "replaced" : "in place" });
    file.isWritten ||= sizeBytes > 0;
  }

  /** Records that the content changes. */
  #note(node: Node, edit: Edit): void {
    const { file } = this.#tree.writable(node);
    assert(file !== undefined, "a file is open while it is written");
    if (file.failure !== undefined) throw file.failure;
    const before = file.edit.kind;
    if (edit.kind === "in place" && node.stored === undefined) file.edit = { kind: "replaced" };
    else if (before === "none" || edit.kind === "replaced" || (before === "appended" && edit.kind === "in place"))
      file.edit = edit;
    node.changedAtMs = this.#tree.ports.clock.wallMs();
    node.pending = { ...node.pending, modified: { ms: node.changedAtMs, ns: 0 } };
  }

  async flush(id: HandleId, isOpenElsewhere: (inode: bigint) => Promise<boolean>): Promise<void> {
    const { node, file, writes } = this.#get(id);
    if (!writes) return;
    // A shell closes `> file` once before it writes. A commit then would make an empty version.
    if (node.isDirty && !file.isWritten && (await isOpenElsewhere(this.#tree.peek(node).inode))) return;
    await this.sync(id);
  }

  async sync(id: HandleId): Promise<void> {
    const { node } = this.#get(id);
    await this.#tree.locked(node, () => this.#commit(node));
  }

  async release(id: HandleId): Promise<void> {
    const { node, file, writes } = this.#get(id);
    const isLast = (): boolean => file.handles.size === 1;
    await this.#tree.locked(node, async () => {
      try {
        if (writes || isLast()) await commit(this.#tree, node);
      } catch (error) {
        if (!(error instanceof MountError)) throw error; // the commit has logged it
      } finally {
        this.#detach(id);
      }
    });
  }

  /** Commits all files. Returns the number of those that could not be stored under their names. */
  async commitAll(): Promise<number> {
    let failed = 0;
    await several([...this.#tree.open], FILES_IN_FLIGHT, async (node) => {
      try {
        await this.#tree.locked(node, async () => void (node.isDirty && (await this.#commit(node))));
      } catch (error) {
        if (!(error instanceof MountError)) throw error;
        failed += 1;
      }
    });
    return failed;
  }

  async #commit(node: Node): Promise<void> {
    await commit(this.#tree, node);
    if (node.file?.hasConflict) throw new MountError("ESTALE");
  }

  /** `inline`: the content of a small file, if the caller has just read it. */
  async #attach(node: Node, flags: OpenFlags, inline: Uint8Array | undefined): Promise<HandleId> {
    const { ports, open } = this.#tree;
    const { stored: version, register } = node;
    if (node.file === undefined) {
      const base = version && { version, inline: inline ?? (await inlineOf(ports.client, register, version)) };
      const draft = new Draft(ports, register, base);
      node.file = { handles: new Set(), draft, edit: NO_EDIT, isWritten: false, hasConflict: false, failure: undefined };
      open.add(node);
    }
    const handle = { ...flags, node, file: node.file, reader: new Reader(), generation: node.generation };
    node.file.handles.add(handle);
    node.references += 1;
    this.#lastHandle += 1;
    this.#handles.set(this.#lastHandle, handle);
    return this.#lastHandle;
  }

  #detach(id: HandleId): void {
    const handle = this.#get(id);
    const { node, file } = handle;
    this.#handles.delete(id);
    file.handles.delete(handle);
    node.pagesGeneration = Math.max(node.pagesGeneration, handle.generation);
    if (file.handles.size === 0) {
      file.draft.close();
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

async function tooLargeAsErrno(change: Promise<void>): Promise<void> {
  try {
    await change;
  } catch (error) {
    throw error instanceof QdfsError && error.details.sizeBytesMax !== undefined ? new MountError("EFBIG") : error;
  }
}
