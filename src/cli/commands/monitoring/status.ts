import { Command, Option } from "clipanion";
import { Exit } from "../../../core/base/errors.ts";
import { oneLine } from "../../../core/base/text.ts";
import { formatFiles, formatSize } from "../../../core/base/units.ts";
import { asReported } from "../../../core/cluster/health/health.ts";
import type { MirrorStatus } from "../../../core/cluster/health/mirror-status.ts";
import { storeLevelOf } from "../../../core/cluster/levels/store-level.ts";
import { upIn } from "../../../core/cluster/map/up-nodes.ts";
import { formatTrashReach } from "../../../core/cluster/retention/retention.ts";
import { awaitedPath, diskFindings } from "../../../core/doctor/disks.ts";
import { awayIn } from "../../../core/doctor/exposure.ts";
import { machinesDown, statusHeadline } from "../../../core/doctor/headline.ts";
import { statusTolerance } from "../../../core/register/tolerance.ts";
import { formatAlarms } from "../../../core/views/alarms.ts";
import {
  clusterNews,
  diskColumns,
  formatAdaptive,
  formatBadCopies,
  formatGarbage,
  formatOutlook,
  formatQuorumMeaning,
  formatQuorumStatus,
  formatRebalance,
  formatUnconfirmed,
  type NodeRow,
  nodeColumns,
  nodeRow,
  quorumRow,
} from "../../../core/views/cluster.ts";
import { formatMirrorLine, mirrorRow } from "../../../core/views/mirrors.ts";
import { formatStorageStatus } from "../../../core/views/storage.ts";
import { formatSuperNodes, SUPERNODE_COLUMNS, superNodeNews, superNodeRows } from "../../../core/views/supernodes.ts";
import { formatTolerance } from "../../../core/views/tolerance.ts";
import { formatWorkers, workerRows } from "../../../core/views/workers.ts";
import type { ClusterMap, StatusReply } from "../../../core/wire/generated/messages.ts";
import { askForDiskProblems } from "../../administration/disk-problems.ts";
import { mirrorsIfAny } from "../../administration/mirrors-if-any.ts";
import { newestMap } from "../../administration/newest-map.ts";
import { ClientCommand } from "../../base/base-command.ts";
import { watchFlag } from "../../flags/options.ts";
import { type Row, show } from "../../output/live.ts";
import { type Output, table } from "../../output/output.ts";

const LEGEND = `
map version  counts the changes of the cluster's members and settings
store level  the version of the formats; all programs must have the same
n, w, r      each file has n copies; a write needs w of them and a read r
garbage      records of deleted files (tombstones) and unused pieces of large
             files (orphan chunks), which are erased in the background
phi          grows while a heartbeat is overdue: 2 is suspect, 8 is down
flaps        how often the DataNode went down recently
weight       its share of the files, relative to the other DataNodes
files        the files that the DataNode should hold; to see which of them it
             does hold, run \`qdfs ls -r --node NODE\`
bytes        what it stores, including old versions, the trash and its database
capacity     what it stores, plus the room that is left for it on its disk
home         the partitions (groups of files) whose writes it coordinates`;

export class StatusCommand extends ClientCommand {
  static override paths = [["status"]];
  static override usage = Command.Usage({
    details: `
      Shows the state of the cluster. ok: every file can be read and written, and no copy is missing. degraded: copies or shards
      are missing or damaged, a disk is full, or no SuperNode leads. unavailable: some files cannot be read or written. The exit
      code is 5 if the cluster is unavailable, also with --json, and otherwise 0. \`qdfs doctor\` fails for a degraded one, too.

      The first line is the verdict. A further line says how many disks and machines may fail for reads, for writes, and without
      loss of data. The table has the machine and the path of each disk, if your token covers all files. -v adds
      the details, and explains them on stderr. --json always has them.

      The store level is the version of the stored format. Servers of another level are refused, and are named in the alarms.
      With several SuperNodes, the output names the leader, and says how many more of them may fail before the cluster can no longer be reconfigured.

      --workers adds the background workers of each DataNode and of the SuperNode that answers, such as scrub, repair,
      rebalancing and garbage collection, with their state and progress.

      Without a terminal, --watch prints the state again when a server goes up or down, an alarm is raised or cleared, or the
      quorum changes. Changes of the load or the number of files do not print it again.
    `,
    examples: [
      ["The cluster at a glance", "$0 status"],
      ["All details, with explanations", "$0 status -v"],
      ["See it change", "$0 status --watch"],
      ["What runs in the background", "$0 status --workers"],
      ["Print JSON, for scripts", "$0 status --json"],
    ],
  });

  readonly watch = watchFlag();
  readonly workers = Option.Boolean("--workers", false, { description: "also show the background workers and their progress" });

  protected override readonly reportsOutage = true;

  override async run(output: Output): Promise<Exit> {
    const isBrief = !this.verbose;
    const layout = { isBrief, withWorkers: this.workers };
    return await this.withClient(async (client) => {
      let isAvailable = true;
      const read = async () => {
        const status = await client.status({ partitions: true, eventual: this.watch, workers: this.workers });
        isAvailable = status.state !== "unavailable";
        const map = await newestMap(client, status);
        const mirrors = await mirrorsIfAny(client, status);
        const diskProblems = await askForDiskProblems(map);
        const disks = diskFindings({ map, diskProblems });
        const nodes = status.nodes.map((one) => ({
          ...one,
          directory: awaitedPath(map, diskProblems, one.node.number) ?? one.directory ?? "",
        }));
        const alarms = [...disks.map(({ what }) => what), ...status.alarms];
        const remarks = output.options.json || isBrief ? {} : formatUnconfirmed(status.nodes.map(nodeRow));
        return { rows: [rowOf(map, { ...status, nodes, alarms }, layout, mirrors)], remarks };
      };
      await show(output, { read }, this.watch);
      if (!output.options.json) output.explain(LEGEND);
      return isAvailable || this.watch ? Exit.DONE : Exit.UNAVAILABLE;
    });
  }
}

interface Layout {
  readonly isBrief: boolean;
  readonly withWorkers: boolean;
}

/** Fits on a screen of 24 lines for twelve disks, also while a machine is down and its data is rebuilt. */
function summaryOf(map: ClusterMap, status: StatusReply, mirrors: readonly MirrorStatus[] = []): readonly string[] {
  const { clusterId, policy, state, files, bytes, waitingFor, rebalance, garbage } = status;
  const place = ({ machine, directory }: NodeRow): string => `${machine} ${directory}`;
  const nodes = status.nodes.map(nodeRow).sort((a, b) => place(a).localeCompare(place(b), "en", { numeric: true }));
  const reported = asReported(map, status);
  const up = upIn(reported);
  const silent = machinesDown(reported, awayIn(reported, up), status);
  const { sentence } = statusHeadline(map, status);
  return [
    sentence,
    `cluster ${clusterId}: ${state}; ${formatFiles(files)}, ${formatSize(bytes)}`,
    ...formatSuperNodes(status),
    formatQuorumMeaning(status),
    formatTolerance(statusTolerance(map, status)),
    ...(sentence.includes(waitingFor) ? [] : [waitingFor]),
    ...(rebalance === null ? [] : formatOutlook(rebalance, "rebalancing: ").slice(0, 2)),
    // The second line, if there is one, is the worst that can be said.
    ...formatStorageStatus(status).slice(0, 2),
    ...(garbage?.trashReachMs ? [formatTrashReach(policy, garbage.trashReachMs)] : []),
    ...mirrors.map(formatMirrorLine),
    ...(nodes.length === 0 ? [] : ["", table(nodes, diskColumns(nodes))]),
    ...formatAlarms(reported, status.alarms, silent).map((alarm) => `! ${oneLine(alarm)}`),
  ];
}

function detailsOf(map: ClusterMap, status: StatusReply, mirrors: readonly MirrorStatus[] = []): readonly string[] {
  const { clusterId, mapVersion, policy, state, files, bytes, alarms, waitingFor, rebalance, garbage, adaptive } = status;
  const nodes = status.nodes.map(nodeRow);
  const supernodes = superNodeRows(status);
  const storeLevel = storeLevelOf(map);
  const { sentence } = statusHeadline(map, status);
  return [
    sentence,
    `cluster ${clusterId}: ${state}, map version ${mapVersion}${storeLevel === 0 ? "" : `, store level ${storeLevel}`}`,
    ...formatSuperNodes(status),
    formatQuorumStatus(status),
    formatTolerance(statusTolerance(map, status)),
    ...(adaptive === null ? [] : [formatAdaptive(policy, adaptive)]),
    `${formatFiles(files)}, ${formatSize(bytes)}`,
    ...(sentence.includes(waitingFor) ? [] : [waitingFor]),
    ...(rebalance === null ? [] : formatRebalance(rebalance)),
    ...formatStorageStatus(status),
    ...formatGarbage(garbage),
    ...(garbage?.trashReachMs ? [formatTrashReach(policy, garbage.trashReachMs)] : []),
    ...mirrors.map(formatMirrorLine),
    ...(nodes.length === 0 ? [] : ["", table(nodes, nodeColumns(nodes))]),
    ...formatBadCopies(nodes),
    ...(supernodes.length < 2 ? [] : ["", table(supernodes, SUPERNODE_COLUMNS)]),
    ...(alarms.length === 0 ? [] : ["", ...alarms.map((alarm) => `! ${oneLine(alarm)}`)]),
  ];
}

function rowOf(map: ClusterMap, status: StatusReply, layout: Layout, mirrors?: readonly MirrorStatus[]): Row {
  const { clusterId, mapVersion, policy, state, files, bytes, alarms, waitingFor, rebalance, garbage } = status;
  const nodes = status.nodes.map(nodeRow);
  const supernodes = superNodeRows(status);
  const storeLevel = storeLevelOf(map);
  const quorum = quorumRow(status);
  const fields = {
    clusterId,
    mapVersion,
    quorum,
    state,
    files,
    bytes,
    nodes,
    supernodes,
    supernodesMayFail: status.supernodesMayFail ?? 0,
    tolerance: statusTolerance(map, status),
    alarms,
    waitingFor,
    rebalance,
    garbage,
    autoPurge: policy.autoPurge ?? false,
    keepFreePercent: policy.keepFreePercent ?? 0,
    storeLevel,
    storage: status.storage ?? null,
    mirrors: mirrors?.map(mirrorRow) ?? null,
    ...(layout.withWorkers && { workers: workerRows(status) }),
  };
  const lines = (layout.isBrief ? summaryOf : detailsOf)(map, status, mirrors);
  return {
    key: clusterId,
    json: fields,
    words: [...lines, ...(layout.withWorkers ? ["", ...formatWorkers(status)] : [])].join("\n"),
    news: [clusterNews(status), superNodeNews(status)],
  };
}
