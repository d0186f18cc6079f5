/** Shared by `drain` and `remove`: prints the plan, and waits until a DataNode holds nothing. */
import { QdfsError } from "../base/errors.ts";
import { type NodeNumber, nodeName } from "../base/ids.ts";
import { formatDuration, formatFiles, formatMany, formatSize } from "../base/units.ts";
import type { Client } from "../client/client.ts";
import { standingOf } from "../cluster/standing.ts";
import { formatRebalance } from "../views/cluster.ts";
import { formatStorageStatus } from "../views/storage.ts";
import type { LeaveReply, NodeStatus, StatusReply } from "../wire/messages.ts";
import { NodeState, Standing } from "../wire/messages.ts";
import { adviseIfInterrupted } from "./entry/signals.ts";
import { renewed } from "./output/live.ts";
import type { Output } from "./output/output.ts";

const UNREADABLE_ADVICE =
  "  the shards of such chunks do not move, so the drain may not end; `qdfs doctor` names their files, and what to do";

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

/**
 * Waits until the node has no partition and no shard, or has left the cluster, also while no SuperNode answers. Reports
 * the progress on stderr. Resolves with the last status.
 * @throws QdfsError WRONG_STATE: somebody cancelled or replaced the operation meanwhile
 */
export async function untilEmpty(
  client: Pick<Client, "status">,
  output: Output,
  node: NodeNumber,
  wanted: Standing,
): Promise<StatusReply> {
  const look = () => client.status({ eventual: true });
  const looks = renewed({ look }, ({ message }) => output.notice(`waiting: ${message}`));
  adviseIfInterrupted("the cluster continues; `qdfs nodes` shows how much is left");
  let said = "";
  try {
    for (;;) {
      const { value: status } = await looks.next();
      const row = status.nodes.find(({ node: { number } }) => number === node);
      if (row === undefined) return status;
      if (standingOf(row.node) !== wanted)
        throw new QdfsError("WRONG_STATE", `${nodeName(node)} stays in the cluster: the operation was cancelled`);
      if (row.partitions === 0 && !row.mayHoldShards && wanted === Standing.DRAINING) return status;
      const left = `${nodeName(node)}: ${formatMany(row.partitions, "partition")}${formatShardsLeft(row)} left`;
      const isStuck = wanted === Standing.DRAINING && row.mayHoldShards && (status.storage?.unreadable ?? 0) > 0;
      const words = [left, ...formatMoveProgress(status), ...(isStuck ? [UNREADABLE_ADVICE] : [])].join("\n");
      if (words !== said) output.notice(words);
      said = words;
    }
  } finally {
    adviseIfInterrupted(undefined);
  }
}

function formatShardsLeft({ node, shards = 0, shardBytes = 0, mayHoldShards }: NodeStatus): string {
  if (!mayHoldShards || standingOf(node) === Standing.DEAD) return "";
  if (node.state === NodeState.DOWN) return ", and perhaps shards (only it can say, and it is down),";
  return shards === 0 ? "" : ` and ${formatMany(shards, "shard")} (${formatSize(shardBytes)})`;
}

function formatMoveProgress({ rebalance, storage }: StatusReply): readonly string[] {
  return [...(rebalance === null ? [] : formatRebalance(rebalance).slice(1)), ...formatStorageStatus(storage).slice(1)];
}
