/** Mistakes in the cluster time. */

import { disabledGuards, type PlantedBug, type UnitTestBug } from "./planted-bug.ts";

export const CLOCK_BUGS: readonly PlantedBug[] = [
  {
    name: "lock-ends-by-own-clock",
    wrong: "an object lock ends by the clock of the file's home (P59)",
    edits: [
      {
        file: "src/datanode/coordinator/decider.ts",
        find: "passedMs: clusterTime.lockTimeMs,",
        replace: "passedMs: () => clusterTime.report().systemMs,",
      },
    ],
    recipe: "wrong-clocks",
    seed: 3,
  },
  {
    name: "version-dated-by-own-clock",
    wrong: "a new version gets the time of its coordinator's clock (P59)",
    edits: [
      {
        file: "src/datanode/coordinator/decider.ts",
        find: "parts.clusterTime.nowMs()",
        replace: "parts.clusterTime.report().systemMs",
      },
    ],
    recipe: "wrong-clocks",
    seed: 2,
  },
  {
    name: "datanodes-vote-on-the-time",
    wrong: "each DataNode has a vote on the time, not each machine (P59)",
    edits: [
      {
        file: "src/core/cluster/time/agreement.ts",
        find: "return hostId || nodeName(number);",
        replace: "return nodeName(number);",
      },
    ],
    recipe: "wrong-clocks",
    seed: 3,
  },
  {
    name: "clock-jump-accepted",
    wrong: "a single machine follows every jump of its clock (P59)",
    edits: [
      {
        file: "src/core/cluster/time/cluster-time.ts",
        find: "else this.#compareWithElapsed(agreedMs)",
        replace: "else this.#trust(agreedMs)",
      },
    ],
    recipe: "wrong-clocks",
    seed: 3,
  },
  {
    name: "paused-vm-stays-in-the-past",
    wrong: "new versions are dated by the elapsed time after a virtual machine was paused (P59)",
    edits: [{ file: "src/core/cluster/time/cluster-time.ts", find: "mayBeRight ? systemMs : 0", replace: "0" }],
    recipe: "paused-vms",
    seed: 3,
  },
  {
    name: "empty-datanode-holds-up-writes",
    wrong: "new disks wait for a DataNode that has never held data (P59)",
    edits: [{ file: "src/core/cluster/time/cluster-time.ts", find: "&& readings.areOthersGoneWithoutData", replace: "&& false" }],
    recipe: "wrong-clocks",
    seed: 6,
  },
];

export const CLOCK_UNIT_TEST_BUGS: readonly UnitTestBug[] = [
  {
    name: "new-disk-dates-by-own-clock",
    wrong: "a new disk dates versions before it has asked the others for the time (P59)",
    edits: [{ file: "src/datanode/coordinator/coordinator.ts", find: "!clusterTime.mayDate(configuration)", replace: "false" }],
    test: "test/datanode/clocks.test.ts",
  },
  {
    name: "holder-of-data-not-awaited",
    wrong: "new disks take a first time without a DataNode that holds data (P59)",
    edits: [{ file: "src/core/cluster/time/agreement.ts", find: "(areOthersEmpty ? w : 1)", replace: "w" }],
    test: "test/datanode/clocks.test.ts",
  },
  {
    name: "version-dated-before-versioning",
    wrong: "after a step back, a version is dated before its bucket's versioning began (P59)",
    edits: [
      { file: "src/core/register/mutations.ts", find: "keptFromMs(lookups.periods ?? [], earliestMs)", replace: "terms.nowMs" },
    ],
    test: "test/datanode/clocks.test.ts",
  },
  {
    name: "expired-by-own-clock",
    wrong: "a lifecycle rule expires an object by the clock of its home (P59)",
    edits: [
      {
        file: "src/datanode/garbage/expiry/lifecycle-collector.ts",
        find: "head, clusterTime.passedMs",
        replace: "head, () => clusterTime.report().systemMs",
      },
    ],
    test: "test/datanode/clocks.test.ts",
  },
  ...disabledGuards("src/datanode/garbage/expiry/lifecycle-collector.ts", "test/datanode/garbage/lifecycle-start.test.ts", [
    ["P59: rules apply before NTP can correct the clock of a boot", "clusterTime.mayAssumeDowntime &&", "false &&", "boots"],
  ]),
  {
    name: "clock-jump-forgotten",
    wrong: "a restart accepts a jump of the clock that was refused before (P59)",
    edits: [{ file: "src/core/cluster/time/cluster-time.ts", find: "this.#jumpMs > 0 ? HAS_JUMPS : 0", replace: "0" }],
    test: "test/datanode/clocks.test.ts",
  },
  {
    name: "time-passes-without-agreement",
    wrong: "data goes on expiring although no majority agrees on the time (P59)",
    edits: [
      {
        file: "src/core/cluster/time/cluster-time.ts",
        find: "Math.min(this.#trackedMs(), this.#passedLimitMs)",
        replace: "this.#trackedMs()",
      },
    ],
    test: "test/core/cluster/cluster-time.test.ts",
  },
  {
    name: "stored-time-ignored",
    wrong: "a DataNode that starts ignores the time on its disk (P59)",
    edits: [{ file: "src/core/cluster/time/cluster-time.ts", find: "if (isPossibleTime(writtenAtMs))", replace: "if (false)" }],
    test: "test/core/cluster/cluster-time.test.ts",
  },
];
