/** Encodes FUSE replies and notifications, in the layouts that linux/fuse.h defines. */
import type { DirectoryEntry, FileType, HandleId, NodeId, Space, Stat } from "../types.ts";
import { NAME_BYTES_MAX, type Request, TRANSFER_BYTES_MAX } from "./requests.ts";

export const TYPE_BITS: Readonly<Record<FileType, number>> = { file: 0o100000, directory: 0o040000, link: 0o120000 };
/** The FOPEN_* flags of a reply to an open. A kernel ignores flags that it does not know. */
export const OpenAs = { DIRECT_IO: 1, KEEP_CACHE: 2, NOFLUSH: 32 } as const;

const HEADER_BYTES = 16;
const ENTRY_BYTES = 128;
/** Reported as `st_blksize`, from which programs choose their buffer size. */
const PREFERRED_IO_BYTES = 128 * 1024;
const BLOCK_BYTES = 4096;

const [MAJOR, MINOR] = [7, 39];
/** The maximum number of concurrent background requests: read-ahead, and write-back of mapped pages. */
const BACKGROUND_REQUESTS_MAX = 64;

/**
 * The features that the mount enables if the kernel offers them. The write-back cache is left out, because with it the kernel
 * ignores size changes from other machines.
 */
export const Feature = {
  ASYNC_READ: 1 << 0,
  ATOMIC_O_TRUNC: 1 << 3,
  BIG_WRITES: 1 << 5,
  AUTO_INVAL_DATA: 1 << 12,
  DO_READDIRPLUS: 1 << 13,
  PARALLEL_DIROPS: 1 << 18,
  MAX_PAGES: 1 << 22,
  /** Avoids a `getxattr` for `security.capability` before every write. The mount must then clear set-id bits (set-id.ts). */
  HANDLE_KILLPRIV_V2: 1 << 28,
  /** The INIT message has a second 32-bit field of feature flags. */
  INIT_EXT: 1 << 30,
} as const;
/** POSIX_LOCKS and FLOCK_LOCKS. Without these flags, the kernel manages locks locally. */
const LOCK_FEATURES = (1 << 1) | (1 << 10);
/** A flag in the second field of feature flags. */
const DIRECT_IO_ALLOW_MMAP = 1 << 4;

/** Allocates a zeroed buffer. Unlike `Buffer.alloc`, this takes small buffers from the shared pool. */
const zeros = (sizeBytes: number): Buffer => Buffer.allocUnsafe(sizeBytes).fill(0);

function put64(buffer: Buffer, at: number, value: number): void {
  buffer.writeUInt32LE(value >>> 0, at);
  buffer.writeInt32LE(Math.floor(value / 2 ** 32), at + 4);
}

/** Encodes the header of a reply. `errno` is 0 for success. */
export function encodeHeader(unique: bigint, errno: number, body: readonly Uint8Array[]): Buffer {
  const header = Buffer.allocUnsafe(HEADER_BYTES);
  header.writeUInt32LE(body.reduce((sum, part) => sum + part.length, HEADER_BYTES));
  header.writeInt32LE(-errno, 4);
  header.writeBigUInt64LE(unique, 8);
  return header;
}

export function encodeInit(request: Request, withLocks = false): Buffer {
  const offered = request.u32(12);
  const reply = zeros(64);
  reply.writeUInt32LE(MAJOR, 0);
  reply.writeUInt32LE(Math.min(MINOR, request.u32(4)), 4);
  reply.writeUInt32LE(request.u32(8), 8); // accept the kernel's maximum read-ahead
  reply.writeUInt32LE(offered & Object.values(Feature).reduce((all, one) => all | one, withLocks ? LOCK_FEATURES : 0), 12);
  reply.writeUInt16LE(BACKGROUND_REQUESTS_MAX, 16);
  reply.writeUInt16LE(BACKGROUND_REQUESTS_MAX * 0.75, 18); // the congestion threshold, which throttles read-ahead
  reply.writeUInt32LE(TRANSFER_BYTES_MAX, 20);
  reply.writeUInt32LE(1, 24); // timestamp granularity in ns
  reply.writeUInt16LE(TRANSFER_BYTES_MAX / BLOCK_BYTES, 28);
  if (offered & Feature.INIT_EXT) reply.writeUInt32LE(request.u32(16) & DIRECT_IO_ALLOW_MMAP, 32);
  return reply;
}

/** Writes a timestamp or duration. FUSE stores its seconds and its nanoseconds in separate fields. */
function putTime(buffer: Buffer, secondsAt: number, nsAt: number, ms: number, ns = 0): void {
  const seconds = Math.floor(ms / 1000);
  put64(buffer, secondsAt, seconds);
  buffer.writeUInt32LE(Math.min(Math.floor((ms - seconds * 1000) * 1e6) + ns, 1e9 - 1), nsAt);
}

function putAttributes(buffer: Buffer, at: number, stat: Stat): void {
  const { modified } = stat;
  buffer.writeBigUInt64LE(stat.inode, at);
  put64(buffer, at + 8, stat.sizeBytes);
  put64(buffer, at + 16, Math.ceil(stat.sizeBytes / 512));
  putTime(buffer, at + 24, at + 48, modified.ms, modified.ns);
  putTime(buffer, at + 32, at + 52, modified.ms, modified.ns);
  putTime(buffer, at + 40, at + 56, stat.changedAtMs);
  buffer.writeUInt32LE(TYPE_BITS[stat.type] | stat.mode, at + 60);
  buffer.writeUInt32LE(stat.links, at + 64);
  buffer.writeUInt32LE(stat.uid, at + 68);
  buffer.writeUInt32LE(stat.gid, at + 72);
  buffer.writeUInt32LE(PREFERRED_IO_BYTES, at + 80);
}

function putEntry(buffer: Buffer, stat: Stat): void {
  put64(buffer, 0, stat.node);
  putTime(buffer, 16, 32, stat.isNameUncached ? 0 : Math.max(0, stat.validMs));
  putTime(buffer, 24, 36, Math.max(0, stat.validMs));
  putAttributes(buffer, 40, stat);
}

export function encodeEntry(stat: Stat): Buffer {
  const reply = zeros(ENTRY_BYTES);
  putEntry(reply, stat);
  return reply;
}

export function encodeAttributes(stat: Stat): Buffer {
  const reply = zeros(104);
  putTime(reply, 0, 8, Math.max(0, stat.validMs));
  putAttributes(reply, 16, stat);
  return reply;
}

export function isDot(name: string): boolean {
  return name === "." || name === "..";
}

/** Encodes a directory entry. With `isPlus` (READDIRPLUS) it includes the attributes, which saves the kernel a lookup. */
export function encodeDirectoryEntry({ name, stat, next }: DirectoryEntry, isPlus: boolean): Buffer {
  const nameBytes = Buffer.byteLength(name);
  const at = isPlus ? ENTRY_BYTES : 0;
  const entry = zeros(at + 24 + Math.ceil(nameBytes / 8) * 8);
  if (isPlus && !isDot(name)) putEntry(entry, stat);
  entry.writeBigUInt64LE(stat.inode, at);
  put64(entry, at + 8, next);
  entry.writeUInt32LE(nameBytes, at + 16);
  entry.writeUInt32LE(TYPE_BITS[stat.type] >> 12, at + 20);
  entry.write(name, at + 24);
  return entry;
}

export function encodeOpened(handle: HandleId, flags: number): Buffer {
  const reply = zeros(16);
  put64(reply, 0, handle);
  reply.writeUInt32LE(flags, 8);
  return reply;
}

/** Encodes the number of bytes written, or the length of an extended attribute. */
export function encodeSize(sizeBytes: number): Buffer {
  const reply = zeros(8);
  reply.writeUInt32LE(sizeBytes);
  return reply;
}

export function encodeSpace({ totalBytes, freeBytes, files }: Space): Buffer {
  const reply = zeros(80);
  const free = Math.floor(freeBytes / BLOCK_BYTES);
  // There is no inode limit, so report one free inode for each free block.
  const counts = [Math.floor(totalBytes / BLOCK_BYTES), free, free, files + free, free];
  for (const [index, count] of counts.entries()) put64(reply, 8 * index, count);
  reply.writeUInt32LE(BLOCK_BYTES, 40);
  reply.writeUInt32LE(NAME_BYTES_MAX, 44);
  reply.writeUInt32LE(BLOCK_BYTES, 48);
  return reply;
}

/** Encodes an invalidation. A notification answers no request, so it includes its own header. */
export function encodeInvalidation(node: NodeId, withPages: boolean): Buffer {
  const NOTIFY_INVAL_INODE = 2;
  const notice = zeros(HEADER_BYTES + 24);
  notice.writeUInt32LE(notice.length);
  notice.writeInt32LE(NOTIFY_INVAL_INODE, 4);
  put64(notice, HEADER_BYTES, node);
  put64(notice, HEADER_BYTES + 8, withPages ? 0 : -1);
  return notice;
}

export function encodeStore(node: NodeId, offset: number, bytes: Uint8Array): Buffer {
  const NOTIFY_STORE = 4;
  const notice = zeros(HEADER_BYTES + 24 + bytes.length);
  notice.writeUInt32LE(notice.length);
  notice.writeInt32LE(NOTIFY_STORE, 4);
  put64(notice, HEADER_BYTES, node);
  put64(notice, HEADER_BYTES + 8, offset);
  notice.writeUInt32LE(bytes.length, HEADER_BYTES + 16);
  notice.set(bytes, HEADER_BYTES + 24);
  return notice;
}

export function encodeNameInvalidation(parent: NodeId, name: string): Buffer {
  const NOTIFY_INVAL_ENTRY = 3;
  const nameBytes = Buffer.byteLength(name);
  const notice = zeros(HEADER_BYTES + 16 + nameBytes + 1);
  notice.writeUInt32LE(notice.length);
  notice.writeInt32LE(NOTIFY_INVAL_ENTRY, 4);
  put64(notice, HEADER_BYTES, parent);
  notice.writeUInt32LE(nameBytes, HEADER_BYTES + 8);
  notice.write(name, HEADER_BYTES + 16);
  return notice;
}
