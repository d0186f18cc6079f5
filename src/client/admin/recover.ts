/**
 * Brings the survivors of a lost majority back into service. It has two halves, and each is skipped if it is done already:
 * 1. The surviving SuperNode continues without the others (P32), or a new one is rebuilt from the DataNodes (P17), so that the
 *    map can change again. If only SuperNodes are lost, that is all.
 * 2. The silent DataNodes are declared dead (P18), so that the survivors alone form the quorums of the files. That needs N other
 *    DataNodes, so N is lowered first. With one copy per surviving machine, each disk keeps what it has, and needs no more room.
 */

import { again } from "../../core/base/concurrency/retry.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { andList } from "../../core/base/text.ts";
import { hostOf } from "../../core/cluster/map/hosts.ts";
import { hostOf as failureDomainOf } from "../../core/cluster/map/placement.ts";
import { deadOf, placeable } from "../../core/cluster/map/standing.ts";
import { isMajority } from "../../core/cluster/map/supernodes.ts";
import { machineOf, machinesIn } from "../../core/cluster/membership/machines.ts";
import { partitionsLosingWrites } from "../../core/cluster/membership/replacement.ts";
import { formerQuorum, largestWriteQuorum } from "../../core/cluster/quorum/quorum-in-force.ts";
import { isOwnersQuorum } from "../../core/cluster/quorum/quorum-source.ts";
import { formatQuorumSpec, parseQuorumSpec, type QuorumSpec } from "../../core/cluster/quorum/quorum-spec.ts";
import { outcomeOf } from "../../core/doctor/exposure.ts";
import { isListed } from "../../core/doctor/launch.ts";
import { answering, ledStatus, type Observations } from "../../core/doctor/observations.ts";
import {
  canRecoverSuperNodes,
  type ObservedSuperNode,
  observedSuperNodes,
  survivorsOnOneMachine,
} from "../../core/doctor/supernodes.ts";
import { upgradeFinding } from "../../core/doctor/upgrade.ts";
import { type ClusterMap, LeaveStep, type Node, NodeState } from "../../core/wire/generated/messages.ts";
import { ARRIVAL_MS, type OperatorPorts, poll } from "./replace.ts";

export interface RecoveryPlan {
  /** The SuperNode that continues. Undefined: none is left, so one is rebuilt. */
  readonly survivor: ObservedSuperNode | undefined;
  /** The addresses of the other surviving SuperNodes on the same machine, which stops them, and lets them join again. */
  readonly rejoining: readonly string[];
  /** The SuperNodes that are given up. If there are none, the survivor has a majority already. */
  readonly lostSuperNodes: readonly ObservedSuperNode[];
  readonly lostNodes: readonly NodeNumber[];
  /** The DataNodes for which a SuperNode that is rebuilt does not wait. */
  readonly skippedNodes: readonly NodeNumber[];
  /** True if the recovery ends as soon as a SuperNode leads, and leaves all DataNodes as they are. */
  readonly onlySuperNodes: boolean;
  /** The quorum afterwards. */
  readonly quorum: QuorumSpec;
  /** Partitions whose latest writes may be lost. */
  readonly losing: number;
  /** Partitions whose erasure-coded chunks have too few shards left. */
  readonly losingShards: number;
}

/**
 * What a recovery would give up. Pure.
 * @throws QdfsError WRONG_STATE: a recovery is not needed, not safe, or not possible
 */
export function planRecovery(observations: Observations, onlySuperNodes = false): RecoveryPlan {
  refuseDuringUpgrade(observations);
  const { map } = observations;
  const members = observedSuperNodes(observations);
  const [up, silent] = [members.filter(isAnswering), members.filter((member) => !isAnswering(member))];
  const [survivor = up[0], ...others] = survivorsOnOneMachine(observations);
  if (survivor === undefined && !isListed(map))
    throw refusal("no SuperNode answers. Start the surviving one. If all are lost, see `qdfs help recovery`");
  const live = answering(observations);
  const dead = deadOf(map);
  const lostNodes = map.nodes.map(({ number }) => number).filter((number) => !live.has(number) && !dead.has(number));
  const hasMajority = isMajority(map, (number) => up.some((member) => member.number === number));
  const lostSuperNodes = hasMajority ? [] : silent;
  const rejoining = others.map(({ address }) => address);
  const lossless = {
    survivor,
    rejoining,
    lostSuperNodes,
    lostNodes: [],
    skippedNodes: [],
    onlySuperNodes: true,
    quorum: map.policy,
    losing: 0,
    losingShards: 0,
  };
  if (hasMajority && onlySuperNodes) return lossless;
  // The SuperNodes of a single machine can keep their majority while most of its disks are lost.
  if (hasMajority && up.length > 1 && !(isListed(map) && machinesIn(map).length === 1))
    throw refusal(`${names(up)} answer, and are a majority. Use \`qdfs replace\` for what has failed`);
  if (!hasMajority && up.length > 1 + rejoining.length)
    throw refusal(`${names(up)} answer, and only one SuperNode can continue alone. Stop the others first`);
  const alive = map.nodes.find(({ number, grpc }) => live.has(number) && lostSuperNodes.some((one) => isOn(one, grpc, survivor)));
  const isEnough = onlySuperNodes || (isListed(map) && (alive !== undefined || survivor === undefined));
  if (isEnough && canRecoverSuperNodes(observations)) return lossless;
  if (onlySuperNodes)
    throw refusal("too few DataNodes answer to shut out the silent SuperNodes. Start more, or see `qdfs recover --dry-run`");
  if (alive !== undefined && !isListed(map))
    throw refusal(`${nodeName(alive.number)} answers at ${alive.grpc}, so that machine is not lost. Start its SuperNode instead`);
  const { unreadable, fewShards, lost } = outcomeOf(map, live);
  const skippedNodes = [...lostNodes, ...dead];
  // The last replicas of a partition cannot be given up. The other partitions still need a SuperNode for S3.
  if (survivor === undefined && lost.length > 0) return { ...lossless, skippedNodes, losing: lost.length };
  // `qdfs remove --dead` needs N other DataNodes, so only a recovery lets one of two disks take writes again.
  const hasQuorum = unreadable.length === 0 && live.size >= largestWriteQuorum(map);
  if (hasMajority && lostNodes.length > 0 && hasQuorum && partitionsLosingWrites(map, lostNodes) === 0)
    throw refusal(formatNoNeed(map));
  const losing = partitionsLosingWrites(map, lostNodes);
  const quorum = lostNodes.length === 0 ? map.policy : quorumFor(observations);
  return {
    survivor,
    rejoining,
    lostSuperNodes,
    lostNodes,
    skippedNodes,
    onlySuperNodes,
    quorum,
    losing,
    losingShards: lostNodes.length === 0 ? 0 : fewShards.length,
  };
}

/** The machines on which no server survives. A machine that has only lost one of its disks goes on running. */
export function lostMachines(map: ClusterMap, { survivor, lostNodes }: RecoveryPlan): readonly string[] {
  const dead = deadOf(map);
  const surviving = map.nodes.filter(({ number }) => !lostNodes.includes(number) && !dead.has(number));
  const machines = new Set([survivor && hostOf(survivor.address), ...surviving.map(machineOf)]);
  return [...new Set(map.nodes.map(machineOf))].filter((machine) => !machines.has(machine));
}

export function disksOfLostMachines(map: ClusterMap, plan: RecoveryPlan): string[] {
  const lost = lostMachines(map, plan);
  return map.nodes.filter((node) => lost.includes(machineOf(node))).map(({ diskId }) => diskId);
}

/** A server of another store level does not answer this program, but it is not lost (P45). */
function refuseDuringUpgrade(observations: Observations): void {
  const unfinished = upgradeFinding(observations);
  if (unfinished !== undefined) throw refusal(`${unfinished.what}. Finish the upgrade first`);
}

function isAnswering({ silence }: ObservedSuperNode): boolean {
  return silence === undefined;
}

/** Whether the lost SuperNode shares its machine with this address. The survivor's own machine does not count. */
function isOn(lost: ObservedSuperNode, address: string, survivor: ObservedSuperNode | undefined): boolean {
  return hostOf(lost.address) === hostOf(address) && (survivor && hostOf(survivor.address)) !== hostOf(address);
}

function names(members: readonly ObservedSuperNode[]): string {
  return andList(members.map(({ name }) => name));
}

function refusal(why: string): QdfsError {
  return new QdfsError("WRONG_STATE", `${why}; nothing was changed`);
}

function quorumFor(observations: Observations): QuorumSpec {
  const { map } = observations;
  const live = answering(observations);
  const survivors = placeable(map).filter(({ number }) => live.has(number));
  if (survivors.length === 0) throw refusal("the surviving DataNodes are being drained or replaced. Cancel the drain first");
  const countMachines = (nodes: readonly Node[]): number => new Set(nodes.map(failureDomainOf)).size;
  // A cluster of one machine has all copies there, and does not give them up because some of its disks have failed.
  const perMachine = Math.max(1, Math.floor(map.policy.n / countMachines(map.nodes)));
  const copies = Math.min(survivors.length, perMachine * countMachines(survivors));
  return copies >= map.policy.n ? map.policy : parseQuorumSpec(`majority,n=${copies}`);
}

/**
 * Waits until the surviving SuperNode leads, and agrees on which DataNodes are lost.
 * @throws QdfsError CLUSTER_WAITING (the SuperNode does not lead), WRONG_STATE (a lost DataNode has returned)
 */
export async function untilSurvivorLeads(ports: OperatorPorts, { survivor, lostNodes }: RecoveryPlan): Promise<void> {
  const { client } = ports;
  await poll<void>(ports, ARRIVAL_MS, async () => {
    const observations = await client.examine(0, 1);
    const back = lostNodes.find((number) => answering(observations).has(number));
    if (back !== undefined) throw new QdfsError("WRONG_STATE", `${nodeName(back)} answers again, so no DataNode was given up`);
    const status = ledStatus(observations);
    if (status === undefined)
      return again(new QdfsError("CLUSTER_WAITING", `${survivor?.name ?? "the new SuperNode"} does not lead; see its log`));
    const live = answering(observations);
    const unsure = status.nodes.find(({ node }) =>
      lostNodes.includes(node.number) ? node.state !== NodeState.DOWN : live.has(node.number) && node.state !== NodeState.UP,
    );
    if (unsure === undefined) return undefined;
    return again(
      new QdfsError("WRONG_STATE", `the SuperNode and this command disagree on whether ${nodeName(unsure.node.number)} runs`),
    );
  });
}

/** The second half of the recovery. The cluster then changes the quorums in the background. */
export async function giveUpNodes({ client }: OperatorPorts, { lostNodes, quorum }: RecoveryPlan): Promise<void> {
  if (lostNodes.length === 0) return;
  const { n, w, r, name } = quorum;
  const automatic = !isOwnersQuorum(await client.status({ eventual: true }));
  await client.setQuorum({ n, w, r, name, automatic, dryRun: false });
  for (const node of lostNodes) await client.leave({ node, step: LeaveStep.REMOVE_DEAD, dryRun: false, acceptLoss: true });
}

function formatNoNeed(map: Observations["map"]): string {
  const former = formerQuorum(map);
  const command = former && shellCommand`qdfs quorum set ${formatQuorumSpec(former)}`;
  const undo = command ? `. \`${command}\` takes back the unfinished change of the quorum` : "";
  return `all files have a quorum. Use \`qdfs replace\` or \`qdfs remove --dead\` for what has failed${undo}`;
}
