/**
 * Runs the commands that promise to wait, and checks each promise at the moment the wait ends. The commands wait by looking at
 * the status, so the check does not use it: it reads the cluster map, and asks the replicas what they hold.
 */

import { drained, type Goal, isSettled, quorumInForce, replaced, stored, untilReached } from "../../client/admin/goals.ts";
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { isOperatingFailure, messageOf, QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName, nodeNamed } from "../../core/base/ids.ts";
import { type Code, formatCode } from "../../core/cluster/capacity/storage.ts";
import { isReplica } from "../../core/cluster/map/map.ts";
import type { QuorumSpec } from "../../core/cluster/quorum/quorum-spec.ts";
import { type ClusterMap, LeaveStep, NodeState, type StatusReply } from "../../core/wire/generated/messages.ts";
import type { ReportPorts } from "./ports.ts";
import type { Probes } from "./probes.ts";

const TIMEOUT_MS = 180_000;
const POLL_MS = 500;
const MAP_POLL_MS = 10;
const COPIES: Code = { k: 0, m: 0 };
const SMALLEST_CODE: Code = { k: 2, m: 1 };

/** `remove-dead` is the last, because its DataNode does not come back. */
export const COMMANDS = ["quorum", "storage", "drain", "remove-dead"] as const;
export type Command = (typeof COMMANDS)[number];

export class Commands {
  readonly #probes: Probes;
  readonly #ports: ReportPorts;

  constructor(probes: Probes, ports: ReportPorts) {
    this.#probes = probes;
    this.#ports = ports;
  }

  /** Resolves with false if the cluster has too few DataNodes for the command. */
  async check(command: Command): Promise<boolean> {
    const { nodes, policy, storage } = this.#ports.client.map;
    const hasSpare = nodes.length > Math.max(policy.n, storage ? storage.k + storage.m : 0);
    const canCode = nodes.length >= SMALLEST_CODE.k + SMALLEST_CODE.m && policy.n > 1 && policy.w <= SMALLEST_CODE.m + 1;
    if (!{ quorum: true, storage: canCode, drain: hasSpare, "remove-dead": hasSpare }[command]) return false;
    const run = {
      quorum: () => this.#quorums(),
      storage: () => this.#storage(storage ? COPIES : SMALLEST_CODE),
      drain: () => this.#drain(),
      "remove-dead": () => this.#removeDead(),
    };
    try {
      await run[command]();
    } catch (error) {
      if (!isOperatingFailure(error)) throw error;
      this.#ports.blame(`${command} has failed on a cluster without faults: ${messageOf(error)}`);
    }
    return true;
  }

  /** Sets the largest read quorum, and then the smallest, for which all files must be scanned. */
  async #quorums(): Promise<void> {
    const { n, w } = this.#ports.client.map.policy;
    for (const r of [n, n - w + 1]) await this.#quorum({ n, w, r, name: "custom" });
  }

  async #quorum(wanted: QuorumSpec): Promise<void> {
    const { client } = this.#ports;
    await client.setQuorum({ ...wanted, dryRun: false });
    await this.#await("quorum set", quorumInForce(wanted), async ({ partitions }) => {
      const other = partitions.findIndex(({ sets }) => sets.some((set) => set.w !== wanted.w || set.r !== wanted.r));
      return other < 0 ? undefined : `partition ${other} has another quorum`;
    });
  }

  async #storage(code: Code): Promise<void> {
    await this.#ports.client.setStorage(code.k === 0 ? code : { ...code, dropCopiesAfterMs: 0, acceptRisk: true });
    await this.#await(`storage set ${formatCode(code)}`, stored(code), (map) => this.#wrongChunks(map));
  }

  async #drain(): Promise<void> {
    const node = this.#anyNode();
    await this.#leave(node, LeaveStep.DRAIN);
    await this.#await(`drain ${nodeName(node)}`, drained(node), (map) => this.#stillNeeded(map, node));
    await this.#leave(node, LeaveStep.CANCEL);
    await this.#wait({ isReached: (status) => status.rebalance === null && isSettled(status), usesReports: true });
  }

  async #removeDead(): Promise<void> {
    const { cluster, client } = this.#ports;
    const node = this.#anyNode();
    await cluster.kill(nodeName(node));
    const isDown = ({ nodes }: ClusterMap) => nodes.some(({ number, state }) => number === node && state === NodeState.DOWN);
    for (let waitedMs = 0; waitedMs < TIMEOUT_MS && !isDown(await client.refreshMap()); waitedMs += POLL_MS) await this.#pause();
    await this.#leave(node, LeaveStep.REMOVE_DEAD);
    await this.#await(`remove --dead ${nodeName(node)}`, replaced(node), (map) => this.#stillNeeded(map, node));
  }

  /** Why the files are not complete without this DataNode. Undefined if they are. */
  async #stillNeeded(map: ClusterMap, node: NodeNumber): Promise<string | undefined> {
    const { partitions, policy } = map;
    const held = partitions.findIndex((configuration) => isReplica(configuration, node));
    if (held >= 0) return `${nodeName(node)} is a replica of partition ${held}`;
    const short = partitions.findIndex(({ sets: [old] }) => old?.nodes.length !== policy.n);
    return short >= 0 ? `partition ${short} has fewer than ${policy.n} complete replicas` : await this.#wrongChunks(map, node);
  }

  /** How a large file differs from what the map asks for, if `absent` does not count. Undefined if none does. */
  async #wrongChunks({ storage }: ClusterMap, absent?: NodeNumber): Promise<string | undefined> {
    const { client } = this.#ports;
    for (const path of this.#probes.large) {
      const { coded } = await client.chunkHealth(await client.stat(path));
      if (!storage && coded.length > 0) return `${path} is still coded`;
      if (!storage) continue;
      if (absent === undefined && (coded.length === 0 || coded.some(({ copies }) => copies.length > 0)))
        return `${path} still has copies`;
      if (coded.some(({ shards, stripe }) => shards < storage.k + storage.m || stripe.holders.some((one) => one === absent)))
        return `${path} is short of shards`;
    }
    return undefined;
  }

  /** Waits as the command does. `broken` says how the promise is broken, or returns undefined. */
  async #await(command: string, goal: Goal, broken: (map: ClusterMap) => Promise<string | undefined>): Promise<void> {
    const { client, say, blame } = this.#ports;
    const { mapVersion } = await this.#wait(goal);
    // The server that is asked for the map may not have the leader's yet.
    while ((await client.refreshMap()).version < mapVersion) await sleep(this.#ports.runtime.timers, MAP_POLL_MS);
    const why = await broken(client.map);
    if (why === undefined) say(`qdfs ${command} has kept its promise`);
    else blame(`qdfs ${command} has returned, but ${why}`);
  }

  /** @throws QdfsError DEADLINE */
  async #wait(goal: Goal): Promise<StatusReply> {
    const { client, runtime } = this.#ports;
    const endMs = runtime.clock.monotonicMs() + TIMEOUT_MS;
    const giveUpIfLate = (): void => {
      if (runtime.clock.monotonicMs() > endMs) throw new QdfsError("DEADLINE", `it still waits after ${TIMEOUT_MS / 1_000} s`);
    };
    const status = () => client.status({ eventual: true });
    return await untilReached(goal, { status, runtime, onProgress: giveUpIfLate, onTrouble: giveUpIfLate });
  }

  async #leave(node: NodeNumber, step: LeaveStep): Promise<void> {
    await this.#ports.client.leave({ node, step, dryRun: false, acceptLoss: true });
  }

  #anyNode(): NodeNumber {
    const { cluster, random } = this.#ports;
    return nodeNamed(cluster.nodes[Math.floor(random.unit() * cluster.nodes.length)] ?? "");
  }

  #pause(): Promise<void> {
    return sleep(this.#ports.runtime.timers, POLL_MS);
  }
}
