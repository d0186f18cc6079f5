/** The states of the partitions, from the map. tolerance.ts says how much more may fail. Pure. */

import { lacksReplicas, type ObservedMap, writableWith } from "../cluster/health/health.ts";
import { replicasOf } from "../cluster/map/map.ts";
import { upIn, writableIn } from "../cluster/map/up-nodes.ts";
import type { Configuration } from "../wire/generated/messages.ts";
import { reaches, readNeed } from "./quorum.ts";

/** From the best to the worst. `short`: readable and writable, but a replica is away, full or not complete yet. */
export const PARTITION_STATES = ["whole", "short", "unwritable", "unreadable"] as const;
export type PartitionState = (typeof PARTITION_STATES)[number];

/** The number of partitions in each state. */
export function partitionStates(map: ObservedMap): Readonly<Record<PartitionState, number>> {
  const [up, withRoom] = [upIn(map), writableIn(map)];
  const isWritable = writableWith(map, up);
  const stateOf = (configuration: Configuration): PartitionState => {
    if (!reaches(configuration, readNeed, up)) return "unreadable";
    if (!isWritable(configuration)) return "unwritable";
    const isWhole = !lacksReplicas(map, configuration) && replicasOf(configuration).every((node) => withRoom.has(node));
    return isWhole ? "whole" : "short";
  };
  const counts = { whole: 0, short: 0, unwritable: 0, unreadable: 0 };
  for (const configuration of map.partitions) counts[stateOf(configuration)] += 1;
  return counts;
}
