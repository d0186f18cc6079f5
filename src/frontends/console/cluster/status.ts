/** The cluster status for the web console, computed from the same observations and functions as `qdfs doctor`. Pure. */

import { type NodeNumber, nodeName } from "../../../core/base/ids.ts";
import { formatCount, formatMany, formatSize } from "../../../core/base/units.ts";
import { VERSION } from "../../../core/base/version.ts";
import { DIRECT_SHARDS_GAIN } from "../../../core/cluster/capacity/code-advice.ts";
import { formatCode, formatStorageWork, thinStripes } from "../../../core/cluster/capacity/storage.ts";
import { canHoldBytes, roomBytesOf, totalSpaceOf } from "../../../core/cluster/capacity/total-space.ts";
import { fittingBytesOf } from "../../../core/cluster/capacity/usable-space.ts";
import { alarmAbout } from "../../../core/cluster/health/alarm.ts";
import { newestBackup } from "../../../core/cluster/health/backup-status.ts";
import { lacksReplicas } from "../../../core/cluster/health/health.ts";
import { laggingNodes } from "../../../core/cluster/health/lagging.ts";
import type { MirrorStatus } from "../../../core/cluster/health/mirror-status.ts";
import { isReplica } from "../../../core/cluster/map/map.ts";
import { distinctSets } from "../../../core/cluster/map/replica-sets.ts";
import { isLeaderless } from "../../../core/cluster/map/supernodes.ts";
import { formatPlace, machineName, nodeLabel, nodeLabelIn, placeOf } from "../../../core/cluster/membership/places.ts";
import { currentQuorum, formerQuorum } from "../../../core/cluster/quorum/quorum-in-force.ts";
import { byCause } from "../../../core/doctor/causes.ts";
import { diagnose, isHealthy } from "../../../core/doctor/diagnose.ts";
import { waysToGrow } from "../../../core/doctor/disk-advice.ts";
import { shortOf } from "../../../core/doctor/exposure.ts";
import type { DoctorFinding } from "../../../core/doctor/finding.ts";
import { type Headline, observedHeadline } from "../../../core/doctor/headline.ts";
import { mirrorFindings } from "../../../core/doctor/mirrors.ts";
import { answering, ledStatus, type Observations } from "../../../core/doctor/observations.ts";
import { codeFinding } from "../../../core/doctor/shards.ts";
import { backupFindings } from "../../../core/doctor/store-backups.ts";
import { observedSuperNodes } from "../../../core/doctor/supernodes.ts";
import { toleranceOf } from "../../../core/register/tolerance.ts";
import { formatNodeState, type NodeRow, nodeRow } from "../../../core/views/cluster.ts";
import { layoutOf } from "../../../core/views/layout-figures.ts";
import { formatLeader, formatMayFail, formatSuperNodeState, superNodeRows } from "../../../core/views/supernodes.ts";
import { formatTolerance } from "../../../core/views/tolerance.ts";
import { type Node as MapNode, NodeState, type ReplicaSet } from "../../../core/wire/generated/messages.ts";
import { capital } from "../models/capital.ts";
import type { Backup, Command, Copy, Mirror, Node, ShownFinding, Status, SuperNode } from "../models/model.ts";
import { failureImpacts } from "./failure-impact.ts";
import { singleNodeFindings, singleNodeHeadline } from "./single-node.ts";

export function statusOf(examined: Observations): Status {
  const observations = { ...examined, isBrief: true };
  const { map, status } = observations;
  const live = answering(observations);
  const { n, w, r, name } = currentQuorum(map);
  const incomplete = map.partitions.flatMap((configuration, partition) => (lacksReplicas(map, configuration) ? [partition] : []));
  const cramped = lackingRoom(observations, n);
  const isSingle = map.nodes.length === 1 && n === 1;
  const findings = (isSingle ? singleNodeFindings : byCause)(withCodeAdvice(diagnose(observations), observations));
  const said = observedHeadline(observations);
  const backup = shownBackup(observations);
  const [addition = "", ...laterAdditions] = waysToGrow(map);
  const impacts = failureImpacts(observations, said.severity === "critical");
  return {
    address: map.supernodes[0] ?? "",
    superNodes: shownSuperNodes(observations),
    superNodeList: listedSuperNodes(observations),
    version: status?.version ?? VERSION,
    headline: withRisk(shownHeadline(isSingle ? singleNodeHeadline(said, live.size > 0) : said, findings), n, backup),
    quorum: { n, w, r, name, sinceMs: map.policy.sinceMs || null },
    nextQuorum: formerQuorum(map) ? { n: map.policy.n, w: map.policy.w, r: map.policy.r } : null,
    spare: spareCopies(observations, live),
    partitions: { all: map.partitions.length, short: new Set([...shortOf(map, live), ...incomplete]).size },
    storage: shownStorage(observations),
    stored:
      status === undefined ? null : { files: status.files, sizeBytes: status.bytes, savedBytes: status.savedBytes || undefined },
    capacity: capacityOf(observations),
    forecast: shownForecast(observations),
    mirrors: observations.mirrors?.map((mirror) => shownMirror(observations, mirror)) ?? null,
    backup,
    backedUpAtMs: status?.backedUpAtMs ?? null,
    findings: findings.map((one, at) => shownFinding(one, findings.slice(0, at))),
    nodes: map.nodes.map((node) => ({
      ...shownNode(observations, node, impacts.get(node.number)),
      mayLackCopies: cramped.has(node.number),
    })),
    addition: shownCommand(addition),
    laterAdditions: laterAdditions.map(shownCommand),
    moves: status?.rebalance ?? null,
  };
}

/** The DataNodes that answer, but miss writes for lack of room. What they say themselves is newer than the status. */
function lackingRoom(observations: Observations, copies: number): ReadonlySet<NodeNumber> {
  const { map, status } = observations;
  const reported = (status ? laggingNodes(status) : []).flatMap(({ node, cause }) => (cause === "no-room" ? node : []));
  const full = map.nodes.flatMap(({ number, full }) => (full && copies > 1 ? number : []));
  return new Set([...reported, ...full]).intersection(answering(observations));
}

/** Counts the DataNodes that are not down, as `df` on a mount does. */
function capacityOf({ map, status }: Observations): Status["capacity"] {
  const up = status?.nodes.filter(({ node, version }) => node.state !== NodeState.DOWN && version !== "") ?? [];
  if (up.length === 0) return null;
  const total = totalSpaceOf(up);
  const roomBytes = fittingBytesOf(map, up, roomBytesOf);
  return { ...total, capacityBytes: total.usedBytes + total.roomBytes, roomBytes, nodes: up.length };
}

function shownForecast(observations: Observations): Status["forecast"] {
  const status = ledStatus(observations);
  if (status === undefined) return null;
  return status.nodes.flatMap((report) => {
    const { node } = report;
    const words = node.full ? "the disk is full" : alarmAbout(status, node.number, "full-soon")?.words[0];
    if (words === undefined) return [];
    return status.nodes.length === 1 ? words : `${nodeLabel(report)}: ${words}`;
  });
}

function shownBackup({ backups }: Observations): Backup | null {
  if (backups === undefined) return null;
  const newest = newestBackup(backups);
  return {
    newest: newest === undefined ? null : { target: newest.target, ageMs: newest.ageMs },
    hasProblem: backupFindings({ backups }).some(({ severity }) => severity !== "note"),
  };
}

function shownMirror(observations: Observations, mirror: MirrorStatus): Mirror {
  const { bucket, source, state, completeAtMs, ageMs, failedCount } = mirror;
  const problem = mirrorFindings({ ...observations, mirrors: [mirror] }).find(({ severity }) => severity !== "note");
  const other = problem?.kind === "mirror-unreadable" ? "lacks permissions" : "behind";
  const trouble = failedCount > 0 ? `cannot copy ${formatMany(failedCount, "object")}` : other;
  return {
    bucket,
    source,
    severity: problem?.severity ?? "note",
    state: state === "running" && problem !== undefined ? trouble : state,
    behindMs: completeAtMs === 0 ? null : ageMs,
  };
}

/** The short headline appears in every view, so it must not report a healthy cluster while there are problems. */
function shownHeadline(said: Headline, findings: readonly DoctorFinding[]): Headline {
  const wrong = findings.filter(({ severity }) => severity !== "note");
  const [worst] = wrong;
  if (said.severity !== "note" || worst === undefined) return said;
  return { ...said, severity: worst.severity, short: formatMany(wrong.length, "problem") };
}

/** With one copy, all is well only if a backup is known. The backups are unknown for a moment after the console opens. */
function withRisk(said: Headline, copies: number, backup: Backup | null): Status["headline"] {
  if (copies > 1 || backup?.newest) return said;
  const isWell = said.severity === "note";
  if (backup === null) return isWell ? { ...said, short: "One copy" } : said;
  const risk = "qdfs has only one copy and no backup of the files, so a failed disk could lose them.";
  return { ...said, ...(isWell && { severity: "warning", short: "No backup" }), risk };
}

function shownSuperNodes({ status }: Observations): Status["superNodes"] {
  const { supernodes = [] } = status ?? {};
  if (status === undefined || supernodes.length < 2) return null;
  const up = supernodes.filter((member) => member.up).length;
  const severity = up < supernodes.length || isLeaderless(status) ? "warning" : "note";
  return { severity, leader: formatLeader(status), margin: `${up} of ${supernodes.length} up, ${formatMayFail(status)}` };
}

function listedSuperNodes(observations: Observations): readonly SuperNode[] {
  const rows = superNodeRows(observations.status ?? {});
  return observedSuperNodes(observations).map(({ name: id, address, silence }) => {
    if (silence !== undefined) return { id, address, severity: "warning", state: "does not answer" };
    const row = rows.length > 1 ? rows.find((one) => one.id === id) : undefined;
    return { id, address, severity: row?.state === "down" ? "warning" : "note", state: row ? formatSuperNodeState(row) : "up" };
  });
}

/** The doctor suggests a code only once much is stored. The console does so from the start, as `qdfs storage` does. */
function withCodeAdvice(findings: readonly DoctorFinding[], observations: Observations): readonly DoctorFinding[] {
  const { map, status, offersDirectShards } = observations;
  // A change of the storage is no advice for a cluster that has a problem.
  if (!status || !isHealthy(findings) || findings.some(({ kind }) => kind === "code-fits")) return findings;
  if (map.storage)
    return offersDirectShards && !map.storage.directShards
      ? [...findings, codeFinding(map.storage, DIRECT_SHARDS_GAIN, "--direct-shards")]
      : findings;
  const { moreSpace, usableBytes = 0 } = layoutOf(map, status) ?? {};
  if (!moreSpace) return findings;
  const gain = `${formatSize(moreSpace.usableBytes)} usable for large files, instead of ${formatSize(usableBytes)}`;
  return [...findings, codeFinding(moreSpace, `the erasure code ${formatCode(moreSpace)} would make ${gain}`)];
}

function shownStorage({ map, status }: Observations): Status["storage"] {
  const storage = status?.storage;
  if (!storage) return map.storage ? { severity: "note", code: formatCode(map.storage), words: "no SuperNode answers" } : null;
  const { unreadable, shardBytes, copyBytes, settled } = storage;
  const [code, thin] = [formatCode(storage), thinStripes(storage)];
  const waits = storage.waitsFor.map((what) => `waiting for ${what}`);
  const work = settled ? undefined : [formatStorageWork(storage), ...waits].join("; ");
  if (unreadable > 0)
    return { severity: "critical", code, work, words: `${formatMany(unreadable, "chunk")} with too few shards` };
  if (thin > 0) return { severity: "warning", code, work, words: `${formatMany(thin, "chunk")} short of shards` };
  const bytes = `${formatSize(shardBytes)} in shards, ${formatSize(copyBytes)} in copies`;
  return { severity: "note", code, work, words: settled ? bytes : `${bytes}; ${work}` };
}

function spareCopies({ map, status }: Observations, live: ReadonlySet<NodeNumber>): Status["spare"] {
  const tolerance = toleranceOf(map, status, live);
  const marginOf = ({ nodes, w, r }: ReplicaSet): number => nodes.filter((node) => live.has(node)).length - Math.max(w, r);
  const [worst] = distinctSets(map).toSorted((a, b) => marginOf(a) - marginOf(b));
  const copies = (worst?.nodes ?? []).map((number): Copy => {
    const answers = live.has(number);
    return {
      node: nodeLabelIn(map, number),
      state: answers ? "current" : "unreachable",
      words: answers ? "answers" : "does not answer",
    };
  });
  copies.sort((a, b) => a.state.localeCompare(b.state)); // those that answer first
  const { reads, writes } = tolerance.disks;
  const disks = Math.min(reads, writes);
  return {
    disks,
    verdict: formatSpare(disks, tolerance.hasFailures),
    words: formatTolerance(tolerance),
    copies,
    need: Math.max(worst?.w ?? 0, worst?.r ?? 0),
  };
}

/** Writes also stop without any failure, when the disks are full. */
function formatSpare(disks: number, hasFailures: boolean): string {
  if (disks > 0) return formatMany(disks, "disk failure");
  if (!hasFailures) return "None without an outage";
  return disks < 0 ? "Exceeded" : "No further failure";
}

const COMMENT = "   # ";

function shownFinding(
  { kind, severity, what, count, examples, fix }: DoctorFinding,
  earlier: readonly DoctorFinding[],
): ShownFinding {
  const id = `${kind} ${earlier.filter((one) => one.kind === kind).length}`;
  const more = count > examples.length && examples.length > 1 ? [`… of ${formatCount(count)}`] : [];
  // All disks of a store fill up together, and the advice for each of them is the same.
  const isRepeated = fix.length > 0 && fix.join("\n") === earlier.at(-1)?.fix.join("\n");
  const details = [...examples, ...more, ...(isRepeated ? ["the advice above applies here, too"] : [])];
  return { id, severity, what: capital(what), details: details.map(capital), fixes: isRepeated ? [] : fix.map(shownCommand) };
}

function shownCommand(line: string): Command {
  const [command = "", remark = ""] = line.split(COMMENT);
  return { command, remark: capital(remark) };
}

/** What a DataNode that answers says about its disk is newer than the status. */
function formatOwnState(row: NodeRow | undefined, { full = false }: MapNode): string {
  if (row === undefined) return full ? "up, full" : "up";
  return formatNodeState({ ...row, full });
}

function shownNode(
  { map, nodes, status }: Observations,
  member: MapNode,
  ifItDied: string | undefined,
): Omit<Node, "mayLackCopies"> {
  const { number, zone } = member;
  const found = status?.nodes.find(({ node }) => node.number === number);
  const row = found && nodeRow(found);
  const server = nodes.get(number);
  const answers = server !== undefined && typeof server.answer !== "string";
  const silence = alarmAbout(status, number, "down", "suspect");
  // Until a DataNode's first heartbeat, the SuperNode knows neither its disk usage nor its load. After its last, they are stale.
  const reported = answers && row !== undefined && row.version !== "" ? row : undefined;
  return {
    id: nodeName(number),
    address: server?.address ?? "",
    machine: machineName(member),
    place: formatPlace(found ?? placeOf(map, member)),
    answers,
    zone,
    severity: answers && silence === undefined && !member.full ? "note" : "warning",
    state: silence?.words[0] ?? (answers ? formatOwnState(row, member) : "does not answer"),
    opsPerSec: reported?.opsPerSec ?? null,
    behind: reported?.catchingUp ?? null,
    usedBytes: reported?.usedBytes ?? null,
    isFull: member.full === true,
    capacityBytes: found && reported ? canHoldBytes(found) : null,
    partitions: map.partitions.filter((configuration) => isReplica(configuration, number)).length,
    assigned: row === undefined ? null : { files: row.files, sizeBytes: row.bytes },
    leads: row?.leads ?? null,
    ifItDied: ifItDied ?? null,
    version: row?.version ?? "",
  };
}
