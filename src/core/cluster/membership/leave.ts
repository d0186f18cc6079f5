/**
 * Plans what happens when a DataNode leaves: which partitions move, which nodes remain, and which data would be lost.
 * Refuses steps that are not safe, and says why with the numbers. Pure. Steps are decided one at a time on the newest
 * map, so two operators who each take one node away never leave fewer than n together.
 */

import { assert, QdfsError } from "../../base/errors.ts";
import { type NodeNumber, nodeName } from "../../base/ids.ts";
import { shellCommand } from "../../base/shell.ts";
import { andList } from "../../base/text.ts";
import { formatCopies, formatMany } from "../../base/units.ts";
import { type ClusterMap, LeaveStep, type Node, NodeState, Standing } from "../../wire/generated/messages.ts";
import { withoutAccount } from "../accounts.ts";
import { formatFewerCopies, requireCodeFits } from "../capacity/storage-plan.ts";
import { isReplica } from "../map/map.ts";
import { begun, joiningIn, movesOf, redirectsOf } from "../map/rebalance-plan.ts";
import { SALVAGE_RUNBOOK } from "../map/salvage.ts";
import { deadOf, losesWrites, placeable, standingOf } from "../map/standing.ts";
import { largestWriteQuorum } from "../quorum/quorum-in-force.ts";
import { REPLICAS_DEFAULT } from "../quorum/quorum-spec.ts";

/** A partition that changes because of the step, and the number of new copies. */
export interface Transfer {
  readonly partition: number;
  readonly copies: number;
}

export interface LeavePlan {
  /** The node's standing afterwards; undefined: it is removed from the cluster. */
  readonly standing: Standing | undefined;
  readonly transfers: readonly Transfer[];
  /** Partitions that may have writes which only dead replicas acknowledged. */
  readonly losing: readonly number[];
  readonly remaining: readonly NodeNumber[];
}

/**
 * The plan of one step.
 * @throws QdfsError NOT_FOUND (no such DataNode), WRONG_STATE (the step does not apply to it), CLUSTER_WAITING (fewer
 * than n would remain)
 */
export function leavePlan(map: ClusterMap, number: NodeNumber, step: Exclude<LeaveStep, typeof LeaveStep.VOUCH>): LeavePlan {
  const node = requireMember(map, number);
  switch (step) {
    case LeaveStep.DRAIN:
      return drainPlan(map, node);
    case LeaveStep.CANCEL:
      return cancelPlan(map, node);
    case LeaveStep.REMOVE:
      return removePlan(map, node);
    case LeaveStep.REMOVE_DEAD:
      return deadPlan(map, node);
  }
}

/** @throws QdfsError NOT_FOUND */
export function requireMember(map: ClusterMap, number: NodeNumber): Node {
  const node = map.nodes.find((member) => member.number === number);
  if (node === undefined) throw new QdfsError("NOT_FOUND", formatAbsent(map, number));
  return node;
}

/** The partitions that have this node as a replica, in either set. */
export function partitionsOf(map: ClusterMap, number: NodeNumber): readonly number[] {
  return map.partitions.flatMap((configuration, partition) => (isReplica(configuration, number) ? [partition] : []));
}

/** The map with a new standing for one DataNode. In a secure cluster, the key of a dead node is no longer valid. */
export function withStanding(map: ClusterMap, number: NodeNumber, standing: Standing): ClusterMap {
  const nodes = map.nodes.map((node) => (node.number === number ? { ...node, standing } : node));
  return { ...(standing === Standing.DEAD ? withoutAccount(map, nodeName(number)) : map), nodes };
}

/** Returns the map with this DataNode and its key permanently removed. The node must not be a replica of any partition. */
export function withNodeRemoved(map: ClusterMap, { number, diskId }: Node): ClusterMap {
  assert(partitionsOf(map, number).length === 0, "a DataNode that holds partitions is not removed");
  const nodes = map.nodes.filter((node) => node.number !== number);
  const directories = (map.directories ?? []).filter(({ node }) => node !== number);
  return { ...withoutAccount(map, nodeName(number)), nodes, directories, gone: [...(map.gone ?? []), { number, diskId }] };
}

/** The map without the dead nodes that no partition names any more. */
export function withoutEmptyDead(map: ClusterMap): ClusterMap {
  const dead = map.nodes.filter((node) => standingOf(node) === Standing.DEAD);
  return dead.filter(({ number }) => partitionsOf(map, number).length === 0).reduce(withNodeRemoved, map);
}

function drainPlan(map: ClusterMap, node: Node): LeavePlan {
  if (standingOf(node) === Standing.DEAD) throw deadAlready(node);
  if (standingOf(node) !== Standing.DRAINING) requireEnough(map, node);
  // Members that are down take no shards, and may never return.
  const down = placeable(map).filter(({ number, state }) => state === NodeState.DOWN && number !== node.number);
  const up = down.reduce((next, { number }) => withStanding(next, number, Standing.REPLACED), map);
  const absent = [nodeName(node.number), ...down.map(({ number }) => `${nodeName(number)} (down)`)];
  requireCodeFits(up, [withStanding(up, node.number, Standing.DRAINING)], `without ${andList(absent)}`);
  return planned(map, node, Standing.DRAINING);
}

function cancelPlan(map: ClusterMap, node: Node): LeavePlan {
  const standing = standingOf(node);
  if (standing === Standing.DEAD) throw deadAlready(node);
  if (standing !== Standing.DRAINING)
    throw new QdfsError("WRONG_STATE", `${nodeName(node.number)} is not being drained: there is nothing to cancel`);
  return planned(map, node, Standing.MEMBER);
}

function removePlan(map: ClusterMap, node: Node): LeavePlan {
  const name = nodeName(node.number);
  const held = partitionsOf(map, node.number).length;
  if (standingOf(node) === Standing.DEAD) throw deadAlready(node);
  if (held > 0) {
    const draining = standingOf(node) === Standing.DRAINING;
    const advice = draining ? "wait until it is drained" : `drain it first (${shellCommand`qdfs drain ${name}`})`;
    const dead = `, or, if it will never come back, ${shellCommand`qdfs remove --dead ${name}`}`;
    throw new QdfsError("WRONG_STATE", `${name} still holds ${formatMany(held, "partition")}: ${advice}${dead}`, {
      partitions: held,
    });
  }
  if (standingOf(node) === Standing.MEMBER) requireEnough(map, node);
  return { standing: undefined, transfers: [], losing: [], remaining: numbersBut(map, node.number) };
}

function deadPlan(map: ClusterMap, node: Node): LeavePlan {
  const name = nodeName(node.number);
  if (standingOf(node) !== Standing.DEAD) {
    if (node.state !== NodeState.DOWN)
      throw new QdfsError(
        "WRONG_STATE",
        `${name} is ${node.state === NodeState.UP ? "up" : "suspect"}, not down: only a DataNode that is down can be declared dead. Drain it instead (${shellCommand`qdfs drain ${name}`}), or stop it first. If it has just stopped, try again in some seconds`,
      );
    requireEnough(map, node);
  }
  const plan = planned(map, node, Standing.DEAD);
  const dead = new Set([...deadOf(map), node.number]);
  const bereft = map.partitions.findIndex(({ sets: [from] }) => from?.nodes.every((replica) => dead.has(replica)));
  if (bereft >= 0)
    throw new QdfsError(
      "WRONG_STATE",
      `${name} is the last replica of partition ${bereft}: without it, all files of the partition are lost. Bring back its disk instead. If it is permanently lost, see ${SALVAGE_RUNBOOK}`,
    );
  return plan;
}

function planned(map: ClusterMap, node: Node, standing: Standing): LeavePlan {
  const after = withStanding(map, node.number, standing);
  const dead = deadOf(after);
  const begins = movesOf(after).flatMap(({ partition, to }) => {
    const configuration = after.partitions[partition];
    return configuration === undefined ? [] : [{ partition, next: begun(configuration, to, dead) }];
  });
  const held = new Set(standing === Standing.MEMBER ? map.partitions.keys() : partitionsOf(map, node.number));
  const transfers = [...begins, ...redirectsOf(after)].flatMap(({ partition, next }) =>
    held.has(partition) ? [{ partition, copies: joiningIn(next).length }] : [],
  );
  const losing = map.partitions.flatMap(({ sets: [from] }, partition) =>
    standing === Standing.DEAD && from?.nodes.includes(node.number) && losesWrites(from, dead) ? [partition] : [],
  );
  return { standing, transfers, losing, remaining: placeable(after).map(({ number }) => number) };
}

/** Every partition needs n nodes that are up and stay. */
function requireEnough(map: ClusterMap, node: Node): void {
  const { n } = map.policy;
  const staying = placeable(map).filter(({ number }) => number !== node.number);
  const up = staying.filter(({ state }) => state !== NodeState.DOWN);
  if (up.length >= n) return;
  const others = map.nodes.filter((other) => other.number !== node.number && !up.includes(other));
  const words = others.map((other) => `${nodeName(other.number)} is ${whyNot(other)}`);
  const why = words.length > 0 ? ` (${words.join(", ")})` : "";
  const left = `only ${formatMany(up.length, "DataNode")} ${up.length === 1 ? "is" : "are"} left for ${formatCopies(n)}${why}`;
  const stopsWrites = node.state === NodeState.DOWN && up.length > 0 && up.length < largestWriteQuorum(map);
  const without = stopsWrites ? ". To continue with fewer copies instead, see `qdfs recover --dry-run`" : "";
  // A store with more than three copies has room to shrink. One with a DataNode that is down should first get that back.
  const mayShrink = n > REPLICAS_DEFAULT && up.length >= REPLICAS_DEFAULT && up.length === staying.length;
  const shrinking = formatFewerCopies(map, [node.number], up.length);
  const fewer = mayShrink ? `. Or, to keep fewer copies, which may survive fewer failed disks, first run: ${shrinking}` : "";
  throw new QdfsError("CLUSTER_WAITING", `without ${nodeName(node.number)}, ${left}. Start another one first`, {
    hint: `\`qdfs doctor\` prints the command that adds or starts a DataNode in this store${without || fewer}`,
    need: n,
    got: up.length,
  });
}

function whyNot(node: Node): string {
  switch (standingOf(node)) {
    case Standing.DRAINING:
      return "being drained";
    case Standing.DEAD:
      return "dead";
    case Standing.REPLACED:
    case Standing.MEMBER:
      return "down";
  }
}

function numbersBut(map: ClusterMap, number: NodeNumber): readonly NodeNumber[] {
  return placeable(map).flatMap((node) => (node.number === number ? [] : [node.number]));
}

function deadAlready(node: Node): QdfsError {
  return new QdfsError("WRONG_STATE", `${nodeName(node.number)} was declared dead, which cannot be undone`);
}

function formatAbsent(map: ClusterMap, number: NodeNumber): string {
  const gone = map.gone?.some((one) => one.number === number) ?? false;
  return gone ? `${nodeName(number)} was already removed` : `the cluster has no DataNode ${nodeName(number)}`;
}
