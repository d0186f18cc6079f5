/** Opening, reading, writing and closing. An open reads the file's head, and a close commits. */
import { BoundedCache } from "../base/bounded-cache.ts";
import { NO_BYTES } from "../base/bytes.ts";
import { assert, codeOf, QdfsError } from "../base/errors.ts";
import { several } from "../base/parallel.ts";
import { Draft } from "../client/files/draft.ts";
import { FILES_IN_FLIGHT } from "../limits.ts";
import { setAttributes } from "./attributes.ts";
import { commit } from "./commit.ts";
import { MountError, mountErrorOf } from "./errors.ts";
import { type Edit, NO_EDIT, type Node, type OpenFile } from "./node.ts";
import { ReadAhead, Reader } from "./read-ahead.ts";
import { inodeOf, modeOf } from "./stat.ts";
import type { Tree } from "./tree.ts";
import type { Caller, HandleId, Opened, OpenFlags } from "./types.ts";
import { inlineOf } from "./view.ts";

interface Handle extends OpenFlags {
  readonly node: Node;
  readonly file: OpenFile;
  readonly reader: Reader;
  /** Once the kernel has this handle, it has no pages from before this generation of the node. */
  generation: number;
  /** Bytes were written through it since its last close or sync. */
  hasWritten: boolean;
}

const TRUNCATING: OpenFlags = { writes: true, appends: false, truncates: false };
const RETRYING_MAX = 4096;
const NS_PER_MS = 1_000_000;

export class OpenFiles {
  readonly #tree: Tree;
  readonly #handles = new Map<HandleId, Handle>();
  readonly #readAhead: ReadAhead;
  /** Threads whose open got ESTALE, and when. The kernel tries only once more, so their next open must not get it again. */
  readonly #retrying = new BoundedCache<number, number>(RETRYING_MAX);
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
    const { clock, kernel, options } = tree.ports;
    const calledMs = clock.monotonicMs();
    // The second try may have ended in the kernel, as for lack of permission.
    const isRetry = calledMs - (this.#retrying.get(caller.pid) ?? Number.NEGATIVE_INFINITY) <= options.timeoutMs;
    this.endRetry(caller);
    if (flags.writes || flags.truncates) tree.writable(node);
    return await tree.locked(node, async () => {
      let inline = await tree.refresh(node, calledMs, true);
      // With an old size, the kernel would read too little. Only a new look-up is sure to correct it in time.
      const isOutdated = node.toldGeneration !== node.generation && !flags.truncates;
      if (!isRetry && (isOutdated || node.standing !== "named")) {
        this.#retrying.set(caller.pid, clock.monotonicMs());
        throw new MountError("ESTALE");
      }
      if (node.standing !== "named" && node.file === undefined) {
        inline = await this.#followName(node, flags, caller);
        if (node.stored === undefined) return { ...(await this.created(node, flags)), keepsPages: false };
      }
      const keepsPages = node.pagesGeneration === node.generation;
      // The kernel ignores the attributes in an answer if another answer has overtaken it, even an older one.
      if (!keepsPages && !flags.truncates) await kernel.invalidate(node.id, false);
      const handle = await this.#attach(node, flags, inline);
      try {
        if (flags.truncates) await this.#empty(node, flags);
      } catch (error) {
        this.#detach(handle);
        throw error;
      }
      this.#get(handle).generation = node.generation;
      return { handle, keepsPages };
    });
  }

  /**
   * The name has changed again since the look-up of the second try, and the node's version may not be kept. So the node takes
   * over what the name stands for now. If that is nothing, a writer that may have asked for O_CREAT gets a new file. Returns the
   * content of a small file.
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

  async #empty(node: Node, { writes }: OpenFlags): Promise<void> {
    await this.#resize(node, 0);
    if (node.isDirty) return writes ? undefined : await commit(this.#tree, node);
    try {
      await setAttributes(this.#tree, node, { modified: "now" }); // `: > stamp` is a way to touch a file
    } catch (error) {
      if (mountErrorOf(error).errno !== "ESTALE") throw error; // somebody else has just changed it
    }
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
    const handle = this.#get(id);
    const { node } = handle;
    await this.#tree.locked(node, async () => {
      const file = this.#changeable(node);
      handle.hasWritten = true;
      const { sizeBytes } = file.draft;
      this.#note(node, file, offset === "end" ? { kind: "appended", from: sizeBytes } : { kind: "in place" });
      file.isWritten = true;
      try {
        await tooLargeAsErrno(file.draft.write(offset === "end" ? sizeBytes : offset, bytes));
      } finally {
        this.#touch(node);
      }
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
    if (node.standing === "displaced" || (node.standing === "unlinked" && node.file === undefined))
      throw new MountError("ESTALE");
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
    const file = this.#changeable(node);
    file.wasEmptied ||= sizeBytes === 0;
    // Emptying an empty file must make no version. Shells do that to the files that they lock.
    if (sizeBytes === file.draft.sizeBytes && !node.isDirty) return;
    await tooLargeAsErrno(file.draft.resize(sizeBytes));
    this.#note(node, file, { kind: sizeBytes === 0 ? "replaced" : "in place" });
    file.isWritten ||= sizeBytes > 0;
  }

  #changeable(node: Node): OpenFile {
    const { file } = this.#tree.writable(node);
    assert(file !== undefined, "a file is open while it is changed");
    if (file.failure !== undefined) throw file.failure;
    return file;
  }

  /** Records that the content changes. */
  #note(node: Node, file: OpenFile, edit: Edit): void {
    const before = file.edit.kind;
    const isBlank = node.stored === undefined || (file.wasEmptied && node.stored.sizeBytes === 0);
    if (edit.kind === "in place" && isBlank) file.edit = { kind: "replaced" };
    else if (before === "none" || edit.kind === "replaced" || (before === "appended" && edit.kind === "in place"))
      file.edit = edit;
    this.#touch(node);
  }

  /**
   * Gives the file a time that it has not had. The kernel may read a page again while a write to it is in progress, and only a
   * new time makes it drop that page.
   */
  #touch(node: Node): void {
    const ms = this.#tree.ports.clock.wallMs();
    const before = node.pending?.modified;
    node.changedAtMs = ms;
    node.pending = { ...node.pending, modified: { ms, ns: before?.ms === ms ? (before.ns + 1) % NS_PER_MS : 0 } };
  }

  async flush(id: HandleId, isOpenElsewhere: (inode: bigint) => Promise<boolean>): Promise<void> {
    const { node, file, writes } = this.#get(id);
    if (!writes) return;
    // A shell closes `> file` once before it writes. A commit then would make an empty version.
    if (node.isDirty && !file.isWritten) {
      const inodes = new Set([node.toldInode, inodeOf(node)]);
      for (const inode of inodes) if (inode !== undefined && (await isOpenElsewhere(inode))) return;
    }
    await this.sync(id);
  }

  async sync(id: HandleId): Promise<void> {
    const handle = this.#get(id);
    await this.#tree.locked(handle.node, () => {
      handle.hasWritten = false;
      return this.#commit(handle.node);
    });
  }

  async release(id: HandleId): Promise<void> {
    const handle = this.#get(id);
    const { node, file } = handle;
    await this.#tree.locked(node, async () => {
      // The kernel releases a handle after its close has returned. The next writer may have emptied the file by then.
      const isLastWriter = handle.writes && file.handles.values().every((other) => other === handle || !other.writes);
      try {
        if (handle.hasWritten || isLastWriter || file.handles.size === 1) await this.#commitUnattended(node);
      } finally {
        this.#detach(id);
      }
    });
  }

  /** Commits all files. Returns the number of those that could not be stored under their names. */
  async commitAll(): Promise<number> {
    // A change may be in progress, and so may the commit of a release. Both have the turn first.
    const nodes = [...this.#tree.open];
    const files = nodes.flatMap(({ file, isDirty }) => (file !== undefined && (isDirty || !hasFailed(file)) ? [file] : []));
    await several(nodes, FILES_IN_FLIGHT, (node) => this.#tree.locked(node, () => this.#commitUnattended(node)));
    return files.filter(hasFailed).length;
  }

  async #commitUnattended(node: Node): Promise<void> {
    try {
      await commit(this.#tree, node);
    } catch (error) {
      if (!(error instanceof MountError)) throw error; // the commit has logged it
    }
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
      node.file = {
        handles: new Set(),
        draft,
        edit: NO_EDIT,
        isWritten: false,
        wasEmptied: false,
        hasConflict: false,
        failure: undefined,
      };
      open.add(node);
    }
    const handle = { ...flags, node, file: node.file, reader: new Reader(), generation: 0, hasWritten: false };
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

function hasFailed({ failure, hasConflict }: OpenFile): boolean {
  return failure !== undefined || hasConflict;
}

async function tooLargeAsErrno(change: Promise<void>): Promise<void> {
  try {
    await change;
  } catch (error) {
    throw error instanceof QdfsError && error.details.sizeBytesMax !== undefined ? new MountError("EFBIG") : error;
  }
}
