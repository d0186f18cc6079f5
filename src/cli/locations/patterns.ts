/** Patterns such as `/photos/*.jpg`, which mean all files and directories that match. */

import { type FileAccess, isInTrash } from "../../client/file-access.ts";
import type { Path } from "../../core/base/ids.ts";
import { ifFound } from "../../core/base/if-found.ts";
import { isExact, ROOT } from "../../core/base/path.ts";
import { directoriesAbove, isAtOrBelow, isMarker, markerOf, unmarked } from "../../core/base/register-name.ts";

const SPECIAL = /[*?[{\\]/;

export function looksLikePattern(text: string): boolean {
  return !isExact(text) && SPECIAL.test(text);
}

interface TypedItem {
  readonly path: Path;
  /** Nothing in an exact name is a pattern. */
  readonly isExact: boolean;
  /** As in a shell, a pattern that ends with a slash matches only directories. */
  readonly endsWithSlash: boolean;
  /** The command refuses directories. */
  readonly filesOnly: boolean;
}

/** Something that a pattern may match: the name of a file or marker, or a directory. */
export type Candidate = Path | { readonly directory: Path };

/** Parses what the user has typed, and keeps what `expanded` must know about its spelling. */
export function typedItems<Item>(texts: readonly string[], parse: (text: string) => Item, { filesOnly = false } = {}) {
  return texts.map((text) => ({ ...parse(text), isExact: isExact(text), endsWithSlash: text.endsWith("/"), filesOnly }));
}

/**
 * Replaces patterns with what matches, in the order of `candidates`. If a file or directory has exactly this name, such as
 * `report[1].pdf`, only that is meant. This also holds while it is in the trash, or a repeated `rm` would delete `report1.pdf`.
 * A pattern that matches nothing stays.
 * @param candidates what is in a directory, and with `isDeep` also below it; by default, all files and directories that exist
 */
export async function expanded<Item extends TypedItem>(
  client: FileAccess,
  items: readonly Item[],
  candidates: (directory: Path, isDeep: boolean, item: Item) => AsyncIterable<Candidate> = (directory, isDeep, item) =>
    existing(client, directory, isDeep, item),
): Promise<readonly Item[]> {
  const all = await Promise.all(
    items.map(async (item) => {
      if (item.isExact || !SPECIAL.test(item.path)) return [item];
      const plain = item.path.slice(0, item.path.search(SPECIAL));
      const directory = plain.slice(0, plain.lastIndexOf("/")) || ROOT;
      const isDeep = item.path.slice(plain.length).includes("/");
      const glob = new Bun.Glob(item.path);
      const found = new Set<Path>();
      for await (const candidate of candidates(directory, isDeep, item)) {
        const path = pathOf(candidate);
        if (isAtOrBelow(path, item.path)) return [item];
        if (glob.match(path) && hasWantedKind(candidate, item)) found.add(path);
      }
      return found.size === 0 || (await isKnownName(client, item.path)) ? [item] : [...found].map((path) => ({ ...item, path }));
    }),
  );
  return all.flat();
}

function pathOf(candidate: Candidate): Path {
  return typeof candidate === "string" ? candidate : candidate.directory;
}

function hasWantedKind(candidate: Candidate, { endsWithSlash }: TypedItem): boolean {
  return !endsWithSlash || typeof candidate !== "string" || isMarker(candidate);
}

/** The candidates that a listed name stands for: itself, and the directories between `top` and it, which may have no markers. */
export function candidatesOf(name: Path, top: Path): readonly Candidate[] {
  const directories = directoriesAbove(name).filter((directory) => directory.length > top.length);
  return [...directories.map((directory) => ({ directory })), ...(isMarker(name) ? [] : [name])];
}

/** Whether a path exists or is in the trash. The file's replicas are asked directly, because a listing can be incomplete. */
async function isKnownName(client: FileAccess, path: Path): Promise<boolean> {
  const hasVersions = async (name: Path) => Boolean((await ifFound(client.versions(name, { limit: 1 })))?.length);
  if (await hasVersions(path)) return true;
  // Files of 0.6.0 finds a deleted directory only if that had a marker.
  return (await isInTrash(client, path)) ?? (await hasVersions(markerOf(path)));
}

async function* existing(client: FileAccess, directory: Path, isDeep: boolean, item: TypedItem): AsyncIterable<Candidate> {
  // A directory without a marker would only make a command for files fail. With **, a pattern reaches every depth by itself.
  const addsDirectories = item.endsWithSlash || !(item.filesOnly || item.path.includes("**"));
  for await (const { path, directory: isDirectory } of client.list(directory, { recursive: isDeep }))
    yield* addsDirectories ? candidatesOf(isDirectory ? markerOf(unmarked(path)) : path, directory) : [unmarked(path)];
}
