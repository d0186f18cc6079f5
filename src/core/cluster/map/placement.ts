/**
 * Which nodes hold a partition: weighted rendezvous hashing (highest random weight), extended by zones and hosts.
 *
 * Every node draws a score for the partition: -ln(u) / weight, where u is a hash of both. The probability that a node has
 * the lowest score is proportional to its weight. The home is the replica with the lowest score.
 *
 * The nodes are then ordered so that hosts take turns: the best node of every host first, then the second best of every
 * host, and so on. In this order zones take turns in the same way, and the first n nodes are taken. So replicas are in
 * distinct zones while there are enough, then on distinct hosts, and spread as evenly as possible otherwise. If all nodes
 * run on one host, or each on its own, hosts make no difference.
 *
 * Minimal movement: a new node can push at most one node out of a partition, whose place it takes, and moves nothing
 * else. With the new node, the r-th best node of every host is at least as good as before, and so is the k-th place in
 * the list of every zone. So at least as many nodes as before precede a node that is not among the first n. The reverse
 * holds for a node that leaves. When it becomes known which nodes share a host, a partition gives up only the copies on a
 * host that also has a better one.
 */
import { assert } from "../../base/errors.ts";
import { type NodeNumber, nodeName } from "../../base/ids.ts";
import { PARTITIONS } from "../../limits.ts";
import type { Configuration } from "../../wire/generated/messages.ts";

/** The facts about a node that placement uses. */
export interface PlacementNode {
  readonly number: NodeNumber;
  /** All nodes without a zone form one zone. */
  readonly zone: string;
  /** Empty or absent: the node has a host of its own. */
  readonly hostId?: string;
  /** The node's weight, at least 1. Its share of partitions is proportional to it, as far as one copy per partition allows. */
  readonly weight: number;
}

/** 2^-53: the upper 53 bits of a hash become a number in (0, 1). */
const UNIT = 2 ** -53;

/** Of the seeds 1 … 60, the one that spreads the homes of 3 … 20 equal nodes most evenly. Any seed would be correct. */
const SEED = 37n;

/** Exponentially distributed with rate `weight`; the lowest wins. */
function scoreOf(node: PlacementNode, partition: number): number {
  const bits = Bun.hash.xxHash64(`${nodeName(node.number)} ${partition}`, SEED) >> 11n;
  return -Math.log((Number(bits) + 0.5) * UNIT) / node.weight;
}

interface Scored {
  readonly node: PlacementNode;
  readonly score: number;
}

const byScore = (a: Scored, b: Scored): number => a.score - b.score || a.node.number - b.node.number;

const zoneOf = ({ zone }: PlacementNode): unknown => zone;
/** Zones may divide a host, for example when racks are tried out on one machine. Then its parts count as separate hosts. */
export const hostOf = ({ number, zone, hostId = "" }: PlacementNode): unknown => (hostId === "" ? number : `${zone}\n${hostId}`);

export function countHosts(nodes: readonly PlacementNode[]): number {
  return new Set(nodes.map(hostOf)).size;
}

/** Interleaves the groups round-robin: the first node of every group, then the second, and so on, otherwise in order. */
function roundRobin(nodes: readonly Scored[], groupOf: (node: PlacementNode) => unknown): readonly Scored[] {
  const sizes = new Map<unknown, number>();
  const turns: Scored[][] = [];
  for (const entry of nodes) {
    const group = groupOf(entry.node);
    const turn = sizes.get(group) ?? 0;
    sizes.set(group, turn + 1);
    const taking = turns[turn];
    if (taking === undefined) turns.push([entry]);
    else taking.push(entry);
  }
  return turns.flat();
}

interface Placement {
  readonly nodes: readonly PlacementNode[];
  readonly n: number;
  /** The replicas of each partition, keyed by partition number. */
  readonly replicas: Map<number, readonly NodeNumber[]>;
}

/**
 * A cache of the latest placements, newest first. The leader plans again after each map change, though few changes affect
 * placement, and with 1,000 nodes that takes a second.
 */
const PLACEMENTS: Placement[] = [];
const PLACEMENTS_MAX = 4;

function placementOf(nodes: readonly PlacementNode[], n: number): Placement {
  const isSame = ({ number, zone, hostId, weight }: PlacementNode, at: number): boolean => {
    const node = nodes[at];
    return node?.number === number && node.zone === zone && node.hostId === hostId && node.weight === weight;
  };
  const known = PLACEMENTS.find((one) => one.n === n && one.nodes.length === nodes.length && one.nodes.every(isSame));
  if (known !== undefined) return known;
  const placement = { nodes: [...nodes], n, replicas: new Map() };
  PLACEMENTS.unshift(placement);
  PLACEMENTS.splice(PLACEMENTS_MAX);
  return placement;
}

/** The n replicas of one partition, home first. A pure function of its arguments. */
export function replicasFor(nodes: readonly PlacementNode[], partition: number, n: number): readonly NodeNumber[] {
  assert(nodes.length >= n, `${nodes.length} nodes cannot hold ${n} replicas`);
  const { replicas } = placementOf(nodes, n);
  const known = replicas.get(partition);
  if (known !== undefined) return [...known];
  const scored = nodes.map((node) => ({ node, score: scoreOf(node, partition) })).sort(byScore);
  const taken = roundRobin(roundRobin(scored, hostOf), zoneOf).slice(0, n);
  const numbers = taken.toSorted(byScore).map((entry) => entry.node.number);
  replicas.set(partition, numbers);
  return [...numbers];
}

/** The first configuration of every partition: number 1, one replica set. */
export function firstAssignment(
  nodes: readonly PlacementNode[],
  policy: { readonly n: number; readonly w: number; readonly r: number },
  partitions = PARTITIONS,
): readonly Configuration[] {
  return Array.from({ length: partitions }, (_, partition) => ({
    number: 1,
    sets: [{ nodes: replicasFor(nodes, partition, policy.n), w: policy.w, r: policy.r, since: [] }],
  }));
}
