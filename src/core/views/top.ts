/** `qdfs top`: the cluster on one screen. Pure. */

import { type Column, tableLines } from "../base/table.ts";
import { formatCount, formatFiles, formatMany, formatSize } from "../base/units.ts";
import { canHoldBytes } from "../cluster/capacity/total-space.ts";
import { asReported } from "../cluster/health/health.ts";
import { upIn } from "../cluster/map/up-nodes.ts";
import { currentQuorum } from "../cluster/quorum/quorum-in-force.ts";
import { ANY_REQUEST, exposures, reachesOtherFiles, stoppedBy } from "../doctor/exposure.ts";
import { type Headline, statusHeadline } from "../doctor/headline.ts";
import { type Tolerance, toleranceOf, withoutOutage } from "../register/tolerance.ts";
import type { ClusterEvent, ClusterMap, HistoryReply, Rebalance, StatusReply } from "../wire/generated/messages.ts";
import { copiedShare, nodeRow } from "./cluster.ts";
import { type EventRow, eventLine, eventRow } from "./events.ts";
import { formatRate, formatResponseTime, type HistoryRow, historyRows } from "./history.ts";
import { responseTimes } from "./response-times.ts";
import { formatTolerance } from "./tolerance.ts";

export interface TopInput {
  readonly map: ClusterMap;
  /** With the response times of the DataNodes. */
  readonly status: StatusReply;
  readonly history: HistoryReply;
  /** Recent events, oldest first. */
  readonly events: readonly ClusterEvent[];
  readonly wallMs: number;
}

export interface TopNode {
  readonly id: string;
  readonly zone: string;
  readonly state: string;
  readonly opsPerSec: number;
  /** The DataNode's write latency as measured by the others. Null if it was not measured. */
  readonly storeMs: number | null;
  readonly usedBytes: number;
  /** The DataNode's capacity. */
  readonly capacityBytes: number;
  readonly catchingUp: number;
  /** Partitions that could not be read or written if it failed, too. Null: it is down. */
  readonly ifItDied: number | null;
  /** Whether S3 requests for the files of other partitions could then fail, too, for lack of settings or users. */
  readonly stopsOtherFiles: boolean;
  /** Whether those partitions could still be read. */
  readonly stopsOnlyWrites: boolean;
}

export interface Top {
  readonly time: string;
  readonly clusterId: string;
  readonly headline: Headline;
  /** How many more DataNodes may fail, whichever they are, before some file cannot be read or written. */
  readonly failuresTolerated: number;
  readonly tolerance: Tolerance;
  readonly quorum: { readonly n: number; readonly w: number; readonly r: number };
  readonly files: number;
  readonly bytes: number;
  /** The load of the last minutes, oldest first. */
  readonly load: readonly HistoryRow[];
  readonly nodes: readonly TopNode[];
  readonly rebalance: Rebalance | null;
  readonly events: readonly EventRow[];
}

export function topOf({ map, status, history, events, wallMs }: TopInput): Top {
  const reported = asReported(map, status);
  const tolerance = toleranceOf(reported, status);
  const { n, w, r } = currentQuorum(status);
  const [all] = history.series;
  const times = new Map(responseTimes(status.nodes).map(({ node, storeMs }) => [node, storeMs]));
  const stops = new Map(exposures(reported, upIn(reported)).map((exposure) => [exposure.node, exposure]));
  return {
    time: new Date(wallMs).toISOString(),
    clusterId: status.clusterId,
    headline: statusHeadline(map, status),
    failuresTolerated: withoutOutage(tolerance.dataNodes),
    tolerance,
    quorum: { n, w, r },
    files: status.files,
    bytes: status.bytes,
    load: all === undefined ? [] : historyRows(history, all),
    nodes: status.nodes.map((one): TopNode => {
      const { id, zone, state, opsPerSec, usedBytes, catchingUp } = nodeRow(one);
      const capacityBytes = canHoldBytes(one);
      const storeMs = times.get(id) ?? null;
      const exposure = stops.get(one.node.number);
      const ifItDied = exposure ? stoppedBy(exposure) : null;
      const stopsOtherFiles = exposure !== undefined && reachesOtherFiles(reported, exposure);
      const impact = { ifItDied, stopsOtherFiles, stopsOnlyWrites: Boolean(ifItDied) && exposure?.unreadable.length === 0 };
      return { id, zone, state, opsPerSec, storeMs, usedBytes, capacityBytes, catchingUp, ...impact };
    }),
    rebalance: status.rebalance,
    events: events.map(eventRow),
  };
}

/** The sort orders of the DataNodes. The most interesting DataNodes come first. */
const ORDERS = {
  name: () => 0,
  "operations per second": (a, b) => b.opsPerSec - a.opsPerSec,
  "time to store": (a, b) => (b.storeMs ?? 0) - (a.storeMs ?? 0),
  "full disks": (a, b) => shareUsed(b) - shareUsed(a),
} as const satisfies Readonly<Record<string, (a: TopNode, b: TopNode) => number>>;

export type Order = keyof typeof ORDERS;

export function orderAfter(order: Order): Order {
  const all = Object.keys(ORDERS) as Order[];
  return all[(all.indexOf(order) + 1) % all.length] ?? order;
}

const SPARK = "▁▂▃▄▅▆▇█";
const SPARK_WIDTH = 24;
const BAR_WIDTH = 8;
const MARKS = { critical: "!! ", warning: "!  ", note: "" } as const;

/** The screen as lines. `rows`: how many there is room for; the last events fill what is left. */
export function topLines(top: Top, order: Order, rows: number): readonly string[] {
  const { quorum, files, bytes, load, nodes, rebalance, events } = top;
  const summary = [`n=${quorum.n} w=${quorum.w} r=${quorum.r}`, formatFiles(files), formatSize(bytes)].join("   ");
  const lines = [
    `cluster ${top.clusterId}   ${summary}   ${top.time.slice(11, 19)}Z`,
    `${MARKS[top.headline.severity]}${top.headline.sentence}`,
    formatTolerance(top.tolerance),
    "",
    ...loadLines(load),
    "",
    ...tableLines(nodes.toSorted(ORDERS[order]), nodeColumns(nodes), Number.POSITIVE_INFINITY), // the screen cuts long lines
    ...(rebalance === null ? [] : ["", formatMoves(rebalance)]),
  ];
  const latest = events.slice(-Math.max(0, rows - lines.length - 2)).map(eventLine);
  return latest.length === 0 || rows - lines.length < 3 ? lines : [...lines, "", "lately", ...latest.toReversed()];
}

function loadLines(load: readonly HistoryRow[]): readonly string[] {
  const recent = load.slice(-SPARK_WIDTH);
  const now = recent.at(-1);
  const line = (name: string, rate: "readsPerSec" | "writesPerSec", time: "readP99Ms" | "writeP99Ms") =>
    [
      name.padEnd(6),
      `${formatRate(now?.[rate] ?? 0)}/s`.padStart(10),
      spark(recent.map((row) => row[rate])),
      formatResponseTime(now?.[time] ?? null).padStart(9),
      spark(recent.map((row) => row[time] ?? 0)),
    ].join("  ");
  return [
    `${"".padEnd(6)}  ${"now".padStart(10)}  ${"2 min".padEnd(SPARK_WIDTH)}  p99 latency`,
    line("reads", "readsPerSec", "readP99Ms"),
    line("writes", "writesPerSec", "writeP99Ms"),
  ];
}

/** One character for each value, relative to the highest. Blank: 0. */
function spark(values: readonly number[]): string {
  const most = Math.max(...values);
  const character = (value: number) => (value === 0 ? " " : (SPARK[Math.ceil((value / most) * SPARK.length) - 1] ?? " "));
  return values.map(character).join("").padStart(SPARK_WIDTH);
}

function shareUsed({ usedBytes, capacityBytes }: TopNode): number {
  return capacityBytes === 0 ? 0 : Math.min(1, usedBytes / capacityBytes);
}

function bar(share: number): string {
  const full = Math.round(share * BAR_WIDTH);
  return `${"█".repeat(full)}${"░".repeat(BAR_WIDTH - full)} ${`${Math.round(share * 100)}`.padStart(3)}%`;
}

function nodeColumns(nodes: readonly TopNode[]): readonly Column<TopNode>[] {
  const isDown = ({ ifItDied }: TopNode) => ifItDied === null;
  return [
    { title: "node", cell: ({ id }) => id },
    ...(nodes.some(({ zone }) => zone !== "") ? [{ title: "zone", cell: ({ zone }: TopNode) => zone }] : []),
    { title: "state", cell: (node) => (isDown(node) ? node.state.toUpperCase() : node.state) },
    { title: "ops/s", cell: ({ opsPerSec }) => formatRate(Math.round(opsPerSec)), right: true },
    { title: "store", cell: ({ storeMs }) => formatResponseTime(storeMs), right: true },
    { title: "disk", cell: (node) => bar(shareUsed(node)) },
    { title: "behind", cell: (node) => (isDown(node) ? "?" : formatCount(node.catchingUp)), right: true },
    { title: "if it failed", cell: formatFailureImpact },
  ];
}

function formatFailureImpact({ ifItDied: partitions, stopsOtherFiles, stopsOnlyWrites }: TopNode): string {
  if (partitions === null) return "-";
  if (stopsOtherFiles) return ANY_REQUEST;
  if (stopsOnlyWrites) return `writes to ${formatMany(partitions, "partition")} stop`;
  return partitions === 0 ? "nothing stops" : `${formatMany(partitions, "partition")} stop${partitions === 1 ? "s" : ""}`;
}

function formatMoves(rebalance: Rebalance): string {
  const { moving, waiting, moved, sizeBytes } = rebalance;
  const all = moving + waiting + moved;
  const share = copiedShare(rebalance);
  return `rebalancing  ${bar(share)}  ${formatCount(moving)} of ${formatMany(all, "partition")} in progress, ${formatSize(sizeBytes)} copied`;
}
