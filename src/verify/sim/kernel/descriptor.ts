/** A program's descriptor of an open file. Reads and writes go through the kernel's pages, except those of appending ones. */
import { MountError } from "../../../frontends/mount/errors.ts";
import { type BlockingLock, LAST_BYTE, type LockCalls, type LockRequest } from "../../../frontends/mount/locks/types.ts";
import type { AttributeChanges, Closer, HandleId, OpenFlags, Stat } from "../../../frontends/mount/types.ts";
import type { Inode } from "./inode.ts";
import { type ModelKernel, rethrowBug } from "./kernel.ts";

/** What the descriptors from one `open` share. */
export interface Description {
  readonly inode: Inode;
  readonly handle: HandleId;
  readonly flags: OpenFlags;
  /** The file and the directories above it. */
  readonly held: readonly Inode[];
  /** False if the kernel sends no FLUSH when a descriptor is closed. */
  readonly isFlushed: boolean;
  readonly descriptors: Set<Descriptor>;
  position: number;
}

/** The process that has a descriptor. */
export interface Holder {
  readonly pid: number;
  readonly descriptors: Set<Descriptor>;
}

/** Without a range, a lock is one of `flock`. With the first and the last byte, it is one of `fcntl`. */
export interface LockOptions {
  readonly range?: readonly [number, number];
  readonly waitUntil?: AbortSignal;
  readonly isMapped?: boolean;
}

/** How much `readAll` asks for at a time, in pages. */
const READ_PAGES = 32;

export class Descriptor {
  readonly #kernel: ModelKernel;
  readonly #description: Description;
  readonly #holder: Holder;

  constructor(kernel: ModelKernel, description: Description, holder: Holder) {
    this.#kernel = kernel;
    this.#description = description;
    this.#holder = holder;
    description.descriptors.add(this);
    holder.descriptors.add(this);
  }

  get #open(): Description {
    if (!this.#holder.descriptors.has(this)) throw new MountError("EBADF");
    return this.#description;
  }

  get #writable(): Description {
    if (!this.#open.flags.writes) throw new MountError("EBADF");
    return this.#description;
  }

  dup(): Descriptor {
    return new Descriptor(this.#kernel, this.#open, this.#holder);
  }

  /** The copy that a child process inherits. */
  fork(pid: number): Descriptor {
    return new Descriptor(this.#kernel, this.#open, { pid: this.#kernel.pidOf(pid), descriptors: new Set() });
  }

  stat(): Promise<Stat> {
    return this.#kernel.attributes(this.#open.inode);
  }

  /** Reads up to the file size that the kernel has cached. */
  async read(offset: number, sizeBytes: number): Promise<Buffer> {
    const kernel = this.#kernel;
    const { pageBytes } = kernel;
    const { inode, handle, flags } = this.#open;
    if (flags.appends) return Buffer.concat(await kernel.ask((files) => files.read(handle, offset, sizeBytes)));
    await kernel.attributes(inode);
    const pieces: Uint8Array[] = [];
    const end = (): number => Math.min(offset + sizeBytes, inode.stat.sizeBytes);
    for (let at = offset; at < end();) {
      const index = Math.floor(at / pageBytes);
      const reading = inode.pages.get(index) ?? this.#fetch(index, Math.ceil(end() / pageBytes));
      const page = await reading;
      if (inode.pages.get(index) !== reading) continue;
      const piece = page.slice(at % pageBytes, Math.max(0, end() - index * pageBytes));
      pieces.push(piece);
      at += piece.length;
    }
    return Buffer.concat(pieces);
  }

  /** Reads from the start until a read returns nothing. */
  async readAll(): Promise<Buffer> {
    const pieces: Buffer[] = [];
    for (let at = 0; ;) {
      const piece = await this.read(at, READ_PAGES * this.#kernel.pageBytes);
      if (piece.length === 0) return Buffer.concat(pieces);
      pieces.push(piece);
      at += piece.length;
    }
  }

  /** Asks for the missing pages from `first` on, in one request. Returns the first. */
  #fetch(first: number, endIndex: number): Promise<Uint8Array> {
    const kernel = this.#kernel;
    const { pageBytes, counter } = kernel;
    const { inode, handle } = this.#description;
    let count = 1;
    while (first + count < endIndex && !inode.pages.has(first + count)) count += 1;
    const [offset, sizeBytes] = [first * pageBytes, count * pageBytes];
    const read = inode.transfer(kernel.ask((files) => files.read(handle, offset, sizeBytes))).then((pieces) => {
      const bytes = Buffer.concat(pieces);
      const isShort = bytes.length < sizeBytes && offset + bytes.length < inode.stat.sizeBytes;
      if (isShort && inode.changedAt <= counter && !inode.isResizing) {
        const { validUntilMs } = inode;
        kernel.changed(inode, offset + bytes.length);
        inode.validUntilMs = validUntilMs;
      }
      return bytes;
    });
    const enter = (index: number): Promise<Uint8Array> => {
      const page = read.then((bytes) => {
        const whole = new Uint8Array(pageBytes);
        whole.set(bytes.subarray((index - first) * pageBytes, (index - first + 1) * pageBytes));
        return whole;
      });
      inode.pages.set(index, page);
      page.catch(() => inode.pages.get(index) === page && inode.pages.delete(index));
      return page;
    };
    for (let index = first + 1; index < first + count; index += 1) void enter(index);
    return enter(first);
  }

  /** Without an offset, the write continues at the descriptor's position. An appending descriptor ignores the offset. */
  async write(content: Uint8Array | string, offset?: number): Promise<void> {
    const kernel = this.#kernel;
    const description = this.#writable;
    const { inode, handle, flags } = description;
    const bytes = typeof content === "string" ? Buffer.from(content) : content;
    if (bytes.length === 0) return;
    await inode.locked("exclusive", async () => {
      if (!flags.appends) await kernel.attributes(inode);
      const at = flags.appends ? inode.stat.sizeBytes : (offset ?? description.position);
      const written = flags.appends ? new Set<number>() : await this.#copyToPages(at, bytes);
      inode.isResizing = !flags.appends && at + bytes.length > inode.stat.sizeBytes;
      try {
        const request = kernel.ask((files) => files.write(handle, at, bytes, this.#holder.pid, flags.appends));
        await (flags.appends ? request : inode.transfer(request));
      } catch (error) {
        written.clear();
        throw error;
      } finally {
        inode.isResizing = false;
        for (const index of this.#indexes(at, bytes.length)) if (!written.has(index)) inode.pages.delete(index);
      }
      kernel.changed(inode, Math.max(inode.stat.sizeBytes, at + bytes.length));
      if (offset === undefined) description.position = at + bytes.length;
    });
  }

  /** Changes the pages that the kernel has, and adds those that are written whole. Returns their indexes. */
  async #copyToPages(offset: number, bytes: Uint8Array): Promise<Set<number>> {
    const { pageBytes } = this.#kernel;
    const { pages } = this.#description.inode;
    const written = new Set<number>();
    for (const index of this.#indexes(offset, bytes.length)) {
      const start = index * pageBytes - offset;
      const part = bytes.subarray(Math.max(0, start), start + pageBytes);
      if (part.length === pageBytes) pages.set(index, Promise.resolve(new Uint8Array(pageBytes)));
      const page = await pages.get(index)?.catch(() => undefined);
      page?.set(part, Math.max(0, -start));
      if (page !== undefined) written.add(index);
    }
    return written;
  }

  *#indexes(offset: number, sizeBytes: number): Iterable<number> {
    const { pageBytes } = this.#kernel;
    for (let index = Math.floor(offset / pageBytes); index * pageBytes < offset + sizeBytes; index += 1) yield index;
  }

  async truncate(sizeBytes: number): Promise<void> {
    const { inode, handle } = this.#writable;
    await setAttributes(this.#kernel, inode, { sizeBytes }, handle);
  }

  /** `fchmod`, `fchown` and `futimens`, which do not tell the mount the handle. */
  async setAttributes(changes: Omit<AttributeChanges, "sizeBytes">): Promise<void> {
    await setAttributes(this.#kernel, this.#open.inode, changes);
  }

  async sync(): Promise<void> {
    const { inode, handle } = this.#open;
    await inode.locked("exclusive", () => this.#kernel.ask((files) => files.sync(handle)));
  }

  lock(type: "shared" | "exclusive", options: LockOptions = {}): Promise<void> {
    return this.#askLocks((locks) => locks.take(this.#lockRequest(type, options), options.waitUntil));
  }

  /** F_GETLK. */
  blockerOf(type: "shared" | "exclusive", options: LockOptions): Promise<BlockingLock | undefined> {
    return this.#askLocks((locks) => locks.test(this.#lockRequest(type, options)));
  }

  unlock(options: LockOptions = {}): Promise<void> {
    const { node, lock } = this.#lockRequest("shared", options);
    return this.#askLocks((locks) => locks.unlock(node, lock));
  }

  #lockRequest(type: "shared" | "exclusive", { range, isMapped = false }: LockOptions): LockRequest {
    const { inode, handle } = this.#open;
    const { pid } = this.#holder;
    const [first = 0n, last = LAST_BYTE] = range?.map(BigInt) ?? [];
    const owner = range === undefined ? BigInt(handle) : this.#lockOwner;
    const lock = { owner, flock: range === undefined, first, last, exclusive: type === "exclusive", handle, pid };
    return { node: inode.stat.node, lock, hasMapped: async () => isMapped };
  }

  /** The kernel tells processes apart even if the mount cannot see their ids. */
  get #lockOwner(): bigint {
    return this.#kernel.lockOwnerOf(this.#holder.descriptors);
  }

  #askLocks<T>(request: (locks: LockCalls) => Promise<T>): Promise<T> {
    return this.#kernel.ask(({ locks }) => (locks === undefined ? Promise.reject(new MountError("ENOLCK")) : request(locks)));
  }

  /** The descriptor is gone even if this fails. The file is released afterwards: see `ModelKernel.idle`. */
  async close(): Promise<void> {
    const kernel = this.#kernel;
    const description = this.#open;
    const {
      inode: {
        stat: { node },
      },
      handle,
      held,
      isFlushed,
    } = description;
    const { locks } = kernel.files;
    const { pid, descriptors } = this.#holder;
    descriptors.delete(this);
    const isWriterOf = (number: bigint) => (other: Descriptor) =>
      other.#holder.descriptors.has(other) && other.#description.flags.writes && other.#description.inode.stat.inode === number;
    const closer: Closer = {
      pid,
      isOtherProcess: async (thread) => thread !== pid,
      isOpenElsewhere: async ({ inode, appends }) =>
        [...descriptors, ...description.descriptors]
          .filter(isWriterOf(inode))
          .some((one) => one.#description.flags.appends === appends),
    };
    const release = async (): Promise<void> => {
      await kernel.ask(async (files) => {
        if (locks !== undefined) await locks.releaseHandle(node, handle).catch(rethrowBug);
        await files.release(handle);
      });
      for (const inode of held.toReversed()) kernel.release(inode);
    };
    try {
      if (isFlushed) await kernel.ask((files) => files.flush(handle, closer));
    } finally {
      const all = { owner: this.#lockOwner, flock: false, first: 0n, last: LAST_BYTE };
      if (locks !== undefined) await locks.unlock(node, all).catch(rethrowBug);
      description.descriptors.delete(this);
      if (description.descriptors.size === 0) kernel.later(release());
    }
  }
}

export function setAttributes(kernel: ModelKernel, inode: Inode, changes: AttributeChanges, handle?: HandleId): Promise<void> {
  return inode.locked("exclusive", async () => {
    inode.isResizing = changes.sizeBytes !== undefined;
    const stat = await kernel
      .ask((files) => files.setAttributes(inode.stat.node, changes, handle))
      .finally(() => {
        inode.isResizing = false;
      });
    kernel.learn(inode, stat, kernel.counter);
  });
}
