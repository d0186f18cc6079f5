/**
 * DataNodes that leave: drained, removed, declared dead (P18), or replaced after a long absence. An operator's decision
 * is stored in the map, as the node's standing, before it is answered. The rebalancer then moves the partitions. So only
 * the map has to survive a restart.
 */

import { QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { andList } from "../../core/base/text.ts";
import { smallFileLossWithout } from "../../core/cluster/capacity/thin-rows.ts";
import { placeable, standingOf } from "../../core/cluster/map/standing.ts";
import { whyNotReplaceable } from "../../core/cluster/membership/auto-replacement.ts";
import {
  leavePlan,
  requireMember,
  type Transfer,
  withNodeRemoved,
  withoutEmptyDead,
  withStanding,
} from "../../core/cluster/membership/leave.ts";
import { partitionsLosingWrites, withoutVacated, withVacated } from "../../core/cluster/membership/replacement.ts";
import { currentQuorum } from "../../core/cluster/quorum/quorum-in-force.ts";
import { REPLACE_AFTER_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import type { CatalogueTotals } from "../../core/supernode-ports.ts";
import {
  type ClusterMap,
  type LeaveReply,
  type LeaveRequest,
  LeaveStep,
  type Node,
  type NodeAlarm,
  NodeState,
  Standing,
  type VacateReply,
  type VacateRequest,
} from "../../core/wire/generated/messages.ts";
import type { Worker } from "../../core/workers/worker.ts";
import type { Workers } from "../../core/workers/workers.ts";
import type { OtherLevel } from "../catalogue/log-follower.ts";
import { type MapInForce, storedOrLogged } from "../membership/map-in-force.ts";
import type { Membership } from "../membership/membership.ts";
import type { LiveStorage } from "./live-storage.ts";
import { typicalMs } from "./rebalance-rates.ts";

/** How often the SuperNode checks which DataNodes to replace, and which dead ones hold nothing any more. */
const LEAVING_LOOK_MS = 1_000;

export interface LeavingNodesParts {
  readonly runtime: Runtime;
  readonly workers: Workers;
  readonly maps: MapInForce;
  readonly members: Membership;
  readonly storage: LiveStorage;
  readonly totals: () => ReadonlyMap<number, CatalogueTotals>;
  readonly partitionBytes: () => number;
  /** How many times longer than typical the moves in progress take. */
  readonly slowdown: () => number;
  /** Called when a command has asked for the current placement. */
  readonly noteRequest: () => void;
  /** A DataNode that is silent for this long is replaced; null: never. */
  readonly replaceAfterMs?: number | null | undefined;
  readonly otherLevel: (node: NodeNumber) => OtherLevel | undefined;
}

export class LeavingNodes {
  readonly #parts: LeavingNodesParts;
  readonly #worker: Worker;

  constructor(parts: LeavingNodesParts) {
    this.#parts = parts;
    this.#worker = parts.workers.add({
      name: "node-replacement",
      unit: "checks",
      step: () => this.#check(),
      intervalMs: () => LEAVING_LOOK_MS,
    });
  }

  start(): void {
    this.#worker.start();
  }

  /** Replaces the DataNodes that have been down for too long, and removes dead ones that hold nothing any more. */
  async #check(): Promise<void> {
    const { runtime, maps } = this.#parts;
    // Even a change that changes nothing is confirmed by the other SuperNodes.
    if (this.#overdue(maps.map).length > 0 || withoutEmptyDead(maps.map) !== maps.map) {
      const changed = maps.change((map) => ({ map: this.#withoutLost(withoutEmptyDead(map)) }));
      await storedOrLogged(runtime.log, changed, this.#worker);
    }
    this.#worker.advance();
  }

  /**
   * Carries out one step. It is durable before it is answered. Repeating it reports the progress.
   * @throws QdfsError like leavePlan or Membership.vouch; WRONG_STATE (it may hold shards; data may be lost, and the
   * operator has not accepted that); STORAGE_FULL, DATA_DIR_UNUSABLE
   */
  async leave({ node: number, step, dryRun, acceptLoss }: LeaveRequest): Promise<LeaveReply> {
    const { maps, members, storage } = this.#parts;
    if (step === LeaveStep.VOUCH) {
      if (!dryRun) await members.vouch(number);
      return this.#reply([], [], []);
    }
    if (step === LeaveStep.REMOVE_DEAD) this.#refuseRunning([number]);
    if (step === LeaveStep.REMOVE) await storage.untilReported(number);
    const before = maps.map.nodes.find((node) => node.number === number);
    const { plan, shardLoss } = await maps.change((map) => {
      const plan = leavePlan(map, number, step);
      const node = requireMember(map, number);
      if (step === LeaveStep.REMOVE && storage.possibleHolders(map).has(number)) throw holdsShards(node);
      const shardLoss = step === LeaveStep.REMOVE_DEAD ? this.#shardLoss(map, [number], acceptLoss) : "";
      if (dryRun || plan.standing === standingOf(node)) return { map, plan, shardLoss };
      if (plan.standing === undefined) return { map: withNodeRemoved(map, node), plan, shardLoss };
      if (!acceptLoss) refuseLoss(map, [number], { losing: plan.losing.length, shardLoss });
      return { map: withoutEmptyDead(withStanding(map, number, plan.standing)), plan, shardLoss };
    });
    // Once the copies of a dead DataNode are rebuilt, evening out the disks can wait. Shards must reach their new holders.
    const needsPlacement = step === LeaveStep.REMOVE_DEAD ? Boolean(maps.map.storage) : step !== LeaveStep.REMOVE;
    if (!dryRun && needsPlacement) this.#parts.noteRequest();
    const shardBytes = step === LeaveStep.CANCEL ? 0 : storage.shardBytesOf(number);
    const reply = this.#reply(plan.transfers, plan.losing, plan.remaining);
    const isRepeated = before !== undefined && standingOf(before) === plan.standing;
    const expectedMs = Math.ceil(reply.expectedMs * (isRepeated ? this.#parts.slowdown() : 1));
    return { ...reply, expectedMs, shardBytes, shardLoss };
  }

  /**
   * Releases the addresses of failed DataNodes for their replacements (cluster/membership/replacement.ts). It refuses whatever
   * would later keep them from being declared dead, so that a replacement does not stop halfway.
   * @throws QdfsError like withVacated and partitionsLosingWrites; WRONG_STATE: data may be lost, and that is not accepted
   */
  async vacate({ nodes, dryRun, acceptLoss, cancel }: VacateRequest): Promise<VacateReply> {
    const { maps } = this.#parts;
    const numbers = [...new Set(nodes)];
    if (!cancel) this.#refuseRunning(numbers);
    const { loss } = await maps.change((map) => {
      if (cancel) return { map: dryRun ? map : withoutVacated(map, numbers), loss: { losing: 0, shardLoss: "" } };
      const next = withVacated(map, numbers);
      const shardLoss = this.#shardLoss(map, numbers, acceptLoss);
      const loss = { losing: partitionsLosingWrites(map, numbers), shardLoss };
      if (!dryRun && !acceptLoss) refuseLoss(map, numbers, loss);
      return { map: dryRun ? map : next, loss };
    });
    return loss;
  }

  /**
   * Explains why erasure-coded files may be lost without these DataNodes. Empty if they are safe.
   * @throws QdfsError WRONG_STATE with the detail `isSafetyUnknown` if that is not known yet, and a decision depends on it
   */
  #shardLoss(map: ClusterMap, numbers: readonly NodeNumber[], acceptLoss: boolean): string {
    const { storage } = this.#parts;
    const loss = numbers.map((number) => storage.lossWithout(map, number)).find((why) => why !== "") ?? "";
    const isDecided = acceptLoss || numbers.every((number) => standingOf(requireMember(map, number)) === Standing.DEAD);
    const doubt = isDecided ? "" : storage.doubtAbout(map, loss);
    if (doubt === "") return [loss, smallFileLossWithout(map, numbers)].filter(Boolean).join("; ");
    const what = `it is not known yet whether all large files are safe without ${andList(numbers.map(nodeName))}`;
    throw new QdfsError("WRONG_STATE", `${what}, because ${doubt}. Try again in a minute`, { isSafetyUnknown: true });
  }

  #reply(transfers: readonly Transfer[], losing: readonly number[], remaining: readonly NodeNumber[]): LeaveReply {
    const totals = this.#parts.totals();
    let files = 0;
    let copiedFiles = 0;
    let placements = 0;
    for (const { partition, copies } of transfers) {
      const here = totals.get(partition);
      files += here?.files ?? 0;
      copiedFiles += copies * (here?.files ?? 0);
      placements += copies;
    }
    const sizeBytes = Math.round(placements * this.#parts.partitionBytes());
    const work = { partitions: transfers.length, files: copiedFiles, sizeBytes };
    return {
      partitions: transfers.length,
      files,
      sizeBytes,
      expectedMs: typicalMs(work),
      losing: losing.length,
      remaining,
    };
  }

  /** An alarm for each DataNode that has been down for too long, but keeps its place. */
  alarms(): readonly NodeAlarm[] {
    const { map } = this.#parts.maps;
    return this.#overdue(map).flatMap((node) => {
      const why = whyNotReplaceable(map, node);
      if (why === undefined) return [];
      return [{ node: node.number, alarm: { kind: "replacement-waits", count: 1, words: [`it is not replaced: ${why}`] } }];
    });
  }

  /** A DataNode of another store level is not away (P45). Its time counts from when it stops, so that it can be upgraded. */
  #overdue(map: ClusterMap): readonly Node[] {
    const { members, runtime, otherLevel, replaceAfterMs = REPLACE_AFTER_MS } = this.#parts;
    if (replaceAfterMs === null || map.partitions.length === 0) return [];
    const nowMs = runtime.clock.monotonicMs();
    const isOverdue = (number: NodeNumber): boolean => {
      const { seenMs = Number.NEGATIVE_INFINITY, words } = otherLevel(number) ?? {};
      return words === undefined && nowMs - Math.max(members.liveness(number)?.heardMs ?? nowMs, seenMs) >= replaceAfterMs;
    };
    return placeable(map).filter(({ number, state }) => state === NodeState.DOWN && isOverdue(number));
  }

  /** A DataNode of another store level counts as down, but may still take writes. @throws QdfsError WRONG_STATE */
  #refuseRunning(numbers: readonly NodeNumber[]): void {
    for (const number of numbers) {
      const words = this.#parts.otherLevel(number)?.words;
      if (words !== undefined) throw new QdfsError("WRONG_STATE", `${nodeName(number)} has not failed: it ${words}`);
    }
  }

  /** Replaces the DataNodes that have been down for too long, if others may take their place. */
  #withoutLost(map: ClusterMap): ClusterMap {
    const { runtime } = this.#parts;
    const lost = this.#overdue(map).filter((node) => whyNotReplaceable(map, node) === undefined);
    if (lost.length === 0) return map;
    const names = lost.map(({ number }) => nodeName(number)).join(", ");
    runtime.log.warn(`down for too long: re-creating the copies of ${names} elsewhere`);
    return lost.reduce((next, { number }) => withStanding(next, number, Standing.REPLACED), map);
  }
}

function holdsShards(node: Node): QdfsError {
  const name = nodeName(node.number);
  if (standingOf(node) === Standing.DRAINING && node.state === NodeState.DOWN) {
    const why = "it is down, and cannot confirm that it is empty, even if its drain has finished";
    const wiped = shellCommand`If its disk is wiped or lost, run: qdfs remove --dead ${name}`;
    const intact = shellCommand`If it still has its disk, start it, and wait until it is drained (qdfs drain ${name})`;
    return new QdfsError("WRONG_STATE", `${name} may still hold shards: ${why}. ${intact}. ${wiped}`);
  }
  const advice = standingOf(node) === Standing.DRAINING ? "wait until it is drained" : "drain it first";
  const running = node.state === NodeState.DOWN ? ", for which it must run" : "";
  const dead = `, or, if it will never come back, ${shellCommand`qdfs remove --dead ${name}`}`;
  return new QdfsError(
    "WRONG_STATE",
    `${name} may still hold shards: ${advice} (${shellCommand`qdfs drain ${name}`})${running}${dead}`,
  );
}

/** @throws QdfsError WRONG_STATE if the loss of these DataNodes may lose data */
function refuseLoss(map: ClusterMap, nodes: readonly NodeNumber[], { losing, shardLoss }: VacateReply): void {
  if (shardLoss !== "")
    throw new QdfsError(
      "WRONG_STATE",
      `erasure-coded files may be lost: ${shardLoss}. Start other DataNodes first, or use --accept-loss`,
    );
  if (losing > 0) throw new QdfsError("WRONG_STATE", formatLoss(map, nodes, losing), { losing });
}

function formatLoss(map: ClusterMap, nodes: readonly NodeNumber[], losing: number): string {
  const { n, w, r } = currentQuorum(map);
  const what = w <= n - r + 1 ? `with w=${w}, acknowledged writes` : `with r=${r}, writes that clients have read`;
  const others = Math.min(w, n - r + 1) > nodes.length ? " and other dead nodes" : "";
  return `${what} may be on ${andList(nodes.map(nodeName))}${others} alone. Writes to ${losing} of ${map.partitions.length} partitions that have not reached the other replicas would be lost. If you can, start what is down instead. Otherwise use --accept-loss to continue`;
}
