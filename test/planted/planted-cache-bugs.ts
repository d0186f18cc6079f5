/** Mistakes in dropping cached settings. The simulator has no gateway, so a unit test finds them. */
import type { UnitTestBug } from "./planted-bug.ts";

const GROUP = "src/client/cluster/cache-group.ts";
const NODE = "src/datanode/coordinator/bucket-settings.ts";

function bug(name: string, wrong: string, file: string, find: string, replace: string): UnitTestBug {
  return {
    name,
    wrong: `${wrong} (P64)`,
    edits: [{ file, find, replace }],
    test: "test/frontends/buckets/cached-settings.test.ts",
  };
}

export const CACHE_UNIT_TEST_BUGS: readonly UnitTestBug[] = [
  bug("uncache-ignores-readers", "a change does not wait for the cache of a mount", NODE, "this.readers.areAllOf(group)", "true"),
  bug("uncache-keeps-entries", "a DataNode drops versions by its old settings", NODE, "this.#known.clear();", ""),
  bug("uncache-keeps-reads", "a read from before a change fills the cache after it", NODE, "this.#generation += 1;", ""),
  bug(
    "uncache-after-restart",
    "a DataNode forgets the readers of its last process",
    "src/datanode/assemble.ts",
    "node.joined.number !== 0",
    "false",
  ),
  bug(
    "uncache-ignores-listings",
    "a deletion does not wait for a cached listing of buckets",
    "src/datanode/datanode.ts",
    "coordinator.buckets.readers.note(cacheGroup);",
    "",
  ),
  bug("uncache-unconfirmed", "a change does not wait for a silent gateway", GROUP, "return isDropped && answer", "return answer"),
  bug("uncache-ignores-writes", "a gateway confirms while a write uses old settings", GROUP, "this.#holds.add(hold);", ""),
];
