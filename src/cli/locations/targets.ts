/** The target of put, cp and mv. As with Unix cp, a file that goes into a directory keeps its name. */

import { extname } from "node:path";
import type { Client } from "../../client/connect.ts";
import type { FileAccess } from "../../client/file-access.ts";
import { ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { joinPath, parseDirectoryPath, parseFilePath, typedName } from "../../core/base/path.ts";
import { shellQuote } from "../../core/base/shell.ts";
import { oneLine } from "../../core/base/text.ts";
import { looksLikeFile } from "../../host/sync/collisions.ts";
import { looksLikeDirectory } from "../../host/sync/existence.ts";
import type { Output } from "../output/output.ts";

/**
 * Where `cp` puts a directory: into the target if that is a directory, or with -T under the target's own name. `put` and `get`
 * use neither rule, because they go only by a trailing slash.
 */
export type FolderRule = "into existing" | "as named";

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

/** The path of the file to write. @throws QdfsError BAD_PATH, and what listing throws */
export async function resolveTarget(client: FileAccess, output: Output, target: Target, sourceName: string): Promise<Path> {
  if (target.directory || (await looksLikeDirectory(client, output, target.path))) return joinPath(target.path, sourceName);
  return target.path;
}

/** The target as a directory, because several files can only go into one. @throws QdfsError BAD_USAGE: not a directory */
export async function resolveDirectory(client: FileAccess, output: Output, target: Target): Promise<Target> {
  if (target.directory || (await looksLikeDirectory(client, output, target.path))) return { ...target, directory: true };
  throw new QdfsError("BAD_USAGE", `${target.path} is not a directory: for several files, write a / at its end`);
}

/**
 * Call this before the only file that matches a pattern gets the name `to`. A directory without a marker disappears with its last
 * file, and a job that fills it would then overwrite one file again and again. Where the trash does not show such a directory, a
 * lost extension is the only sign, and that justifies no more than a warning.
 * @throws QdfsError BAD_USAGE: `to` was a directory
 */
export async function checkTargetOfMatch(client: Client, output: Output, from: Path, to: Path): Promise<void> {
  if (extname(to) !== "" && extname(to) === extname(from)) return;
  const losesExtension = extname(to) === "" && extname(from) !== "";
  // An existing file is replaced as usual, unless it looks like the result of that mistake.
  if (!losesExtension && (await looksLikeFile(client, to))) return;
  const hint = `write ${shellQuote(`${typedName(to)}/`)} for a directory, or add -T for a file`;
  const deleted = await Array.fromAsync(
    client.trash(to, { limit: 2, withMoved: true, withEmpty: true, allowIncomplete: true }),
  ).catch(ignoreFailure);
  if (deleted?.some(({ path }) => path !== to))
    throw new QdfsError("BAD_USAGE", `${typedName(to)} was a directory, and would now be the name of a file`, { path: to, hint });
  if (losesExtension)
    output.warning(
      oneLine(`warning: ${typedName(to)} is not a directory, so it is the new name of ${typedName(from)}; ${hint}`),
      {
        notDirectory: to,
      },
    );
}
