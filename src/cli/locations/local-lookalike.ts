/**
 * Refuses the lines of cp and mv in which a path without the name of a cluster could be on this machine as well as in the
 * cluster. A wrong guess would report success, and leave the files where nobody looks for them.
 */
import { existsSync } from "node:fs";
import { dirname, isAbsolute, resolve } from "node:path";
import type { Client } from "../../client/connect.ts";
import { ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import { isExact, ROOT } from "../../core/base/path.ts";
import { shellCommand, shellQuote } from "../../core/base/shell.ts";
import { isLocalDirectory } from "../../host/local/local-source.ts";
import { exists, isDirectory } from "../../host/sync/existence.ts";
import { isDotted, looksLocal, type NamedPaths } from "./named-paths.ts";

/** The arguments of cp or mv, without the names of clusters. */
export interface TypedCopy {
  readonly sources: readonly string[];
  readonly target: string;
  readonly isMove: boolean;
  /** Undefined if no argument names a cluster. */
  readonly named: NamedPaths | undefined;
}

/** For a copy or a move within the cluster. It needs no connection. @throws QdfsError BAD_USAGE */
export function refuseDottedPaths(typed: TypedCopy): void {
  const word = [...typed.sources, typed.target].find(isDotted);
  if (word !== undefined)
    throw new QdfsError("BAD_USAGE", `${shellQuote(word)} is a local path`, { hint: howToTransfer(typed, word) });
}

/** For a copy or a move within the cluster. @throws QdfsError BAD_USAGE */
export async function refuseLocalPaths(client: Client, typed: TypedCopy): Promise<void> {
  const word = await findLocalPath(client, typed);
  if (word === undefined) return;
  throw new QdfsError("BAD_USAGE", `${shellQuote(word)} may be a local path or one in the cluster, so nothing was done`, {
    hint: `${howToTransfer(typed, word)}. To stay within the cluster, write ${inCluster(typed, [...typed.sources, typed.target])}`,
  });
}

/** For an upload or a download, whose local side has `words`. @throws QdfsError BAD_USAGE */
export async function refuseClusterPaths(client: Client, typed: TypedCopy, words: readonly string[]): Promise<void> {
  for (const word of words.filter(mayBeInCluster)) {
    const isHere = looksLocal(word);
    const isThere = isHere
      ? await isInCluster(client, word === typed.target ? await directoryOf(word) : word)
      : await isInCluster(client, topOf(word));
    // If the cluster cannot say, only what exists on this machine is taken as local.
    if (isThere ?? !isHere)
      throw new QdfsError("BAD_USAGE", `${shellQuote(word)} may be a local path or one in the cluster, so nothing was copied`, {
        hint: `write ${shellQuote(isAbsolute(word) ? `/.${word}` : `./${word}`)} for this machine, or ${inCluster(typed, [word])} for the cluster`,
      });
  }
}

/** A relative path is local if its directory exists here, and no path in a cluster has a `.` or `..` in it. */
export function mayBeInCluster(word: string): boolean {
  return !isDotted(word) && (isAbsolute(word) || !looksLocal(word));
}

async function findLocalPath(client: Client, { sources, target, isMove, named }: TypedCopy): Promise<string | undefined> {
  const isMissing = async (path: string): Promise<boolean> => (await isInCluster(client, path)) === false;
  if (isExact(target)) return undefined;
  if (named !== undefined) {
    if (!named.hasBareTarget || (await isRenameAtTop(client, sources, target))) return undefined;
    return (await isMissing(topOf(target))) ? target : undefined;
  }
  // People rename with the relative names that they have used for `put`.
  if (isMove && ![...sources, target].some(isAbsolute)) return undefined;
  for (const source of sources) if (existsSync(source) && (!isAbsolute(source) || (await isMissing(source)))) return source;
  if (!isAbsolute(target))
    return target.startsWith("~/") || (looksLocal(target) && sources.every(isAbsolute)) ? target : undefined;
  return looksLocal(target) && (await isMissing(await directoryOf(target))) ? target : undefined;
}

/** As in `mv office:/a /b` for a file, which makes no new bucket. */
async function isRenameAtTop(client: Client, [source = "", ...others]: readonly string[], target: string): Promise<boolean> {
  if (others.length > 0 || [source, target].some((word) => topOf(word) !== word)) return false;
  return (await exists(client, source.normalize("NFC")).catch(ignoreFailure)) === true;
}

/** Undefined if the cluster cannot say now, or not to this caller. */
async function isInCluster(client: Client, word: string): Promise<boolean | undefined> {
  const path = resolve(ROOT, word).normalize("NFC");
  const find = async (): Promise<boolean> => (await isDirectory(client, path)) || (await exists(client, path));
  return await find().catch(ignoreFailure);
}

/** The local directory that a target would write to. The root does not count, since every cluster has one. */
async function directoryOf(target: string): Promise<string> {
  return dirname(target) === ROOT || (await isLocalDirectory(target)) ? target : dirname(target);
}

/** The bucket, or the file in the top directory, without its version. */
function topOf(word: string): string {
  const [, top = ""] = resolve(ROOT, word).split("/");
  return ROOT + top.replace(/@\d+$/, "");
}

function howToTransfer(typed: TypedCopy, local: string): string {
  const { sources, target, isMove } = typed;
  if (isMove) return "mv does not transfer files: `qdfs put` uploads them, and `qdfs get` downloads them";
  if (isDotted(target) && sources.some(isDotted)) return "both sides are local; begin the one in the cluster with qdfs:";
  return local === target
    ? `to download, write ${inCluster(typed, sources)} as the source`
    : `to upload, write the target as ${inCluster(typed, [target])}`;
}

function inCluster({ named }: TypedCopy, words: readonly string[]): string {
  const name = named?.cluster ?? "qdfs";
  return shellCommand`${words.map((word) => `${name}:${isAbsolute(word) || isExact(word) ? "" : "/"}${word}`)}`;
}
