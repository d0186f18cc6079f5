/**
 * The audit log of a server, in `audit/` of its data directory: `000000000017.ndjson` begins with batch 17. When all files
 * together are too large, the oldest ones are removed. Only the server's user can read them. In an encrypted directory, the text
 * is sealed (`sealedLines`).
 */

import {
  closeSync,
  fstatSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeSync,
} from "node:fs";
import { open } from "node:fs/promises";
import { dirname, join } from "node:path";
import { lastSealIn } from "../../../core/access/audit-chain.ts";
import { AuditLog, type AuditOptions } from "../../../core/access/audit-log.ts";
import { NO_BYTES } from "../../../core/base/bytes.ts";
import { QdfsError, systemCode } from "../../../core/base/errors.ts";
import { AUDIT_DEFAULTS } from "../../../core/limits.ts";
import type { AuditFiles, Runtime } from "../../../core/ports.ts";
import { flushFile } from "../../runtime/flush.ts";
import { DirectorySync, syncDirectoryNow } from "./directory-sync.ts";
import { fileFailure } from "./file-failure.ts";
import { requireClaim } from "./held-claims.ts";
import { withReserve } from "./reserve.ts";
import type { SealingKey } from "./sealing-key.ts";

const LINE_BREAK = 10;
/** The maximum text in one encrypted line. Readers need whole lines, and read 1 MiB at a time. */
export const AUDIT_PART_BYTES_MAX = 2 ** 18;

const FILE_BYTES_MAX = 64 * 2 ** 20;
/** The log consists of at least this many files, so only a small part of it is deleted at a time. */
const FILES_MIN = 16;
/** The maximum size of one page of the audit log in a reply. */
const PAGE_BYTES = 2 ** 20;
const NAME_DIGITS = 12;
export const AUDIT_FILE_NAME = /^(\d{12})\.ndjson$/;
/** The name that the encryption of the audit log is bound to. */
const SEALED_AS = "audit";

/**
 * Opens the audit log of the server with this name. `server` is undefined in an open cluster, which has no audit log because its
 * callers are not authenticated.
 * @throws QdfsError DATA_DIR_UNUSABLE, STORAGE_FULL, BAD_USAGE
 */
export function openAuditLog(
  runtime: Runtime,
  dataDir: { readonly path: string; readonly key: SealingKey | undefined },
  server: string | undefined,
  options: Partial<AuditOptions> = {},
): AuditLog | undefined {
  const { noted, sizeBytesMax } = { ...AUDIT_DEFAULTS, ...options };
  if (server === undefined && options.noted !== undefined && options.noted !== "off")
    throw new QdfsError("BAD_USAGE", "this cluster is open, so it has no audit log: nobody proves who they are (--audit)");
  if (server === undefined || noted === "off") return undefined;
  return new AuditLog({
    runtime,
    files: DiskAuditFiles.open(dataDir.path, sizeBytesMax, dataDir.key),
    server,
    reads: noted === "all",
  });
}

interface File {
  readonly firstBatch: number;
  sizeBytes: number;
}

export class DiskAuditFiles implements AuditFiles {
  readonly end: string;
  readonly #directory: string;
  readonly #sizeBytesMax: number;
  readonly #key: SealingKey | undefined;
  /** The files of the log, oldest first. */
  #files: readonly File[];
  /** The file descriptor of the last file. If undefined, the next batch starts a new file. */
  #descriptor: number | undefined;
  #nextBatch = 1;
  /** True while the directory entry of the last file may not be durable yet. */
  #isNew = false;
  readonly #directories = new DirectorySync();
  #flushing: Promise<unknown> = Promise.resolve();

  /**
   * `sizeBytesMax`: the limit for all files together. `key`: the directory's key, if it is encrypted.
   * @throws QdfsError DATA_DIR_UNUSABLE, STORAGE_FULL
   */
  static open(dataDir: string, sizeBytesMax: number, key?: SealingKey): DiskAuditFiles {
    const directory = join(dataDir, "audit");
    try {
      return withReserve(dataDir, () => new DiskAuditFiles(directory, sizeBytesMax, key));
    } catch (error) {
      throw fileFailure(error, directory);
    }
  }

  private constructor(directory: string, sizeBytesMax: number, key: SealingKey | undefined) {
    this.#key = key;
    this.#directory = directory;
    this.#sizeBytesMax = sizeBytesMax;
    if (mkdirSync(directory, { recursive: true, mode: 0o700 }) !== undefined) syncDirectoryNow(dirname(directory));
    this.#files = readdirSync(directory)
      .flatMap((name) => AUDIT_FILE_NAME.exec(name)?.[1] ?? [])
      .sort()
      .map((batch) => ({ firstBatch: Number(batch), sizeBytes: statSync(this.#pathOf(Number(batch))).size }));
    this.end = this.#readEnd();
    const last = this.#files.at(-1);
    if (last !== undefined) this.#descriptor = openSync(this.#pathOf(last.firstBatch), "a");
  }

  #readEnd(): string {
    let text = "";
    for (const { firstBatch } of this.#files.toReversed()) {
      text = this.#opened(readFileSync(this.#pathOf(firstBatch))).text.toString() + text;
      const last = lastSealIn(text);
      if (last !== undefined) return text.slice(last.start);
    }
    return text;
  }

  /** The text in a part of a file. `sizeBytes`: how many bytes of the part it covers. */
  #opened(bytes: Buffer): { readonly text: Buffer; readonly sizeBytes: number } {
    return this.#key === undefined ? { text: bytes, sizeBytes: bytes.length } : openedLines(this.#key, bytes);
  }

  append(text: Uint8Array): void {
    const bytes = this.#key === undefined ? text : sealedLines(this.#key, text);
    let written = 0;
    try {
      requireClaim(dirname(this.#directory));
      this.#descriptor ??= this.#begin();
      while (written < bytes.length) written += writeSync(this.#descriptor, bytes, written);
      const file = this.#files.at(-1);
      if (file !== undefined) file.sizeBytes += bytes.length;
    } catch (error) {
      if (written > 0 && this.#descriptor !== undefined)
        ftruncateSync(this.#descriptor, fstatSync(this.#descriptor).size - written);
      throw fileFailure(error, this.#directory);
    }
  }

  #begin(): number {
    const descriptor = openSync(this.#pathOf(this.#nextBatch), "a", 0o600);
    this.#isNew = true;
    this.#files = [...this.#files, { firstBatch: this.#nextBatch, sizeBytes: 0 }];
    return descriptor;
  }

  async flush(): Promise<void> {
    const descriptor = this.#descriptor;
    if (descriptor === undefined) return;
    const name = this.#isNew ? this.#directories.durable(this.#directory) : undefined;
    this.#isNew = false;
    this.#flushing = Promise.all([flushFile(descriptor, "data"), name]);
    try {
      await this.#flushing;
    } catch (error) {
      throw fileFailure(error, this.#directory);
    }
  }

  beginBatch(batch: number): void {
    this.#nextBatch = batch;
    const file = this.#files.at(-1);
    const sizeBytesMax = Math.min(FILE_BYTES_MAX, this.#sizeBytesMax / FILES_MIN);
    if (file === undefined || file.sizeBytes >= sizeBytesMax || !this.#isInPlace(file)) this.close();
  }

  /** Whether the open file still exists under its name. If someone deleted or replaced it, further writes would be lost. */
  #isInPlace({ firstBatch }: File): boolean {
    const there = statSync(this.#pathOf(firstBatch), { throwIfNoEntry: false });
    return this.#descriptor !== undefined && there?.ino === fstatSync(this.#descriptor).ino;
  }

  get #sizeBytes(): number {
    return this.#files.reduce((sum, file) => sum + file.sizeBytes, 0);
  }

  get usedPart(): number {
    return this.#sizeBytes / this.#sizeBytesMax;
  }

  get surplus(): number {
    let sizeBytes = this.#sizeBytes;
    let surplus = 0;
    for (const [index, file] of this.#files.entries()) {
      const next = this.#files[index + 1];
      if (sizeBytes <= this.#sizeBytesMax || next === undefined) break;
      sizeBytes -= file.sizeBytes;
      surplus = next.firstBatch - 1;
    }
    return surplus;
  }

  remove(upTo: number): void {
    const removed = this.#files.filter(
      (_, index) => (this.#files[index + 1]?.firstBatch ?? Number.POSITIVE_INFINITY) <= upTo + 1,
    );
    try {
      requireClaim(dirname(this.#directory));
      for (const { firstBatch } of removed) rmSync(this.#pathOf(firstBatch), { force: true });
    } catch (error) {
      throw fileFailure(error, this.#directory);
    }
    this.#files = this.#files.filter((file) => !removed.includes(file));
  }

  async read(from: string, sinceMs: number): Promise<{ readonly lines: Uint8Array; readonly next: string }> {
    const [batch = 0, offset = 0] = from.split(":").map(Number);
    const last = this.#files.at(-1)?.firstBatch;
    for (const { firstBatch } of this.#files) {
      if (firstBatch < batch) continue;
      const start = firstBatch === batch ? offset : 0;
      const bytes = await this.#readFrom(this.#pathOf(firstBatch), start, sinceMs);
      const { text: lines, sizeBytes } = this.#opened(bytes);
      if (sizeBytes === 0) continue;
      const isEnd = firstBatch === last && bytes.length < PAGE_BYTES;
      return { lines, next: isEnd ? "" : `${firstBatch}:${start + sizeBytes}` };
    }
    return { lines: NO_BYTES, next: "" };
  }

  /** Reads a log file from offset `start`. Returns no bytes if the file is missing or was last written before `sinceMs`. */
  async #readFrom(path: string, start: number, sinceMs: number): Promise<Buffer> {
    try {
      const file = await open(path);
      try {
        if ((await file.stat()).mtimeMs < sinceMs) return Buffer.alloc(0);
        const { buffer, bytesRead } = await file.read(Buffer.alloc(PAGE_BYTES), 0, PAGE_BYTES, start);
        return buffer.subarray(0, bytesRead);
      } finally {
        await file.close();
      }
    } catch (error) {
      if (systemCode(error) === "ENOENT") return Buffer.alloc(0);
      throw fileFailure(error, path);
    }
  }

  close(): void {
    const descriptor = this.#descriptor;
    this.#descriptor = undefined;
    if (descriptor === undefined) return;
    const end = (): void => closeSync(descriptor);
    this.#flushing.then(end, end);
  }

  #pathOf(firstBatch: number): string {
    return join(this.#directory, `${String(firstBatch).padStart(NAME_DIGITS, "0")}.ndjson`);
  }
}

/**
 * Text in an encrypted file that grows. Every part that is appended becomes a line of its own, sealed and in base64. It also
 * begins with a line break, because a power loss may have torn the line before.
 */
export function sealedLines(key: SealingKey, text: Uint8Array): Buffer {
  let lines = "";
  for (let start = 0; start < text.length; start += AUDIT_PART_BYTES_MAX)
    lines += `\n${key.seal(SEALED_AS, text.subarray(start, start + AUDIT_PART_BYTES_MAX)).toString("base64")}\n`;
  return Buffer.from(lines);
}

/** Decrypts the complete lines in `bytes`, and returns their text and stored size. Torn or altered lines are skipped. */
export function openedLines(key: SealingKey, bytes: Buffer): { readonly text: Buffer; readonly sizeBytes: number } {
  const sizeBytes = bytes.lastIndexOf(LINE_BREAK) + 1;
  const lines = bytes.toString("latin1", 0, sizeBytes).split("\n");
  const parts = lines.flatMap((line) => key.open(SEALED_AS, Buffer.from(line, "base64")) ?? []);
  return { text: Buffer.concat(parts), sizeBytes };
}
