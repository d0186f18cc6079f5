/**
 * A file and a directory may have the same name, as in S3. But no local disk can hold both, so commands refuse to create such a
 * pair if they can see it coming.
 */

import type { FileAccess } from "../../client/file-access.ts";
import { ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { directoriesAbove, isMarker } from "../../core/base/register-name.ts";
import type { Reporter } from "../../core/base/reporter.ts";
import { exists, looksLikeDirectory } from "./existence.ts";

export function collision(path: Path, what: "a file" | "a directory", hint?: string): QdfsError {
  const why = "use --force to have a file and a directory of this name";
  return new QdfsError("ALREADY_EXISTS", `${path} is ${what}: ${why}`, { path, hint });
}

/** The topmost file that has the name of a directory above `path`. */
export async function fileAbove(client: FileAccess, path: Path): Promise<Path | undefined> {
  const above = directoriesAbove(path).filter((directory) => !isMarker(directory)); // no file's name ends with "/"
  const files = await Promise.all(above.map((directory) => looksLikeFile(client, directory)));
  return above[files.indexOf(true)];
}

/** @throws QdfsError ALREADY_EXISTS if `path` would be below a file */
export async function refuseBelowFile(client: FileAccess, path: Path): Promise<void> {
  const file = await fileAbove(client, path);
  if (file !== undefined) throw collision(file, "a file");
}

/**
 * @param isNoDirectory `path` is already known not to be a directory
 * @throws QdfsError ALREADY_EXISTS if a file at `path` would have the name of a directory, or be below a file
 */
export async function refuseCollision(client: FileAccess, output: Reporter, path: Path, isNoDirectory = false): Promise<void> {
  if (!isNoDirectory && (await looksLikeDirectory(client, output, path))) throw collision(path, "a directory");
  await refuseBelowFile(client, path);
}

/** Whether a file exists. Returns false if no replica answers, because that must not block a put to another path. */
export async function looksLikeFile(client: FileAccess, path: Path): Promise<boolean> {
  return (await exists(client, path).catch(ignoreFailure)) ?? false;
}
