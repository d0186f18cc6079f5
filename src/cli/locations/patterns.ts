/** Patterns such as `/photos/*.jpg`, which mean all files and directories that match. */

import type { Client } from "../../client/connect.ts";
import type { Path } from "../../core/base/ids.ts";
import { ifFound } from "../../core/base/if-found.ts";
import { isExact, ROOT } from "../../core/base/path.ts";
import { isAtOrBelow, unmarked } from "../../core/base/register-name.ts";

const SPECIAL = /[*?[{\\]/;

export function looksLikePattern(text: string): boolean {
  return !isExact(text) && SPECIAL.test(text);
}

/** Parses what the user has typed, and marks exact names, in which nothing is a pattern. */
export function typedItems<Item>(texts: readonly string[], parse: (text: string) => Item) {
  return texts.map((text) => ({ ...parse(text), isExact: isExact(text) }));
}

/**
 * Replaces patterns with what matches, in the order of `candidates`. If a file or directory has exactly this name, such as
 * `report[1].pdf`, only that is meant. This also holds while it is in the trash, or a repeated `rm` would delete `report1.pdf`.
 * A pattern that matches nothing stays.
 * @param candidates what is in a directory, and with `isDeep` also below it; by default, all files and directories that exist
 */
export async function expanded<Item extends { readonly path: Path; readonly isExact: boolean }>(
  client: Client,
  items: readonly Item[],
  candidates: (directory: Path, isDeep: boolean, item: Item) => AsyncIterable<Path> = (directory, isDeep) =>
    existing(client, directory, isDeep),
): Promise<readonly Item[]> {
  const all = await Promise.all(
    items.map(async (item) => {
      if (item.isExact || !SPECIAL.test(item.path)) return [item];
      const plain = item.path.slice(0, item.path.search(SPECIAL));
      const directory = plain.slice(0, plain.lastIndexOf("/")) || ROOT;
      const isDeep = item.path.slice(plain.length).includes("/");
      const glob = new Bun.Glob(item.path);
      const found = new Set<Path>();
      for await (const path of candidates(directory, isDeep, item)) {
        if (isAtOrBelow(path, item.path)) return [item];
        if (glob.match(path)) found.add(path);
      }
      return found.size === 0 || (await isKnownName(client, item.path)) ? [item] : [...found].map((path) => ({ ...item, path }));
    }),
  );
  return all.flat();
}

/** Whether a path exists or is in the trash. The file's replicas are asked directly, because a listing can be incomplete. */
async function isKnownName(client: Client, path: Path): Promise<boolean> {
  if ((await ifFound(client.versions(path, { limit: 1 })))?.length) return true;
  return (await Array.fromAsync(client.trash(path, { limit: 1, withEmpty: true }))).length > 0;
}

async function* existing(client: Client, directory: Path, isDeep: boolean): AsyncIterable<Path> {
  for await (const { path } of client.list(directory, { recursive: isDeep })) yield unmarked(path);
}
