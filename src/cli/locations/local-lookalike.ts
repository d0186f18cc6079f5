/** Arguments of cp and mv that seem to be meant for the local disk. They are valid in the cluster, so they only get a warning. */
import { existsSync } from "node:fs";
import { basename, dirname, isAbsolute, join, resolve } from "node:path";
import type { Client } from "../../client/connect.ts";
import { ignoreFailure } from "../../core/base/errors.ts";
import { isExact, parseDirectoryPath, ROOT } from "../../core/base/path.ts";
import { shellCommand, shellQuote } from "../../core/base/shell.ts";
import { looksLikeFile } from "../../host/sync/collisions.ts";
import { isDirectory } from "../../host/sync/existence.ts";
import type { Output } from "../output/output.ts";

/** The arguments of cp or mv, without the names of clusters. */
export interface TypedCopy {
  readonly sources: readonly string[];
  readonly target: string;
  readonly isRecursive: boolean;
  readonly at: string | undefined;
  /** Set if the sources are gone afterwards. `asNamed` is the flag -T. */
  readonly move?: { readonly asNamed: boolean } | undefined;
  /** Makes a suggested command use the same cluster. */
  readonly aim: (command: string) => string;
}

/** Warns about the first argument that looks local, in a command whose arguments name no cluster. */
export async function warnOfLocalPath(client: Client, output: Output, typed: TypedCopy): Promise<void> {
  const { sources, target, isRecursive, aim } = typed;
  const warn = (word: string, advice: string): void =>
    output.warning(
      `warning: ${shellQuote(word)} looks like a local path, but is taken as a path in the cluster. ${advice}. ` +
        "If you mean the cluster, begin each path with qdfs:",
      { looksLocal: word },
    );
  const upload = aim(shellCommand`qdfs put ${isRecursive ? ["-r"] : []} ${sources} ${target}`);
  for (const source of sources) if (await isLocalPlace(client, source)) return warn(source, `To upload, run \`${upload}\``);
  if (await isLocalTarget(client, sources, target)) warn(target, await downloadAdvice(client, typed));
}

/**
 * Warns if only the sources name a cluster, as in a download, while the target's directory does not exist on this machine. A
 * target is plainly in the cluster only if its top directory exists there, and not here.
 */
export async function warnOfNewFolder(client: Client, output: Output, typed: TypedCopy): Promise<void> {
  const { target } = typed;
  if (output.options.quiet || isExact(target) || target === ROOT) return;
  const top = /^\/[^/]+/.exec(target)?.[0];
  if (top !== undefined && !existsSync(top) && (await isDirectory(client, top).catch(ignoreFailure)) !== false) return;
  output.warning(
    `warning: nothing is downloaded. ${shellQuote(target)} does not exist on this machine, so it is taken as a path in the ` +
      `cluster. ${await downloadAdvice(client, typed)}`,
    { looksLocal: target },
  );
}

/** After a move, the files must be downloaded from their new place. */
async function downloadAdvice(client: Client, given: TypedCopy): Promise<string> {
  const { sources, target, move } = given;
  // `get -r` would take the target of a single file for a directory.
  const typed = { ...given, isRecursive: given.isRecursive && !(await isOneFile(client, sources).catch(ignoreFailure)) };
  if (move === undefined) return `To download, run \`${downloadCommand(typed)}\``;
  const isInto =
    !move.asNamed &&
    (target.endsWith("/") || sources.length > 1 || (await isDirectory(client, parseDirectoryPath(target)).catch(ignoreFailure)));
  const moved = isInto ? sources.map((source) => join(target, basename(source))) : [target];
  return `To download the moved files, run \`${downloadCommand({ ...typed, sources: moved })}\``;
}

async function isOneFile(client: Client, [source, ...others]: readonly string[]): Promise<boolean> {
  if (source === undefined || others.length > 0 || source.endsWith("/")) return false;
  return await looksLikeFile(client, parseDirectoryPath(source));
}

function downloadCommand({ sources, target, isRecursive, at, aim }: TypedCopy): string {
  const flags = [...(isRecursive ? ["-r"] : []), ...(at === undefined ? [] : ["--at", at])];
  const get = aim(shellCommand`qdfs get ${flags} ${sources} ${target}`);
  const parent = dirname(target);
  return existsSync(parent) || target.startsWith("~/") ? get : `${shellCommand`mkdir -p ${parent}`} && ${get}`;
}

async function isLocalTarget(client: Client, sources: readonly string[], target: string): Promise<boolean> {
  if (isExact(target)) return false;
  if (target.startsWith("~/") || (await isLocalPlace(client, target))) return true;
  if (dirname(target) !== ".") return await isLocalPlace(client, dirname(target));
  // A bare name stands out only next to absolute paths. One with a colon gets the warning of `remoteLookalike`.
  return !target.includes(":") && sources.every((source) => isAbsolute(source));
}

/** Whether a path exists on this machine. Names such as /data and /media do not count if they are also buckets. */
async function isLocalPlace(client: Client, path: string): Promise<boolean> {
  if (!existsSync(path)) return false;
  if (!isAbsolute(path) || dirname(path) !== ROOT) return true;
  return (await isDirectory(client, resolve(path)).catch(ignoreFailure)) === false;
}
