/** Finds out which servers are serving by asking them directly, so no leader is needed. */
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { ignoreFailure, isOperatingFailure } from "../../core/base/errors.ts";
import type { NodeNumber, Path } from "../../core/base/ids.ts";
import { type ObservedMap, withHealth } from "../../core/cluster/health/health.ts";
import { hostOf } from "../../core/cluster/map/hosts.ts";
import { isNewerMap, replicasOf } from "../../core/cluster/map/map.ts";
import { isMajority, superNodesOf } from "../../core/cluster/map/supernodes.ts";
import { DOCTOR_ANSWER_MS, RETRY_MAX_MS } from "../../core/limits.ts";
import { EventQueue } from "../../core/routing/event-queue.ts";
import type { NodeHealth } from "../../core/wire/generated/messages.ts";
import type { ReadPorts } from "./read.ts";

export type IsEnough = (map: ObservedMap, answering: ReadonlySet<NodeNumber>) => boolean;

/** Returns true as soon as enough DataNodes have answered, without waiting for hung ones. Times out after DOCTOR_ANSWER_MS. */
export async function untilAnswering({ holder, runtime: { clock, timers } }: ReadPorts, isEnough: IsEnough): Promise<boolean> {
  const { map } = holder;
  const voters = map.nodes.filter(({ entering }) => !entering);
  const events = new EventQueue<NodeNumber | "failed">(timers);
  const health = new Map<NodeNumber, NodeHealth>();
  for (const { number, grpc } of voters) {
    holder
      .server(grpc)
      .getMap()
      .then(
        (reply) => {
          if (reply.map.clusterId !== map.clusterId) return events.push("failed");
          if (isNewerMap(reply.map, holder.map)) void holder.refresh(grpc);
          if (reply.health) health.set(number, reply.health);
          events.push(number);
        },
        (error: unknown) => {
          if (!isOperatingFailure(error)) throw error;
          events.push("failed");
        },
      );
  }
  const answering = new Set<NodeNumber>();
  const deadlineMs = clock.monotonicMs() + DOCTOR_ANSWER_MS;
  for (let left = voters.length; left > 0; left--) {
    const event = await events.next(Math.max(0, deadlineMs - clock.monotonicMs()));
    if (event === undefined) break;
    if (event !== "failed" && isEnough(withHealth(map, health), answering.add(event))) return true;
  }
  void holder.refresh(); // the DataNodes may have moved
  return false;
}

/** While the client waits for DataNodes, waits until `count` replicas of a file answer. A write by itself waits only for W. */
export async function waitForReplicas(ports: ReadPorts, path: Path, count: number): Promise<void> {
  while (ports.holder.waitsForNodes) {
    const replicas = replicasOf(await ports.holder.configurationOf(path));
    const isEnough: IsEnough = ({ health }, answering) => {
      const live = replicas.filter((node) => answering.has(node));
      return live.filter((node) => !live.some((other) => health?.get(other)?.unreached?.includes(node))).length >= count;
    };
    if (await untilAnswering(ports, isEnough)) return;
    await sleep(ports.runtime.timers, RETRY_MAX_MS);
  }
}

/** Whether the SuperNodes that answer within DOCTOR_ANSWER_MS would be a majority without this host. True if it runs none. */
export async function hasMajorityWithout(ports: ReadPorts, host: string): Promise<boolean> {
  const { map } = ports.holder;
  const others = superNodesOf(map).filter(({ address }) => hostOf(address) !== host);
  if (others.length === superNodesOf(map).length) return true;
  return await untilSuperNodesAnswer(ports, others, (answering) => isMajority(map, (number) => answering.has(number)));
}

/** Whether any SuperNode answers within DOCTOR_ANSWER_MS, so that files can be listed. */
export function hasSuperNode(ports: ReadPorts): Promise<boolean> {
  return untilSuperNodesAnswer(ports, superNodesOf(ports.holder.map), (answering) => answering.size > 0);
}

async function untilSuperNodesAnswer(
  { holder, runtime: { clock, timers } }: ReadPorts,
  members: ReturnType<typeof superNodesOf>,
  isEnough: (answering: ReadonlySet<number>) => boolean,
): Promise<boolean> {
  const { map } = holder;
  const events = new EventQueue<number | "failed">(timers);
  for (const { number, address } of members) {
    const asked = holder.server(address).getMap().catch(ignoreFailure);
    void asked.then((reply) => events.push(reply && reply.map.clusterId === map.clusterId ? number : "failed"));
  }
  const answering = new Set<number>();
  const deadlineMs = clock.monotonicMs() + DOCTOR_ANSWER_MS;
  for (const _ of members) {
    const event = await events.next(Math.max(0, deadlineMs - clock.monotonicMs()));
    if (typeof event === "number") answering.add(event);
    if (isEnough(answering)) return true;
  }
  return false;
}
