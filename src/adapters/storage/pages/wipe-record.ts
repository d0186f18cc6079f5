/**
 * The file `DATABASE-wiped`, in which a regular stop records how far the database is wiped. It counts only for the very file that
 * was closed then. After a crash, an upgrade or a restore, anything may be left in any page. So nothing has to be flushed.
 */
import { existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { crc32 } from "node:zlib";
import { systemCode } from "../../../core/base/errors.ts";
import { CleanPages } from "./clean-pages.ts";

export interface WipeRecord {
  /** Whether something was removed that no complete pass has followed. */
  readonly hasRemains: boolean;
  /** Whether rows may still hold something that was removed, and only a look at all of them would show it. */
  readonly needsSearch: boolean;
  readonly clean: CleanPages;
}

const CHECKSUM_BYTES = 4;
const [HAS_REMAINS, NEEDS_SEARCH] = [1, 2];

/** Call this before the database is opened. */
export function readWipeRecord(path: string): WipeRecord {
  const isNew = !existsSync(path);
  const stored = unlessRefused(() => {
    const bytes = readFileSync(`${path}-wiped`);
    const body = bytes.subarray(CHECKSUM_BYTES);
    return body.length > 0 && !existsSync(`${path}-wal`) && bytes.readUInt32BE() === checksumOf(path, body) ? body : undefined;
  });
  const flags = stored?.[0] ?? (isNew ? 0 : HAS_REMAINS | NEEDS_SEARCH);
  return {
    hasRemains: (flags & HAS_REMAINS) !== 0,
    needsSearch: (flags & NEEDS_SEARCH) !== 0,
    clean: new CleanPages(stored?.subarray(1)),
  };
}

/** Call this after the database was closed. If the disk refuses the record, the next start wipes everything. */
export function writeWipeRecord(path: string, { hasRemains, needsSearch, clean }: WipeRecord): void {
  if (existsSync(`${path}-wal`)) return;
  const body = Buffer.concat([Uint8Array.of((hasRemains ? HAS_REMAINS : 0) | (needsSearch ? NEEDS_SEARCH : 0)), clean.bits]);
  unlessRefused(() => {
    const checksum = Buffer.alloc(CHECKSUM_BYTES);
    checksum.writeUInt32BE(checksumOf(path, body));
    writeFileSync(`${path}-wiped`, Buffer.concat([checksum, body]), { mode: 0o600 });
  });
}

function checksumOf(path: string, body: Buffer): number {
  const { ino, size, mtimeNs } = statSync(path, { bigint: true });
  return crc32(body, crc32(`${ino} ${size} ${mtimeNs}`));
}

function unlessRefused<T>(use: () => T): T | undefined {
  try {
    return use();
  } catch (error) {
    if (systemCode(error) === "") throw error;
    return undefined;
  }
}
