/** Reads a file on a failing disk. Sectors that cannot be read, and everything beyond the end, read as zeros. */
import { closeSync, existsSync, fstatSync, openSync, readSync } from "node:fs";
import { systemCode } from "../../../core/base/errors.ts";

const SECTOR_BYTES = 4096;
/** What disks and checksumming file systems report for a bad sector. */
const BAD_SECTOR = new Set(["EIO", "EBADMSG", "EILSEQ", "ENODATA", "EUCLEAN", "EBADE"]);
/** With more bad sectors than this, the whole disk has probably gone, and a salvage would give up data that still exists. */
const BAD_SECTORS_MAX = 65_536;

export interface ByteSource {
  readonly sizeBytes: number;
  read(start: number, sizeBytes: number): Buffer;
}

export class FailingFile implements ByteSource {
  readonly sizeBytes: number;
  /** These are not read again, because each attempt can take a disk many seconds. */
  readonly badSectors = new Set<number>();
  readonly #file: number | undefined;

  /** A missing file counts as empty. */
  constructor(path: string) {
    this.#file = existsSync(path) ? openSync(path, "r") : undefined;
    this.sizeBytes = this.#file === undefined ? 0 : fstatSync(this.#file).size;
  }

  read(start: number, sizeBytes: number): Buffer {
    const bytes = Buffer.alloc(sizeBytes);
    if (this.badSectors.size === 0 && this.#fill(bytes, start)) return bytes;
    for (let sector = Math.floor(start / SECTOR_BYTES); sector * SECTOR_BYTES < start + sizeBytes; sector++) {
      const from = Math.max(start, sector * SECTOR_BYTES);
      const part = bytes.subarray(from - start, (sector + 1) * SECTOR_BYTES - start);
      if (!this.badSectors.has(sector) && !this.#fill(part, from)) this.badSectors.add(sector);
    }
    return bytes;
  }

  #fill(bytes: Buffer, start: number): boolean {
    try {
      for (let done = 0; this.#file !== undefined && done < bytes.length;) {
        const count = readSync(this.#file, bytes, done, bytes.length - done, start + done);
        if (count === 0) break;
        done += count;
      }
      return true;
    } catch (error) {
      if (!BAD_SECTOR.has(systemCode(error)) || this.badSectors.size >= BAD_SECTORS_MAX) throw error;
      return false;
    }
  }

  [Symbol.dispose](): void {
    if (this.#file !== undefined) closeSync(this.#file);
  }
}
