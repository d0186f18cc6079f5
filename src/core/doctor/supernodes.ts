/**
 * Findings about the SuperNodes: which are down, whether there is a leader, and whether they would survive the loss of a machine.
 */

import { shellCommand } from "../base/shell.ts";
import { andList } from "../base/text.ts";
import { isLoopback } from "../base/units.ts";
import { isOpen } from "../cluster/accounts.ts";
import { REPLACED_DATABASE } from "../cluster/health/replaced-database.ts";
import { followNeed } from "../cluster/map/generation.ts";
import { hostOf } from "../cluster/map/hosts.ts";
import { distinctSets } from "../cluster/map/replica-sets.ts";
import { placeable } from "../cluster/map/standing.ts";
import {
  hasSeveral,
  isMajority,
  isVoter,
  STILL_STARTING,
  superNodeName,
  superNodesFor,
  superNodesOf,
} from "../cluster/map/supernodes.ts";
import { machinesIn, nodesOn } from "../cluster/membership/machines.ts";
import { reachesIn, readNeed } from "../register/quorum.ts";
import type { ClusterMap } from "../wire/generated/messages.ts";
import { outcomeOf } from "./exposure.ts";
import { type DoctorFinding, finding, recovery, superNodeStart } from "./finding.ts";
import { isListed, managedStart, packagedSuperNode, wayOf } from "./launch.ts";
import { SALVAGE } from "./machines.ts";
import { answering, ledStatus, type Observations } from "./observations.ts";

/** The smallest number of SuperNodes, and of machines, that tolerates one failure. */
const ENOUGH = 3;
/** Prefix of the answering SuperNode's own alarms. Alarms about DataNodes are classified by their kind (storage.ts). */
const OWN_ALARM = "SuperNode: ";

export interface ObservedSuperNode {
  readonly number: number;
  readonly name: string;
  readonly address: string;
  /** Why the SuperNode did not answer. Undefined if it did. */
  readonly silence: string | undefined;
}

export function observedSuperNodes({ map, superNodes }: Observations): readonly ObservedSuperNode[] {
  return superNodesOf(map).map(({ number, address }) => {
    const answer = superNodes.find((server) => server.address === address)?.answer ?? "it was not asked";
    return { number, name: superNodeName(number), address, silence: typeof answer === "string" ? answer : undefined };
  });
}

/** The SuperNodes that run, but do not serve yet. A start waits some seconds for DataNodes that are down (P36). */
export function startingSuperNodes(observations: Observations): readonly ObservedSuperNode[] {
  return observedSuperNodes(observations).filter(({ silence }) => silence === STILL_STARTING);
}

/** Whether enough DataNodes answer to shut out all former SuperNodes (P17). */
export function canFollowNewSuperNode(observations: Observations): boolean {
  const live = answering(observations);
  return distinctSets(observations.map).every((set) => set.nodes.filter((number) => live.has(number)).length >= followNeed(set));
}

/**
 * Whether the cluster can get a leader again without giving up a DataNode. The silent SuperNodes must be unable to go on behind a
 * network partition: either the DataNodes shut them out, or too few of them are on machines that cannot be reached, or they
 * cannot write any file while the DataNodes that answer still read all, as with two of four machines.
 */
export function canRecoverSuperNodes(observations: Observations): boolean {
  if (canFollowNewSuperNode(observations)) return true;
  const members = observedSuperNodes(observations);
  const silent = members.filter(({ silence }) => silence !== undefined);
  const unreached = silent.filter(({ address }) => !isReached(observations, hostOf(address)));
  if (silent.length === members.length) return false;
  const live = answering(observations);
  // R replicas of a set intersect every write quorum, so the others can have no write of their own.
  const readsAll = distinctSets(observations.map).every((set) => reachesIn(set, readNeed, live));
  return readsAll || !isMajority(observations.map, (number) => unreached.some((one) => one.number === number));
}

/**
 * The SuperNodes of a single machine that answer, if they have no majority. `qdfs replace` lets the first continue alone. Of five
 * SuperNodes, a second one may be left, which then joins again and loses its map. So the newest map comes first.
 */
export function survivingMinority(observations: Observations): readonly ObservedSuperNode[] {
  return machinesIn(observations.map).length > 1 ? [] : survivorsOnOneMachine(observations);
}

/** The same for `qdfs recover`, which also goes on with the two SuperNodes of one machine of several. */
export function survivorsOnOneMachine(observations: Observations): readonly ObservedSuperNode[] {
  const { map } = observations;
  const up = observedSuperNodes(observations).filter(({ silence }) => silence === undefined);
  if (!isListed(map) || new Set(up.map(({ address }) => hostOf(address))).size > 1) return [];
  if (isMajority(map, (number) => up.some((one) => one.number === number))) return [];
  const told = ({ address }: ObservedSuperNode, field: "generation" | "mapVersion"): number => {
    const answer = observations.superNodes.find((server) => server.address === address)?.answer;
    return typeof answer === "object" ? answer[field] : 0;
  };
  return up.sort((a, b) => told(b, "generation") - told(a, "generation") || told(b, "mapVersion") - told(a, "mapVersion"));
}

export function loneSurvivor(observations: Observations): ObservedSuperNode | undefined {
  return survivingMinority(observations)[0];
}

function isReached(observations: Observations, machine: string): boolean {
  const live = answering(observations);
  return nodesOn(observations.map, machine).some(({ number }) => live.has(number));
}

/** The `qdfs recover` that gives a cluster of `qdfs server` a leader again, or the salvage if that would be refused. */
export function recoverHint(observations: Observations): string {
  const { map } = observations;
  const survivor = observedSuperNodes(observations).find(({ silence }) => silence === undefined);
  const running = [...map.supernodes.map(hostOf), ...machinesIn(map)].find((machine) => isReached(observations, machine));
  const host = survivor ? hostOf(survivor.address) : (running ?? "HOST");
  if (canRecoverSuperNodes(observations))
    return shellCommand`qdfs recover --only-supernodes   # on ${host}, only if the silent SuperNodes cannot be started again`;
  // The recovery refuses to give up the last replicas of a partition. The surviving SuperNode lists files without a leader.
  const live = answering(observations);
  if (survivor !== undefined && live.size > 0 && outcomeOf(map, live).lost.length > 0) return SALVAGE;
  return shellCommand`qdfs recover --accept-loss   # on ${host}, only if the silent servers are permanently lost; first try --dry-run, which shows the data that is lost with them`;
}

/** `explained`: the SuperNodes whose silence is a part of another finding. */
export function superNodeFindings(observations: Observations, explained: readonly number[] = []): readonly DoctorFinding[] {
  const { status, map } = observations;
  const members = observedSuperNodes(observations);
  if (status === undefined && (!hasSeveral(map) || members.every(({ silence }) => silence !== undefined)))
    return [noneAnswers(observations, members)];
  const isLed = ledStatus(observations) !== undefined;
  return [
    ...alarmFindings(observations),
    ...(isLed
      ? members.filter(({ number }) => !explained.includes(number)).flatMap((member) => awayFindings(observations, member))
      : [noneLeads(observations, members)]),
    ...placementFindings(map, members),
    ...singleMachineFindings(observations, members),
  ];
}

function noneAnswers(observations: Observations, members: readonly ObservedSuperNode[]): DoctorFinding {
  const { map } = observations;
  const lost = hasSeveral(map) ? "the data directories of all are" : "its data directory is";
  const what = "no SuperNode answers: files cannot be listed, and DataNodes that are down are not replaced";
  return finding("supernode-down", "warning", what, {
    examples: members.map(({ address, silence }) => `${address}: ${silence ?? "answers, but reports no status"}`),
    fix: [
      ...members.map(({ address }) => managedStart(map, "supernode", address) ?? superNodeStart(address)),
      isListed(map) ? recoverHint(observations) : `${recovery(map)}   # only if ${lost} lost or refused`,
    ],
  });
}

function noneLeads(observations: Observations, members: readonly ObservedSuperNode[]): DoctorFinding {
  const { map } = observations;
  const away = members.filter(({ silence }) => silence !== undefined);
  const [left] = members.filter(({ silence }) => silence === undefined);
  const examples = away.map(({ name, silence }) => `${name}: ${silence}`);
  const starts = away.map(
    ({ name, address }) => managedStart(map, "supernode", address) ?? `${superNodeStart(address)}   # starts ${name} again`,
  );
  const stands =
    "Reads, writes and listings do not need a leader, but the cluster cannot change, and DataNodes that are down are not replaced";
  if (left === undefined || isMajority(map, (number) => away.every((member) => member.number !== number))) {
    const what = `no SuperNode leads, although a majority answers: one is about to take over, or they cannot reach each other. ${stands}`;
    return finding("no-leader", "warning", what, {
      examples,
      fix: ["qdfs status   # should name a leader within seconds", ...new Set(starts)],
    });
  }
  const starting = startingSuperNodes(observations);
  const isStarting = (number: number): boolean => starting.some((member) => member.number === number);
  if (isMajority(map, (number) => isStarting(number) || away.every((member) => member.number !== number))) {
    const what = `the SuperNodes have no majority until the start of ${andList(starting.map(({ name }) => name))} has finished. ${stands}`;
    const fix = [
      "qdfs status   # should name a leader within half a minute; otherwise read the log, and see `qdfs help recovery`",
    ];
    return finding("no-majority", "warning", what, { examples, fix });
  }
  const names = andList(away.filter(({ number }) => isVoter(map, number)).map(({ name }) => name));
  const alone = isListed(map)
    ? recoverHint(observations)
    : `${packagedSuperNode(map) ?? superNodeStart(left.address)} --without-others   # only if they are permanently lost: stop the remaining ones, then start ${left.name} like this, once`;
  return finding("no-majority", "warning", `without ${names}, the SuperNodes have no majority. ${stands}`, {
    examples,
    fix: [...new Set(starts), alone],
  });
}

export function awayFindings(
  observations: Observations,
  { number, name, address, silence }: ObservedSuperNode,
): readonly DoctorFinding[] {
  const { map, status } = observations;
  const isHeard = status?.supernodes?.find((member) => member.number === number)?.up ?? true;
  if (!hasSeveral(map) || (isHeard && silence === undefined)) return [];
  const start =
    managedStart(map, "supernode", address) ??
    `${superNodeStart(address)}   # starts ${name} again; add any other flags that it had`;
  if (silence === undefined) {
    const what = `${name} answers, but not to the leading SuperNode: the network between them is down, or ${name} has just started`;
    return [
      finding("standby-unheard", "warning", what, { fix: [shellCommand`qdfs status   # should show ${name} within a second`] }),
    ];
  }
  if (isHeard) {
    const what = `${name} does not answer, but the leading SuperNode hears it: it has just stopped, or cannot be reached from this machine`;
    return [finding("standby-unreachable", "warning", what, { examples: [silence], fix: [start] })];
  }
  const mayFail = status?.supernodesMayFail ?? 0;
  const margin =
    mayFail === 0 ? "if the leader or another voter fails, too, the cluster cannot change" : `${mayFail} more may fail`;
  const others = map.supernodes.filter((other) => other !== address);
  const replacing = [
    `${joining(map, others, address)}   # if its data directory is lost`,
    shellCommand`qdfs remove ${name}   # if its machine is lost; then let another one join`,
  ];
  // In a list, a SuperNode on a failed disk is replaced along with that, for which the DataNode's finding names the command.
  const hasFailedAlone = nodesOn(map, hostOf(address)).every((node) => answering(observations).has(node.number));
  const renewing = shellCommand`qdfs remove ${name}   # only if it cannot be started again; a listed machine then starts a new one`;
  const byHand = wayOf(map) === "chart" ? [] : replacing;
  const fix = isListed(map) ? [start, ...(hasFailedAlone ? [renewing] : [])] : [start, ...byHand];
  const found = finding("standby-down", "warning", `the SuperNode ${name} does not answer: ${margin}`, {
    examples: [silence],
    fix,
  });
  return [isListed(map) && !hasFailedAlone ? { ...found, isConsequence: true } : found];
}

function alarmFindings({ status }: Observations): readonly DoctorFinding[] {
  const others = (status?.supernodes ?? []).flatMap(({ number, up }) => (up ? [`${superNodeName(number)}: `] : []));
  return (status?.alarms ?? []).flatMap((alarm) => {
    if (alarm.includes(REPLACED_DATABASE)) return []; // see replaced-databases.ts
    if (alarm.startsWith(OWN_ALARM)) return [finding("supernode-alarm", "warning", `alarm for the ${alarm}`)];
    return others.some((start) => alarm.startsWith(start)) ? [finding("supernode-alarm", "warning", `alarm for ${alarm}`)] : [];
  });
}

/** Names the steps with which a single machine serves without any one of its disks. A new store needs neither. */
function singleMachineFindings({ map }: Observations, members: readonly ObservedSuperNode[]): readonly DoctorFinding[] {
  const { n, w, r } = map.policy;
  if (!isListed(map) || machinesIn(map).length > 1 || n === 1) return [];
  const disks = placeable(map).length;
  const findings: DoctorFinding[] = [];
  const wanted = superNodesFor(n);
  const remark = "restart with this flag once; if you have, the log says why a SuperNode is missing";
  const fix = [`${shellCommand`qdfs server … --supernodes ${wanted}`}   # ${remark}`];
  if (members.length < Math.min(ENOUGH, disks)) {
    const what =
      members.length === 1
        ? `this machine has ${disks} disks, but only one SuperNode: without its disk, files cannot be listed, and S3 cannot start`
        : `this machine has ${disks} disks, but only two SuperNodes: without the leader's disk, the cluster cannot change`;
    findings.push(finding("few-supernodes", "note", what, { fix }));
  } else if (members.length < wanted && disks >= wanted) {
    const what = `files have ${n} copies, but the ${members.length} SuperNodes can lose their majority when two disks fail`;
    findings.push(finding("few-supernodes", "note", what, { fix }));
  }
  if (disks === 2 && n === 2 && w === 2 && r === 2) {
    const fix = ["qdfs quorum set read-optimized,n=2   # then either disk serves reads"];
    findings.push(finding("reads-need-both-disks", "note", "every write is on both disks, but reads need both, too", { fix }));
  }
  return findings;
}

/** Advises spreading the SuperNodes over machines, if there are enough. Only DataNodes report which machine they run on. */
function placementFindings(map: ClusterMap, members: readonly ObservedSuperNode[]): readonly DoctorFinding[] {
  const machines = new Set(map.nodes.flatMap(({ hostId }) => hostId || [])).size;
  if (machines < ENOUGH) return [];
  const join = joining(map, map.supernodes);
  if (members.length < ENOUGH) {
    const isSole = members.length === 1;
    const what = isSole
      ? `there are ${machines} machines, but only one SuperNode: without it, files cannot be listed. Of three, any one may fail`
      : `there are ${machines} machines, but only two SuperNodes: without the leader, the cluster cannot change. Of three, any one may fail`;
    const fix = isListed(map) ? [] : [`${join}   # on ${isSole ? "two other machines" : "a third machine"}`];
    return [finding("few-supernodes", "note", what, { fix })];
  }
  const machineOf = ({ address }: ObservedSuperNode): string =>
    map.nodes.find(({ grpc }) => hostOf(grpc) === hostOf(address))?.hostId || hostOf(address);
  return [...Map.groupBy(members, machineOf).values()].flatMap((together) => {
    if (isMajority(map, (number) => together.every((member) => member.number !== number))) return [];
    const names = together.map(({ name }) => name);
    const what = `the SuperNodes ${andList(names)} run on one machine: without it, the cluster cannot change`;
    const fix = [`${join}   # on a machine that has none`, shellCommand`qdfs remove ${names.at(-1) ?? ""}   # after that`];
    return names.length < 2 ? [] : [finding("supernodes-together", "note", what, { count: names.length, fix })];
  });
}

/** The command that adds a SuperNode. At the address of a member, it replaces that one. */
export function joining(map: ClusterMap, members: readonly string[], address?: string): string {
  const isLocal = members.every((member) => isLoopback(hostOf(member)));
  const where = isLocal ? ["--port", "PORT"] : ["--host", "HOST"];
  const start = address === undefined ? shellCommand`qdfs supernode ${where} --data DIR` : superNodeStart(address);
  const key = isOpen(map) ? [] : ["--recovery-key-file", "KEY_FILE"];
  return `${packagedSuperNode(map) ?? start.replace(/DIR$/, "EMPTY_DIR")} ${shellCommand`--join ${members.join(",")} ${key}`}`;
}
