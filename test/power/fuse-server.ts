/**
 * Serves a file system to the kernel over the FUSE protocol, version 7.31 (linux/fuse.h has the structures). It reads and answers
 * one request at a time. Links, locks and extended attributes are left out: the kernel does without them, or handles them
 * itself. Times are whole seconds, as on SSHFS.
 */
import { readSync, writeSync } from "node:fs";
import { constants } from "node:os";
import { systemCode } from "../../src/core/base/errors.ts";
import { Op, Valid } from "../../src/frontends/mount/fuse/requests.ts";
import { Directory, type Entry, PAGE_BYTES, StoredFile } from "./disk-tree.ts";

const { EDQUOT, ENOENT, EEXIST, EIO, EINVAL, ENOTEMPTY, ENOSYS, EOPNOTSUPP } = constants.errno;

/** Where the body of a request begins, after its header. */
const BODY = 40;
const REPLY_HEADER_BYTES = 16;
const WRITE_BYTES_MAX = 2 ** 20;
const MESSAGE_BYTES_MAX = WRITE_BYTES_MAX + PAGE_BYTES;

/** Flags of INIT: allow writes of more than one page, and of more than 32 pages. */
const INIT_FLAGS = (1 << 5) | (1 << 22);
const OPEN_DIRECT_IO = 1;
const TYPE_DIRECTORY = 0o040000;
const TYPE_FILE = 0o100000;
const DISK_PAGES = 2 ** 24;
const ROOT = 1;
/** Every change within a disk passes through the kernel, so it may keep names and attributes for as long as it likes. */
const CACHE_SEC = 3_600;

/** What a file system does besides holding files. */
export interface Hooks {
  /** Called before and after a change that a power loss may undo. */
  readonly moment: () => void;
  /** Makes an entry durable. False: an I/O error. */
  readonly flush: (entry: Entry) => boolean;
  /** Whether a quota refuses writes to the entry. */
  readonly isOverQuota: (entry: Entry) => boolean;
  /** Whether these bytes of the entry include a bad sector. */
  readonly isUnreadable: (entry: Entry, start: number, end: number) => boolean;
  /** Whether the bytes of the entry change without a write, and must not be cached. */
  readonly isLive: (entry: Entry) => boolean;
}

class Refusal extends Error {
  readonly errno: number;

  constructor(errno: number) {
    super(`errno ${errno}`);
    this.errno = errno;
  }
}

export class FuseServer {
  readonly #device: number;
  readonly #hooks: Hooks;
  readonly #request = Buffer.alloc(MESSAGE_BYTES_MAX);
  readonly #reply = Buffer.alloc(MESSAGE_BYTES_MAX);
  #replyBytes = REPLY_HEADER_BYTES;
  /** The entries whose numbers the kernel knows, and how many answers told it the number. */
  readonly #known = new Map<number, { readonly entry: Entry; lookups: number }>();
  /** The names in each directory when it was opened. So a removal does not shift the others while a program reads them. */
  readonly #listings = new Map<number, readonly (readonly [string, Entry])[]>();
  #handles = 0;

  /** `device`: the descriptor of /dev/fuse that was mounted. */
  constructor(device: number, root: Directory, hooks: Hooks) {
    this.#device = device;
    this.#hooks = hooks;
    this.#known.set(ROOT, { entry: root, lookups: 1 });
  }

  /** Serves until the file system is unmounted. */
  run(): void {
    for (;;) {
      try {
        readSync(this.#device, this.#request, 0, this.#request.length, null);
      } catch (error) {
        if (systemCode(error) === "ENODEV") return;
        if (systemCode(error) === "ENOENT" || systemCode(error) === "EINTR") continue; // the program that asked is gone
        throw error;
      }
      this.#serve();
    }
  }

  #serve(): void {
    const op = this.#request.readUInt32LE(4);
    const notice = this.#notices[op];
    if (notice === undefined) this.#answer(op);
    else notice();
  }

  #answer(op: number): void {
    this.#replyBytes = REPLY_HEADER_BYTES;
    let errno = 0;
    try {
      const answer = this.#answers[op];
      if (answer === undefined) throw new Refusal(ENOSYS);
      answer();
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      errno = error.errno;
      this.#replyBytes = REPLY_HEADER_BYTES;
    }
    this.#reply.writeUInt32LE(this.#replyBytes, 0);
    this.#reply.writeInt32LE(-errno, 4);
    this.#request.copy(this.#reply, 8, 8, 16);
    try {
      writeSync(this.#device, this.#reply, 0, this.#replyBytes);
    } catch (error) {
      if (systemCode(error) !== "ENOENT") throw error; // the program that asked was killed
    }
  }

  /** Messages that the kernel expects no answer to. */
  readonly #notices: Readonly<Record<number, () => void>> = {
    [Op.FORGET]: () => this.#forget(this.#number(16), this.#number(BODY)),
    [Op.BATCH_FORGET]: () => {
      const count = this.#request.readUInt32LE(BODY);
      for (let at = BODY + 8; at < BODY + 8 + 16 * count; at += 16) this.#forget(this.#number(at), this.#number(at + 8));
    },
    [Op.INTERRUPT]: () => {},
  };

  readonly #answers: Readonly<Record<number, () => void>> = {
    [Op.INIT]: () => {
      const readaheadBytes = this.#request.readUInt32LE(BODY + 8);
      const pagesMax = WRITE_BYTES_MAX / PAGE_BYTES;
      this.#put32(7, 31, readaheadBytes, INIT_FLAGS, 0, WRITE_BYTES_MAX, 1, pagesMax, ...zeros(8));
    },
    [Op.LOOKUP]: () => this.#putEntry(this.#child(this.#text(BODY))),
    [Op.GETATTR]: () => this.#putAttributes(this.#entry()),
    [Op.SETATTR]: () => this.#change(this.#entry(), this.#request.readUInt32LE(BODY)),
    [Op.MKDIR]: () => this.#putEntry(this.#create(this.#text(BODY + 8), new Directory(this.#request.readUInt32LE(BODY)))),
    [Op.CREATE]: () => {
      this.#putEntry(this.#create(this.#text(BODY + 16), new StoredFile(this.#request.readUInt32LE(BODY + 4))));
      this.#putHandle(0, 0);
    },
    [Op.UNLINK]: () => this.#remove(this.#text(BODY)),
    [Op.RMDIR]: () => this.#remove(this.#text(BODY)),
    [Op.RENAME]: () => {
      const name = this.#text(BODY + 8);
      this.#rename(name, this.#directory(this.#number(BODY)), this.#text(BODY + 8 + Buffer.byteLength(name) + 1));
    },
    [Op.OPEN]: () => this.#putHandle(0, this.#hooks.isLive(this.#entry()) ? OPEN_DIRECT_IO : 0),
    [Op.READ]: () => this.#read(this.#number(BODY + 8), this.#request.readUInt32LE(BODY + 16)),
    [Op.WRITE]: () => {
      const bytes = this.#request.subarray(BODY + 40, BODY + 40 + this.#request.readUInt32LE(BODY + 16));
      if (this.#hooks.isOverQuota(this.#file())) throw new Refusal(EDQUOT);
      this.#hooks.moment();
      this.#file().write(bytes, this.#number(BODY + 8));
      this.#put32(bytes.length, 0);
    },
    [Op.FALLOCATE]: () => {
      if (this.#request.readUInt32LE(BODY + 24) !== 0) throw new Refusal(EOPNOTSUPP);
      if (this.#hooks.isOverQuota(this.#file())) throw new Refusal(EDQUOT);
      this.#file().resize(Math.max(this.#file().sizeBytes, this.#number(BODY + 8) + this.#number(BODY + 16)));
    },
    [Op.STATFS]: () => this.#putSpace(),
    [Op.FSYNC]: () => this.#flush(),
    [Op.FSYNCDIR]: () => this.#flush(),
    [Op.OPENDIR]: () => {
      this.#handles += 1;
      this.#listings.set(this.#handles, [...this.#directory().names]);
      this.#putHandle(this.#handles, 0);
    },
    [Op.READDIR]: () => {
      const entries = this.#listings.get(this.#number(BODY)) ?? [];
      this.#list(entries, this.#number(BODY + 8), this.#request.readUInt32LE(BODY + 16));
    },
    [Op.RELEASEDIR]: () => void this.#listings.delete(this.#number(BODY)),
    [Op.RELEASE]: () => {},
  };

  // ------------------------------------------------------------------------------------------------ reading requests

  /** A number of 64 bits in the request. Only 48 of them are used. */
  #number(at: number): number {
    return this.#request.readUIntLE(at, 6);
  }

  #text(at: number): string {
    return this.#request.toString("utf8", at, this.#request.indexOf(0, at));
  }

  #entry(number = this.#number(16)): Entry {
    const known = this.#known.get(number);
    if (known === undefined) throw new Refusal(ENOENT);
    return known.entry;
  }

  #directory(number?: number): Directory {
    const entry = this.#entry(number);
    if (!(entry instanceof Directory)) throw new Refusal(EINVAL);
    return entry;
  }

  #file(): StoredFile {
    const entry = this.#entry();
    if (!(entry instanceof StoredFile)) throw new Refusal(EINVAL);
    return entry;
  }

  #child(name: string): Entry {
    const entry = this.#directory().names.get(name);
    if (entry === undefined) throw new Refusal(ENOENT);
    return entry;
  }

  #forget(number: number, lookups: number): void {
    const known = this.#known.get(number);
    if (known === undefined) return;
    known.lookups -= lookups;
    if (known.lookups <= 0) this.#known.delete(number);
  }

  // ------------------------------------------------------------------------------------------------ changing entries

  #create(name: string, entry: Entry): Entry {
    const directory = this.#directory();
    if (directory.names.has(name)) throw new Refusal(EEXIST);
    directory.set(name, entry);
    return entry;
  }

  #remove(name: string): void {
    const entry = this.#child(name);
    if (entry instanceof Directory && entry.names.size > 0) throw new Refusal(ENOTEMPTY);
    this.#directory().delete(name);
  }

  #rename(name: string, into: Directory, as: string): void {
    const entry = this.#child(name);
    const replaced = into.names.get(as);
    if (replaced instanceof Directory && replaced.names.size > 0) throw new Refusal(ENOTEMPTY);
    this.#hooks.moment();
    this.#directory().delete(name);
    into.set(as, entry);
  }

  #change(entry: Entry, what: number): void {
    if ((what & Valid.SIZE) !== 0) this.#file().resize(this.#number(BODY + 16));
    if ((what & Valid.MODE) !== 0) entry.mode = this.#request.readUInt32LE(BODY + 68);
    if ((what & Valid.MTIME) !== 0) entry.modifiedMs = 1000 * this.#number(BODY + 40);
    this.#putAttributes(entry);
  }

  #flush(): void {
    if (!this.#hooks.flush(this.#entry())) throw new Refusal(EIO);
  }

  #read(offset: number, sizeBytes: number): void {
    if (this.#hooks.isUnreadable(this.#file(), offset, offset + sizeBytes)) throw new Refusal(EIO);
    this.#replyBytes += this.#file().read(this.#reply.subarray(REPLY_HEADER_BYTES, REPLY_HEADER_BYTES + sizeBytes), offset);
  }

  #list(entries: readonly (readonly [string, Entry])[], after: number, sizeBytes: number): void {
    for (const [index, [name, entry]] of entries.entries()) {
      if (index < after) continue;
      const nameBytes = Buffer.byteLength(name);
      const end = this.#replyBytes + 24 + Math.ceil(nameBytes / 8) * 8;
      if (end > REPLY_HEADER_BYTES + sizeBytes) return;
      this.#put64(entry.number, index + 1);
      this.#put32(nameBytes, typeOf(entry) >> 12);
      this.#reply.fill(0, this.#replyBytes, end);
      this.#reply.write(name, this.#replyBytes);
      this.#replyBytes = end;
    }
  }

  // ------------------------------------------------------------------------------------------------ writing answers

  #put32(...values: readonly number[]): void {
    for (const value of values) this.#replyBytes = this.#reply.writeUInt32LE(value, this.#replyBytes);
  }

  #put64(...values: readonly number[]): void {
    for (const value of values) this.#put32(value % 2 ** 32, Math.floor(value / 2 ** 32));
  }

  #putHandle(handle: number, flags: number): void {
    this.#put64(handle);
    this.#put32(flags, 0);
  }

  /** The kernel must not cache the names in the root, because a power loss replaces a disk with new entries. */
  #putEntry(entry: Entry): void {
    const known = this.#known.get(entry.number);
    if (known === undefined) this.#known.set(entry.number, { entry, lookups: 1 });
    else known.lookups += 1;
    this.#put64(entry.number, 0, this.#number(16) === ROOT ? 0 : CACHE_SEC, this.#attributesSec(entry), 0);
    this.#putAttributesOf(entry);
  }

  #putAttributes(entry: Entry): void {
    this.#put64(this.#attributesSec(entry), 0);
    this.#putAttributesOf(entry);
  }

  #attributesSec(entry: Entry): number {
    return this.#hooks.isLive(entry) ? 0 : CACHE_SEC;
  }

  #putAttributesOf(entry: Entry): void {
    const sizeBytes = entry instanceof StoredFile ? entry.sizeBytes : 0;
    const modifiedSec = Math.floor(entry.modifiedMs / 1000);
    this.#put64(entry.number, sizeBytes, Math.ceil(sizeBytes / 512), modifiedSec, modifiedSec, modifiedSec);
    this.#put32(0, 0, 0, typeOf(entry) | (entry.mode & 0o7777), 1, 0, 0, 0, PAGE_BYTES, 0);
  }

  #putSpace(): void {
    this.#put64(DISK_PAGES, DISK_PAGES, DISK_PAGES, 0, 0);
    // As on virtiofs, the best size of a transfer is not the size in which blocks are counted.
    this.#put32(256 * PAGE_BYTES, 255, PAGE_BYTES, 0, ...zeros(6));
  }
}

function typeOf(entry: Entry): number {
  return entry instanceof Directory ? TYPE_DIRECTORY : TYPE_FILE;
}

function zeros(count: number): readonly number[] {
  return Array.from({ length: count }, () => 0);
}
