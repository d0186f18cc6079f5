/** Which machines' clocks count for the cluster time, and when they agree (P59). Pure. */

import { majorityOf } from "../../base/arithmetic.ts";
import { type NodeNumber, nodeName } from "../../base/ids.ts";
import { CLOCK_AGREEMENT_MS, CLOCK_OFF_MS_MAX } from "../../limits.ts";
import { type ClockReport, ClockState, type ClusterMap, type Node, NodeState } from "../../wire/generated/messages.ts";
import { isGone } from "../map/standing.ts";

/** With this many machines, a majority can outvote a wrong clock. */
export const VOTING_MACHINES_MIN = 3;

/** A clock outside of this range was never set, or is broken. It has no vote. */
const [EARLIEST_MS, LATEST_MS] = [Date.UTC(2020, 0), Date.UTC(9000, 0)];

export function isPossibleTime(timeMs: number): boolean {
  return timeMs >= EARLIEST_MS && timeMs <= LATEST_MS;
}

/** The name of a DataNode's machine. Unlike in placement, zones do not divide a machine, because it has only one clock. */
export function machineOf({ number, hostId }: Pick<Node, "number" | "hostId">): string {
  return hostId || nodeName(number);
}

/** The DataNodes whose clocks count, by machine. */
export function machinesOf({ nodes }: Pick<ClusterMap, "nodes">): Map<string, Node[]> {
  return Map.groupBy(
    nodes.filter((node) => !isGone(node)),
    machineOf,
  );
}

/** Whether the cluster has enough machines to outvote a wrong clock. */
export function hasVote(map: Pick<ClusterMap, "nodes">): boolean {
  return machinesOf(map).size >= VOTING_MACHINES_MIN;
}

/**
 * Whether these silent DataNodes are not up, and hold no acknowledged write. That is certain if they are replicas of nothing.
 * It is also certain if all others are empty, and each write would have reached one of those.
 */
export function areGoneWithoutData(map: ClusterMap, silent: readonly Node[], areOthersEmpty: boolean): boolean {
  // A map without partitions may be outdated, and would prove everything.
  if (map.partitions.length === 0 || silent.some(({ state }) => state === NodeState.UP)) return false;
  const isSilent = (node: NodeNumber): boolean => silent.some(({ number }) => number === node);
  return map.partitions.every(({ sets }) =>
    sets.every(({ nodes, w }) => nodes.filter(isSilent).length < (areOthersEmpty ? w : 1)),
  );
}

/**
 * The latest time that the clocks of a majority of all machines have reached. Undefined unless a majority is within
 * CLOCK_AGREEMENT_MS of each other. `clocksMs` has one time for each machine that has answered.
 */
export function agreedTimeMs(clocksMs: readonly number[], machineCount: number): number | undefined {
  const majority = majorityOf(machineCount);
  const latestFirst = clocksMs.filter(isPossibleTime).sort((a, b) => b - a);
  const isAgreed = latestFirst.some((timeMs, at) => timeMs - (latestFirst[at + majority - 1] ?? 0) <= CLOCK_AGREEMENT_MS);
  return isAgreed ? latestFirst[majority - 1] : undefined;
}

/** Whether the only doubt is about jumps such as a paused virtual machine makes. They need no operator. */
export function looksLikePauses({ state, steps }: ClockReport): boolean {
  const jumps = steps?.jumps ?? [];
  return state === ClockState.JUMPED && jumps.length > 0 && jumps.every(({ fromMs, toMs }) => toMs - fromMs <= CLOCK_OFF_MS_MAX);
}

/** The median of some times. Of two middle ones it is the later, because the mean of a right and a wrong time is wrong. */
export function middleOf(timesMs: readonly number[]): number {
  return timesMs.toSorted((a, b) => a - b)[Math.floor(timesMs.length / 2)] ?? Number.NaN;
}
