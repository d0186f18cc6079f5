/**
 * How quickly the DataNodes answer each other, and an estimate from that: how long reads and writes take with any quorum. Pure.
 * The status must have the times (`peers`).
 */

import { type NodeNumber, nodeName } from "../base/ids.ts";
import { medianOf } from "../base/metrics/median.ts";
import { firstAssignment } from "../cluster/map/placement.ts";
import { placeable } from "../cluster/map/standing.ts";
import { costMs, type QuorumSize, type TimesSeen } from "../cluster/quorum/adaptive-quorum.ts";
import type { NodeStatus, PeerTimes } from "../wire/generated/messages.ts";
import { type ClusterMap, NodeState } from "../wire/generated/messages.ts";

/** Recent means in ms. Null: nothing was measured in the last minute. */
export interface ResponseTimes {
  readonly node: string;
  /** The response time of requests that need no disk. */
  readonly lookUpMs: number | null;
  /** The time until a change is on disk. */
  readonly storeMs: number | null;
}

type Nodes = readonly NodeStatus[];

/** The status keeps the last times that a DataNode has measured, and that were measured of it, after it has failed. */
function upOf(nodes: Nodes): Nodes {
  return nodes.filter(({ node }) => node.state === NodeState.UP);
}

/** The times of a load that has ended say nothing about the next request. */
function recent(times: PeerTimes): PeerTimes {
  return { ...times, lookUpMs: times.isLookUpOld ? 0 : times.lookUpMs, acceptMs: times.isAcceptOld ? 0 : times.acceptMs };
}

/** How quickly one DataNode answers each of the others: `node` is the one that asks. */
export function timesAsSeenBy(nodes: Nodes, number: NodeNumber): readonly ResponseTimes[] {
  const up = upOf(nodes);
  if (!up.some(({ node }) => node.number === number)) return [];
  return up.flatMap(({ node, peers }) => {
    const times = node.number === number ? undefined : peers.find((one) => one.number === number);
    if (times === undefined) return [];
    const { lookUpMs, acceptMs } = recent(times);
    return [{ node: nodeName(node.number), lookUpMs: lookUpMs || null, storeMs: acceptMs || null }];
  });
}

/**
 * How quickly each DataNode answers. A slow DataNode also measures long times for the others, so this takes the median of
 * the measurements, or the shorter time if there are only two.
 */
export function responseTimes(nodes: Nodes): readonly ResponseTimes[] {
  const measured = Map.groupBy(
    upOf(nodes).flatMap(({ peers }) => peers.map(recent)),
    ({ number }) => number,
  );
  return nodes.map(({ node: { number, state } }) => {
    const seen = (state === NodeState.UP && measured.get(number)) || [];
    const typical = (what: "lookUpMs" | "acceptMs") => {
      const times = seen.flatMap((one) => one[what] || []);
      return times.length === 0 ? null : times.length === 2 ? Math.min(...times) : medianOf(times);
    };
    return { node: nodeName(number), lookUpMs: typical("lookUpMs"), storeMs: typical("acceptMs") };
  });
}

/** Expected ms of one operation. Null: too little was measured in the last minute, or too few DataNodes are up. */
export interface QuorumTimes {
  readonly readMs: number | null;
  readonly writeMs: number | null;
}

/** The estimate samples this many partitions. */
const PARTITIONS_ASKED = 32;

/**
 * What reads and writes take with any quorum of `n` copies, as the adaptive quorum expects it
 * (cluster/quorum/adaptive-quorum.ts).
 */
export function timesWith(map: ClusterMap, nodes: Nodes, n: number): (quorum: QuorumSize) => QuorumTimes {
  const candidates = placeable(map);
  if (candidates.length < n) return () => ({ readMs: null, writeMs: null });
  const up = new Set(upOf(nodes).map(({ node }) => node.number));
  const assigned = firstAssignment(candidates, { n, w: n, r: n }, PARTITIONS_ASKED);
  const sets = assigned.flatMap((configuration) => configuration.sets.map((set) => set.nodes.filter((node) => up.has(node))));
  const times = new Map(nodes.map(({ node, peers }) => [node.number, new Map(peers.map((one) => [one.number, recent(one)]))]));
  const seen: TimesSeen = (by, of): PeerTimes | undefined => times.get(by)?.get(of);
  // The web console shows only one of the two times for each quorum, and each is slow to compute.
  return (quorum) => ({
    get readMs() {
      if (sets.some((set) => set.length < 2)) return null; // only its peers measure how fast a replica answers
      return costMs({ ...quorum, w: 1 }, { readsPerSec: 1, writesPerSec: 0 }, sets, seen) ?? null; // a read needs no W
    },
    get writeMs() {
      return costMs(quorum, { readsPerSec: 0, writesPerSec: 1 }, sets, seen) ?? null;
    },
  });
}
