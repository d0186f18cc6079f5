/**
 * Replaces a file with its encrypted form. The copy is flushed before it is renamed, so a crash leaves the one or the other. The
 * caller flushes the folder.
 */
import { closeSync, futimesSync, lstatSync, openSync, realpathSync, rmSync, statSync } from "node:fs";
import { type FileHandle, open, rename } from "node:fs/promises";
import { dirname } from "node:path";
import { messageOf, systemCode } from "../../../core/base/errors.ts";
import { BufferPool } from "../../../core/base/memory/buffer-pool.ts";
import { CHUNK_BYTES_DEFAULT, MIB } from "../../../core/limits.ts";
import { AUDIT_PART_BYTES_MAX, openedLines, sealedLines } from "../files/audit-files.ts";
import { syncDirectoryNow } from "../files/directory-sync.ts";
import { unlessRefused } from "../files/file-copy.ts";
import { NewFile } from "../files/new-file.ts";
import { isRead } from "../files/sealed-file.ts";
import { SEAL_BYTES, type SealingKey } from "../files/sealing-key.ts";
import { copyPermissions } from "../sqlite/rewrite.ts";
import { UNFINISHED } from "./contents.ts";

/** This many files are converted at a time, so that they share their flushes. */
export const FILES_AT_ONCE = 12;
const PART_BYTES = CHUNK_BYTES_DEFAULT;
/** The errors with which file systems report a bad sector or a wrong checksum. */
const DAMAGE_CODES: readonly string[] = ["EIO", "EBADMSG", "EUCLEAN"];

const buffers = new BufferPool(FILES_AT_ONCE * PART_BYTES);

/** The content of a file cannot be read. */
export class UnreadableFile extends Error {}

export interface Sealing {
  readonly key: SealingKey;
  /** Undefined for a file of the audit log, which is sealed line by line. */
  readonly sealedAs: string | undefined;
  /** Whether an earlier run may have encrypted the file. It is then left alone. */
  readonly mayBeSealed: boolean;
}

/** @throws UnreadableFile; QdfsError DATA_DIR_UNUSABLE; the errors of node:fs */
export async function sealInPlace(link: string, sealing: Sealing): Promise<void> {
  const path = linkTargetOf(link);
  await using source = await Source.open(path);
  if (sealing.mayBeSealed && (await isSealed(source, sealing))) return;
  const temporary = path + UNFINISHED;
  try {
    if (path !== link) rmSync(temporary, { force: true });
    const copy = await NewFile.create(temporary);
    try {
      await writeSealed(source, copy, sealing);
      copyAttributes(path, temporary);
      await copy.flush();
    } finally {
      copy.close();
    }
    await rename(temporary, path);
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  }
  if (path !== link) syncDirectoryNow(dirname(path));
}

/** Replacing a link would leave the unencrypted file behind. */
export function linkTargetOf(path: string): string {
  return lstatSync(path).isSymbolicLink() ? realpathSync(path) : path;
}

async function isSealed(source: Source, { key, sealedAs }: Sealing): Promise<boolean> {
  const { sizeBytes } = source;
  if (sealedAs === undefined) return openedLines(key, await source.read(0, Math.min(sizeBytes, MIB))).text.length > 0;
  if (sizeBytes < SEAL_BYTES) return false;
  const opening = key.opening(sealedAs, await source.read(sizeBytes - SEAL_BYTES, SEAL_BYTES));
  for await (const part of source.parts(PART_BYTES, sizeBytes - SEAL_BYTES)) opening.update(part, part);
  return opening.isWhole();
}

async function writeSealed(source: Source, copy: NewFile, { key, sealedAs }: Sealing): Promise<void> {
  if (sealedAs === undefined) {
    for await (const part of source.parts(AUDIT_PART_BYTES_MAX)) await copy.append(sealedLines(key, part));
    return;
  }
  const cipher = key.sealing(sealedAs);
  for await (const part of source.parts(PART_BYTES)) {
    cipher.update(part, part);
    await copy.append(part);
  }
  await copy.append(cipher.end());
}

/** The time matters to the audit log and to the map's copy. It is rounded up, because that copy must not seem outdated. */
function copyAttributes(path: string, temporary: string): void {
  const file = openSync(temporary, "r");
  try {
    const seconds = Math.ceil(statSync(path).mtimeMs) / 1000;
    unlessRefused(() => futimesSync(file, seconds, seconds));
    copyPermissions(path, file);
  } finally {
    closeSync(file);
  }
}

class Source implements AsyncDisposable {
  readonly sizeBytes: number;
  readonly #file: FileHandle;

  static async open(path: string): Promise<Source> {
    const { size } = statSync(path);
    return new Source(await open(path).catch(asUnreadable), size);
  }

  private constructor(file: FileHandle, sizeBytes: number) {
    this.#file = file;
    this.sizeBytes = sizeBytes;
  }

  async read(start: number, lengthBytes: number): Promise<Buffer> {
    const bytes = Buffer.alloc(lengthBytes);
    await this.#fill(bytes, start);
    return bytes;
  }

  /** All parts use the same memory. */
  async *parts(partBytes: number, end = this.sizeBytes): AsyncGenerator<Uint8Array, undefined> {
    const buffer = buffers.take(Math.min(partBytes, end));
    try {
      for (let start = 0; start < end; start += partBytes) {
        const part = buffer.subarray(0, Math.min(partBytes, end - start));
        await this.#fill(part, start);
        yield part;
      }
    } finally {
      buffers.give(buffer);
    }
  }

  async #fill(bytes: Uint8Array, start: number): Promise<void> {
    if (!(await isRead(this.#file, bytes, start).catch(asUnreadable))) throw new UnreadableFile("it is shorter than its size");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#file.close();
  }
}

function asUnreadable(error: unknown): never {
  throw DAMAGE_CODES.includes(systemCode(error)) ? new UnreadableFile(messageOf(error)) : error;
}
