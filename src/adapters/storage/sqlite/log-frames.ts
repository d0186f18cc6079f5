/**
 * Finds the committed pages in a write-ahead log (www.sqlite.org/fileformat2.html). SQLite stops at the first damaged frame, and
 * so drops all later transactions. This reader goes on, because a frame can be verified with the checksum stored in the one
 * before it.
 */
import { randomBytes } from "node:crypto";
import type { ByteSource } from "../files/failing-file.ts";

const [HEADER_BYTES, FRAME_HEADER_BYTES] = [32, 24];
const PAGE_SIZE_OFFSET = 8;
const [MAGIC, FORMAT] = [0x377f0682, 3_007_000];

export interface LogFrames {
  /** The offset of the newest committed copy of each page. */
  readonly offsets: ReadonlyMap<number, number>;
  /** The size of the database after the last commit, or 0 if there is none. */
  readonly pageCount: number;
  /** Whether a committed page may be missing, so that an outdated copy is read in its place. */
  readonly isDamaged: boolean;
}

export const NO_FRAMES: LogFrames = { offsets: new Map(), pageCount: 0, isDamaged: false };

/** All platforms of qdfs are little-endian, and so are their checksums. */
function checksumOf(before: Buffer, parts: readonly Buffer[]): Buffer {
  let [a, b] = [before.readInt32BE(0), before.readInt32BE(4)];
  for (const part of parts) {
    for (let at = 0; at < part.length; at += 8) {
      a = (a + part.readInt32LE(at) + b) | 0;
      b = (b + part.readInt32LE(at + 4) + a) | 0;
    }
  }
  return bigEndian(a, b);
}

function hasChecksum(before: Buffer, parts: readonly Buffer[], stored: Buffer): boolean {
  return checksumOf(before, parts).equals(stored);
}

function bigEndian(...words: readonly number[]): Buffer {
  return Buffer.from(Uint32Array.from(words).buffer).swap32();
}

/** A whole log with one transaction, which writes these pages of a database that has `pageCount` pages. */
export function logWith(pages: ReadonlyMap<number, Buffer>, pageBytes: number, pageCount: number): Buffer {
  const salt = randomBytes(8);
  const header = Buffer.concat([bigEndian(MAGIC, FORMAT, pageBytes, 0), salt]);
  let checksum = checksumOf(Buffer.alloc(8), [header]);
  const parts = [header, checksum];
  for (const [at, [number, page]] of [...pages].entries()) {
    const start = bigEndian(number, at === pages.size - 1 ? pageCount : 0);
    checksum = checksumOf(checksum, [start, page]);
    parts.push(start, salt, checksum, page);
  }
  return Buffer.concat(parts);
}

interface Frame {
  readonly number: number;
  readonly page: Buffer;
  /** The offset of the page in the log. */
  readonly offset: number;
  /** The size of the database in pages if this frame ends a transaction, or else 0. */
  readonly countAfter: number;
  readonly isIntact: boolean;
  /** False for the remains of an earlier log. */
  readonly isOurs: boolean;
  /** Whether the header of the whole log is intact. */
  readonly hasHeader: boolean;
}

export function headerOf(log: ByteSource): Buffer {
  return log.read(0, HEADER_BYTES);
}

export function* framesOf(log: ByteSource, pageBytes: number): Generator<Frame, undefined> {
  const frameBytes = FRAME_HEADER_BYTES + pageBytes;
  const header = headerOf(log);
  let before = header.subarray(24);
  const hasHeader = header[0] !== 0 && hasChecksum(Buffer.alloc(8), [header.subarray(0, 24)], before);
  // The salt tells this log's frames from those of earlier logs, which follow them in the file.
  let salt = hasHeader ? header.subarray(16, 24) : undefined;
  for (let start = HEADER_BYTES; start + frameBytes <= log.sizeBytes; start += frameBytes) {
    const frame = log.read(start, frameBytes);
    const [number, countAfter, stored] = [frame.readUInt32BE(0), frame.readUInt32BE(4), frame.subarray(16, 24)];
    const isIntact = number > 0 && hasChecksum(before, [frame.subarray(0, 8), frame.subarray(FRAME_HEADER_BYTES)], stored);
    before = stored;
    if (isIntact) salt ??= frame.subarray(8, 16);
    const isOurs = salt?.equals(frame.subarray(8, 16)) === true;
    const [page, offset] = [frame.subarray(FRAME_HEADER_BYTES), start + FRAME_HEADER_BYTES];
    yield { number, page, offset, countAfter, isIntact, isOurs, hasHeader };
  }
}

/** Whether this is the log that began with `header`, and is intact up to a transaction that ends at `endBytes`. */
export function isWholeLog(log: ByteSource, header: Buffer, endBytes: number): boolean {
  if (!headerOf(log).equals(header)) return false;
  for (const { page, offset, countAfter, isIntact, isOurs } of framesOf(log, header.readUInt32BE(PAGE_SIZE_OFFSET))) {
    if (!(isIntact && isOurs)) return false;
    if (offset + page.length === endBytes) return countAfter > 0;
  }
  return false;
}

export function readLogFrames(log: ByteSource, pageBytes: number): LogFrames {
  const [offsets, pending] = [new Map<number, number>(), new Map<number, number>()];
  let [pageCount, isDamaged, hasSkipped] = [0, false, false];
  for (const { number, offset, countAfter, isIntact, isOurs, hasHeader } of framesOf(log, pageBytes)) {
    isDamaged ||= !hasHeader;
    // A damaged copy is of more use than an outdated one, because its rows are verified one by one.
    if (isOurs) pending.set(number, offset);
    // A power loss can also tear the last transaction, but then it was not acknowledged. The two cases look alike.
    if (isOurs && !isIntact && countAfter > 0) isDamaged = true;
    if (!isOurs || !isIntact) hasSkipped = true;
    else if (countAfter > 0) {
      for (const [page, start] of pending) offsets.set(page, start);
      pending.clear();
      pageCount = countAfter;
      isDamaged ||= hasSkipped;
    }
  }
  return { offsets, pageCount, isDamaged };
}
