/** The SuperNode's /metrics, in the Prometheus exposition format. */

import { nodeName } from "../core/base/ids.ts";
import { metric } from "../core/base/metrics/exposition.ts";
import { asReported } from "../core/cluster/health/health.ts";
import { isLeaderless, superNodeName } from "../core/cluster/map/supernodes.ts";
import { currentQuorum } from "../core/cluster/quorum/quorum-in-force.ts";
import { tombstoneGraceMs } from "../core/cluster/retention/retention.ts";
import { PARTITION_STATES, partitionStates } from "../core/register/redundancy.ts";
import { type Figures, toleranceOf, withoutOutage } from "../core/register/tolerance.ts";
import type { AdaptiveStatus, NodeStatus, StatusReply } from "../core/wire/generated/messages.ts";
import { type ClusterMap, NodeState } from "../core/wire/generated/messages.ts";
import { storageGauges } from "./monitoring/storage-metrics.ts";

/**
 * Only the leader reports on the cluster, because the others would raise each alert again. They report under other names whether
 * files are available, so that an outage is noticed while none leads.
 */
export function gauges(status: StatusReply, map: ClusterMap, pendingFiles: number): string {
  const { mapVersion, files, bytes } = status;
  const leads = !isLeaderless(status);
  return [
    metric("qdfs_files", "Number of files in the catalogue, the SuperNode's index for listings.", [["", files]]),
    metric("qdfs_bytes", "Total size of the current versions of all files, before replication.", [["", bytes]]),
    metric("qdfs_map_version", "Version of the cluster map.", [["", mapVersion]]),
    metric("qdfs_catalogue_pending_files", "Files whose latest changes do not appear in listings yet.", [["", pendingFiles]]),
    metric("qdfs_supernode_leads", "1 if this SuperNode is the leader. Only the leader exports the metrics about DataNodes.", [
      ["", leads ? 1 : 0],
    ]),
    metric(
      "qdfs_standby_cluster_available",
      "The same as qdfs_cluster_available, but reported by a standby SuperNode. Use it while there is no leader.",
      leads ? [] : [["", status.state === "unavailable" ? 0 : 1]],
    ),
    leads ? leaderGauges(status, asReported(map, status)) : "",
  ].join("");
}

function leaderGauges(status: StatusReply, map: ClusterMap): string {
  const { state, supernodes = [], supernodesMayFail = 0, nodes, raised, policy, adaptive, rebalance } = status;
  const { n, w, r } = currentQuorum(map);
  const partitions = partitionStates(map);
  const tolerance = toleranceOf(map, status);
  const byEffect = (figures: Figures) =>
    Object.entries(figures).map(([effect, count]) => [`{effect="${effect}"}`, count] as const);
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
    metric("qdfs_supernode_failures_tolerated", "How many more SuperNodes can fail while the others still form a majority.", [
      ["", supernodesMayFail],
    ]),
    metric("qdfs_cluster_ok", "1 when every replica of every partition is up and has room, and no shard is lost.", [
      ["", state === "ok" ? 1 : 0],
    ]),
    metric("qdfs_cluster_available", "1 when every file can be read and written.", [["", state === "unavailable" ? 0 : 1]]),
    metric(
      "qdfs_partitions",
      "Partitions by state: short (a replica is unavailable or full), unwritable (only reads work) or unreadable.",
      PARTITION_STATES.map((state) => [`{state="${state}"}`, partitions[state]]),
    ),
    metric(
      "qdfs_node_failures_tolerated",
      "How many more DataNodes can fail, in the worst case, with every file still readable and writable.",
      [["", withoutOutage(tolerance.dataNodes)]],
    ),
    metric(
      "qdfs_disk_failures_tolerated",
      "How many more disks can fail, in the worst case, for reads (with listings and sign-ins), for writes, and without loss. -1 if too many have failed.",
      byEffect(tolerance.disks),
    ),
    metric(
      "qdfs_machine_failures_tolerated",
      "The same as qdfs_disk_failures_tolerated, but for machines.",
      byEffect(tolerance.machines ?? { reads: 0, writes: 0, loss: 0 }),
    ),
    metric(
      "qdfs_rebalance_partitions",
      "Partitions whose replicas or quorum are being changed (moving), or are queued for a change (waiting).",
      [
        [`{state="moving"}`, moving],
        [`{state="waiting"}`, waiting],
      ],
    ),
    metric(
      "qdfs_repair_waiting_nodes",
      "DataNodes whose repair is blocked, by reason: space (the free space is reserved for clients) or placement (the DataNode is down, and no other may take over its data).",
      [
        [`{reason="space"}`, raised.filter(({ alarm }) => alarm.kind === "repair-waits").length],
        [`{reason="placement"}`, raised.filter(({ alarm }) => alarm.kind === "replacement-waits").length],
      ],
    ),
    metric(
      "qdfs_trash_reach_seconds",
      "How long deleted files stay in the trash: the configured period, or less after automatic purging.",
      [["", (status.garbage?.trashReachMs || tombstoneGraceMs(policy)) / 1_000]],
    ),
    metric(
      "qdfs_backup_timestamp_seconds",
      "Unix time of the last backup of the SuperNode's state (not of the files), or 0 if there is none.",
      [["", status.backedUpAtMs / 1_000]],
    ),
    metric(
      "qdfs_node_up",
      "1 when the DataNode is up.",
      ofNodes(({ node }) => (node.state === NodeState.UP ? 1 : 0)),
    ),
    metric(
      "qdfs_node_suspicion",
      "Phi, which grows while the DataNode's heartbeat is overdue. The DataNode counts as suspect at 2, and as down at 8.",
      ofNodes(({ suspicion }) => suspicion),
    ),
    metric(
      "qdfs_node_flaps",
      "How often the DataNode has recently gone down without announcing a shutdown.",
      ofNodes(({ flaps }) => flaps),
    ),
    metric(
      "qdfs_node_held",
      "1 while other DataNodes are preferred, because this DataNode has repeatedly gone down and up.",
      ofNodes(({ heldForMs }) => (heldForMs > 0 ? 1 : 0)),
    ),
    metric("qdfs_node_alarms", "Number of problems that each alarm reports, by DataNode and kind.", alarms),
    metric("qdfs_quorum_n", "The number of replicas of each file (N). It changes once a change of the quorum has ended.", [
      ["", n],
    ]),
    metric("qdfs_quorum_w", "The number of replicas that must store a write (W).", [["", w]]),
    metric("qdfs_quorum_r", "The number of replicas that must answer a read (R).", [["", r]]),
    storageGauges(status),
    ...(adaptive === null ? [] : [adaptiveCounters(adaptive)]),
  ].join("");
}

function adaptiveCounters({ moves, failed }: AdaptiveStatus): string {
  const ends = [["done", moves] as const, ["failed", failed] as const];
  const values = ends.map(([end, count]) => [`{end="${end}"}`, count] as const);
  return metric("qdfs_quorum_moves_total", "Changes of an adaptive quorum, by result: done or failed.", values);
}
