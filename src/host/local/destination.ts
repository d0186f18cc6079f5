/** Where the bytes go if the user names a local file to write. Only a regular file is ever replaced. */
import { lstatSync, readlinkSync, realpathSync, type Stats, statSync } from "node:fs";
import { dirname, isAbsolute } from "node:path";
import { asLocalFailure, localFailure } from "./local-failure.ts";

export interface Destination {
  readonly file: string;
  /** The destination is an existing device or pipe, which is written to instead of being replaced. */
  readonly isStream: boolean;
  readonly replaced?: Stats | undefined;
}

/** Follows symbolic links, also to a file that does not exist yet. @throws QdfsError LOCAL_FILE */
export function destinationOf(file: string): Destination {
  try {
    const found = statSync(file, { throwIfNoEntry: false });
    if (found?.isDirectory()) throw localFailure(file, "it is a directory");
    if (found?.isFile()) return { file: realpathSync(file), isStream: false, replaced: found };
    if (found !== undefined) return { file, isStream: true };
    if (!lstatSync(file, { throwIfNoEntry: false })?.isSymbolicLink()) return { file, isStream: false };
    const target = readlinkSync(file);
    return destinationOf(isAbsolute(target) ? target : `${realpathSync(dirname(file))}/${target}`);
  } catch (error) {
    throw asLocalFailure(error, file);
  }
}

/** Whether a path means standard output. It must then not be replaced, and nothing else may be printed there. */
export function isStandardOutput(file: string): boolean {
  return ["/dev/stdout", "/dev/fd/1", "/proc/self/fd/1"].includes(file);
}
