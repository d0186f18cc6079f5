/** The state of the cluster: a table of the DataNodes, and everything else in words. */

import { nodeName } from "../base/ids.ts";
import type { Column } from "../base/table.ts";
import { formatCount, formatDuration, formatFiles, formatMany, formatPhi, formatSize } from "../base/units.ts";
import { formatCode } from "../cluster/capacity/storage.ts";
import { canHoldBytes } from "../cluster/capacity/total-space.ts";
import { laggingNodes } from "../cluster/health/lagging.ts";
import { STATE_NAMES } from "../cluster/health/state-names.ts";
import { NO_ADDRESS } from "../cluster/map/map.ts";
import { standingOf } from "../cluster/map/standing.ts";
import { machineName } from "../cluster/membership/places.ts";
import { currentQuorum, formerQuorum } from "../cluster/quorum/quorum-in-force.ts";
import { formatQuorum, quorumName } from "../cluster/quorum/quorum-spec.ts";
import type { AdaptiveStatus, Garbage, NodeStatus, Rebalance, StatusReply } from "../wire/generated/messages.ts";
import { type Node, NodeState, type Policy, Standing } from "../wire/generated/messages.ts";
import { badCopies } from "./copies.ts";

const STANDING_NAMES: Readonly<Record<Standing, string>> = {
  [Standing.MEMBER]: "member",
  [Standing.DRAINING]: "draining",
  [Standing.REPLACED]: "replaced",
  [Standing.DEAD]: "dead",
};

export interface NodeRow {
  readonly id: string;
  readonly grpc: string;
  readonly http: string;
  readonly zone: string;
  /** The machine that the DataNode runs on; empty if unknown. */
  readonly hostId: string;
  /** The machine and the path of the disk, as their owner knows them; empty if unknown or hidden. */
  readonly machine: string;
  readonly directory: string;
  readonly weight: number;
  readonly state: string;
  /** Whether partitions are placed on the DataNode: member, draining, replaced (while it is down), dead. */
  readonly standing: string;
  /** Whether its disk refuses new data. */
  readonly full: boolean;
  /** Whether its drain has finished. */
  readonly drained: boolean;
  /** Partitions of which it is a replica; while it drains, what is left to move. */
  readonly partitions: number;
  /** The files that are assigned to it. It may lack some of them, above all while it is down or catching up. */
  readonly files: number;
  /** The total size of `files`. Their chunks are spread over all DataNodes, so only `usedBytes` says what this one stores. */
  readonly bytes: number;
  readonly usedBytes: number;
  readonly shards: number;
  readonly shardBytes: number;
  readonly capacityBytes: number;
  readonly leads: number;
  readonly opsPerSec: number;
  readonly catchingUp: number;
  readonly badCopiesFound: number;
  /** How many of `badCopiesFound` had only missed a write. */
  readonly olderCopiesFound: number;
  readonly badCopiesRepaired: number;
  /** Phi, the suspicion level: a heartbeat that is this late still arrives in 1 of 10^phi cases. */
  readonly suspicion: number;
  /** How often the DataNode has gone down recently. */
  readonly flaps: number;
  /** How long it has to stay up until it is no longer held back; 0: it is not held back. */
  readonly heldForMs: number;
  readonly freeBytes: number;
  readonly version: string;
}

export function nodeRow(status: NodeStatus): NodeRow {
  const { node, partitions, files, bytes, usedBytes, capacityBytes, leads, opsPerSec, catchingUp, flaps, freeBytes, version } =
    status;
  const { badCopiesFound, badCopiesRepaired, olderCopiesFound = 0, shards = 0, shardBytes = 0 } = status;
  const { grpc, http, zone, hostId = "", weight } = node;
  const state = stateName(node);
  const standing = STANDING_NAMES[standingOf(node)];
  return {
    id: nodeName(node.number),
    grpc,
    http,
    zone,
    hostId,
    machine: machineName(node),
    directory: status.directory ?? "",
    weight,
    state,
    standing,
    full: node.state === NodeState.UP && node.full === true,
    drained: standingOf(node) === Standing.DRAINING && partitions === 0 && !status.mayHoldShards,
    partitions,
    files,
    bytes,
    usedBytes,
    shards,
    shardBytes,
    capacityBytes,
    leads,
    opsPerSec,
    catchingUp,
    badCopiesFound,
    olderCopiesFound,
    badCopiesRepaired,
    suspicion: Math.round(status.suspicion * 10) / 10,
    flaps,
    heldForMs: Math.round(status.heldForMs),
    freeBytes,
    version,
  };
}

/**
 * The fields of a DataNode's row whose changes are worth reporting to a watcher. Load, space and suspicion are left out, because
 * they change all the time.
 */
export function nodeNews(row: NodeRow): object {
  const { id, grpc, state, standing, partitions, catchingUp, heldForMs, badCopiesFound, badCopiesRepaired, version } = row;
  const copies = {
    isCatchingUp: catchingUp > 0,
    bad: badCopiesFound - badCopiesRepaired,
    areNone: partitions === 0,
    drained: row.drained,
  };
  return { id, grpc, state, standing, copies, isHeld: heldForMs > 0, version };
}

/**
 * The fields of the cluster's status whose changes are worth reporting to a watcher. Alarms are compared by kind, because their
 * text contains times.
 */
export function clusterNews({ policy, state, waitingFor, rebalance, nodes, raised, alarms, storage }: StatusReply): object {
  const { n, w, r, name, sinceMs } = policy;
  return {
    quorum: { n, w, r, name, isInForce: Boolean(sinceMs) },
    state,
    waitingFor,
    isMoving: rebalance !== null,
    code: formatCode(storage),
    nodes: nodes.map((node) => nodeNews(nodeRow(node))),
    alarms: [alarms.length, ...raised.map(({ node, alarm: { kind, count } }) => ({ node, kind, count }))],
  };
}

/** "draining" is shown only while the node is up: that it is suspect or down is more important. */
function stateName(node: Node): string {
  if (node.state === NodeState.UP && standingOf(node) === Standing.DRAINING) return "draining";
  return STATE_NAMES[node.state];
}

/** `isBrief` leaves out the partitions. */
export function formatNodeState(row: NodeRow, isBrief = true): string {
  const { state, standing, drained, partitions, catchingUp, heldForMs } = row;
  const words = [...new Set([state, standing])].flatMap((word) =>
    word === "member" ? [] : drained && word === "draining" ? "drained" : word,
  );
  if (standing !== "member" && !isBrief)
    words.push(partitions === 0 ? "no partitions assigned" : `${formatMany(partitions, "partition")} left`);
  if (row.full) words.push("full");
  if (catchingUp > 0) words.push(`catching up (${formatCount(catchingUp)})`);
  if (heldForMs > 0) words.push(`held back (${formatDuration(heldForMs)})`);
  return words.join(", ");
}

/**
 * The quorum as JSON: the wanted one, and since when it is in force. While it is not, `quorums` are those of the partitions now.
 */
export function quorumRow({ policy, quorums, adaptive }: StatusReply) {
  const { n, w, r, name, sinceMs } = policy;
  return {
    n,
    w,
    r,
    name,
    inForce: Boolean(sinceMs),
    since: sinceMs ? new Date(sinceMs).toISOString() : null,
    ...(sinceMs ? {} : { quorums }),
    ...(adaptive === null ? {} : { adaptive }),
  };
}

/** A line for each node that has found bad copies. Outdated ones alone get none, because healthy disks miss writes, too. */
export function formatBadCopies(rows: readonly NodeRow[]): readonly string[] {
  return rows
    .filter(({ badCopiesFound, olderCopiesFound }) => badCopiesFound > olderCopiesFound)
    .map(({ id, badCopiesFound: found, badCopiesRepaired: repaired, olderCopiesFound: older }) => {
      const harmless = older === 0 ? "" : `; ${formatCount(older)} had only missed a write`;
      return `${id}: ${badCopies(found)} (damaged, missing or old) found since it started, ${formatCount(repaired)} repaired${harmless}`;
    });
}

/** A line for each DataNode, by its name, that may lack files that its row counts: it is down, or has not caught up. */
export function formatUnconfirmed(rows: readonly NodeRow[]): Readonly<Record<string, string>> {
  const lines = rows
    .filter(({ state, files, catchingUp }) => files > 0 && (catchingUp > 0 || !["up", "draining"].includes(state)))
    .map(({ id, files }) => [id, `${id} should hold ${formatFiles(files)}, but may have missed recent writes`]);
  return Object.fromEntries(lines);
}

/** What the quorum in force means, for readers who do not know n, w and r. */
export function formatQuorumMeaning(status: StatusReply): string {
  const { n, w, r } = currentQuorum(status);
  const meaning = n === 1 ? "1 copy of each file" : `${n} copies of each file; a write needs ${w} and a read ${r}`;
  const lagging = laggingNodes(status).length === 0 ? "" : ", but some may be missing";
  const unfinished = status.policy.sinceMs || status.quorums.length === 0 ? "" : ", not in force yet";
  const change = formerQuorum(status) ? `; changing to ${formatQuorum(status.policy)}` : unfinished;
  return `${meaning} (quorum n=${n},w=${w},r=${r})${lagging}${change}`;
}

/** The quorum in words. */
export function formatQuorumStatus({ policy, quorums, waitingFor }: StatusReply): string {
  const quorum = `quorum ${quorumName(policy)} (n=${policy.n}, w=${policy.w}, r=${policy.r})`;
  if (policy.sinceMs) return `${quorum}, in force since ${new Date(policy.sinceMs).toISOString()}`;
  if (quorums.length === 0) return waitingFor === "" ? quorum : `${quorum}, in force once enough DataNodes have joined`;
  const shares = quorums.map(({ n, w, r, partitions, changing }) => {
    const words = `${formatMany(partitions, "partition")} with n=${n},w=${w},r=${r}`;
    return changing ? `${words}, changing` : words;
  });
  return `${quorum}, not in force yet: ${shares.join("; ")}`;
}

/** The progress of rebalancing, one or more lines. */
export function formatRebalance(rebalance: Rebalance): readonly string[] {
  const { moving, waiting, moved, files, chunks, sizeBytes } = rebalance;
  const parts = [
    `${formatCount(moving)} of ${formatMany(moving + waiting + moved, "partition")} in progress`,
    `${formatCount(moved)} done`,
  ];
  const verified = rebalance.verifiedBytes ? `, ${formatSize(rebalance.verifiedBytes)} verified` : "";
  const carried = `${formatFiles(files)}, ${formatMany(chunks, "chunk")} processed, ${formatSize(sizeBytes)} copied${verified}`;
  return [`rebalancing: ${parts.join(", ")}; ${carried}`, ...formatOutlook(rebalance, "  ")];
}

/** How much of a rebalancing is left, and what it waits for. The first line begins with `lead`. */
export function formatOutlook(rebalance: Rebalance, lead: string): readonly string[] {
  const { waitsFor, filesLeft = 0, remainingMs = 0 } = rebalance;
  const outlook = [
    `${Math.floor(100 * copiedShare(rebalance))} % complete`,
    ...(filesLeft > 0 ? [`${formatFiles(filesLeft)} left`] : []),
    ...(remainingMs > 0 ? [`about ${formatDuration(Math.ceil(remainingMs / 1_000) * 1_000)} to go`] : []),
  ];
  const waits = waitsFor.map((what) => `  waiting: ${what}`);
  return [`${lead}${outlook.join(", ")}`, ...waits];
}

/** The share of a rebalancing that is complete, from 0 to 1. */
export function copiedShare({ moving, waiting, moved, copied = 0 }: Rebalance): number {
  return Math.max(moved, copied) / Math.max(1, moving + waiting + moved);
}

/** What an adaptive quorum is doing. */
export function formatAdaptive({ w, r }: Policy, adaptive: AdaptiveStatus): string {
  const { wantedW, wantedR, reason, readsPerSec, writesPerSec, moves, failed } = adaptive;
  const wish = wantedW === w && wantedR === r ? "stays as it is" : `should become w=${wantedW},r=${wantedR}`;
  const tries = [`changed ${formatMany(moves, "time")}`, ...(failed > 0 ? [`${formatMany(failed, "change")} failed`] : [])];
  const rates = `${readsPerSec.toFixed(0)} reads and ${writesPerSec.toFixed(0)} writes per second`;
  return `the quorum ${wish} (${reason}); ${rates}; ${tries.join(", ")}`;
}

/** Describes the garbage that is still to be deleted. Empty if there is none. */
export function formatGarbage(garbage: Garbage | null | undefined): readonly string[] {
  if (!garbage || garbage.tombstones + garbage.orphanChunks + garbage.doomedChunks === 0) return [];
  const { tombstones, orphanChunks, orphanBytes, waitsFor } = garbage;
  const held = waitsFor === "" ? "" : `; cannot erase yet: ${waitsFor}`;
  return [
    `garbage: ${formatMany(tombstones, "tombstone")} on all nodes, ${formatMany(orphanChunks, "orphan chunk")} (${formatSize(orphanBytes)})${held}`,
  ];
}

/** The status keeps the last figures of a DataNode that is down. A table must not show them as current. */
function measured(title: string, cell: (row: NodeRow) => string): Column<NodeRow> {
  return { title, cell: (row) => (row.state === "down" ? "-" : cell(row)), right: true };
}

const USED = measured("bytes", (row) => (row.usedBytes + row.capacityBytes === 0 ? "-" : formatSize(row.usedBytes)));
const CAPACITY = measured("capacity", (row) => (row.capacityBytes === 0 ? "-" : formatSize(canHoldBytes(row))));
const ADDRESS: Column<NodeRow> = { title: "address", cell: (row) => (row.grpc === NO_ADDRESS ? "?" : row.grpc) };

/** What an owner needs to know of each disk. Whoever may not see the paths gets the addresses. */
export function diskColumns(rows: readonly NodeRow[]): readonly Column<NodeRow>[] {
  return [
    { title: "node", cell: (row) => row.id },
    { title: "state", cell: (row) => formatNodeState(row) },
    { title: "machine", cell: (row) => row.machine || "?" },
    rows.some(({ directory }) => directory !== "") ? { title: "disk", cell: (row) => row.directory || "?" } : ADDRESS,
    { ...USED, title: "used" },
    CAPACITY,
  ];
}

/**
 * All details. Columns that have the same value for all these nodes are left out. Scripts read this table by position, so its
 * columns keep their order.
 */
export function nodeColumns(rows: readonly NodeRow[]): readonly Column<NodeRow>[] {
  const when = (isShown: boolean, column: Column<NodeRow>): Column<NodeRow>[] => (isShown ? [column] : []);
  return [
    { title: "node", cell: (row) => row.id },
    { title: "state", cell: (row) => formatNodeState(row, false) },
    { title: "phi", cell: (row) => formatPhi(row.suspicion), right: true },
    { title: "flaps", cell: (row) => formatCount(row.flaps), right: true },
    ADDRESS,
    ...when(
      rows.some((row) => row.zone !== ""),
      { title: "zone", cell: (row) => row.zone },
    ),
    ...when(new Set(rows.map(({ hostId }) => hostId)).size > 1, { title: "host", cell: (row) => row.hostId || "?" }),
    ...when(
      rows.some((row) => row.weight !== 1),
      { title: "weight", cell: (row) => `${row.weight}`, right: true },
    ),
    { title: "files", cell: (row) => formatCount(row.files), right: true },
    USED,
    ...when(
      rows.some(({ shards }) => shards > 0),
      measured("shards", (row) => formatSize(row.shardBytes)),
    ),
    CAPACITY,
    { title: "home", cell: (row) => formatCount(row.leads), right: true },
    measured("ops/s", (row) => formatCount(Math.round(row.opsPerSec))),
    ...when(
      rows.some(({ directory }) => directory !== ""),
      { title: "disk", cell: (row) => row.directory || "?" },
    ),
  ];
}
