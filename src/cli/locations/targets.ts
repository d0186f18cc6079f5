/** The target of put, cp and mv. As with Unix cp, a file that goes into a directory keeps its name. */

import type { FileAccess } from "../../client/file-access.ts";
import { QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { joinPath, parseDirectoryPath, parseFilePath } from "../../core/base/path.ts";
import { looksLikeDirectory } from "../../host/sync/existence.ts";
import type { Output } from "../output/output.ts";

export interface Target {
  readonly path: Path;
  /** The target was written with a trailing `/`. */
  readonly directory: boolean;
}

/** @throws QdfsError BAD_PATH */
export function parseTarget(text: string): Target {
  if (text.endsWith("/")) return { path: parseDirectoryPath(text), directory: true };
  return { path: parseFilePath(text), directory: false };
}

/**
 * The path of the file to write. Only the catalogue knows whether the target is a directory. If it does not answer, the target is
 * treated as a file, because files must remain writable while the SuperNode is down.
 * @throws QdfsError BAD_PATH, and what listing throws
 */
export async function resolveTarget(client: FileAccess, output: Output, target: Target, sourceName: string): Promise<Path> {
  if (target.directory || (await looksLikeDirectory(client, output, target.path))) return joinPath(target.path, sourceName);
  return target.path;
}

/** The target as a directory, because several files can only go into one. @throws QdfsError BAD_USAGE: not a directory */
export async function resolveDirectory(client: FileAccess, output: Output, target: Target): Promise<Target> {
  if (target.directory || (await looksLikeDirectory(client, output, target.path))) return { ...target, directory: true };
  throw new QdfsError("BAD_USAGE", `${target.path} is not a directory: for several files, write a / at its end`);
}
