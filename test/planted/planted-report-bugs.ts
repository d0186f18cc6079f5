/** Mistakes that make a report or a command say what is not true. */
import type { PlantedBug } from "./planted-bug.ts";

const STATUS = "src/supernode/status.ts";
const GOALS = "src/client/admin/goals.ts";
const recipe = "reports";

export const REPORT_BUGS: readonly PlantedBug[] = [
  {
    name: "status-from-a-frozen-map",
    wrong: "status takes the states of the DataNodes from the map, although no SuperNode can change it",
    edits: [
      {
        file: STATUS,
        find: "const input = { ...given, map: observedMap(given) };",
        replace: "const input = { ...given, reachability: undefined };",
      },
    ],
    recipe,
    seed: 8,
  },
  {
    name: "removed-before-it-is-replaced",
    wrong: "remove --dead returns as soon as the DataNode has left the map",
    edits: [{ file: GOALS, find: "row !== undefined || quorums.some(({ n }) => n < policy.n)", replace: "row !== undefined" }],
    recipe,
    seed: 50_060,
  },
  {
    name: "healthy-with-full-disks",
    wrong: "the health check of a gateway only counts the DataNodes that answer",
    edits: [{ file: "src/frontends/s3/health.ts", find: " && map.partitions.every(writableWith(map, answering))", replace: "" }],
    recipe,
    seed: 1,
  },
  {
    name: "cut-links-unnoticed",
    wrong: "DataNodes that answer count as working, although they cannot reach each other",
    edits: [
      {
        file: "src/core/cluster/health/health.ts",
        find: "live.has(node) && !unreached.includes(node)",
        replace: "live.has(node)",
      },
    ],
    recipe,
    seed: 3,
  },
  {
    name: "stored-before-it-is-coded",
    wrong: "storage set --until-done returns when the DataNodes have counted their work, not when they have done it",
    edits: [{ file: GOALS, find: "storage.settled && rebalance === null", replace: "storage.current" }],
    recipe,
    seed: 5,
  },
];
