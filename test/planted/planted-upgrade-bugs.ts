/** Mistakes in how programs of different store levels keep apart (P45). */
import { disabledGuards, type PlantedBug, type UnitTestBug } from "./planted-bug.ts";

const CLUSTER_TEST = "test/datanode/upgrade.test.ts";
const SOCKET_TEST = "test/adapters/transport/levels.test.ts";

export const UPGRADE_BUGS: readonly PlantedBug[] = [
  {
    name: "older-program-served",
    wrong: "a server serves a program of a lower store level (P45)",
    edits: [
      {
        file: "src/core/cluster/levels/store-level.ts",
        find: "if (levels.server !== levels.caller) throw",
        replace: "if (levels.server < levels.caller) throw",
      },
    ],
    recipe: "upgrade",
    seed: 1,
  },
];

export const UPGRADE_UNIT_TEST_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/adapters/transport/session/connection.ts", SOCKET_TEST, [
    [
      "a client uses an older server that lets it in (P45)",
      "server: storeLevelOf(hello ?? {})",
      "server: ownLevelOf({})",
      "lets it in",
    ],
  ]),
  ...disabledGuards("src/adapters/transport/http/bulk-server.ts", SOCKET_TEST, [
    ["a program of another level transfers chunks (P45)", "caller: level }", "caller: STORE_LEVEL }", "with the suffix"],
  ]),
  ...disabledGuards("src/supernode/rebalancing/leaving.ts", CLUSTER_TEST, [
    [
      "an old DataNode is replaced as soon as it stops for its upgrade (P45)",
      "?? nowMs, seenMs)",
      "?? nowMs)",
      "replaces a missing",
    ],
    ["an old DataNode that runs is declared dead (P45)", "if (words !== undefined) throw", "if (false) throw", "merely old"],
  ]),
  ...disabledGuards("src/client/files/mutate.ts", CLUSTER_TEST, [
    [
      "a change that was sent counts as refused (P45)",
      "this.#attempts.nothingDone || isPreparatory) return asking",
      "true) return asking",
      "under way",
    ],
  ]),
  ...disabledGuards("src/datanode/membership/adopted-map.ts", CLUSTER_TEST, [
    [
      "a DataNode adopts a map of a lower level (P45)",
      "if (storeLevelOf(map) < storeLevelOf(this.#map)) return;",
      "",
      "lower level",
    ],
  ]),
];
