/** Findings about disks: free space, and the alarms that DataNodes raise. */

import { nodeName } from "../base/ids.ts";
import { shellCommand, shellQuote } from "../base/shell.ts";
import { oneLine } from "../base/text.ts";
import { formatSize } from "../base/units.ts";
import { inlineLimitOf } from "../cluster/capacity/inline-limit.ts";
import { shortagesOf } from "../cluster/capacity/room.ts";
import { hasLittleSpace } from "../cluster/capacity/space-warning.ts";
import { canHoldBytes } from "../cluster/capacity/total-space.ts";
import { ALARM_KINDS, type AlarmKind, alarmAbout, formatAlarm } from "../cluster/health/alarm.ts";
import { REFUSED_FILES, REFUSED_FILES_ADVICE, reportsRefusedFiles } from "../cluster/health/refused-files.ts";
import { hasOnlyCopies } from "../cluster/map/standing.ts";
import { withStanding } from "../cluster/membership/leave.ts";
import { canDrain } from "../cluster/membership/replacement.ts";
import { FREE_BYTES_MIN, MIB } from "../limits.ts";
import type { ClusterMap, NodeAlarm, NodeStatus } from "../wire/generated/messages.ts";
import { NodeState, Standing } from "../wire/generated/messages.ts";
import { drain, lastResortHints, moreRoom } from "./disk-advice.ts";
import { type DoctorFinding, finding, type Severity } from "./finding.ts";
import type { FindingKind } from "./kinds.ts";
import type { Observations } from "./observations.ts";
import { salvageHints } from "./records.ts";

/** A DataNode that uses more than this share of its capacity is reported. */
const DOCTOR_FILLING_SHARE = 0.9;

export function storageFindings(observations: Observations): readonly DoctorFinding[] {
  const { status } = observations;
  if (status === undefined) return [];
  const fix = roomHints(observations);
  return [
    ...status.nodes.flatMap((node) => roomFinding(observations.map, node, status.raised, fix)),
    ...status.raised.flatMap((raised) => alarmFinding(observations, raised)),
  ];
}

/** How to make room on disks that are full or nearly so. */
export function roomHints({ map, status }: Observations): readonly string[] {
  const isMoving = map.partitions.some(({ sets }) => sets.length > 1);
  const short = (status?.nodes ?? []).filter((node) => isShortOfRoom(map, node, 0));
  const quarantines = short.filter((node) => quarantinedBytesOf(node) >= MIB);
  // A purge deletes the owner's data for good, so it is no advice for disks that have only filled up with damaged files.
  const isOnlyQuarantine = quarantines.length > 0 && short.every((node) => !isShortOfRoom(map, node, quarantinedBytesOf(node)));
  if (isOnlyQuarantine) return quarantines.map(quarantineHint);
  return [
    ...quarantines.map(quarantineHint),
    ...(isMoving ? ["qdfs status   # data is moving; a disk that it leaves frees the space a minute later"] : []),
    "df -h   # if other files fill the disk, move them away, or enlarge the disk; qdfs notices the room by itself",
    "qdfs du --reclaimable",
    "qdfs purge / --dry-run   # deleted files and old versions still take space; without --dry-run, they are permanently deleted",
    ...moreRoom(map),
    ...(canDrainFullest(map, status?.nodes ?? []) ? [drain("NODE", "moves all its data to others")] : []),
  ];
}

function quarantinedBytesOf({ fileSystem }: NodeStatus): number {
  return fileSystem?.quarantinedBytes ?? 0;
}

/** Whether the DataNode would be reported as full or filling, even with `freedBytes` more. */
function isShortOfRoom({ policy }: ClusterMap, report: NodeStatus, freedBytes: number): boolean {
  if (report.node.state === NodeState.DOWN || report.version === "") return false;
  const then = { ...report, freeBytes: report.freeBytes + freedBytes };
  const isFilling = hasLittleSpace(policy, then) || then.usedBytes >= DOCTOR_FILLING_SHARE * canHoldBytes(then);
  return isFilling || then.freeBytes < FREE_BYTES_MIN || Boolean(report.lacksInodes);
}

function quarantineHint(report: NodeStatus): string {
  const name = nodeName(report.node.number);
  const folder = oneLine(shellQuote(`${report.fileSystem?.dataDir || "DIR"}/quarantine`));
  const size = formatSize(quarantinedBytesOf(report));
  return `${shellCommand`qdfs scrub --node ${name} --until-done`}   # ${size} of damaged files are in ${folder}. Delete them once this has succeeded; if it lacks room, move them to another disk first`;
}

/** Whether the others can take the data of the DataNode with the least free space. */
function canDrainFullest(map: Observations["map"], nodes: readonly NodeStatus[]): boolean {
  const [fullest] = nodes.filter(({ node }) => node.state === NodeState.UP).toSorted((a, b) => a.freeBytes - b.freeBytes);
  if (fullest === undefined || !canDrain(map, fullest.node.number)) return false;
  return shortagesOf(map, withStanding(map, fullest.node.number, Standing.DRAINING), nodes).length === 0;
}

function roomFinding(
  map: ClusterMap,
  node: NodeStatus,
  raised: readonly NodeAlarm[],
  fix: readonly string[],
): readonly DoctorFinding[] {
  const { number, state } = node.node;
  if (state === NodeState.DOWN || node.version === "") return []; // the SuperNode has no report from it
  const name = nodeName(number);
  const { capacityBytes, usedBytes, freeBytes } = node;
  const space = `${formatSize(usedBytes)} used of ${formatSize(capacityBytes)}, ${formatSize(freeBytes)} free on the disk`;
  const examples = [space];
  if (node.lacksInodes) {
    const what = `the disk of ${name} has run out of inodes: files above ${formatSize(inlineLimitOf(map))} are refused`;
    const count = `df -i   # on the machine of ${name}; the files of other programs may have taken them`;
    return [finding("disk-full", "critical", what, { examples, fix: [count, ...fix] })];
  }
  if (raised.some((one) => one.node === number && reportsRefusedFiles(one.alarm))) {
    const what = `${name}: ${REFUSED_FILES}, so large files cannot be stored, and a restart can fail`;
    return [finding("disk-full", "critical", what, { examples: [space, REFUSED_FILES_ADVICE], fix })];
  }
  const refuses = raised.some((one) => one.node === number && one.alarm.kind === "disk-full");
  if (refuses || freeBytes < FREE_BYTES_MIN) {
    const reserve = `the last ${formatSize(FREE_BYTES_MIN)} are reserved for deletes and repairs`;
    const what = `the disk of ${name} is full: new data is refused`;
    return [finding("disk-full", "critical", what, { examples: [`${space}; ${reserve}`], fix })];
  }
  const left = Math.min(freeBytes, capacityBytes > 0 ? capacityBytes - usedBytes : freeBytes);
  const share = usedBytes / Math.max(1, canHoldBytes(node));
  const [forecast] = alarmAbout({ raised }, number, "full-soon")?.words ?? [];
  if (!hasLittleSpace(map.policy, node) && share < DOCTOR_FILLING_SHARE)
    return forecast === undefined ? [] : [finding("full-soon", "warning", `${name}: ${forecast}`, { examples, fix })];
  const what = formatOverCapacity(node) ?? `${name} has ${formatSize(Math.max(0, left))} left`;
  return [finding("disk-filling", "warning", forecast === undefined ? what : `${what}; ${forecast}`, { examples, fix })];
}

/** Kinds of alarms that other findings cover. */
const TOLD_ELSEWHERE = [
  "clock",
  "cluster-time",
  "down",
  "suspect",
  "flapping",
  "low-space",
  "full-soon",
  "repair-waits",
  "replacement-waits",
  "disk-full",
  "not-admitted",
  "other-level",
  "refused",
  "elsewhere",
  "database-replaced",
] as const;

interface Told {
  readonly severity: Severity;
  readonly fix: (node: string) => readonly string[];
}

const FIXES: Readonly<Record<Exclude<AlarmKind, (typeof TOLD_ELSEWHERE)[number]>, Told>> = {
  corrupt: { severity: "warning", fix: (node) => [shellCommand`qdfs repair --node ${node}`, "qdfs scrub"] },
  "read-error": { severity: "warning", fix: rereadHints },
  restored: {
    severity: "warning",
    fix: () => ["qdfs confirm-restore   # if the store has the right data. What has expired in the meantime is then deleted"],
  },
  "restore-conflict": {
    severity: "warning",
    fix: (node) => [
      `qdfs help recovery   # check these files. The log of ${node} lists all of them, and its next restart ends this alarm`,
    ],
  },
  "missing-log": {
    severity: "critical",
    fix: () => ["qdfs scrub   # then check the files that were written shortly before the crash or the copy"],
  },
  "file-copy": {
    severity: "warning",
    fix: () => [
      "qdfs help backup   # the store itself is intact. Repeat the copy, or use `qdfs backup --to`, which has no such limits",
    ],
  },
  divergent: {
    severity: "warning",
    fix: (node) => [shellCommand`qdfs repair --node ${node}`, shellCommand`qdfs scrub --node ${node}`],
  },
  unreadable: { severity: "critical", fix: rereadHints },
  "damaged-database": {
    severity: "critical",
    fix: (node) => [
      shellCommand`qdfs scrub --node ${node} --until-done   # finds all damage, and repairs what it can; see docs/operations/runbooks.md#a-damaged-database`,
    ],
  },
  "scrub-late": { severity: "warning", fix: (node) => [shellCommand`qdfs scrub --node ${node}`] },
  audit: { severity: "warning", fix: (node) => [`df -h   # on the machine of ${node}: make room on the disk`] },
  forged: { severity: "critical", fix: () => ["qdfs token revoke NODE   # its keys are revoked, and it exits"] },
  unreachable: { severity: "warning", fix: () => ["qdfs nodes   # shows the addresses at which DataNodes must be reached"] },
  log: { severity: "warning", fix: () => ["qdfs status"] },
} satisfies Partial<Record<FindingKind, Told>>;

function rereadHints(node: string): readonly string[] {
  return [
    shellCommand`qdfs scrub --node ${node}   # after you have removed the cause: check the owner of the files, the mount and the disk`,
  ];
}

function isAboutDatabase(kind: string): boolean {
  return kind === "unreadable" || kind === "damaged-database";
}

/** An alarm of a kind that this version does not know is shown in its own words. */
function alarmFinding(observations: Observations, { node, alarm }: NodeAlarm): readonly DoctorFinding[] {
  const { map, status } = observations;
  const { kind, count } = alarm;
  if (TOLD_ELSEWHERE.some((one) => one === kind)) return [];
  const told: Readonly<Record<string, Told>> = FIXES;
  const { severity, fix } = told[kind] ?? { severity: "warning", fix: () => [] };
  const known = Object.entries(ALARM_KINDS).find(([name]) => name === kind)?.[1] ?? kind;
  const what = `alarm for ${nodeName(node)}: ${known}`;
  const damaged = status?.raised.flatMap((one) => (isAboutDatabase(one.alarm.kind) ? one.node : [])) ?? [];
  const lastResort = isAboutDatabase(kind) ? lastResortHints(map, node, damaged) : [];
  const salvage = kind === "damaged-database" && hasOnlyCopies(map, node) ? salvageHints(observations) : [];
  const steps = salvage.length > 0 ? salvage : [...fix(nodeName(node)), ...lastResort];
  return [finding(kind as FindingKind, severity, what, { count, examples: formatAlarm(alarm), fix: steps })];
}

/** `--capacity` is a plan and not a limit, so the doctor has to say when it is exceeded. Undefined: it is not. */
function formatOverCapacity({ node, usedBytes, capacityBytes }: NodeStatus): string | undefined {
  if (capacityBytes === 0 || usedBytes <= capacityBytes) return undefined;
  const above = `${formatSize(usedBytes - capacityBytes)} more than its --capacity of ${formatSize(capacityBytes)}`;
  return `${nodeName(node.number)} holds ${above}; writes continue until its disk is full`;
}
