/** Says in a few words what the failure of each DataNode would cost. Pure. */
import type { NodeNumber } from "../../../core/base/ids.ts";
import {
  ANY_REQUEST,
  additions,
  hasLastShards,
  LAST_SHARDS,
  type Outcome,
  reachesOtherFiles,
  stoppedBy,
} from "../../../core/doctor/exposure.ts";
import { answering, formatPartitionCount, type Observations } from "../../../core/doctor/observations.ts";
import { diskKeys } from "../../../core/register/tolerance.ts";

/** Has an entry for each DataNode that answers. Those on one file system also fail together, which may cost more. */
export function failureImpacts(observations: Observations, hasOutage: boolean): ReadonlyMap<NodeNumber, string> {
  const { map, status } = observations;
  const live = answering(observations);
  const isSingle = map.nodes.length === 1 && map.policy.n === 1;
  const added = additions(map, live);
  const impactOf = (nodes: readonly NodeNumber[]): string =>
    isSingle ? "all files would be unavailable" : formatOutcome(added(nodes), observations, hasOutage);
  const running = map.nodes.filter(({ number }) => live.has(number));
  const impacts = new Map<NodeNumber, string>();
  for (const disk of Map.groupBy(running, diskKeys(map, status)).values()) {
    const ofDisk = impactOf(disk.map(({ number }) => number));
    for (const { number } of disk) {
      const own = disk.length === 1 ? ofDisk : impactOf([number]);
      impacts.set(number, own === ofDisk ? own : `${own}; if its shared disk fails, ${ofDisk}`);
    }
  }
  return impacts;
}

/** Describes the worst consequence. */
function formatOutcome(outcome: Outcome, observations: Observations, hasOutage: boolean): string {
  const { map, status } = observations;
  const files = (partitions: number): string => formatPartitionCount(observations, partitions);
  const { mayLose, lost, unreadable } = outcome;
  const stopping = stoppedBy(outcome);
  if (lost.length > 0 && lost.length === map.partitions.length) return "no copy of any file would be left";
  const others = reachesOtherFiles(map, outcome) ? `, and ${ANY_REQUEST}` : "";
  if (lost.length > 0) return `${files(lost.length)} would have no copy left${others}`;
  if (outcome.fewShards.length > 0) return "large files would have too few shards";
  if (unreadable.length > 0) return `${files(stopping)} would be unavailable${others}`;
  if (hasLastShards(status)) return LAST_SHARDS;
  if (stopping > 0) return `${files(stopping)} could be read, but not written`;
  if (mayLose.length > 0) return `${files(mayLose.length)} may lose writes`;
  return hasOutage ? "no further outage" : "no outage";
}
