/** Files as people name them: with a version after `@`, and sometimes a directory by mistake. */

import type { FileAccess } from "../../client/file-access.ts";
import { detailsOf } from "../../core/base/error-details.ts";
import { codeOf, ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { parseVersionedPath, typedName } from "../../core/base/path.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { isDirectory } from "../../host/sync/existence.ts";
import type { Output } from "../output/output.ts";

/**
 * Runs `work` on one file. If there is only a directory of this name, the error says so.
 * @param instead what to do with a directory
 */
export async function onFile<Result>(
  client: FileAccess,
  path: Path,
  work: () => Promise<Result>,
  instead = `\`${shellCommand`qdfs ls ${typedName(path)}`}\` shows what is in it`,
): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    // If the error lists kept versions, the user meant a file of this name, not a directory.
    const neverExisted = codeOf(error) === "NOT_FOUND" && detailsOf(error, "NOT_FOUND").kept === undefined;
    if (!neverExisted || !(await isKnownDirectory(client, path))) throw error;
    throw new QdfsError("BAD_USAGE", `${path} is a directory: ${instead}`, { path });
  }
}

/** Whether a path is a directory. Returns false if no SuperNode answers, because files can be read without one. */
async function isKnownDirectory(client: FileAccess, path: Path): Promise<boolean> {
  return (await isDirectory(client, path).catch(ignoreFailure)) ?? false;
}

export interface TypedFile {
  readonly path: Path;
  /** The requested version, or 0 if none was named. */
  readonly version: number;
}

/** `PATH@3` is version 3 of PATH. If PATH has no such version, it means the file with that literal name. */
export async function onVersion<Result>(
  client: FileAccess,
  output: Output,
  { path, version }: TypedFile,
  work: (file: TypedFile) => Promise<Result>,
  instead?: string,
): Promise<Result> {
  if (version === 0) return await onFile(client, path, () => work({ path, version }), instead);
  try {
    const result = await work({ path, version });
    await warnOfHiddenFile(client, output, { path, version });
    return result;
  } catch (error) {
    if (codeOf(error) !== "NOT_FOUND") throw error;
    try {
      return await work({ path: `${path}@${version}`, version: 0 });
    } catch (other) {
      // If the literal name is missing, too, or is too long with its `@` suffix, report the original error.
      throw codeOf(other) === "NOT_FOUND" || codeOf(other) === "BAD_PATH" ? error : other;
    }
  }
}

/** A look-up that only serves a warning must not hold up a command whose own replicas answer. */
const LOOK_UP_MS = 1_000;

/** Says how to reach a file that is called `PATH@3`. It does not take precedence, or anybody could override a pinned version. */
async function warnOfHiddenFile(client: FileAccess, output: Output, { path, version }: TypedFile): Promise<void> {
  const literal = `${path}@${version}`;
  const kept = await client.versions(literal, { limit: 2, timeoutMs: LOOK_UP_MS }).catch(ignoreFailure);
  const newest = kept?.find(({ tombstone }) => !tombstone);
  if (newest === undefined) return;
  const file = newest === kept?.[0] ? "file" : "deleted file";
  const how = shellCommand`write ${`${typedName(literal)}@${newest.version}`}`;
  output.warning(
    `${typedName(literal)} is taken as version ${version} of ${typedName(path)}. For the ${file} of that name, ${how}`,
    { ambiguous: literal },
  );
}

/** Call this after deleting a file whose name other commands take for a version of another file. */
export async function warnOfKeptVersion(client: FileAccess, output: Output, deleted: Path): Promise<void> {
  const { path, version } = parseVersionedPath(`exact:${deleted}`);
  if (version === 0) return;
  if (!(await client.head(path, { version, timeoutMs: LOOK_UP_MS }).catch(ignoreFailure))) return;
  output.warning(
    `the file ${typedName(deleted)} was deleted, not version ${version} of ${typedName(path)}; --discard deletes versions`,
    { ambiguous: deleted },
  );
}
