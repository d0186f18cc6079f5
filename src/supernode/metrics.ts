/** The SuperNode's /metrics, in the Prometheus exposition format. */

import { nodeName } from "../core/base/ids.ts";
import { metric } from "../core/base/metrics/exposition.ts";
import { asReported } from "../core/cluster/health/health.ts";
import { isLeaderless, superNodeName } from "../core/cluster/map/supernodes.ts";
import { tombstoneGraceMs } from "../core/cluster/retention/retention.ts";
import { failuresTolerated, PARTITION_STATES, partitionStates } from "../core/register/redundancy.ts";
import type { AdaptiveStatus, NodeStatus, StatusReply } from "../core/wire/messages.ts";
import { type ClusterMap, NodeState } from "../core/wire/messages.ts";
import { storageGauges } from "./monitoring/storage-metrics.ts";

/**
 * Only the leader reports on the cluster, because the others would raise each alert again. They report under other names whether
 * files are available, so that an outage is noticed while none leads.
 */
export function gauges(status: StatusReply, map: ClusterMap, pendingFiles: number): string {
  const { mapVersion, files, bytes } = status;
  const leads = !isLeaderless(status);
  return [
    metric("qdfs_files", "Files in the catalogue.", [["", files]]),
    metric("qdfs_bytes", "Bytes of the files' current versions, counting one copy.", [["", bytes]]),
    metric("qdfs_map_version", "Version of the cluster map.", [["", mapVersion]]),
    metric("qdfs_catalogue_pending_files", "Files with changes that are not listed yet.", [["", pendingFiles]]),
    metric("qdfs_supernode_leads", "1 when this SuperNode leads. Only then does it report on the DataNodes.", [
      ["", leads ? 1 : 0],
    ]),
    metric(
      "qdfs_standby_cluster_available",
      "As qdfs_cluster_available, from a SuperNode that does not lead. Use it while none leads.",
      leads ? [] : [["", status.state === "unavailable" ? 0 : 1]],
    ),
    leads ? leaderGauges(status, asReported(map, status)) : "",
  ].join("");
}

function leaderGauges(status: StatusReply, map: ClusterMap): string {
  const { state, supernodes = [], supernodesMayFail = 0, nodes, raised, policy, adaptive, rebalance } = status;
  const partitions = partitionStates(map);
  const { moving = 0, waiting = 0 } = rebalance ?? {};
  const ofNodes = (value: (node: NodeStatus) => number) =>
    nodes.map((node) => [`{node="${nodeName(node.node.number)}"}`, value(node)] as const);
  const alarms = raised.map(({ node, alarm }) => [`{node="${nodeName(node)}",kind="${alarm.kind}"}`, alarm.count] as const);
  return [
    metric(
      "qdfs_supernode_up",
      "1 when the SuperNode answers the leader.",
      supernodes.map(({ number, up }) => [`{supernode="${superNodeName(number)}"}`, up ? 1 : 0]),
    ),
    metric(
      "qdfs_supernode_failures_tolerated",
      "How many more SuperNodes may fail, whichever they are, while the cluster can still change.",
      [["", supernodesMayFail]],
    ),
    metric("qdfs_cluster_ok", "1 when every replica of every partition is up and has room, and no shard is lost.", [
      ["", state === "ok" ? 1 : 0],
    ]),
    metric("qdfs_cluster_available", "1 when every file can be read and written.", [["", state === "unavailable" ? 0 : 1]]),
    metric(
      "qdfs_partitions",
      "Partitions by state. short: a replica is away or full. unwritable: files can only be read. unreadable: neither.",
      PARTITION_STATES.map((state) => [`{state="${state}"}`, partitions[state]]),
    ),
    metric(
      "qdfs_node_failures_tolerated",
      "How many more DataNodes may fail, whichever they are, before some file cannot be read or written.",
      [["", failuresTolerated(map, status.storage)]],
    ),
    metric("qdfs_rebalance_partitions", "Partitions that change their replicas or quorum now, or wait for it.", [
      [`{state="moving"}`, moving],
      [`{state="waiting"}`, waiting],
    ]),
    metric(
      "qdfs_repair_waiting_nodes",
      "DataNodes for which repair waits. space: the rest of the disk is kept for clients. placement: it is down, and no other may take its place.",
      [
        [`{reason="space"}`, raised.filter(({ alarm }) => alarm.kind === "repair-waits").length],
        [`{reason="placement"}`, raised.filter(({ alarm }) => alarm.kind === "replacement-waits").length],
      ],
    ),
    metric("qdfs_trash_reach_seconds", "How far back the trash is complete: its setting, or less after automatic purging.", [
      ["", (status.garbage?.trashReachMs || tombstoneGraceMs(policy)) / 1_000],
    ]),
    metric("qdfs_backup_timestamp_seconds", "When the SuperNode's state was last backed up, Unix epoch; 0: never.", [
      ["", status.backedUpAtMs / 1_000],
    ]),
    metric(
      "qdfs_node_up",
      "1 when the DataNode is up.",
      ofNodes(({ node }) => (node.state === NodeState.UP ? 1 : 0)),
    ),
    metric(
      "qdfs_node_suspicion",
      "Phi, the suspicion level: the higher, the less likely the DataNode is still alive (2 = suspect, 8 = down).",
      ofNodes(({ suspicion }) => suspicion),
    ),
    metric(
      "qdfs_node_flaps",
      "How often the DataNode vanished lately.",
      ofNodes(({ flaps }) => flaps),
    ),
    metric(
      "qdfs_node_held",
      "1 while the DataNode is held back because it comes and goes.",
      ofNodes(({ heldForMs }) => (heldForMs > 0 ? 1 : 0)),
    ),
    metric("qdfs_node_alarms", "Number of problems that each alarm reports, by DataNode and kind.", alarms),
    metric("qdfs_quorum_n", "Replicas of each partition, by the policy.", [["", policy.n]]),
    metric("qdfs_quorum_w", "Write quorum of the policy.", [["", policy.w]]),
    metric("qdfs_quorum_r", "Read quorum of the policy.", [["", policy.r]]),
    storageGauges(status),
    ...(adaptive === null ? [] : [adaptiveCounters(adaptive)]),
  ].join("");
}

function adaptiveCounters({ moves, failed }: AdaptiveStatus): string {
  const ends = [["done", moves] as const, ["failed", failed] as const];
  const values = ends.map(([end, count]) => [`{end="${end}"}`, count] as const);
  return metric("qdfs_quorum_moves_total", "Changes of an adaptive quorum, by how they ended.", values);
}
