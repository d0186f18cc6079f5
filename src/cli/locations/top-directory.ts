/** Recognizes the commands that empty the top directory, as an unset variable in `/$BUCKET` makes them do. */

import { type FileAccess, isDirect } from "../../client/file-access.ts";
import { ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import type { Path } from "../../core/base/ids.ts";
import { ROOT } from "../../core/base/path.ts";
import { unmarked } from "../../core/base/register-name.ts";
import type { IgnoreFilter } from "../../host/sync/ignored.ts";
import type { TreeItem } from "../../host/sync/side.ts";

export type Paths = readonly { readonly path: Path }[];

/** A pattern that names nothing, such as `/*`, which is what an unset variable leaves of `/$PREFIX*`. */
const ONLY_WILDCARDS = /^(\/(\??\*+|\{(\.?\*+,)*\*+(,\.?\*+)*\}))+(\/\*\.\*)?$/;
/** Such a pattern that matches only names in the top directory. */
const TOP_NAMES = /^\/(?!.*\*\*)[^/]*$/;

/**
 * Whether a typed path stands for all buckets. This goes by the spelling, so the answer depends neither on a listing, which may
 * be incomplete, nor on what the store holds. Without `recursive`, `/*` reaches only the files in the top directory.
 */
export function meansAllBuckets(
  { path, isExact }: { readonly path: Path; readonly isExact: boolean },
  recursive: boolean,
): boolean {
  return path === ROOT || (!isExact && ONLY_WILDCARDS.test(path) && (recursive || !TOP_NAMES.test(path)));
}

/**
 * Whether a pattern spells no part of any name, like `/[a-z]*`. That may be a choice among buckets, so it stands for all of them
 * only if `sweptByPaths` finds that it spares none.
 */
export function spellsNoName({ path, isExact }: { readonly path: Path; readonly isExact: boolean }): boolean {
  return !isExact && /^([/*?]|\[[^\]]+\])+$/.test(path) && path.includes("*");
}

/** Call this before a command deletes in the top directory. @throws QdfsError BAD_USAGE: that was not confirmed */
export function requireConsent(
  { yes, dryRun }: { readonly yes: boolean; readonly dryRun: boolean },
  where = "in all buckets",
): void {
  if (yes || dryRun) return;
  throw new QdfsError("BAD_USAGE", `this command would delete files ${where}, so nothing was done`, {
    hint: "check the path for an empty variable. If you mean it, preview it with --dry-run, and add --yes",
  });
}

/**
 * If a command reaches the files of all buckets, returns the words for them. `targets` are the `typed` paths with their patterns
 * expanded. It is no slip to name single files, or one bucket that happens to be the only one.
 */
export async function sweptByPaths(
  client: FileAccess,
  typed: Paths,
  targets: Paths,
  recursive: boolean,
): Promise<string | undefined> {
  const reach = await reachOf(client, typed, targets, recursive).catch(ignoreFailure);
  if (reach === undefined) return undefined;
  if (isDirect(client) && client.grant?.prefixes.includes(ROOT) === false) return "every file under / that your token covers";
  return reach === "everything" ? "every file under /, in all buckets" : "every file in all buckets";
}

/** With "buckets", only files that are directly in the top directory stay. */
async function reachOf(
  client: FileAccess,
  typed: Paths,
  targets: Paths,
  recursive: boolean,
): Promise<"everything" | "buckets" | undefined> {
  const doomed = new Set(targets.map(({ path }) => path));
  if (doomed.has(ROOT))
    return (await Array.fromAsync(client.list(ROOT, { recursive: true, limit: 1, allowIncomplete: true }))).length > 0
      ? "everything"
      : undefined;
  const [named, reached] = [topNames(typed), topNames(targets)];
  const hasTopPattern = [...reached].some((name) => !named.has(name));
  if (!hasTopPattern && !(recursive && reached.size > 1)) return undefined;
  let [removesAny, reachesBucket, keepsTopFile] = [false, false, false];
  const empties = async (directory: Path): Promise<boolean> => {
    for await (const entry of client.list(directory, { allowIncomplete: true })) {
      const path = unmarked(entry.path);
      if (path === directory) continue;
      const isTopFile = directory === ROOT && !entry.directory;
      if (doomed.has(path) && (recursive || !entry.directory)) {
        removesAny = true;
        reachesBucket ||= !isTopFile;
      } else if (isTopFile) keepsTopFile = true;
      else if (!entry.directory || !(await empties(path))) return false;
    }
    return true;
  };
  if (!(await empties(ROOT)) || !removesAny) return undefined;
  if (!keepsTopFile) return "everything";
  return reachesBucket ? "buckets" : undefined;
}

function topNames(paths: Paths): ReadonlySet<string> {
  return new Set(paths.map(({ path }) => path.split("/")[1] ?? ""));
}

/**
 * The names that `sync --delete` removes from the top directory, if they include a bucket or are all that is there. Otherwise
 * the result is empty, so that a regular copy of a whole cluster gets no warning.
 */
export async function sweptBySync(
  client: FileAccess,
  ignored: IgnoreFilter,
  isInSource: (item: TreeItem) => Promise<boolean>,
): Promise<readonly TreeItem[]> {
  const swept: TreeItem[] = [];
  let keepsAny = false;
  for await (const { path, directory, sizeBytes, modifiedAtMs } of client.list(ROOT, { allowIncomplete: true })) {
    const location = unmarked(path);
    const item: TreeItem = { name: location.slice(1), kind: directory ? "directory" : "file", location, sizeBytes, modifiedAtMs };
    if (ignored(item) || (await isInSource(item))) keepsAny = true;
    else swept.push(item);
  }
  return !keepsAny || swept.some(({ kind }) => kind === "directory") ? swept : [];
}
