/**
 * Failure domains, and how many shards of a stripe each may hold. Pure.
 *
 * An acknowledged put has W copies, so it survives the loss of W-1 *domains*: zones if there are N of them, else hosts if there
 * are N, else disks. A stripe must survive the same, so no domain holds more than m/(W-1) of its shards. Copies also survive one
 * of two zones or hosts. So of several zones or hosts, none holds more than m shards.
 */
import { sumBy } from "../../base/arithmetic.ts";
import { type ClusterMap, type Node, Standing } from "../../wire/generated/messages.ts";
import { hostOf } from "../map/placement.ts";
import { placeable, standingOf } from "../map/standing.ts";
import { ADAPTIVE_COPIES_MIN } from "../quorum/adaptive-quorum.ts";
import { ADAPTIVE, type QuorumSpec } from "../quorum/quorum-spec.ts";
import type { Code } from "./storage.ts";

export type Domain = "zone" | "host" | "disk";

/** The parts of a map that decide whether a code fits. */
type Members = Pick<ClusterMap, "nodes"> & { readonly policy: QuorumSpec };

/** The most shards of one stripe in one domain of each kind. */
export type ShardLimits = Readonly<Record<Domain, number>>;

/** A key that is equal for all nodes in the same failure domain. */
export function domainOf(node: Node, domain: Domain): unknown {
  return domain === "zone" ? node.zone : domain === "host" ? hostOf(node) : node.number;
}

/** The number of failure domains of this kind. Nodes that were replaced count too, because they may return. */
export function countDomains({ nodes }: Members, domain: Domain): number {
  const staying = nodes.filter((node) => standingOf(node) === Standing.MEMBER || standingOf(node) === Standing.REPLACED);
  return new Set(staying.map((node) => domainOf(node, domain))).size;
}

/** The largest kind of domain of which the cluster has at least `count`. */
export function largestDomain(map: Members, count: number): Domain {
  return (["zone", "host"] as const).find((domain) => countDomains(map, domain) >= Math.max(2, count)) ?? "disk";
}

/** The copies that every acknowledged put has. An adaptive W varies, and shards must not move with it. */
export function promisedCopies({ policy: { n, w, name } }: Pick<Members, "policy">): number {
  return name === ADAPTIVE ? Math.min(n, ADAPTIVE_COPIES_MIN) : w;
}

export function shardLimits(map: Members, { m }: Code): ShardLimits {
  const ofSeveral = (domain: Domain): number => (countDomains(map, domain) > 1 ? m : Number.POSITIVE_INFINITY);
  const limits = { zone: ofSeveral("zone"), host: ofSeveral("host"), disk: 1 };
  const domain = largestDomain(map, map.policy.n);
  return { ...limits, [domain]: Math.min(limits[domain], Math.floor(m / Math.max(1, promisedCopies(map) - 1))) };
}

/** How many of a stripe's k+m shards the DataNodes can hold without exceeding the limit per failure domain. */
export function fillablePlaces(map: Members, code: Code): number {
  const limits = shardLimits(map, code);
  const inHost = (nodes: readonly Node[]): number => Math.min(limits.host, nodes.length * limits.disk);
  const inZone = (nodes: readonly Node[]): number => Math.min(limits.zone, sumOver(nodes, "host", inHost));
  return Math.min(code.k + code.m, sumOver(placeable(map), "zone", inZone));
}

function sumOver(nodes: readonly Node[], domain: Domain, count: (nodes: readonly Node[]) => number): number {
  return Map.groupBy(nodes, (node) => domainOf(node, domain))
    .values()
    .reduce((sum, group) => sum + count(group), 0);
}

/** Explains why the DataNodes cannot hold all k+m shards of a stripe; undefined if they can. */
export function whyCodeDoesNotFit(map: Members, code: Code): string | undefined {
  const { k, m } = code;
  const fillable = fillablePlaces(map, code);
  if (fillable === k + m) return undefined;
  const limits = shardLimits(map, code);
  const w = promisedCopies(map);
  if (Object.values(limits).includes(0))
    return `with w=${w}, a put survives the loss of ${w - 1} disks, and ${k}+${m} survives only ${m}`;
  const members = placeable(map).length;
  if (members < k + m) return `${k}+${m} needs ${k + m} DataNodes, and there ${members === 1 ? "is" : "are"} only ${members}`;
  const rules = (["zone", "host"] as const)
    .filter((domain) => limits[domain] < k + m)
    .map((domain) => `${limits[domain]} in each of the ${countDomains(map, domain)} ${domain}s`);
  return `${k}+${m} has ${k + m} shards, and only ${fillable} find a DataNode: to survive what copies survive, there may be at most ${rules.join(", and ")}`;
}

/** The most of a partition's `n` replicas that one zone gets, and that one host gets. */
export function mostReplicasIn(nodes: readonly Node[], n: number): Omit<ShardLimits, "disk"> {
  const zones = [...Map.groupBy(nodes, ({ zone }) => zone).values()];
  const inZone = mostInOne(zones, n);
  return { zone: inZone, host: Math.max(...zones.map((zone) => mostInOne([...Map.groupBy(zone, hostOf).values()], inZone))) };
}

/** The most of `count` replicas that one group gets when the groups take turns, as they do in map/placement.ts. */
function mostInOne(groups: readonly (readonly Node[])[], count: number): number {
  const placed = (turns: number): number => sumBy(groups, ({ length }) => Math.min(length, turns));
  let turns = 1;
  while (placed(turns) < Math.min(count, placed(count))) turns++;
  return turns;
}
