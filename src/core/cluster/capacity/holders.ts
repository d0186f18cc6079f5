/**
 * Chooses which nodes should hold the shards of each partition (P43). Pure.
 *
 * It works like the placement of replicas (placement.ts): every node draws a score for the partition, by its weight, and zones
 * and hosts take turns. A node is passed over if its domain has as many shards as it may (domains.ts). So a new node pushes at
 * most one other out of a partition. It takes the place of that one, and all others keep theirs, because each place has its own
 * shard.
 */
import type { NodeNumber } from "../../base/ids.ts";
import { type ClusterMap, type Node, NodeState, Standing } from "../../wire/generated/messages.ts";
import { NO_HOLDER } from "../../wire/stripe.ts";
import { standingOf } from "../map/standing.ts";
import { type Domain, domainOf, promisedCopies, type ShardLimits, shardLimits } from "./domains.ts";
import { shardHoldersOf } from "./storage.ts";

/** A domain, and how many shards of the current partition it has so far. */
interface Tally {
  shards: number;
}

interface Candidate extends Readonly<Record<Domain, Tally>> {
  readonly node: Node;
  readonly isMember: boolean;
  readonly isSteady: boolean;
  /** The node's rank and score for the current partition. Lower is better in both. */
  rank: number;
  score: number;
}

/** The ranks of candidates, best first. A node that is down keeps its shards, and gets a new one only if no other node can. */
const PREFERRED = 0;
/** A replaced node keeps a shard position that no other node can take. If it returns, its shards are where they belong. */
const REPLACED_HOLDER = 1;
const AWAY = 2;
const EXCLUDED = 3;

/**
 * Returns the map with shard holders that suit its nodes. They are recomputed only if something relevant differs from `before`.
 */
export function withHolders(map: ClusterMap, before?: ClusterMap): ClusterMap {
  const { storage } = map;
  if (!storage || (storage === before?.storage && basisOf(map) === basisOf(before))) return map;
  const candidates = candidatesOf(map);
  const limits = shardLimits(map, storage);
  const places = storage.k + storage.m;
  const holders = map.partitions.flatMap((_, partition) => {
    const held = shardHoldersOf(map, partition);
    for (const candidate of candidates) prepare(candidate, partition, held);
    return inPlaces(choose(candidates, limits, places), held, places);
  });
  return Bun.deepEquals(holders, storage.holders) ? map : { ...map, storage: { ...storage, holders } };
}

/** A fingerprint of everything that the choice of holders depends on, besides the erasure code and the current holders. */
function basisOf(map: ClusterMap): string {
  const nodes = map.nodes.map((node) => [node.number, node.zone, node.hostId, node.weight, holderStanding(node), isSteady(node)]);
  return JSON.stringify([map.partitions.length, map.policy.n, promisedCopies(map), nodes]);
}

/**
 * `qdfs replace` lets the new disk join before it declares the old one dead. The old one must give up its positions first.
 * Otherwise the new disk would take those of healthy disks, whose shards would have to move in addition to the rebuild.
 */
function holderStanding(node: Node): Standing {
  return node.vacated && standingOf(node) === Standing.MEMBER ? Standing.REPLACED : standingOf(node);
}

function isSteady({ state, held }: Node): boolean {
  return state !== NodeState.DOWN && !held;
}

function candidatesOf({ nodes }: ClusterMap): readonly Candidate[] {
  const tallies = { zone: new Map<unknown, Tally>(), host: new Map<unknown, Tally>() };
  const tallyOf = (node: Node, domain: "zone" | "host"): Tally => {
    const tally = tallies[domain].get(domainOf(node, domain)) ?? { shards: 0 };
    tallies[domain].set(domainOf(node, domain), tally);
    return tally;
  };
  return nodes
    .filter((node) => standingOf(node) === Standing.MEMBER || standingOf(node) === Standing.REPLACED)
    .map((node) => ({
      node,
      isMember: holderStanding(node) === Standing.MEMBER,
      isSteady: isSteady(node),
      zone: tallyOf(node, "zone"),
      host: tallyOf(node, "host"),
      disk: { shards: 0 },
      rank: PREFERRED,
      score: 0.5,
    }));
}

function prepare(candidate: Candidate, partition: number, held: readonly NodeNumber[]): void {
  const { node, isMember, isSteady, zone, host, disk } = candidate;
  zone.shards = host.shards = disk.shards = 0;
  candidate.score = -Math.log(draw(node.number, partition)) / node.weight;
  if (isMember) candidate.rank = isSteady || held.includes(node.number) ? PREFERRED : AWAY;
  else candidate.rank = held.includes(node.number) ? REPLACED_HOLDER : EXCLUDED;
}

/**
 * A pseudo-random number in (0, 1) for a node and partition, from the MurmurHash3 finalizer. It must be fast, as 1,000 nodes need
 * a million of them. Changing the hash would move shards.
 */
function draw(node: NodeNumber, partition: number): number {
  let bits = Math.imul(node, 0x9e3779b1) + partition;
  bits = Math.imul(bits ^ (bits >>> 16), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return (((bits ^ (bits >>> 16)) >>> 0) + 0.5) / 2 ** 32;
}

/** Greedily picks up to `places` shard holders. Hosts lie within zones, so no other order would find more. */
function choose(candidates: readonly Candidate[], limits: ShardLimits, places: number): readonly NodeNumber[] {
  const chosen: NodeNumber[] = [];
  while (chosen.length < places) {
    let best: Candidate | undefined;
    for (const one of candidates) {
      const hasRoom = one.zone.shards < limits.zone && one.host.shards < limits.host && one.disk.shards < limits.disk;
      if (hasRoom && one.rank !== EXCLUDED && (best === undefined || compare(one, best) < 0)) best = one;
    }
    if (best === undefined) break;
    for (const tally of [best.zone, best.host, best.disk]) tally.shards += 1;
    chosen.push(best.node.number);
  }
  return chosen;
}

function compare(a: Candidate, b: Candidate): number {
  return a.rank - b.rank || a.zone.shards - b.zone.shards || a.host.shards - b.host.shards || a.score - b.score;
}

/** Assigns shard positions. Holders keep theirs. New holders take those of departing holders first, then unassigned ones. */
function inPlaces(chosen: readonly NodeNumber[], held: readonly NodeNumber[], places: number): readonly NodeNumber[] {
  const joining = chosen.filter((node) => !held.includes(node));
  return Array.from({ length: places }, (_, place) => held[place] ?? NO_HOLDER)
    .map((node) => (node === NO_HOLDER || chosen.includes(node) ? node : (joining.shift() ?? NO_HOLDER)))
    .map((node) => (node === NO_HOLDER ? (joining.shift() ?? NO_HOLDER) : node));
}
