/**
 * Replaces failed DataNodes by the empty directories at their addresses (cluster/membership/replacement.ts). Each step is stored
 * in the map and skipped if it is done already, so an interrupted replacement continues when it is run again.
 */

import { again, deadline, retry } from "../../core/base/concurrency/retry.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { codeOf, isOperatingFailure, QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { andList } from "../../core/base/text.ts";
import { hostOf } from "../../core/cluster/map/hosts.ts";
import { NO_ADDRESS } from "../../core/cluster/map/map.ts";
import { distinctSets } from "../../core/cluster/map/replica-sets.ts";
import { salvageAdvice } from "../../core/cluster/map/salvage.ts";
import { deadOf, standingOf, survivorsOf } from "../../core/cluster/map/standing.ts";
import { superNodeName } from "../../core/cluster/map/supernodes.ts";
import { requireMember } from "../../core/cluster/membership/leave.ts";
import { nodesOfMachine } from "../../core/cluster/membership/node-names.ts";
import { lastAddressOf, stillRunning } from "../../core/cluster/membership/replacement.ts";
import { unknownMachine } from "../../core/cluster/membership/retirement.ts";
import { isListed } from "../../core/doctor/launch.ts";
import { answering, ledStatus, type Observations } from "../../core/doctor/observations.ts";
import { recoverHint, startingSuperNodes } from "../../core/doctor/supernodes.ts";
import type { Runtime } from "../../core/ports.ts";
import type {
  LeaveRequest,
  SetQuorumRequest,
  StatusReply,
  StatusRequest,
  VacateRequest,
} from "../../core/wire/generated/messages.ts";
import {
  type ClusterMap,
  LeaveStep,
  type Node,
  NodeState,
  Standing,
  type VacateReply,
} from "../../core/wire/generated/messages.ts";

const POLL_MS = 500;
/** How long a failover may take, and how long the leader may need to notice that a DataNode is down. */
const NOTICED_MS = 20_000;
/** How long a machine may take to start its new servers. */
export const ARRIVAL_MS = 60_000;

export interface OperatorPorts {
  /** These methods of Client. */
  readonly client: {
    examine(filesMax: number, questions: number): Promise<Observations>;
    status(request: StatusRequest): Promise<StatusReply>;
    vacate(request: VacateRequest): Promise<VacateReply>;
    leave(request: LeaveRequest): Promise<unknown>;
    setQuorum(request: SetQuorumRequest): Promise<unknown>;
  };
  readonly runtime: Pick<Runtime, "clock" | "timers">;
}

/** One DataNode, or all failed DataNodes of a machine. */
export type Target = { readonly node: NodeNumber } | { readonly machine: string };

/** Repeats `attempt` like `retry`, until `timeoutMs` has passed. It waits through a failover or a slow SuperNode, too. */
export function poll<Result>(
  { runtime }: Pick<OperatorPorts, "runtime">,
  timeoutMs: number,
  attempt: Parameters<typeof retry<Result>>[1],
): Promise<Result> {
  const on = (error: unknown): boolean => error instanceof QdfsError && error.retry !== "never";
  return retry({ limit: deadline(runtime.clock, timeoutMs), on, between: () => sleep(runtime.timers, POLL_MS) }, attempt);
}

/** Examines the cluster. Without a leader, it first gives SuperNodes that are starting some time, because they are not lost. */
export async function examineAfterStart({ client, runtime }: OperatorPorts): Promise<Observations> {
  for (const endMs = runtime.clock.monotonicMs() + NOTICED_MS; ; await sleep(runtime.timers, POLL_MS)) {
    const observations = await client.examine(0, 1);
    const isStarting = ledStatus(observations) === undefined && startingSuperNodes(observations).length > 0;
    if (!isStarting || runtime.clock.monotonicMs() >= endMs) return observations;
  }
}

/**
 * The DataNodes of the target that have failed and are still in the map. Waits until the leader counts them as down.
 * @throws QdfsError NOT_FOUND, WRONG_STATE (the DataNode runs), CLUSTER_WAITING (no SuperNode leads)
 */
export async function failedNodes(ports: OperatorPorts, targets: readonly Target[]): Promise<readonly Node[]> {
  return await poll<readonly Node[]>(ports, NOTICED_MS, async () => {
    const observations = await ports.client.examine(0, 1);
    if (ledStatus(observations) === undefined) return again(noLeader(observations));
    const failed = silentNodes(observations, targets);
    const heard = failed.find((node) => node.state !== NodeState.DOWN && standingOf(node) !== Standing.DEAD);
    return heard === undefined ? failed : again(stillRunning(observations.map, heard.number));
  });
}

/** The DataNodes of the target that do not answer. @throws QdfsError NOT_FOUND, WRONG_STATE (the DataNode runs) */
export function silentNodes(observations: Observations, targets: readonly Target[]): readonly Node[] {
  const nodes = targets.flatMap((one) =>
    "node" in one ? failedNode(observations, one.node) : failedOn(observations, one.machine),
  );
  return [...new Set(nodes)];
}

function failedNode(observations: Observations, number: NodeNumber): readonly Node[] {
  const { map } = observations;
  if (map.gone?.some((gone) => gone.number === number)) return [];
  const node = requireMember(map, number);
  if (answering(observations).has(number) && standingOf(node) !== Standing.DEAD) throw stillRunning(map, number);
  return [node];
}

function failedOn(observations: Observations, machine: string): readonly Node[] {
  const own = nodesOfMachine(observations.map, machine);
  if (own.length === 0) throw unknownMachine(observations.map, machine);
  const live = answering(observations);
  return own.filter((node) => !live.has(node.number) || standingOf(node) === Standing.DEAD);
}

/**
 * Checks that the copies of dead DataNodes can be re-created, so that a command does not wait for that for ever.
 * @throws QdfsError CLUSTER_WAITING: other DataNodes that are down are needed for it
 */
export function requireRestorable(observations: Observations): void {
  const { map } = observations;
  const [live, dead] = [answering(observations), deadOf(map)];
  const sets = distinctSets(map).map((set) => survivorsOf(set, dead));
  const stuck = sets.filter(({ nodes, r }) => nodes.length < map.policy.n && nodes.filter((node) => live.has(node)).length < r);
  const down = [...new Set(stuck.flatMap(({ nodes }) => nodes))].filter((node) => !live.has(node)).map(nodeName);
  if (down.length === 0) return;
  const why = `the old DataNodes were given up, but their copies cannot be re-created without ${andList(down)}`;
  const hint = shellCommand`start what is down. If those disks are lost, too, give up the writes that only they had: qdfs replace ${down} --accept-loss`;
  throw new QdfsError("CLUSTER_WAITING", why, { hint: salvageAdvice(map) ?? hint });
}

function noLeader(observations: Observations): QdfsError {
  const way = isListed(observations.map) ? `run: ${recoverHint(observations)}` : "see `qdfs help recover`";
  const advice = `Start the SuperNodes that are down, or ${way}`;
  return new QdfsError("CLUSTER_WAITING", `no SuperNode leads, so nothing can be replaced. ${advice}`);
}

/**
 * Lets new DataNodes start at the addresses of the failed ones, and then declares the failed ones dead. The cluster re-creates
 * their copies in the background. Returns what may be lost.
 * @throws QdfsError WRONG_STATE (data may be lost, or one of them has returned), CLUSTER_WAITING (no new DataNode has started)
 */
export async function replaceNodes(ports: OperatorPorts, failed: readonly Node[], acceptLoss: boolean): Promise<VacateReply> {
  const { client } = ports;
  const nodes = failed.filter((node) => standingOf(node) !== Standing.DEAD).map(({ number }) => number);
  if (nodes.length === 0) return { losing: 0, shardLoss: "" };
  const request = { nodes, acceptLoss, dryRun: false, cancel: false };
  const loss = await poll<VacateReply>(ports, ARRIVAL_MS, () => client.vacate(request));
  try {
    await untilSucceeded(ports, nodes);
  } catch (error) {
    if (isOperatingFailure(error)) await client.vacate({ ...request, cancel: true });
    throw error;
  }
  for (const node of nodes) await declareDead(ports, node, acceptLoss);
  return loss;
}

async function declareDead(ports: OperatorPorts, node: NodeNumber, acceptLoss: boolean): Promise<void> {
  await poll<unknown>(ports, ARRIVAL_MS, (tries) =>
    ports.client.leave({ node, step: LeaveStep.REMOVE_DEAD, dryRun: false, acceptLoss }).catch((error: unknown) => {
      // An attempt whose answer was lost may have removed the DataNode.
      if (tries === 1 || codeOf(error) !== "NOT_FOUND") throw error;
    }),
  );
}

/** Waits until other DataNodes have taken the addresses of these. */
async function untilSucceeded(ports: OperatorPorts, numbers: readonly NodeNumber[]): Promise<void> {
  await poll<void>(ports, ARRIVAL_MS, async () => {
    const status = await ports.client.status({ eventual: true });
    const waiting = status.nodes.flatMap(({ node }) => (numbers.includes(node.number) && node.grpc !== NO_ADDRESS ? [node] : []));
    const back = waiting.find(({ state }) => state === NodeState.UP);
    if (back !== undefined) throw new QdfsError("WRONG_STATE", `${nodeName(back.number)} is running again, and was not replaced`);
    return waiting.length === 0 ? undefined : again(noSuccessor(waiting));
  });
}

function noSuccessor(waiting: readonly Node[]): QdfsError {
  const places = andList(waiting.map(({ number, grpc }) => `${grpc} (${nodeName(number)})`));
  const check = "Check that the server runs there, that the new directory is empty and writable, and read its log";
  const without = shellCommand`qdfs remove --dead ${nodeName(waiting[0]?.number ?? 0)}`;
  return new QdfsError(
    "CLUSTER_WAITING",
    `no new DataNode has started at ${places}. ${check}. Then run this command again. To continue without a replacement: ${without}`,
  );
}

/** The DataNode that has taken the address of a failed one, if that is known. */
export function successorOf({ nodes }: Pick<ClusterMap, "nodes">, failed: Node): Node | undefined {
  const address = lastAddressOf(failed);
  return address === NO_ADDRESS ? undefined : nodes.find(({ number, grpc }) => grpc === address && number !== failed.number);
}

/**
 * Waits until the SuperNodes of these machines are up. A new one takes the place of the old one by joining at its address.
 * @throws QdfsError CLUSTER_WAITING
 */
export async function untilSuperNodesUp(ports: OperatorPorts, machines: readonly string[]): Promise<void> {
  await poll<void>(ports, ARRIVAL_MS, async () => {
    const { supernodes = [] } = await ports.client.status({ eventual: true });
    const down = supernodes.find(({ up, address }) => !up && machines.includes(hostOf(address)));
    if (down === undefined) return undefined;
    const what = `the rebuild has ended, but the SuperNode ${superNodeName(down.number)} at ${down.address} is still down`;
    const advice = "A new SuperNode needs the cluster secret or the recovery key on its machine; see the log there";
    return again(new QdfsError("CLUSTER_WAITING", `${what}. ${advice}`));
  });
}
