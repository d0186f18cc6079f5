/**
 * Writes local files atomically: each is written under a temporary name beside its place, and then renamed. So nobody ever sees
 * an incomplete file.
 */
import { closeSync, openSync, readdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { rename } from "node:fs/promises";
import { hostname } from "node:os";
import { basename, dirname, join } from "node:path";
import { flushFileNow } from "../../adapters/runtime/flush.ts";
import { checksumOf } from "../../core/base/checksum.ts";
import { codeOf, systemCode } from "../../core/base/errors.ts";
import { destinationOf } from "./destination.ts";
import { asLocalFailure } from "./local-failure.ts";

/**
 * The temporary files of this process. If it is interrupted, a file with a second name is kept under that name, and the next
 * transfer of the same content continues it. All others are removed.
 */
const temporaries = new Map<string, string | undefined>();

process.on("exit", removeTemporaries);

export function removeTemporaries(): void {
  for (const [file, kept] of temporaries) discard(file, kept);
  temporaries.clear();
}

/** Deletes a temporary file, or renames it to `kept`. Failures are ignored, because the original error says more. */
function discard(temporary: string, kept?: string): void {
  try {
    if (kept === undefined) rmSync(temporary, { force: true });
    else renameSync(temporary, kept);
  } catch (error) {
    if (systemCode(error) === "") throw error;
  }
}

const HOST = checksumOf(Buffer.from(hostname())).slice(-8);
/** Keeps the names of temporary files apart if several processes write into one directory. */
const PROCESS = `${HOST}-${process.pid}-${crypto.randomUUID().slice(0, 8)}`;
let serial = 0;

function temporaryBeside(file: string, kept?: string): string {
  serial += 1;
  const beginning = kept === undefined ? ".qdfs" : basename(kept, ".part");
  const temporary = join(dirname(file), `${beginning}-${PROCESS}-${serial}.part`);
  temporaries.set(temporary, kept);
  return temporary;
}

/** Whether this is the name of a temporary file. A killed process leaves such files behind. */
export function isTemporary(name: string): boolean {
  return /^\.qdfs-[0-9a-f-]{16,}\.part$/.test(name);
}

/** Whether this is a temporary file that no transfer can continue, and whose process on this machine has ended. */
export function isAbandoned(name: string): boolean {
  const [, host, pid] = /^\.qdfs-([0-9a-f]{8})-(\d+)-[0-9a-f]{8}-\d+\.part$/.exec(name) ?? [];
  return host === HOST && !isRunning(Number(pid));
}

/** The name under which an interrupted transfer of this content is kept. `checksum`: 16 hex digits */
export function keptBeside(file: string, checksum: string): string {
  return join(dirname(file), `.qdfs-${checksum}.part`);
}

/** Unfinished files of the same content whose processes were killed before they could rename them to `kept`. */
export function orphansOf(kept: string): readonly string[] {
  const beginning = `${basename(kept, ".part")}-${HOST}-`;
  const orphans = readdirSync(dirname(kept)).filter((name) => {
    if (!name.startsWith(beginning) || name.includes(PROCESS)) return false;
    const pid = Number.parseInt(name.slice(beginning.length), 10);
    return pid === process.pid || !isRunning(pid);
  });
  return orphans.map((name) => join(dirname(kept), name));
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return systemCode(error) !== "ESRCH";
  }
}

/**
 * Replaces a file with what `fill` writes.
 * @param kept the name under which the unfinished file is kept after an interruption
 * @throws QdfsError LOCAL_FILE, and what `fill` throws
 */
export async function replaceFile(file: string, fill: (temporary: string) => Promise<void>, kept?: string): Promise<void> {
  const temporary = temporaryBeside(file, kept);
  try {
    await fill(temporary);
    await rename(temporary, file);
  } catch (error) {
    const failure = systemCode(error) === "" ? error : asLocalFailure(error, file);
    // After a local disk error, delete the partial file: free space matters more than resuming.
    discard(temporary, codeOf(failure) === "LOCAL_FILE" ? undefined : kept);
    throw failure;
  } finally {
    temporaries.delete(temporary);
  }
}

/** Like replaceFile, but with synchronous system calls. For small files, they take half the time of a thread pool. */
export function replaceFileNow(file: string, fill: (temporary: string) => void): void {
  const temporary = temporaryBeside(file);
  try {
    fill(temporary);
    renameSync(temporary, file);
  } catch (error) {
    discard(temporary);
    throw asLocalFailure(error, file);
  } finally {
    temporaries.delete(temporary);
  }
}

/**
 * Replaces a file with one that only its owner may read, and flushes it to stable storage. A symbolic link is followed, and the
 * bytes are written into an existing device or pipe.
 * @throws QdfsError LOCAL_FILE
 */
export function writeDurably(named: string, bytes: Uint8Array): void {
  const { file, isStream } = destinationOf(named);
  try {
    if (isStream) writeFileSync(file, bytes);
    else {
      replaceFileNow(file, (temporary) => writeAndFlush(temporary, bytes));
      flushDirectory(dirname(file));
    }
  } catch (error) {
    throw asLocalFailure(error, file);
  }
}

/** Creates a private file. @throws what `open` throws: EEXIST … */
export function writeAndFlush(file: string, bytes: Uint8Array): void {
  const descriptor = openSync(file, "wx", 0o600);
  try {
    writeFileSync(descriptor, bytes);
    flushFileNow(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/** Makes a rename durable, unless the directory may not be read or its file system has no such call. */
function flushDirectory(directory: string): void {
  try {
    const descriptor = openSync(directory, "r");
    try {
      flushFileNow(descriptor);
    } finally {
      closeSync(descriptor);
    }
  } catch (error) {
    if (!["EACCES", "EINVAL", "ENOTSUP"].includes(systemCode(error))) throw error;
  }
}
