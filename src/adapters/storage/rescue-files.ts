/** The files of a spool that outlive their process: journals (base/journal.ts), and the rescue files that are made from them. */
import { randomBytes } from "node:crypto";
import { closeSync, constants, fstatSync, ftruncateSync, lstatSync, mkdirSync, openSync, renameSync, writevSync } from "node:fs";
import { join } from "node:path";
import { codeOf, isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import { finishRescue, type JournalFile, NOTE_SUFFIX, type RescueFile, rescueOf } from "../../core/base/journal.ts";
import { formatSize } from "../../core/base/units.ts";
import { MIB } from "../../core/limits.ts";
import type { Log } from "../../core/ports.ts";
import { flushFileNow } from "../runtime/flush.ts";
import { syncDirectoryNow } from "./files/directory-sync.ts";
import { namesIn, PRIVATE_DIRECTORY, PRIVATE_FILE, type PrivateDirectory, removeFile } from "./private-directory.ts";
import { readAll, spoolFailure, withFile, writeAll } from "./spool-io.ts";

const JOURNAL = /^[0-9a-f]{16}\.journal$/;
const KEPT = "kept";
const KEPT_FILES_MAX = 1_000;
/** A rescue file has this name until it is finished. */
const UNFINISHED = /^[0-9a-f]{16}\.rescue$/;
/** A write up to this offset only rewrites a journal's header, and is allowed even if the journals are at their size limit. */
const HEADER_BYTES_MAX = 8192;
/** Journals beyond this many hold no descriptor between writes, so that a mount can have any number of them. */
const DESCRIPTORS_MAX = 64;

/** The journals of a running mount. Together they take at most `bytesMax`. */
export class Journals {
  readonly #directory: PrivateDirectory;
  readonly #bytesMax: number;
  readonly #log: Log;
  #bytes = 0;
  #descriptors = 0;
  #isFailing = false;

  constructor(directory: PrivateDirectory, bytesMax: number, log: Log) {
    this.#directory = directory;
    this.#bytesMax = bytesMax;
    this.#log = log;
  }

  create(): JournalFile {
    const name = `${randomBytes(8).toString("hex")}.journal`;
    let path: string | undefined;
    let descriptor: number | undefined;
    let sizeBytes = 0;
    const write = (offset: number, parts: readonly Uint8Array[], length: number): void => {
      if (path === undefined) {
        this.#directory.renew();
        path = join(this.#directory.path, name);
      }
      const file = descriptor ?? openSync(path, constants.O_RDWR | (sizeBytes === 0 ? constants.O_CREAT : 0), PRIVATE_FILE);
      if (descriptor === undefined && this.#descriptors < DESCRIPTORS_MAX) {
        descriptor = file;
        this.#descriptors += 1;
      }
      try {
        const done = writevSync(file, parts, offset);
        if (done < length) writeAll(file, Buffer.concat(parts).subarray(done), offset + done);
      } finally {
        if (descriptor === undefined) closeSync(file);
      }
    };
    return {
      write: (offset, parts) => {
        const end = parts.reduce((sum, { length }) => sum + length, offset);
        const addedBytes = Math.max(0, end - sizeBytes);
        if (end > HEADER_BYTES_MAX && this.#bytes + addedBytes > this.#bytesMax) return false;
        if (!this.#attempt(() => write(offset, parts, end - offset))) return false;
        sizeBytes += addedBytes;
        this.#bytes += addedBytes;
        return true;
      },
      read: (offset, length) => readPart(path ?? join(this.#directory.path, name), offset, length),
      remove: () => {
        if (descriptor !== undefined) {
          closeSync(descriptor);
          this.#descriptors -= 1;
        }
        if (path !== undefined) removeFile(path);
        this.#bytes -= sizeBytes;
        [path, descriptor, sizeBytes] = [undefined, undefined, 0];
      },
    };
  }

  /** Runs a journal write and returns whether it succeeded. Only the first of a series of failures is logged. */
  #attempt(write: () => void): boolean {
    try {
      write();
      this.#isFailing = false;
    } catch (error) {
      if (codeOf(spoolFailure(error, this.#directory.path)) === undefined) throw error;
      const why = messageOf(error);
      if (!this.#isFailing) this.#log.warn("cannot write to the spool, so a killed mount would lose unsaved changes", { why });
      this.#isFailing = true;
    }
    return !this.#isFailing;
  }
}

function readPart(path: string, offset: number, length: number): Uint8Array {
  return withFile(path, constants.O_RDONLY, (file) => {
    // No write is larger than this, so a damaged length takes no more memory.
    const bytes = new Uint8Array(Math.max(0, Math.min(length, fstatSync(file).size - offset, 64 * MIB)));
    readAll(file, bytes, offset);
    return bytes;
  });
}

/** Turns the journals that a killed mount has left into rescue files, and reminds of those that are there already. */
export function rescueAbandoned(directory: string, bytesMax: number, log: Log): void {
  const earlier = keptIn(directory).length;
  if (earlier > 0)
    log.warn("files that could not be stored are still kept", { directory: join(directory, KEPT), files: earlier });
  for (const name of namesIn(directory, UNFINISHED)) removeFile(join(directory, name));
  for (const name of namesIn(directory, JOURNAL)) {
    const journal = join(directory, name);
    try {
      const read = (offset: number, length: number): Uint8Array => readPart(journal, offset, length);
      const rescue = rescueOf({ read }, (path) => createRescue(directory, path, bytesMax));
      if (rescue !== undefined) {
        const fields = { path: rescue.subject.path, ...finishRescue(rescue) };
        log.warn("a killed mount had not stored a file; its changes are kept in a rescue file", fields);
      }
      removeFile(journal);
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      log.warn("a killed mount had not stored a file; the next mount tries again to rescue it", {
        journal,
        why: messageOf(error),
      });
    }
  }
}

function keptIn(directory: string): readonly string[] {
  return namesIn(join(directory, KEPT), /./).filter((name) => !name.endsWith(NOTE_SUFFIX));
}

/**
 * Creates a rescue file in `kept`. Nothing there is ever removed to make room: once the directory holds `bytesMax`, not counting
 * holes in sparse files, no more files are kept.
 */
export function createRescue(directory: string, name: string, bytesMax: number): RescueFile {
  const kept = join(directory, KEPT);
  const full = (): QdfsError => {
    const bounds = `at most ${KEPT_FILES_MAX} files and ${formatSize(bytesMax)}`;
    return new QdfsError("STORAGE_FULL", `${kept} holds ${bounds}; move its files elsewhere`, { path: kept });
  };
  const sizes = keptIn(directory).map((one) => lstatSync(join(kept, one), { throwIfNoEntry: false }));
  if (sizes.length >= KEPT_FILES_MAX) throw full();
  let usedBytes = sizes.reduce((sum, stats) => sum + Math.min(stats?.size ?? 0, 512 * (stats?.blocks ?? 0)), 0);

  const id = randomBytes(8).toString("hex");
  const unfinished = join(directory, `${id}.rescue`);
  const change = (use: (file: number) => void): void => withFile(unfinished, constants.O_WRONLY | constants.O_CREAT, use);
  return {
    write: (offset, bytes) => {
      if (usedBytes + bytes.length > bytesMax) throw full();
      change((file) => writeAll(file, bytes, offset));
      usedBytes += bytes.length;
    },
    resize: (sizeBytes) => change((file) => ftruncateSync(file, sizeBytes)),
    finish: (note) => {
      // Keep the end of the original name, so that programs recognise the file type by its extension.
      const readable = name.replace(/[^\p{L}\p{N}._-]+/gu, "_").replace(/^.*(.{50})$/u, "$1");
      const path = join(kept, `${id.slice(0, 12)}-${readable}`);
      change(flushFileNow);
      try {
        mkdirSync(kept, { recursive: true, mode: PRIVATE_DIRECTORY });
        if (note !== undefined)
          withFile(path + NOTE_SUFFIX, "wx", (file) => {
            writeAll(file, Buffer.from(note), 0);
            flushFileNow(file);
          });
        renameSync(unfinished, path);
        syncDirectoryNow(kept);
      } catch (error) {
        throw spoolFailure(error, path);
      }
      return path;
    },
    remove: () => void removeFile(unfinished),
  };
}
