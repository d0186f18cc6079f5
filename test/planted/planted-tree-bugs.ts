/** Mistakes with which a copy or comparison of trees misses files, or changes the wrong ones. */
import { disabledGuards, type UnitTestBug } from "./planted-bug.ts";

const COPIES = "test/host/sync/copies.test.ts";

export const TREE_GUARD_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/host/sync/cluster-side.ts", COPIES, [
    ["a bug hides left-out objects from a copy", "if (!isOperatingFailure(error)) throw error;", "", "unreadable record"],
    ["a missing directory of the past looks empty", "if (isEmpty && this.#root !== ROOT)", "if (false)", "did not exist"],
    ["a tree is copied below a file", 'if (name === "")', "if (false)", "target that is a file"],
  ]),
  ...disabledGuards("src/host/sync/compare.ts", COPIES, [
    ["a sync rewrites files that are the same", "if (!needsTouch)", "if (false)", "the action for"],
    ["a comparison misses an empty directory", "if (!other.has(key.slice(0, end)))", "if (false)", "a comparison"],
  ]),
  ...disabledGuards("src/host/sync/local-side.ts", COPIES, [
    ["a sync finds no local file", "if (isFound)", "if (false)", "unchanged file"],
    [
      "a sync renames a file outside its target",
      "if (this.#obstacleAbove(name) !== undefined)",
      "if (false)",
      "behind a symbolic link",
    ],
    [
      "a sync renames an excluded file",
      "if (this.#options.ignored?.({ name: directory + listed, kind }))",
      "if (false)",
      "ignores case",
    ],
    ["a sync reads local files as empty", 'if (kind === "file")', "if (false)", "unchanged file"],
  ]),
  ...disabledGuards("src/host/sync/ordered-lookups.ts", COPIES, [
    [
      "a missing name hides the later files of a tree",
      "if (entry.path !== passed && compareUtf8(entry.path, name) > 0)",
      "if (false)",
      "unchanged file",
    ],
  ]),
  ...disabledGuards("src/host/sync/sync-tree.ts", "test/host/sync/rewrites.test.ts", [
    ["put -r trusts the record of a sync", ' && options.same === "content and time" &&', " &&", "still compare every file"],
  ]),
  ...disabledGuards("src/host/sync/sync-tree.ts", COPIES, [
    ["a copy within a cluster leaves out names that no disk can hold", "if (!target.isLocal)", "if (false)", "no disk can hold"],
  ]),
];
