/** Shared by `drain`, `remove`, `replace` and `recover`: the plan of a DataNode that leaves, and its progress. */

import { fullHolders } from "../../client/admin/goals.ts";
import { formatFull } from "../../client/admin/obstacles.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { andList } from "../../core/base/text.ts";
import { formatCopies, formatDuration, formatFiles, formatMany, formatSize } from "../../core/base/units.ts";
import { thinStripes } from "../../core/cluster/capacity/storage.ts";
import { formatLagging, laggingNodes } from "../../core/cluster/health/lagging.ts";
import { standingOf, writesEverywhere } from "../../core/cluster/map/standing.ts";
import { formatOutlook, formatRebalance } from "../../core/views/cluster.ts";
import { formatStorageStatus } from "../../core/views/storage.ts";
import type { ClusterMap, LeaveReply, NodeStatus, StatusReply } from "../../core/wire/generated/messages.ts";
import { NodeState, Standing } from "../../core/wire/generated/messages.ts";
import type { Progress } from "./wait.ts";

export interface LeaveRow {
  readonly node: string;
  readonly dryRun: boolean;
  readonly partitions: number;
  readonly files: number;
  readonly sizeBytes: number;
  /** The size of the DataNode's shards, which are also moved or rebuilt. */
  readonly shardBytes: number;
  readonly expectedMs: number;
  readonly remaining: readonly string[];
}

export function leaveRow(node: NodeNumber, dryRun: boolean, reply: LeaveReply): LeaveRow {
  const { partitions, files, sizeBytes, shardBytes = 0, expectedMs, remaining } = reply;
  return {
    node: nodeName(node),
    dryRun,
    partitions,
    files,
    sizeBytes,
    shardBytes,
    expectedMs,
    remaining: remaining.map(nodeName),
  };
}

/** The numbers are estimates, because each partition is taken to have the average size. */
export function formatLeavePlan({ partitions, files, sizeBytes, shardBytes, expectedMs, remaining }: LeaveRow): string {
  const on = `on ${formatMany(remaining.length, "DataNode")} (${remaining.join(", ")})`;
  const shards = `${formatSize(shardBytes)} of shards`;
  if (partitions === 0)
    return shardBytes > 0 ? `${shards} to move; then the files are ${on}` : `nothing to move; the files stay ${on}`;
  const what = `${formatMany(partitions, "partition")} with ${formatFiles(files)}, about ${formatSize(sizeBytes)} to copy`;
  return `${what}, roughly ${formatDuration(expectedMs)}${shardBytes > 0 ? `, and ${shards}` : ""}; then the files are ${on}`;
}

/** What may be lost with dead DataNodes, as the end of a sentence. Empty if nothing. */
export function formatLoss({ losing, shardLoss }: Pick<LeaveReply, "losing" | "shardLoss">, map?: ClusterMap): string {
  const what = map && writesEverywhere(map) ? "unacknowledged writes that clients have read" : "acknowledged writes";
  const writes = losing === 0 ? "" : `; ${what} may be lost in ${formatMany(losing, "partition")}`;
  return `${writes}${shardLoss ? `; erasure-coded files may be lost: ${shardLoss}` : ""}`;
}

/** The copies and shards that are still being made after DataNodes have left. */
export const REPAIR_PROGRESS: Progress = {
  lines: (status) => {
    const [moves = "", ...waits] = status.rebalance === null ? [] : formatOutlook(status.rebalance, "rebalancing: ");
    const [shards = "", ...more] = formatStorageStatus(status);
    const full = formatFull(status).map((what) => `  waiting: ${what}`);
    // `qdfs status -v` has all reasons.
    const [reason = ""] = [...waits, ...full, ...more];
    return [moves, shards, reason].filter((line) => line !== "");
  },
  shownBy: "qdfs status",
};

/**
 * What is left to move off a DataNode. After a dead one has left the cluster, its last copies and shards are still being made.
 */
export function leaveProgress(number: NodeNumber): Progress {
  const lines = (status: StatusReply): readonly string[] => {
    const { nodes, rebalance } = status;
    const row = nodes.find(({ node }) => node.number === number);
    const [moves, shards] = [rebalance === null ? [] : formatRebalance(rebalance), formatStorageStatus(status)];
    if (row === undefined) return [...moves, ...shards];
    const left = `${nodeName(number)}: ${formatMany(row.partitions, "partition")}${formatShardsLeft(row)} left`;
    return [left, ...moves.slice(1), ...shards.slice(1)];
  };
  return { lines, shownBy: "qdfs status" };
}

function formatShardsLeft({ node, shards = 0, shardBytes = 0, mayHoldShards }: NodeStatus): string {
  if (!mayHoldShards || standingOf(node) === Standing.DEAD) return "";
  if (node.state === NodeState.DOWN) return ", and perhaps shards (only it can say, and it is down),";
  return shards === 0 ? "" : ` and ${formatMany(shards, "shard")} (${formatSize(shardBytes)})`;
}

interface LackingFields {
  readonly chunksShortOfShards: number;
  readonly damagedCopies: number;
  /** The DataNodes that are down or have no room, and so may have missed writes. */
  readonly mayLackCopies: readonly string[];
}

/** The JSON fields that say what could not be restored. */
export function lackingFields(status: StatusReply | undefined): LackingFields {
  const storage = status?.storage;
  return {
    chunksShortOfShards: storage ? thinStripes(storage) + storage.unreadable : 0,
    damagedCopies: damagedCopies(status),
    mayLackCopies: status ? laggingNodes(status).map(({ node }) => nodeName(node)) : [],
  };
}

/** A rebuild skips data of which no intact copy is left. The DataNodes that have the damaged copies raise an alarm. */
function damagedCopies(status: StatusReply | undefined): number {
  return status?.raised.reduce((sum, { alarm }) => sum + (alarm.kind === "corrupt" ? alarm.count : 0), 0) ?? 0;
}

/** The result of a rebuild that has ended. It claims all copies only if nothing is lacking. */
export function formatRebuilt(status: StatusReply): string {
  const lacking = formatLacking(status);
  if (lacking !== "") return `the rebuild has ended${lacking}`;
  const shards = (status.storage?.shardBytes ?? 0) > 0 ? " or is stored as shards" : "";
  return `every file has ${formatCopies(status.policy.n)}${shards}`;
}

/** What could not be restored, as the end of a sentence. Empty if everything was. */
export function formatLacking(status: StatusReply | undefined): string {
  if (status === undefined) return "";
  const damage = "some copies are damaged or missing, so files may be unreadable (see `qdfs doctor`)";
  const lacking = [damagedCopies(status) > 0 ? damage : "", formatLagging(status), ...formatShardsLacking(status)].filter(
    Boolean,
  );
  return lacking.length === 0 ? "" : `, but ${lacking.join(", and ")}`;
}

function formatShardsLacking(status: StatusReply): readonly string[] {
  const { storage } = status;
  if (!storage) return [];
  const { unreadable, waitingPlaces } = storage;
  const thin = thinStripes(storage);
  const full = fullHolders(status);
  const otherwise =
    waitingPlaces > 0 ? "another DataNode joins, or `qdfs storage set auto` chooses a layout that fits" : "all DataNodes are up";
  // The command does not wait for a full disk, so some of these chunks may only be waiting for their turn.
  const lack =
    full.length > 0
      ? `${formatMany(thin, "chunk")} may still lack shards. Those that belong on ${andList(full)} wait until there is room. \`qdfs storage\` shows the progress`
      : `the shards of ${formatMany(thin, "chunk")} cannot be completed until ${otherwise}`;
  return [
    ...(unreadable > 0 ? [`${formatMany(unreadable, "chunk")} cannot be read (see \`qdfs doctor\`)`] : []),
    ...(thin > 0 ? [lack] : []),
  ];
}
