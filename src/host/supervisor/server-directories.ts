/** Finds the directories of all servers in a directory of `qdfs server` or `qdfs up`. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { readIdentity } from "../../adapters/storage/files/identity.ts";
import { detailsOf } from "../../core/base/error-details.ts";
import { isOperatingFailure, systemCode } from "../../core/base/errors.ts";
import { isServerDirectory } from "./up-directory.ts";

/** This includes the further SuperNodes of a single machine. @throws the errors of node:fs */
export function serverDirectoriesIn(root: string): readonly string[] {
  const names = readdirSync(root).filter((name) => isServerDirectory(name) || /^super\.\d+$/.test(name));
  return names.sort().map((name) => join(root, name));
}

/** Keeps all servers from starting until `qdfs encrypt` has finished. @throws QdfsError DATA_DIR_UNUSABLE */
export function refusePartlyEncrypted(root: string): void {
  for (const path of unlessUnusable(() => serverDirectoriesIn(root)) ?? []) unlessUnusable(() => readIdentity(path));
}

/** The server of an unusable directory reports that itself, and the others may run without it. */
function unlessUnusable<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    const isFailure = isOperatingFailure(error) || systemCode(error) !== "";
    if (!isFailure || detailsOf(error, "DATA_DIR_UNUSABLE").isPartlyEncrypted) throw error;
    return undefined;
  }
}
