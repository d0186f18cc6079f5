/** Findings about copies: what cannot be read or written, which copies are missing, and what one more failure would cost. */

import { type NodeNumber, nodeName } from "../base/ids.ts";
import { typedName } from "../base/path.ts";
import { shellCommand } from "../base/shell.ts";
import { formatCopies, formatCount, formatFiles, formatMany } from "../base/units.ts";
import { type BackupStatus, newestBackup, targetWords } from "../cluster/health/backup-status.ts";
import { brokenLinks, lacksReplicas } from "../cluster/health/health.ts";
import { isReplica } from "../cluster/map/map.ts";
import { placeable } from "../cluster/map/standing.ts";
import { currentQuorum } from "../cluster/quorum/quorum-in-force.ts";
import { undoHints } from "./changes.ts";
import { addition, moreCopies, moreMachines } from "./disk-advice.ts";
import {
  ANY_REQUEST,
  awayIn,
  exposures,
  hostExposures,
  type Outcome,
  outcomeOf,
  reachesOtherFiles,
  shortOf,
} from "./exposure.ts";
import { DOCTOR_EXAMPLES_MAX, type DoctorFinding, finding, nodeList } from "./finding.ts";
import type { FindingKind } from "./kinds.ts";
import { wayOf } from "./launch.ts";
import { answering, filesIn, formatPartitionCount, type LostVersion, type Observations, type ThinFile } from "./observations.ts";
import { recordFindings } from "./records.ts";
import { giveUpHints, startHints } from "./servers.ts";
import { roomHints } from "./storage.ts";

export function copyFindings(observations: Observations): readonly DoctorFinding[] {
  const { map, status } = observations;
  if (map.partitions.length === 0) {
    const what = `the cluster is not ready: ${status?.waitingFor || map.waitingFor || "its partitions are not assigned yet"}`;
    const lost = "if there were files before, the SuperNode was started with a wrong directory: stop it, and use the right one";
    const fix = [
      wayOf(map) === "separate" ? addition(map) : "qdfs nodes   # shows who has joined; the logs of the others say why they wait",
    ];
    return [finding("waiting", "critical", what, { examples: map.nodes.length === 0 ? [lost] : [], fix })];
  }
  const live = answering(observations);
  const away = awayIn(map, live);
  return [
    ...unavailable(observations, live, away),
    ...awayCopies(observations, live, away),
    ...cutOff(observations, live),
    ...copiesToCome(observations),
    ...recordFindings(observations),
    ...lostFiles(observations),
    ...thinFiles(observations),
    ...sameNames(observations),
    ...exposed(observations, live, away),
    ...exposedHosts(observations, live),
    ...noSpare(observations, away),
  ];
}

/** `12 partitions (1,034 files)`. Without a SuperNode the number of files is unknown. */
function formatPartition(observations: Observations, partitions: readonly number[]): string {
  const files = filesIn(observations, partitions);
  const count = formatPartitionCount(observations, partitions.length);
  if (observations.isBrief) return files ? formatFiles(files) : count;
  return files === undefined ? count : `${count} (${formatFiles(files)})`;
}

function unavailable(
  observations: Observations,
  live: ReadonlySet<NodeNumber>,
  away: readonly NodeNumber[],
): readonly DoctorFinding[] {
  const { unreadable, unwritable, lost } = outcomeOf(observations.map, live);
  const full = fullOf(observations, live);
  const fix = startHints(observations, away);
  const found: DoctorFinding[] = [];
  const below = (kind: FindingKind, partitions: readonly number[], words: string, hints: readonly string[]): void => {
    if (partitions.length === 0) return;
    const examples = [...new Set(partitions.map((partition) => formatReplicaSet(observations, partition, live)))];
    found.push(finding(kind, "critical", `${formatPartition(observations, partitions)} ${words}`, { examples, fix: hints }));
  };
  const answer = brokenLinks(observations.map, live).size === 0 ? "answer" : "answer each other";
  const writing =
    full.length === 0 ? answer : `${answer} and have room (${nodeList(full)} ${full.length === 1 ? "is" : "are"} full)`;
  below("unwritable", unwritable, `cannot be written: fewer replicas ${writing} than a write needs`, [
    ...fix,
    // A partition that has begun to change needs both quorums.
    ...(unwritable.some((partition) => observations.map.partitions[partition]?.sets[1]) ? undoHints(observations) : []),
    ...(full.length === 0 ? [] : roomHints(observations)),
  ]);
  below("unreadable", unreadable, "cannot be read: fewer replicas answer than a read needs", fix);
  // The files are not counted, because a SuperNode that has started since the failure does not know them.
  const count = formatPartitionCount(observations, lost.length);
  if (lost.length > 0)
    found.push(
      finding("no-copy", "critical", `no replica ${observations.isBrief ? `answers for ${count}` : `of ${count} answers`}`, {
        count: lost.length,
        fix,
      }),
    );
  return found;
}

/** The DataNodes that answer, but refuse new data. */
function fullOf({ map }: Observations, live: ReadonlySet<NodeNumber>): readonly NodeNumber[] {
  return map.nodes.filter(({ number, full }) => full && live.has(number)).map(({ number }) => number);
}

function formatReplicaSet({ map, isBrief }: Observations, partition: number, live: ReadonlySet<NodeNumber>): string {
  const sets = map.partitions[partition]?.sets ?? [];
  const words = sets.map(({ nodes, w, r }) => {
    const there = nodes.filter((node) => live.has(node)).length;
    return `${there} of ${nodes.length} replicas answer (${nodeList(nodes)}), w=${w}, r=${r}`;
  });
  return (isBrief ? "" : `partition ${partition}: `) + words.join("; new set: ");
}

function awayCopies(
  observations: Observations,
  live: ReadonlySet<NodeNumber>,
  away: readonly NodeNumber[],
): readonly DoctorFinding[] {
  const short = shortOf(observations.map, live);
  if (short.length === 0) return [];
  const what = `some copies of ${formatPartition(observations, short)} are unavailable: ${nodeList(away)} ${away.length === 1 ? "does" : "do"} not answer`;
  return [
    finding("below-n", "warning", what, {
      count: short.length,
      examples: away.map((node) => {
        const on = observations.map.partitions.flatMap((configuration, partition) =>
          isReplica(configuration, node) ? [partition] : [],
        );
        return `${nodeName(node)}: ${formatPartition(observations, on)}`;
      }),
      fix: [
        ...startHints(observations, away),
        // Only a SuperNode can list the affected files.
        ...(observations.status === undefined ? [] : away.slice(0, 1)).map(
          (node) =>
            `${shellCommand`qdfs ls -r --node ${nodeName(node)}`}   # names the files that should have a copy there${away.length > 1 ? "; likewise for the others" : ""}`,
        ),
      ],
    }),
  ];
}

/** Broken links are reported only while files cannot be written, because each restart of a DataNode breaks some for a moment. */
function cutOff({ map }: Observations, live: ReadonlySet<NodeNumber>): readonly DoctorFinding[] {
  const links = [...brokenLinks(map, live)];
  if (links.length === 0 || outcomeOf(map, live).unwritable.length === 0) return [];
  const what = "some DataNodes cannot reach each other; check the network and the firewalls between them";
  const examples = links.map(([node, others]) => `${nodeName(node)} cannot reach ${nodeList(others)}`);
  return [finding("nodes-cut-off", "critical", what, { examples, fix: ["qdfs nodes   # shows their addresses"] })];
}

function copiesToCome(observations: Observations): readonly DoctorFinding[] {
  const { map } = observations;
  const short = map.partitions.flatMap((configuration, partition) => (lacksReplicas(map, configuration) ? [partition] : []));
  if (short.length === 0) return [];
  const what = `fewer than ${formatCopies(map.policy.n)} of ${formatPartition(observations, short)} are complete until the rebalancing ends`;
  return [finding("copies-to-come", "warning", what, { count: short.length, fix: ["qdfs status   # shows the progress"] })];
}

function formatThin({ path, copies, n, lacking }: ThinFile): string {
  const left = copies === 0 ? "no DataNode that answers has a complete copy" : `${copies} of ${n} copies`;
  return `${typedName(path)}: ${left}; ${lacking.map(({ node, what }) => `${nodeName(node)} lacks ${what}`).join(", ")}`;
}

/**
 * Repair cannot help here. All copies are damaged, or disks were lost, or restored from snapshots that were taken while the file
 * was written (P39).
 */
function lostFiles({ files, lost = [], status, backups = [] }: Observations): readonly DoctorFinding[] {
  const listed = (files?.thin ?? []).flatMap(({ path, lostVersion }) =>
    lostVersion === undefined ? [] : [{ path, version: lostVersion, isCurrent: true }],
  );
  const nameOf = ({ path, version }: LostVersion): string => `${typedName(path)}@${version}`;
  // Old versions are discarded first, because discarding the current version makes the one before it current.
  const all = [...new Map([...listed, ...lost].map((one) => [nameOf(one), one])).values()].sort((a, b) => a.version - b.version);
  if (all.length === 0) return [];
  const discards = all.slice(0, DOCTOR_EXAMPLES_MAX).map(({ path, version, isCurrent }) => {
    const effect = isCurrent ? "; the one before it becomes current" : "";
    return `${shellCommand`qdfs rm --discard ${String(version)} ${typedName(path)}`}   # permanently deletes this unreadable version${effect}`;
  });
  // A copy that cannot be read may be intact, so nothing is given up while there is one.
  const mayReturn = status?.raised.some(({ alarm }) => ["read-error", "unreadable"].includes(alarm.kind)) ?? false;
  // A damaged database can hide intact content, which a salvage finds again.
  const mayBeHidden = status?.raised.some(({ alarm }) => alarm.kind === "damaged-database") ?? false;
  const fix = mayReturn
    ? ["qdfs scrub --until-done   # after you have removed the cause of the read errors"]
    : [
        "qdfs scrub --until-done   # first: it takes back intact chunk files, also those that you copy from a backup",
        ...restoreHints(all, backups),
        ...(mayBeHidden ? [] : discards),
      ];
  const rest = { count: all.length, fix };
  const current = all.filter(({ isCurrent }) => isCurrent).length;
  const why = mayReturn ? "no DataNode can read an intact copy now" : "no DataNode has an intact copy";
  const found =
    current > 0
      ? finding("lost-chunks", "critical", `${formatFiles(current)} cannot be read: ${why}`, rest)
      : finding("lost-versions", "warning", `${formatMany(all.length, "old version")} cannot be read: ${why}`, rest);
  // The owner must restore or give up each of them, so some examples are not enough.
  return [{ ...found, examples: all.map(nameOf) }];
}

/** A backup without a success counts too, because an unreadable file makes every run incomplete. */
function restoreHints(lost: readonly LostVersion[], backups: readonly BackupStatus[]): readonly string[] {
  const backup = newestBackup(backups) ?? backups[0];
  if (backup === undefined) return [];
  const hints = lost.slice(0, DOCTOR_EXAMPLES_MAX).map(({ path }) => {
    const command = shellCommand`qdfs restore-backup --from ${targetWords(backup)} --backup-key FILE ${path}`;
    return `${command}   # repairs the file, if the backup has this content`;
  });
  return [...new Set(hints)];
}

function thinFiles(observations: Observations): readonly DoctorFinding[] {
  const { files } = observations;
  const thin = files?.thin.filter(({ lostVersion }) => lostVersion === undefined) ?? [];
  if (files === undefined || thin.length === 0) return [];
  const of = files.isAll ? `all ${formatCount(files.checked)} files` : `${formatCount(files.checked)} files`;
  const what = `copies of ${formatFiles(thin.length)} are missing or out of date, although their DataNodes answer (${of} checked)`;
  const [first] = thin;
  const fix =
    thin.length <= 3
      ? thin.map(({ path }) => shellCommand`qdfs repair ${typedName(path)}`)
      : [shellCommand`qdfs repair ${typedName(first?.path ?? "")}`, "qdfs repair"];
  // A repair cannot write to a full disk.
  const full = fullOf(observations, answering(observations));
  const room = thin.some(({ lacking }) => lacking.some(({ node }) => full.includes(node))) ? roomHints(observations) : [];
  const severity = thin.some(({ copies }) => copies === 0) ? "critical" : "warning";
  return [finding("thin-files", severity, what, { count: thin.length, examples: thin.map(formatThin), fix: [...room, ...fix] })];
}

/** Reports files with the same name as a directory. S3 allows that, but a local file system cannot hold both. */
function sameNames({ files }: Observations): readonly DoctorFinding[] {
  const [first, ...more] = files?.sameNames ?? [];
  if (first === undefined) return [];
  const what = `${formatFiles(1 + more.length)} ${more.length === 0 ? "has" : "have"} the name of a directory, so \`qdfs get -r\` leaves them out`;
  return [
    finding("same-name", "note", what, {
      examples: [first, ...more].map(typedName),
      count: 1 + more.length,
      fix: [shellCommand`qdfs mv -T ${typedName(first)} ${typedName(`${first}.file`)}`],
    }),
  ];
}

/** What the failure of `name` would cost in addition, in words; empty if nothing. */
function formatExposure(observations: Observations, name: string, outcome: Outcome): string {
  const { unreadable, unwritable, mayLose, lost, fewShards } = outcome;
  const where = observations.isBrief ? "" : ` in ${formatMany(fewShards.length, "partition")}`;
  const parts = [
    ...(lost.length > 0 ? [`the last copy of ${formatPartition(observations, lost)} would be lost`] : []),
    ...(fewShards.length > 0 ? [`large files would lack shards${where}, and be lost`] : []),
    ...(mayLose.length > lost.length ? [`the latest writes to ${formatPartition(observations, mayLose)} could be lost`] : []),
    ...(unreadable.length > 0 ? [`${formatPartition(observations, unreadable)} could not be read`] : []),
    ...(unwritable.length > 0 ? [`${formatPartition(observations, unwritable)} could not be written`] : []),
    ...(reachesOtherFiles(observations.map, outcome) ? [ANY_REQUEST] : []),
  ];
  return parts.length === 0 ? "" : `${name}: ${parts.join("; ")}`;
}

/**
 * Reports nodes whose failure would cause damage. If all DataNodes answer and have free space, this follows from the chosen
 * quorum and is only a note.
 */
function exposed(
  observations: Observations,
  live: ReadonlySet<NodeNumber>,
  away: readonly NodeNumber[],
): readonly DoctorFinding[] {
  const bad = exposures(observations.map, live).flatMap((exposure) => {
    const words = formatExposure(observations, nodeName(exposure.node), exposure);
    return words === "" ? [] : [{ exposure, words }];
  });
  if (bad.length === 0) return [];
  const examples = bad.map(({ words }) => words);
  const full = fullOf(observations, live);
  const lacksShards = bad.some(({ exposure }) => exposure.fewShards.length > 0);
  const { n, w, r } = currentQuorum(observations.map);
  // If a write needs every copy, room would not make a failure any less harmful.
  if (away.length === 0 && (full.length === 0 || w === n) && !lacksShards) {
    const { map } = observations;
    const willTolerate = Math.max(map.policy.w, map.policy.r) < map.policy.n;
    if (willTolerate && map.partitions.some((one) => one.sets.length > 1 || lacksReplicas(map, one))) {
      const what = "some partitions are changing, and do not tolerate the loss of a DataNode meanwhile";
      return [finding("exposed", "note", what, { examples, fix: ["qdfs status   # shows their progress"] })];
    }
    const what = `this quorum (n=${n}, w=${w}, r=${r}) does not tolerate the loss of a DataNode, even when all of them are up`;
    return [finding("exposed", "note", what, { examples, fix: moreCopies(observations.map) })];
  }
  const last = lacksShards || bad.some(({ exposure }) => exposure.lost.length > 0);
  const fix = [
    ...startHints(observations, away),
    ...giveUpHints(observations, away),
    ...(away.length === 0 && lacksShards ? [addition(observations.map)] : []),
    ...(full.length === 0 ? [] : roomHints(observations)),
  ];
  return [
    finding("exposed", last ? "critical" : "warning", "one more failure could make files unavailable, or lose them", {
      examples,
      fix,
    }),
  ];
}

/** Only machines with several DataNodes: `exposed` covers those with one, and stores with one copy. */
function exposedHosts(observations: Observations, live: ReadonlySet<NodeNumber>): readonly DoctorFinding[] {
  const { map } = observations;
  if (map.policy.n === 1 && !map.storage) return [];
  const hosts = hostExposures(map, live);
  const examples = hosts.flatMap((host) => {
    const words = host.nodes.length < 2 ? "" : formatExposure(observations, `${host.machine} (${nodeList(host.nodes)})`, host);
    return words === "" ? [] : [words];
  });
  if (examples.length === 0) return [];
  const fix = hosts.length < map.policy.n ? moreMachines(map) : "qdfs status   # are partitions still moving, or DataNodes down?";
  return [
    finding("host-exposed", "note", "the failure of one machine could make files unavailable, or lose them", {
      examples,
      fix: [fix],
    }),
  ];
}

function noSpare(observations: Observations, away: readonly NodeNumber[]): readonly DoctorFinding[] {
  const { map } = observations;
  const { n } = map.policy;
  const nodes = placeable(map).length;
  const shards = map.storage ? map.storage.k + map.storage.m : 0;
  if (nodes > Math.max(n, shards)) return [];
  const parts = nodes > n ? `${shards} shards of each large chunk, lost shards` : `${formatCopies(n)} of each file, lost copies`;
  const what = `there is no spare DataNode: with ${formatMany(nodes, "DataNode")} and ${parts} cannot be re-created elsewhere`;
  // `exposed` then advises three copies, so the spare is the fourth disk.
  const needsCopies = n === 1 || (n === 2 && away.length === 0);
  return [finding("no-spare", "note", what, { fix: needsCopies ? moreCopies(map, 1) : [addition(map)] })];
}
