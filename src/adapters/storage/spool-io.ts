/** Reads and writes of the files of a spool. Failures of the disk become a QdfsError LOCAL_FILE or STORAGE_FULL. */
import { closeSync, openSync, readSync, writeSync } from "node:fs";
import { isOperatingFailure, messageOf, QdfsError, systemCode } from "../../core/base/errors.ts";
import { isOutOfSpace } from "./files/file-failure.ts";
import { PRIVATE_FILE } from "./private-directory.ts";

export function withFile<T>(path: string, flags: number | string, use: (file: number) => T): T {
  try {
    const file = openSync(path, flags, PRIVATE_FILE);
    try {
      return use(file);
    } finally {
      closeSync(file);
    }
  } catch (error) {
    throw spoolFailure(error, path);
  }
}

export function spoolFailure(error: unknown, path: string): unknown {
  if (isOperatingFailure(error) || systemCode(error) === "") return error;
  return new QdfsError(isOutOfSpace(error) ? "STORAGE_FULL" : "LOCAL_FILE", `the spool failed: ${messageOf(error)}`, { path });
}

export function writeAll(file: number, bytes: Uint8Array, offset: number): void {
  for (let done = 0; done < bytes.length;) done += writeSync(file, bytes, done, bytes.length - done, offset + done);
}

export function readAll(file: number, target: Uint8Array, offset: number): void {
  for (let done = 0; done < target.length;) {
    const count = readSync(file, target, done, target.length - done, offset + done);
    if (count === 0) throw shortened();
    done += count;
  }
}

export function shortened(): QdfsError {
  return new QdfsError("LOCAL_FILE", "the spool failed: another program has shortened one of its files");
}
