/** Decodes FUSE requests, with the layouts of linux/fuse.h. */
import { isUtf8 } from "node:buffer";
import { MountError } from "../errors.ts";
import type { AttributeChanges, Caller, NodeId, OpenFlags, Time } from "../types.ts";

/** The requests that are served. The kernel does without the others, or handles them itself. */
export const Op = {
  LOOKUP: 1,
  FORGET: 2,
  GETATTR: 3,
  SETATTR: 4,
  READLINK: 5,
  SYMLINK: 6,
  MKNOD: 8,
  MKDIR: 9,
  UNLINK: 10,
  RMDIR: 11,
  RENAME: 12,
  LINK: 13,
  OPEN: 14,
  READ: 15,
  WRITE: 16,
  STATFS: 17,
  RELEASE: 18,
  FSYNC: 20,
  SETXATTR: 21,
  GETXATTR: 22,
  LISTXATTR: 23,
  REMOVEXATTR: 24,
  FLUSH: 25,
  INIT: 26,
  OPENDIR: 27,
  READDIR: 28,
  RELEASEDIR: 29,
  FSYNCDIR: 30,
  GETLK: 31,
  SETLK: 32,
  SETLKW: 33,
  CREATE: 35,
  INTERRUPT: 36,
  DESTROY: 38,
  IOCTL: 39,
  BATCH_FORGET: 42,
  FALLOCATE: 43,
  READDIRPLUS: 44,
  RENAME2: 45,
} as const;

/** Flags of open(2). Others, such as O_DIRECT, differ between x64 and arm64. */
export const O = { ACCMODE: 3, EXCL: 0o200, TRUNC: 0o1000, APPEND: 0o2000, DSYNC: 0o10000 } as const;

/** Bit flags that say which fields of a SETATTR request are set. */
export const Valid = { MODE: 1, UID: 2, GID: 4, SIZE: 8, MTIME: 32, HANDLE: 64, MTIME_NOW: 256, KILL_SUIDGID: 2048 } as const;

export const PERMISSION_BITS = 0o7777;
export const NAME_BYTES_MAX = 255;
/** Maximum size of one READ or WRITE. */
export const TRANSFER_BYTES_MAX = 2 ** 20;
/** The kernel refuses to fill a buffer that has no room for the largest WRITE with its headers. */
export const REQUEST_BYTES_MAX = TRANSFER_BYTES_MAX + 4096;

const HEADER_BYTES = 40;
/** The largest time in seconds that a JavaScript Date can hold. */
const SECONDS_MAX = 8.64e12 - 1;

/** One FUSE request. The offsets that its methods take are relative to the end of the header. */
export class Request {
  readonly op: number;
  /** The request ID, which the reply must repeat. */
  readonly unique: bigint;
  readonly node: NodeId;
  readonly #bytes: Buffer;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
    this.op = bytes.readUInt32LE(4);
    this.unique = bytes.readBigUInt64LE(8);
    this.node = this.i64(16 - HEADER_BYTES);
  }

  get caller(): Caller {
    return { uid: this.#bytes.readUInt32LE(24), gid: this.#bytes.readUInt32LE(28), pid: this.#bytes.readUInt32LE(32) };
  }

  /** The name of the operation, for log messages. */
  get opName(): string {
    return Object.entries(Op).find(([, op]) => op === this.op)?.[0] ?? String(this.op);
  }

  u32(at: number): number {
    return this.#bytes.readUInt32LE(HEADER_BYTES + at);
  }

  /** Reads a signed 64-bit integer, which is exact up to 2^53. */
  i64(at: number): number {
    return this.u32(at) + this.#bytes.readInt32LE(HEADER_BYTES + at + 4) * 2 ** 32;
  }

  bigU64(at: number): bigint {
    return this.#bytes.readBigUInt64LE(HEADER_BYTES + at);
  }

  /** A view into the request's buffer, not a copy. */
  bytes(at: number, sizeBytes: number): Buffer {
    return this.#bytes.subarray(HEADER_BYTES + at, HEADER_BYTES + at + sizeBytes);
  }

  /** The offset of the field that follows the NUL-terminated string at `at`. */
  after(at: number): number {
    return this.#bytes.indexOf(0, HEADER_BYTES + at) + 1 - HEADER_BYTES;
  }

  /** A view of the NUL-terminated string at `at`, without the NUL. */
  string(at: number): Buffer {
    return this.bytes(at, this.after(at) - 1 - at);
  }

  /** @throws MountError ENAMETOOLONG, EILSEQ */
  name(at: number): string {
    const bytes = this.string(at);
    if (bytes.length > NAME_BYTES_MAX) throw new MountError("ENAMETOOLONG");
    if (!isUtf8(bytes)) throw new MountError("EILSEQ");
    return bytes.toString();
  }
}

/** Decodes the flags of an OPEN or CREATE request. */
export function openFlagsOf(request: Request): OpenFlags {
  const flags = request.u32(0);
  const writes = (flags & O.ACCMODE) !== 0;
  const common = { writes, appends: writes && (flags & O.APPEND) !== 0, truncates: (flags & O.TRUNC) !== 0 };
  return request.op === Op.CREATE ? { ...common, isExclusive: (flags & O.EXCL) !== 0 } : common;
}

/** Decodes a SETATTR request. The access time is ignored, because it is not stored. */
export function changesOf(request: Request): AttributeChanges {
  const valid = request.u32(0);
  return {
    ...(valid & Valid.SIZE ? { sizeBytes: request.i64(16) } : {}),
    ...(valid & Valid.MODE ? { mode: request.u32(68) & PERMISSION_BITS } : {}),
    ...(valid & Valid.UID ? { uid: request.u32(76) } : {}),
    ...(valid & Valid.GID ? { gid: request.u32(80) } : {}),
    ...(valid & Valid.MTIME ? { modified: valid & Valid.MTIME_NOW ? "now" : timeOf(request.i64(40), request.u32(60)) } : {}),
  };
}

function timeOf(seconds: number, ns: number): Time {
  return { ms: Math.max(-SECONDS_MAX, Math.min(seconds, SECONDS_MAX)) * 1000 + Math.floor(ns / 1e6), ns: ns % 1e6 };
}
