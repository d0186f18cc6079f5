/** Shared by `drain` and `remove`: prints the plan, and waits until a DataNode holds nothing. */
import { QdfsError } from "../base/errors.ts";
import { type NodeNumber, nodeName } from "../base/ids.ts";
import { formatDuration, formatFiles, formatMany, formatSize } from "../base/units.ts";
import type { Client } from "../client/client.ts";
import { standingOf } from "../cluster/standing.ts";
import { formatRebalance } from "../views/cluster.ts";
import type { LeaveReply, StatusReply } from "../wire/messages.ts";
import { Standing } from "../wire/messages.ts";
import { adviseIfInterrupted } from "./entry/signals.ts";
import { renewed } from "./output/live.ts";
import type { Output } from "./output/output.ts";

export interface LeaveRow {
  readonly node: string;
  readonly dryRun: boolean;
  readonly partitions: number;
  readonly files: number;
  readonly sizeBytes: number;
  readonly expectedMs: number;
  readonly remaining: readonly string[];
}

export function leaveRow(node: NodeNumber, dryRun: boolean, reply: LeaveReply): LeaveRow {
  const { partitions, files, sizeBytes, expectedMs, remaining } = reply;
  return { node: nodeName(node), dryRun, partitions, files, sizeBytes, expectedMs, remaining: remaining.map(nodeName) };
}

/** The numbers are estimates, because chunks of a file may be in other partitions than its head. */
export function formatLeavePlan({ partitions, files, sizeBytes, expectedMs, remaining }: LeaveRow): string {
  const on = `on ${formatMany(remaining.length, "DataNode")} (${remaining.join(", ")})`;
  if (partitions === 0) return `nothing to move; the files stay ${on}`;
  const what = `${formatMany(partitions, "partition")} with ${formatFiles(files)}, about ${formatSize(sizeBytes)} to copy`;
  return `${what}, about ${formatDuration(expectedMs)} at the present rate; then the files are ${on}`;
}

/**
 * Waits until no partition has a replica on the node, or the node has left the cluster, also while no SuperNode answers. Reports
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
      if (row.partitions === 0 && wanted === Standing.DRAINING) return status;
      const words = [`${nodeName(node)}: ${formatMany(row.partitions, "partition")} left`, ...formatMoveProgress(status)].join(
        "\n",
      );
      if (words !== said) output.notice(words);
      said = words;
    }
  } finally {
    adviseIfInterrupted(undefined);
  }
}

function formatMoveProgress({ rebalance }: StatusReply): readonly string[] {
  return rebalance === null || rebalance.waitsFor.length === 0 ? [] : formatRebalance(rebalance).slice(1);
}
