/**
 * Moves a file to another directory of a data directory. A pool of disks can refuse that rename with EXDEV, as mergerfs does by
 * default if the target directory is not on the file's disk. The file is copied then.
 */
import { closeSync, fstatSync, openSync, renameSync, rmSync, unlinkSync } from "node:fs";
import { rename } from "node:fs/promises";
import { dirname, join } from "node:path";
import { systemCode } from "../../../core/base/errors.ts";
import { syncDirectoryNow } from "./directory-sync.ts";
import { copyOpenFile } from "./file-copy.ts";

/** Copies are synchronous, so one name is enough, and the next copy replaces what a crash has left. */
const PARTIAL_COPY = "moving";

export function moveFile(from: string, to: string): Promise<void> {
  return rename(from, to).catch((error: unknown) => copyInstead(error, from, to));
}

export function moveFileNow(from: string, to: string): void {
  try {
    renameSync(from, to);
  } catch (error) {
    copyInstead(error, from, to);
  }
}

/** The copy is durable before the original is removed. */
function copyInstead(renameFailure: unknown, from: string, to: string): void {
  if (systemCode(renameFailure) !== "EXDEV") throw renameFailure;
  const copy = join(dirname(to), PARTIAL_COPY);
  const source = openSync(from, "r");
  try {
    copyOpenFile(source, copy, fstatSync(source).mode);
    renameSync(copy, to);
  } finally {
    closeSync(source);
    rmSync(copy, { force: true });
  }
  syncDirectoryNow(dirname(to));
  unlinkSync(from);
}
