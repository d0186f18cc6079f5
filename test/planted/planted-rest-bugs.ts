/** Mistakes in how a cluster rests and wakes (P71). */
import { disabledGuards, type PlantedBug, type UnitTestBug } from "./planted-bug.ts";

const CLUSTER_REST = "src/supernode/membership/cluster-rest.ts";
const VOTING = "src/supernode/voting/voting.ts";
const RESTING_TEST = "test/datanode/resting.test.ts";

export const REST_BUGS: readonly PlantedBug[] = [
  {
    name: "datanodes-not-woken",
    wrong: "the leader wakes, but does not tell the DataNodes (P71)",
    edits: [
      { file: CLUSTER_REST, find: "if (periodMs > 0) this.#resting.add(node);", replace: "if (periodMs > 0) return periodMs;" },
    ],
    recipe: "calm",
    seed: 10,
  },
  {
    name: "wake-up-lost",
    wrong: "the leader does not repeat a wake-up that is lost (P71)",
    edits: [
      { file: CLUSTER_REST, find: "if (this.#resting.size > 0) this.#cancelRepeat", replace: "if (false) this.#cancelRepeat" },
    ],
    recipe: "calm",
    seed: 50_015,
  },
  {
    name: "standby-wakes-alone",
    wrong: "a standby wakes and expects the leader's heartbeats, but does not wake the leader (P71)",
    edits: [
      { file: VOTING, find: "other.vote({ sender, term: null, wakes: true })", replace: "other.vote({ sender, term: null })" },
      { file: VOTING, find: "if (wakes || term !== null || this.#leadership === undefined)", replace: "if (wakes)" },
    ],
    recipe: "supernodes",
    seed: 50_170,
  },
  {
    name: "resting-datanode-never-late",
    wrong: "the leader excuses any silence of a DataNode that has asked to rest, so its failure goes unnoticed (P71)",
    edits: [
      {
        file: "src/supernode/membership/node-liveness.ts",
        find: "const phi = this.#detector.phi(nowMs - this.#restedMs);",
        replace: "const phi = this.#heartbeat?.wantsRest ? 0 : this.#detector.phi(nowMs - this.#restedMs);",
      },
    ],
    recipe: "calm",
    seed: 3,
  },
  {
    name: "resting-leader-never-late",
    wrong: "a standby sets no timer while the cluster rests, so the failure of the leader goes unnoticed (P71)",
    edits: [
      {
        file: VOTING,
        find: "this.#standBy(SILENCE_MS + laterMs);",
        replace: "if (laterMs > 0) this.#election.stop(); else this.#standBy(SILENCE_MS);",
      },
      { file: VOTING, find: "this.#standBy(SILENCE_MS - LEAD_MS);", replace: "" },
    ],
    recipe: "supernodes",
    seed: 7,
  },
];

export const REST_UNIT_TEST_BUGS: readonly UnitTestBug[] = [
  ...disabledGuards("src/supernode/leader.ts", RESTING_TEST, [
    [
      "a leader hands out a map after a rest without asking whether it was replaced (P71)",
      "reply.map !== null && this.#hasRested",
      "false",
    ],
  ]),
  ...disabledGuards("src/core/cluster/health/phi-detector.ts", RESTING_TEST, [
    ["the failure detector learns the long intervals of a rest (P71)", "!hasRested && ", ""],
  ]),
  ...disabledGuards("src/datanode/coordinator/rounds.ts", "test/datanode/lost-marks.test.ts", [
    [
      "with W = N, the notice that a write is chosen waits for another message",
      "{ path, ballot }, isUrgent)",
      "{ path, ballot })",
    ],
  ]),
];
