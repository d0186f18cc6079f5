/**
 * What `drain`, `replace`, `quorum set` and similar commands wait for, and the loop that waits. The cluster does the work by
 * itself, so waiting only reads its status.
 */

import { sleep } from "../../core/base/concurrency/sleep.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { type Code, formatCode } from "../../core/cluster/capacity/storage.ts";
import { standingOf } from "../../core/cluster/map/standing.ts";
import { isLeaderless } from "../../core/cluster/map/supernodes.ts";
import { formatQuorum, type QuorumSpec } from "../../core/cluster/quorum/quorum-spec.ts";
import { STALLED_CHANGE_MS, UNREPAIRED_DAMAGE_MS } from "../../core/limits.ts";
import type { Runtime } from "../../core/ports.ts";
import { NodeState, Standing, type StatusReply } from "../../core/wire/generated/messages.ts";
import { blockedMove, lostData, progressMark, unfinished } from "./obstacles.ts";

const POLL_MS = 500;

export interface Goal {
  /** @throws QdfsError if the goal cannot be reached any more, because somebody has cancelled or replaced the operation */
  isReached(status: StatusReply): boolean;
  /** Whether `isReached` relies on what the DataNodes report about shards. */
  readonly usesReports: boolean;
  /** What holds the change up, if anything does. Without this method, the wait has no limit. */
  obstacle?(status: StatusReply): QdfsError | undefined;
}

export interface WaitPorts {
  readonly status: () => Promise<StatusReply>;
  readonly runtime: Pick<Runtime, "clock" | "timers">;
  /** Called with each status in which the goal is not reached. */
  readonly onProgress: (status: StatusReply) => void | Promise<void>;
  /** Called with the reason whenever there is no status from a leader. */
  readonly onTrouble: (why: string) => void;
}

/**
 * Resolves with the first status that proves the goal. It goes on waiting while no SuperNode answers or leads: the others may
 * have an old map, and they hear no reports. A goal that relies on reports must hold until every DataNode has reported again,
 * because one of them may have been given work just after its last report.
 * @throws QdfsError as `isReached`; errors of `status` that waiting does not fix; the goal's obstacle, or the lack
 * of a leader, if it lasts while nothing makes progress
 */
export async function untilReached(goal: Goal, waiting: WaitPorts): Promise<StatusReply> {
  const { clock, timers } = waiting.runtime;
  let reachedMs: number | undefined;
  const failIfStalled = stallDetector(clock);
  for (; ; await sleep(timers, POLL_MS)) {
    const askedMs = clock.monotonicMs();
    const status = await leaderStatus(waiting);
    if (typeof status === "string") {
      reachedMs = undefined;
      waiting.onTrouble(status);
      failIfStalled("", goal.obstacle && unfinished(status));
      continue;
    }
    if (!goal.isReached(status)) {
      reachedMs = undefined;
      await waiting.onProgress(status);
      failIfStalled(progressMark(status), goal.obstacle?.(status));
      continue;
    }
    reachedMs ??= clock.monotonicMs();
    if (!goal.usesReports || askedMs - (status.storage?.ageMs ?? 0) > reachedMs) return status;
  }
}

/** Returns a function that throws the obstacle when there has been one for too long, and the mark of progress has not changed. */
function stallDetector(clock: Runtime["clock"]): (mark: string, obstacle: QdfsError | undefined) => void {
  let stall: { readonly mark: string; sinceMs?: number } = { mark: "" };
  return (mark, obstacle) => {
    if (mark !== stall.mark) stall = { mark };
    // A reason may vanish between two attempts, so only progress resets the time.
    if (obstacle === undefined) return;
    stall.sinceMs ??= clock.monotonicMs();
    if (clock.monotonicMs() - stall.sinceMs >= (obstacle.code === "CORRUPT" ? UNREPAIRED_DAMAGE_MS : STALLED_CHANGE_MS))
      throw obstacle;
  };
}

/** The status, or the reason why there is none from a leader. */
async function leaderStatus({ status }: WaitPorts): Promise<StatusReply | string> {
  try {
    const reply = await status();
    return isLeaderless(reply) ? "no SuperNode leads" : reply;
  } catch (error) {
    if (!(error instanceof QdfsError) || error.retry === "never") throw error;
    return error.message;
  }
}

/**
 * The DataNode has no partition and no shard, or it has been removed. `isReached` throws WRONG_STATE if the drain is cancelled.
 */
export function drained(number: NodeNumber): Goal {
  const isReached = ({ nodes }: StatusReply): boolean => {
    const row = nodes.find(({ node }) => node.number === number);
    if (row === undefined) return true;
    if (standingOf(row.node) !== Standing.DRAINING)
      throw new QdfsError("WRONG_STATE", `${nodeName(number)} stays in the cluster: the operation was cancelled`);
    return row.partitions === 0 && !row.mayHoldShards;
  };
  return { isReached, usesReports: false, obstacle: blockedMove };
}

/**
 * A dead DataNode has left the cluster, every partition has N complete replicas again, and all shards that can be rebuilt are.
 * The DataNode leaves the map when the last copying begins, so its absence alone proves nothing.
 */
export function replaced(number: NodeNumber): Goal {
  const isReached = (status: StatusReply): boolean => {
    const { nodes, quorums, policy, storage, rebalance } = status;
    const row = nodes.find(({ node }) => node.number === number);
    if (row !== undefined && standingOf(row.node) !== Standing.DEAD)
      throw new QdfsError("WRONG_STATE", `${nodeName(number)} is no longer declared dead: run the command again`);
    if (row !== undefined || quorums.some(({ n }) => n < policy.n)) return false;
    // A DataNode that has just returned lacks the writes that it has missed. A full one may never get them.
    if (nodes.some(({ node, catchingUp }) => catchingUp > 0 && node.state === NodeState.UP && !node.full)) return false;
    if (!storage) return !nodes.some(({ mayHoldShards }) => mayHoldShards);
    // Stripes that cannot be read cannot be rebuilt either, and a full disk may never get room.
    const isStuck = storage.moving <= chunksOutOfReach(storage) || fullHolders(status).length > 0;
    return storage.current && !rebalance?.moving && isStuck;
  };
  return { isReached, usesReports: true, obstacle: blockedMove };
}

/** The number of chunks with too few shards, without those whose holders may only be slow. */
export function chunksOutOfReach(storage: StatusReply["storage"]): number {
  return (storage?.unreadable ?? 0) - (storage?.unanswered ?? 0);
}

/** The names of the DataNodes that should get shards, but are full. */
export function fullHolders({ nodes, storage }: StatusReply): readonly string[] {
  const awaited = storage?.waitsFor.flatMap((names) => names.split(", ")) ?? [];
  return nodes.flatMap(({ node }) => (node.full && awaited.includes(nodeName(node.number)) ? [nodeName(node.number)] : []));
}

/**
 * These dead DataNodes are `replaced`, and their successors have their shares. Until then, two copies of a file may be on one
 * machine. The shares are not awaited while another DataNode is down or full, because the rebalancing may then never end.
 */
export function restored(numbers: readonly NodeNumber[]): Goal {
  const isReached = (status: StatusReply): boolean => {
    const dead = status.nodes.flatMap(({ node }) => (standingOf(node) === Standing.DEAD ? [node.number] : []));
    const lacksRoom = status.raised.some(({ alarm }) => alarm.kind === "repair-waits");
    const mayBeStuck = lacksRoom || status.nodes.some(({ node }) => node.state === NodeState.DOWN || node.full);
    // No DataNode has the number 0. So the copies are checked even if all the dead have left the map.
    return [0, ...numbers, ...dead].every((number) => replaced(number).isReached(status)) && (mayBeStuck || !status.rebalance);
  };
  return { isReached, usesReports: true, obstacle: blockedMove };
}

/**
 * No partition depends on a dead DataNode any more, and all have the quorum of the policy. Partitions with more survivors than
 * that needs are not awaited: they serve while their copies are verified (P65). Nor is a drain, for the same reason.
 */
export function inService(): Goal {
  const isReached = ({ nodes, policy, quorums, rebalance }: StatusReply): boolean => {
    if (nodes.some(({ node }) => standingOf(node) === Standing.DEAD)) return false;
    const awaited = quorums.filter(({ n }) => n <= policy.n);
    const isDraining = nodes.some(({ node, partitions }) => standingOf(node) === Standing.DRAINING && partitions > 0);
    if (awaited.length === quorums.length && !isDraining) return Boolean(policy.sinceMs) && !rebalance?.moving;
    return awaited.every(({ n, w, r }) => n === policy.n && w === policy.w && r === policy.r);
  };
  const obstacle = (status: StatusReply): QdfsError | undefined => {
    const blocked = blockedMove(status);
    const hint = "keep all disks. `qdfs doctor` says what the cluster needs. Then run this command again, to finish the recovery";
    return blocked && new QdfsError(blocked.code, blocked.message, { hint });
  };
  return { isReached, usesReports: false, obstacle };
}

/** Every partition has this quorum. `isReached` throws CONFLICT if somebody sets another one. */
export function quorumInForce(wanted: QuorumSpec): Goal {
  const isReached = ({ policy }: StatusReply): boolean => {
    const { n, w, r, name } = policy;
    if (n !== wanted.n || w !== wanted.w || r !== wanted.r)
      throw new QdfsError("CONFLICT", `somebody else set another quorum meanwhile: ${formatQuorum(policy)}`, { n, w, r, name });
    return Boolean(policy.sinceMs);
  };
  // A lower N waits for copies to be verified and repaired (P65), which a full disk or a read error can prevent for good.
  const obstacle = (status: StatusReply): QdfsError | undefined =>
    status.quorums.some(({ n }) => n > wanted.n) ? blockedMove(status) : lostData(status);
  return { isReached, usesReports: false, obstacle };
}

/** All chunks are stored as the map says. With `wanted`, `isReached` throws CONFLICT if somebody sets another code. */
export function stored(wanted?: Code): Goal {
  const isReached = (status: StatusReply): boolean => {
    const now = { k: status.storage?.k ?? 0, m: status.storage?.m ?? 0 };
    if (wanted !== undefined && (now.k !== wanted.k || now.m !== wanted.m))
      throw new QdfsError("CONFLICT", `somebody else set ${formatCode(now)} meanwhile`, now);
    return isSettled(status);
  };
  return { isReached, usesReports: true };
}

/** Whether all chunks are stored as the map says. Without a leader, or before the first heartbeats, that is not known. */
export function isSettled({ storage, nodes, rebalance }: StatusReply): boolean {
  return storage ? storage.settled && rebalance === null : !nodes.some(({ mayHoldShards }) => mayHoldShards);
}
