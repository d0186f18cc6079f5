/** Shared by `drain` and `remove`: the plan of a DataNode that leaves, and its progress. */
import { type NodeNumber, nodeName } from "../base/ids.ts";
import { formatDuration, formatFiles, formatMany, formatSize } from "../base/units.ts";
import { formatRebalance } from "../views/cluster.ts";
import { formatStorageStatus } from "../views/storage.ts";
import type { LeaveReply, NodeStatus, StatusReply } from "../wire/messages.ts";
import { NodeState } from "../wire/messages.ts";
import type { Progress } from "./wait.ts";

export interface LeaveRow {
  readonly node: string;
  readonly dryRun: boolean;
  readonly partitions: number;
  readonly files: number;
  readonly sizeBytes: number;
  /** Its shards, which move or are rebuilt, too. */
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

/** The numbers are estimates, because chunks of a file may be in other partitions than its head. */
export function formatLeavePlan({ partitions, files, sizeBytes, shardBytes, expectedMs, remaining }: LeaveRow): string {
  const on = `on ${formatMany(remaining.length, "DataNode")} (${remaining.join(", ")})`;
  const shards = `${formatSize(shardBytes)} of shards`;
  if (partitions === 0)
    return shardBytes > 0 ? `${shards} to move; then the files are ${on}` : `nothing to move; the files stay ${on}`;
  const what = `${formatMany(partitions, "partition")} with ${formatFiles(files)}, about ${formatSize(sizeBytes)} to copy`;
  return `${what}, about ${formatDuration(expectedMs)} at the present rate${shardBytes > 0 ? `, and ${shards}` : ""}; then the files are ${on}`;
}

/** What is left on a DataNode that is being drained. */
export function drainProgress(number: NodeNumber): Progress {
  const lines = (status: StatusReply): readonly string[] => {
    const row = status.nodes.find(({ node }) => node.number === number);
    if (row === undefined) return [];
    const left = `${nodeName(number)}: ${formatMany(row.partitions, "partition")}${formatShardsLeft(row)} left`;
    const moves = status.rebalance === null ? [] : formatRebalance(status.rebalance).slice(1);
    return [left, ...moves, ...formatStorageStatus(status.storage).slice(1)];
  };
  return { lines, shownBy: "qdfs nodes" };
}

/** What is left to copy and rebuild after a DataNode was declared dead. */
export const REPLACEMENT_PROGRESS: Progress = {
  lines: ({ rebalance, storage }) => [...(rebalance === null ? [] : formatRebalance(rebalance)), ...formatStorageStatus(storage)],
  shownBy: "qdfs status",
};

function formatShardsLeft({ node, shards = 0, shardBytes = 0, mayHoldShards }: NodeStatus): string {
  if (!mayHoldShards) return "";
  if (node.state === NodeState.DOWN) return ", and perhaps shards (only it can say, and it is down),";
  return shards === 0 ? "" : ` and ${formatMany(shards, "shard")} (${formatSize(shardBytes)})`;
}
