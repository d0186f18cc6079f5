/** In a cluster, files can have names that a local directory cannot hold, either at all or next to the other names. */

import { QdfsError } from "../../core/base/errors.ts";
import { typedName } from "../../core/base/path.ts";
import { markerOf } from "../../core/base/register-name.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { isLocalName } from "../local/local-tree.ts";
import { keyOf, type OnFailure, type TreeItem } from "./side.ts";

/** The suffix for a file that has the same name as a directory. Such names sort before the directory's contents. */
const RENAMED = ".file";

/**
 * Passes on what a local directory can hold, and reports the rest. `items` are in the order of TreeSide.items.
 * @param renamed gets each file that has the name of a directory, and its new name. Undefined: such files are left out.
 */
export async function* withLocalNames(
  items: AsyncIterable<TreeItem>,
  failed: OnFailure,
  renamed: ((file: TreeItem, name: string) => void) | undefined,
): AsyncIterable<TreeItem> {
  const leaveOut = ({ location }: TreeItem, why: string): void =>
    failed(location, new QdfsError("LOCAL_FILE", `left out, because ${why}`, { path: location }));
  /** Files that a directory of the same name may still follow: names like `a-b` sort between `a` and `a/b`. */
  let held: readonly TreeItem[] = [];
  const taken = new Set<string>();
  const freeName = (name: string): string => (taken.has(name) ? freeName(name + RENAMED) : name);
  for await (const item of items) {
    if (!isLocalName(item.name)) {
      leaveOut(
        item,
        `no local file can have this name; \`${shellCommand`qdfs get ${typedName(item.location)} FILE`}\` gives it another`,
      );
      continue;
    }
    if (item.name.endsWith(RENAMED)) taken.add(item.name);
    const still: TreeItem[] = [];
    for (const file of held) {
      if (!keyOf(item).startsWith(markerOf(file.name))) {
        if (item.name.startsWith(file.name)) still.push(file);
        else yield file;
      } else if (renamed === undefined) {
        leaveOut(file, "a directory has the same name; `qdfs get -r --collisions rename` gets both");
      } else {
        const name = freeName(file.name + RENAMED);
        renamed(file, name);
        yield { ...file, name };
      }
    }
    held = still;
    if (item.kind === "directory") yield item;
    else held = [...still, item];
  }
  yield* held;
}
