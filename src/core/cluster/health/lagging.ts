/**
 * The DataNodes that may lack copies which the map assigns to them. A write needs only W of its N replicas, so the map alone
 * never proves that a file has N copies. Pure.
 */
import { type NodeNumber, nodeName } from "../../base/ids.ts";
import { andList } from "../../base/text.ts";
import { NodeState, type NodeStatus, type StatusReply } from "../../wire/generated/messages.ts";
import { isGone } from "../map/standing.ts";
import { alarmAbout } from "./alarm.ts";

type Reports = Pick<StatusReply, "nodes" | "raised" | "rebalance" | "policy">;

export interface LaggingNode {
  readonly node: NodeNumber;
  readonly cause: "down" | "no-room";
}

/** With one copy, a write that a DataNode has missed was refused, so nothing is lacking. */
export function laggingNodes(status: Reports): readonly LaggingNode[] {
  if (status.policy.n === 1) return [];
  return status.nodes.flatMap((report): LaggingNode[] => {
    const { node, partitions } = report;
    if (partitions === 0 || isGone(node)) return [];
    if (node.state !== NodeState.UP || alarmAbout(status, node.number, "unreachable", "elsewhere"))
      return [{ node: node.number, cause: "down" }];
    return lacksRoom(status, report) ? [{ node: node.number, cause: "no-room" }] : [];
  });
}

/** Repairs stop before a disk is full. During a rebalancing, the same alarm is about moves, which leave all copies in place. */
function lacksRoom(status: Reports, { node }: NodeStatus): boolean {
  return Boolean(node.full || (!status.rebalance && alarmAbout(status, node.number, "repair-waits")));
}

/** As in `some files may lack a copy until dn-2 is up and dn-3 has room`. Empty if no DataNode lags. */
export function formatLagging(status: Reports): string {
  const lagging = laggingNodes(status);
  const until = (cause: LaggingNode["cause"], one: string, several: string): readonly string[] => {
    const names = lagging.flatMap((each) => (each.cause === cause ? [nodeName(each.node)] : []));
    return names.length === 0 ? [] : [`${andList(names)} ${names.length === 1 ? one : several}`];
  };
  const conditions = [...until("down", "is up", "are up"), ...until("no-room", "has room", "have room")];
  return conditions.length === 0 ? "" : `some files may lack a copy until ${conditions.join(" and ")}`;
}
