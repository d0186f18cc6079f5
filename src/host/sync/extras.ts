/** Finds what `sync --delete` deletes: the items of the target that the source certainly does not have. */
import { QdfsError } from "../../core/base/errors.ts";
import { markerOf, unmarked } from "../../core/base/register-name.ts";
import { foldName } from "../local/aliases.ts";
import { directoriesUpTo } from "../local/local-tree.ts";
import { keyOf, type OnFailure, type Sides, type TreeItem, type TreeSide } from "./side.ts";

/**
 * Asks the source again about each item, because it may have appeared since the copy.
 * @throws QdfsError at the first extra item, if the source had no file or its listing is incomplete
 */
export async function* extras(sides: Sides, wasSourceEmpty: boolean, failed: OnFailure): AsyncIterable<TreeItem> {
  const lacking = lackingItems(sides, wasSourceEmpty, failed);
  yield* sides.target.isLocal ? await withoutListed(sides, await Array.fromAsync(lacking), failed) : lacking;
}

async function* lackingItems(sides: Sides, wasSourceEmpty: boolean, failed: OnFailure): AsyncIterable<TreeItem> {
  const { source, target } = sides;
  for await (const item of target.items(failed)) {
    if (item.name === "" || !(await lacks(source, item, failed))) continue;
    if (wasSourceEmpty) throw emptySource(sides);
    yield item;
  }
}

/**
 * Removes from the deletion list the local items that the source does have: a directory that exists there only through its
 * contents, and a file that the local file system lists under an alias.
 */
async function withoutListed(
  { source, target }: Sides,
  items: readonly TreeItem[],
  failed: OnFailure,
): Promise<readonly TreeItem[]> {
  if (items.length === 0) return items;
  const doomed = Map.groupBy(items, (item) => foldName(keyOf(item)));
  const spared = new Set<TreeItem>();
  let before = "";
  const refusing: OnFailure = (location, failure) => {
    if (failure.code === "LISTING_INCOMPLETE") throw failure;
    failed(location, failure);
  };
  for await (const listed of source.items(refusing)) {
    const above = directoriesUpTo(listed.name, (directory) => before.startsWith(markerOf(directory)));
    for (const key of [...above.map(markerOf), keyOf(listed)]) {
      for (const item of doomed.get(foldName(key)) ?? [])
        if (keyOf(item) === key || target.isAlias(unmarked(key))) spared.add(item);
    }
    before = listed.name;
  }
  return items.filter((item) => !spared.has(item));
}

/** If the source cannot hold this name, the item did not come from there, so it stays. */
async function lacks(source: TreeSide, item: TreeItem, failed: OnFailure): Promise<boolean> {
  try {
    return (await source.find(item)) === undefined || source.isAlias(item.name);
  } catch (error) {
    if (!(error instanceof QdfsError) || error.code !== "BAD_PATH") throw error;
    failed(item.location, error);
    return false;
  }
}

/** The error for an empty source, which usually means that a disk is not mounted, or a pattern is wrong. */
function emptySource({ source, target }: Sides): QdfsError {
  const code = source.isLocal ? "LOCAL_FILE" : "NOT_FOUND";
  const hint = `if that is right, delete what is in ${target.locationOf("")} yourself`;
  return new QdfsError(code, `nothing was deleted, because no file was found in ${source.locationOf("")}`, { hint });
}
