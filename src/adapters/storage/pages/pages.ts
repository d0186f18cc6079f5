/** The decrypted pages of a database and its write-ahead log, read without SQLite. */

import type { ByteSource } from "../files/failing-file.ts";
import type { SealingKey } from "../files/sealing-key.ts";
import { CIPHER_RESERVED_BYTES } from "../sqlite/driver.ts";
import { type LogFrames, NO_FRAMES, readLogFrames } from "../sqlite/log-frames.ts";
import { LARGE_PAGE_BYTES, SMALL_PAGE_BYTES } from "../sqlite/sqlite.ts";
import { decryptPage, encryptPage } from "./page-cipher.ts";

export interface Pages {
  readonly count: number;
  readonly pageBytes: number;
  /** The part of a page that is not reserved for the cipher. */
  readonly usableBytes: number;
  readonly frames: LogFrames;
  /** Returns the usable bytes. They are all zero if the page is missing or cannot be decrypted. */
  read(number: number): Buffer;
}

/** The returned function decrypts a stored page in place, and returns its usable bytes. */
export function pageDecoder(key: SealingKey | undefined): (number: number, page: Buffer) => Buffer {
  if (key === undefined) return (_, page) => page;
  const secret = Buffer.from(key.derived("database"));
  return (number, page) => (decryptPage(secret, number, page) ? page : page.fill(0)).subarray(0, -CIPHER_RESERVED_BYTES);
}

/** The reverse of `pageDecoder`, for any page but the first. */
export function pageEncoder(key: SealingKey | undefined): (number: number, usable: Buffer) => Buffer {
  if (key === undefined) return (_, page) => page;
  const secret = Buffer.from(key.derived("database"));
  return (number, usable) => encryptPage(secret, number, usable);
}

/** The page size in the header, or `usualBytes` if that is damaged. */
export function statedPageBytes(file: ByteSource, usualBytes: number): number {
  const stated = file.read(16, 2).readUInt16BE(0);
  return [SMALL_PAGE_BYTES, LARGE_PAGE_BYTES].includes(stated) ? stated : usualBytes;
}

/** The caller names the page size, because the header may be damaged. */
export function pagesOf(file: ByteSource, log: ByteSource | undefined, pageBytes: number, key: SealingKey | undefined): Pages {
  const frames = log === undefined ? NO_FRAMES : readLogFrames(log, pageBytes);
  const decode = pageDecoder(key);
  const usableBytes = pageBytes - (key === undefined ? 0 : CIPHER_RESERVED_BYTES);
  const inFile = Math.ceil(file.sizeBytes / pageBytes);
  const read = (number: number): Buffer => {
    const offset = frames.offsets.get(number);
    const page = log && offset !== undefined ? log.read(offset, pageBytes) : file.read((number - 1) * pageBytes, pageBytes);
    return decode(number, page);
  };
  return { count: frames.pageCount || inFile, pageBytes, usableBytes, frames, read };
}
