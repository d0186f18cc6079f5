/** Notices that the data directory of a running server was removed. Its open databases would go on accepting writes. */
import { statSync } from "node:fs";
import { join } from "node:path";
import { QdfsError, systemCode } from "../../../core/base/errors.ts";
import { DIRECTORY_STAMP_FILE } from "./directory-stamp.ts";
import { readIdentity } from "./identity.ts";

export function directoryRemoved(path: string): QdfsError {
  const hint = "if it was moved, start the server with its new path. A start with an empty directory creates a new server";
  return new QdfsError("DATA_DIR_UNUSABLE", `the directory ${path} was removed, moved or unmounted while the server ran`, {
    path,
    hint,
  });
}

/** Returns a function that says whether the directory is gone, has been emptied, or now belongs to another server. */
export function watchRemoval(directory: string): () => boolean {
  const stampOf = (name: string): string | undefined => {
    const stats = statSync(join(directory, name), { throwIfNoEntry: false });
    return stats && `${stats.ino} ${stats.ctimeMs}`;
  };
  let ownDiskId: string | undefined;
  let checkedStamp: string | undefined;
  const isRemoved = (): boolean => {
    try {
      const stamp = stampOf("identity.json");
      // The loss of one small file is no reason to stop serving the data.
      if (stamp === undefined) return stampOf(DIRECTORY_STAMP_FILE) === undefined;
      if (stamp === checkedStamp) return false;
      const diskId = readIdentity(directory)?.diskId;
      ownDiskId ??= diskId;
      if (diskId !== undefined && diskId !== ownDiskId) return true;
      checkedStamp = stamp;
      return false;
    } catch (error) {
      if (systemCode(error) === "") throw error;
      return false; // the databases report a failing disk
    }
  };
  isRemoved();
  return isRemoved;
}
