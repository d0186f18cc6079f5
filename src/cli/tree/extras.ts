/** Finds what `sync --delete` deletes: the items of the target that the source certainly does not have. */
import { QdfsError } from "../../base/errors.ts";
import type { OnFailure, Sides, TreeItem, TreeSide } from "./side.ts";

/**
 * Asks the source again about each item, because it may have appeared since the copy.
 * @throws QdfsError at the first extra item, if the source had no file or its listing is incomplete
 */
export async function* extras(sides: Sides, wasSourceEmpty: boolean, failed: OnFailure): AsyncIterable<TreeItem> {
  const { source, target } = sides;
  for await (const item of target.items(failed)) {
    if (item.name === "" || !(await lacks(source, item, failed))) continue;
    if (wasSourceEmpty) throw emptySource(sides);
    if (source.incomplete !== "") throw new QdfsError("CLUSTER_WAITING", source.incomplete);
    yield item;
  }
}

/** If the source cannot hold this name, the item did not come from there, so it stays. */
async function lacks(source: TreeSide, item: TreeItem, failed: OnFailure): Promise<boolean> {
  try {
    return (await source.find(item)) === undefined;
  } catch (error) {
    if (!(error instanceof QdfsError) || error.code !== "BAD_PATH") throw error;
    failed(item.place, error);
    return false;
  }
}

/** Usually a disk is not mounted, or a pattern is wrong. */
function emptySource({ source, target }: Sides): QdfsError {
  const code = source.isLocal ? "LOCAL_FILE" : "NOT_FOUND";
  const hint = `if that is right, delete what is in ${target.placeOf("")} yourself`;
  return new QdfsError(code, `nothing was deleted, because no file was found in ${source.placeOf("")}`, { hint });
}
