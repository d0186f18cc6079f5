/** Turns each request of the kernel into calls of the FileSystem, and their results into a reply. */
import { MountError } from "../errors.ts";
import type { Closer, FileSystem, HandleId, Kernel, NodeId, OpenedHandle, OpenFlags, Stat } from "../types.ts";
import { LockOperations } from "./locks.ts";
import {
  encodeAttributes,
  encodeDirectoryEntry,
  encodeEntry,
  encodeInit,
  encodeOpened,
  encodeSize,
  encodeSpace,
  isDot,
  OpenAs,
  TYPE_BITS,
} from "./replies.ts";
import { changesOf, O, Op, openFlagsOf, PERMISSION_BITS, type Request, Valid } from "./requests.ts";
import { SetIdBits, withoutSetId } from "./set-id.ts";

export interface Reply {
  readonly body: readonly Uint8Array[];
  /** Errors that only the FUSE layer returns. After ENOSYS, the kernel stops sending that kind of request. */
  readonly errno?: "ENOSYS" | "ENOTTY" | "ERANGE";
  /** Releases the node references and the handle in the reply, if the reply does not reach the kernel. */
  readonly undo?: () => void | Promise<void>;
}

/** The processes that make the requests. */
export interface Processes {
  closer(pid: number): Closer;
  /** Whether the process has a shared, writable mapping of this inode. False if that cannot be determined. */
  hasMapped(pid: number, inode: bigint): Promise<boolean>;
  /** Whether a signal is pending that would end the program. False if that cannot be found out. */
  isInterrupted(pid: number): Promise<boolean>;
}

const DONE: Reply = { body: [] };
const TYPE_MASK = 0o170000;
const RENAME_NOREPLACE = 1;
const [WRITE_FROM_CACHE, WRITE_KILL_SUIDGID, OPEN_KILL_SUIDGID] = [1, 4, 1];
const [XATTR_CREATE, XATTR_REPLACE] = [1, 2];

export class Operations {
  readonly #files: FileSystem;
  readonly #processes: Processes;
  readonly #setId: SetIdBits;
  /** The handles that bypass the page cache. They go on doing so if `fcntl` switches O_APPEND off. */
  readonly #uncached = new Set<HandleId>();
  readonly #locks: LockOperations | undefined;

  constructor(files: FileSystem, kernel: Kernel, processes: Processes) {
    this.#files = files;
    this.#processes = processes;
    this.#setId = new SetIdBits(files, kernel);
    this.#locks = files.locks && new LockOperations(files.locks, (pid, inode) => processes.hasMapped(pid, inode));
  }

  /** A signal has arrived for the caller of this request. */
  interrupt(unique: bigint): void {
    this.#locks?.interrupt(unique);
  }

  /** Undefined: the request gets no reply. Rejects with a MountError. */
  async serve(request: Request): Promise<Reply | undefined> {
    const files = this.#files;
    const { node } = request;
    switch (request.op) {
      case Op.INIT:
        return { body: [encodeInit(request, this.#locks !== undefined)] };
      case Op.STATFS:
        return { body: [encodeSpace(await files.space(node))] };
      case Op.LOOKUP:
        // A missing name returns ENOENT rather than a negative entry, so the kernel does not cache its absence.
        return this.#entry(await files.lookUp(node, request.name(0), request.caller));
      case Op.FORGET:
        files.forget(node, request.i64(0));
        return undefined;
      case Op.BATCH_FORGET:
        for (let at = 8; at < 8 + 16 * request.u32(0); at += 16) files.forget(request.i64(at), request.i64(at + 8));
        return undefined;
      case Op.GETATTR:
        return this.#attributes(await files.stat(node));
      case Op.SETATTR:
        return this.#attributes(await this.#setAttributes(request));

      case Op.OPEN:
        return await this.#open(request);
      case Op.CREATE:
        return await this.#create(request);
      case Op.MKNOD:
        return await this.#makeNode(request);
      case Op.READ:
        return { body: await files.read(request.i64(0), request.i64(8), request.u32(16)) };
      case Op.WRITE:
        return await this.#write(request);
      case Op.FALLOCATE:
        return await done(this.#allocate(request));
      case Op.FLUSH:
        return await done(this.#flush(request));
      case Op.FSYNC:
        return await done(files.sync(request.i64(0)));
      case Op.RELEASE:
        return await done(this.#unlockAndRelease(node, request.i64(0)));
      case Op.GETLK:
      case Op.SETLK:
      case Op.SETLKW:
        return this.#locks === undefined ? { body: [], errno: "ENOSYS" } : { body: await this.#locks.serve(request) };

      case Op.SYMLINK: {
        const target = Uint8Array.from(request.string(request.after(0)));
        return this.#entry(await files.makeLink(node, request.name(0), target, request.caller));
      }
      case Op.READLINK:
        return { body: [await files.readLink(node)] };
      case Op.LINK:
        throw new MountError("EPERM");
      case Op.MKDIR:
        return this.#entry(await files.makeDirectory(node, request.name(8), request.u32(0) & PERMISSION_BITS, request.caller));
      case Op.UNLINK:
        return await done(files.unlink(node, request.name(0)));
      case Op.RMDIR:
        return await done(files.removeDirectory(node, request.name(0)));
      case Op.RENAME:
        return await done(this.#rename(request, 8, 0));
      case Op.RENAME2:
        return await done(this.#rename(request, 16, request.u32(8)));

      case Op.OPENDIR: {
        const handle = files.openDirectory(node);
        return { body: [encodeOpened(handle, 0)], undo: () => files.releaseDirectory(handle) };
      }
      case Op.READDIR:
      case Op.READDIRPLUS:
        return await this.#list(request);
      case Op.RELEASEDIR:
        files.releaseDirectory(request.i64(0));
        return DONE;
      case Op.FSYNCDIR: // every change of a directory is durable when it returns
      case Op.DESTROY:
        return DONE;

      case Op.LISTXATTR:
        return sized(request, Buffer.from((await files.listXattrs(node)).map((name) => `${name}\0`).join("")));
      case Op.GETXATTR:
        return sized(request, await files.getXattr(node, xattrName(request, 8)));
      case Op.SETXATTR:
        return await done(this.#setXattr(request));
      case Op.REMOVEXATTR:
        return await done(files.removeXattr(node, xattrName(request, 0)));

      case Op.IOCTL:
        return { body: [], errno: "ENOTTY" };
      default:
        return { body: [], errno: "ENOSYS" };
    }
  }

  #entry(stat: Stat): Reply {
    this.#setId.note(stat);
    return { body: [encodeEntry(stat)], undo: () => this.#files.forget(stat.node, 1) };
  }

  #attributes(stat: Stat): Reply {
    this.#setId.note(stat);
    return { body: [encodeAttributes(stat)] };
  }

  async #setAttributes(request: Request): Promise<Stat> {
    const valid = request.u32(0);
    let changes = changesOf(request);
    if (valid & Valid.KILL_SUIDGID && changes.mode === undefined) {
      const { mode } = await this.#files.stat(request.node);
      if (mode !== withoutSetId(mode)) changes = { ...changes, mode: withoutSetId(mode) };
    }
    return await this.#files.setAttributes(request.node, changes, valid & Valid.HANDLE ? request.i64(8) : undefined);
  }

  async #open(request: Request): Promise<Reply> {
    const flags = openFlagsOf(request);
    const opened = await this.#files.open(request.node, flags, request.caller);
    const undo = () => this.#release(opened.handle);
    try {
      if (request.u32(4) & OPEN_KILL_SUIDGID) await this.#setId.clear(request.node, opened.handle);
    } catch (error) {
      await undo();
      throw error;
    }
    return { body: [this.#encodeFile(opened, flags)], undo };
  }

  async #create(request: Request): Promise<Reply> {
    const flags = openFlagsOf(request);
    const made = await this.#files.create(
      request.node,
      request.name(16),
      request.u32(4) & PERMISSION_BITS,
      flags,
      request.caller,
    );
    const undo = async () => {
      await this.#release(made.handle);
      this.#files.forget(made.stat.node, 1);
    };
    return { body: [encodeEntry(made.stat), this.#encodeFile(made, flags)], undo };
  }

  async #makeNode(request: Request): Promise<Reply> {
    const mode = request.u32(0);
    if ((mode & TYPE_MASK) !== TYPE_BITS.file) throw new MountError("EPERM");
    // An exclusive creation is stored at once.
    const flags = { writes: true, appends: false, truncates: false, isExclusive: true };
    const { handle, stat } = await this.#files.create(
      request.node,
      request.name(16),
      mode & PERMISSION_BITS,
      flags,
      request.caller,
    );
    await this.#release(handle);
    return this.#entry(stat);
  }

  async #write(request: Request): Promise<Reply> {
    const [handle, sizeBytes, how, flags] = [request.i64(0), request.u32(16), request.u32(20), request.u32(32)];
    const appends = (flags & O.APPEND) !== 0 && (how & WRITE_FROM_CACHE) === 0;
    if (how & WRITE_KILL_SUIDGID) await this.#setId.clear(request.node, handle);
    if (how & WRITE_FROM_CACHE) this.#files.locks?.noteMappedWrite(request.node);
    const writer = how & WRITE_FROM_CACHE ? "mapping" : request.caller.pid;
    await this.#files.write(handle, request.i64(8), request.bytes(40, sizeBytes), writer, appends);
    // The kernel follows a synchronous write with an FSYNC, but not if it bypasses the page cache.
    if (flags & O.DSYNC && this.#uncached.has(handle)) await this.#files.sync(handle);
    return { body: [encodeSize(sizeBytes)] };
  }

  /** Implements fallocate by extending the file only. If it failed, `posix_fallocate` would write to every block of the range. */
  async #allocate(request: Request): Promise<void> {
    if (request.u32(24) !== 0) throw new MountError("ENOTSUP");
    // FALLOCATE has no flag that asks to clear the setuid and setgid bits, so clear them for every caller except root.
    if (request.caller.uid !== 0) await this.#setId.clear(request.node, request.i64(0));
    const sizeBytes = request.i64(8) + request.i64(16);
    const stat = await this.#files.stat(request.node);
    if (sizeBytes > stat.sizeBytes) await this.#files.setAttributes(request.node, { sizeBytes }, request.i64(0));
  }

  #encodeFile({ handle, keepsPages }: OpenedHandle, { writes, appends }: OpenFlags): Buffer {
    // Appends bypass the page cache, because the kernel does not know at which offset they will be stored.
    if (appends) this.#uncached.add(handle);
    const direct = appends ? OpenAs.DIRECT_IO : 0;
    // Closing a read-only handle stores nothing, but FLUSH is still needed to release the process's `fcntl` locks.
    const noFlush = writes || this.#locks !== undefined ? 0 : OpenAs.NOFLUSH;
    return encodeOpened(handle, direct | (keepsPages ? OpenAs.KEEP_CACHE : 0) | noFlush);
  }

  async #flush(request: Request): Promise<void> {
    try {
      await this.#files.flush(request.i64(0), this.#processes.closer(request.caller.pid));
    } finally {
      await this.#locks?.unlockOnClose(request);
    }
  }

  async #unlockAndRelease(node: NodeId, handle: HandleId): Promise<void> {
    try {
      await this.#files.locks?.releaseHandle(node, handle);
    } finally {
      await this.#release(handle);
    }
  }

  #release(handle: HandleId): Promise<void> {
    this.#setId.release(handle);
    this.#uncached.delete(handle);
    return this.#files.release(handle);
  }

  #rename(request: Request, namesAt: number, flags: number): Promise<void> {
    if (flags & ~RENAME_NOREPLACE) throw new MountError("EINVAL");
    const [name, newName] = [request.name(namesAt), request.name(request.after(namesAt))];
    return this.#files.rename(request.node, name, request.i64(0), newName, flags === 0);
  }

  async #list(request: Request): Promise<Reply> {
    const isPlus = request.op === Op.READDIRPLUS;
    const body: Buffer[] = [];
    const referenced: NodeId[] = [];
    const undo = () => {
      for (const node of referenced.splice(0)) this.#files.forget(node, 1);
    };
    let roomBytes = request.u32(16);
    try {
      await this.#files.readDirectory(request.i64(0), request.i64(8), (entry) => {
        const bytes = encodeDirectoryEntry(entry, isPlus);
        if (bytes.length > roomBytes) return false;
        roomBytes -= bytes.length;
        body.push(bytes);
        this.#setId.note(entry.stat);
        if (!isDot(entry.name)) referenced.push(entry.stat.node);
        return true;
      });
    } catch (error) {
      undo();
      throw error;
    }
    if (!isPlus) undo(); // the kernel keeps no node of a plain listing
    return { body, undo };
  }

  #setXattr(request: Request): Promise<void> {
    const flags = request.u32(4);
    const only = flags & XATTR_CREATE ? "create" : flags & XATTR_REPLACE ? "replace" : undefined;
    const value = Uint8Array.from(request.bytes(request.after(8), request.u32(0)));
    return this.#files.setXattr(request.node, xattrName(request, 8), value, only);
  }
}

async function done(call: Promise<void>): Promise<Reply> {
  await call;
  return DONE;
}

/** @throws MountError ENOTSUP for ACLs, capabilities and the like, which `ls -l` and the kernel ask for all the time */
function xattrName(request: Request, at: number): string {
  const name = request.name(at);
  if (!name.startsWith("user.")) throw new MountError("ENOTSUP");
  return name;
}

/** Builds the reply to GETXATTR or LISTXATTR. A buffer size of 0 asks for the size of the value. */
function sized(request: Request, value: Uint8Array): Reply {
  const roomBytes = request.u32(0);
  if (roomBytes === 0) return { body: [encodeSize(value.length)] };
  return value.length > roomBytes ? { body: [], errno: "ERANGE" } : { body: [value] };
}
