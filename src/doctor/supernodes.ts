/**
 * Findings about the SuperNodes: which are down, whether there is a leader, and whether they would survive the loss of a machine.
 */
import { shellCommand } from "../base/shell.ts";
import { andList } from "../base/text.ts";
import { isLoopback } from "../base/units.ts";
import { isOpen } from "../cluster/accounts.ts";
import { hostOf } from "../cluster/hosts.ts";
import { hasSeveral, isMajority, isVoter, superNodeName, superNodesOf } from "../cluster/supernodes.ts";
import type { ClusterMap } from "../wire/messages.ts";
import { type DoctorFinding, finding, recovery, superNodeStart } from "./finding.ts";
import { isListed, managedStart, packagedSuperNode } from "./launch.ts";
import { ledStatus, type Observations } from "./observations.ts";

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

export function superNodeFindings(observations: Observations): readonly DoctorFinding[] {
  const { status, map } = observations;
  const members = observedSuperNodes(observations);
  if (status === undefined && (!hasSeveral(map) || members.every(({ silence }) => silence !== undefined)))
    return [noneAnswers(map, members)];
  const isLed = ledStatus(observations) !== undefined;
  return [
    ...alarmFindings(observations),
    ...(isLed ? members.flatMap((member) => awayFindings(observations, member)) : [noneLeads(map, members)]),
    ...placementFindings(map, members),
  ];
}

function noneAnswers(map: ClusterMap, members: readonly ObservedSuperNode[]): DoctorFinding {
  const lost = hasSeveral(map) ? "the data directories of all are" : "its data directory is";
  const what = "no SuperNode answers: files cannot be listed, and DataNodes that are down are not replaced";
  return finding("supernode-down", "warning", what, {
    examples: members.map(({ address, silence }) => `${address}: ${silence ?? "answers, but reports no status"}`),
    fix: [
      ...members.map(({ address }) => managedStart(map, "supernode", address) ?? superNodeStart(address)),
      // In a list, `qdfs replace` rebuilds the only SuperNode along with its disk.
      ...(isListed(map) && !hasSeveral(map) ? [] : [`${recovery(map)}   # only if ${lost} lost or refused`]),
    ],
  });
}

function noneLeads(map: ClusterMap, members: readonly ObservedSuperNode[]): DoctorFinding {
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
      fix: ["qdfs status   # should name a leader within seconds", ...starts],
    });
  }
  const names = andList(away.filter(({ number }) => isVoter(map, number)).map(({ name }) => name));
  const alone = isListed(map)
    ? shellCommand`qdfs recover   # on ${hostOf(left.address)}, only if the other machines are permanently lost`
    : `${packagedSuperNode(map) ?? superNodeStart(left.address)} --without-others   # only if they are permanently lost: stop the remaining ones, then start ${left.name} like this, once`;
  return finding("no-majority", "warning", `without ${names}, the SuperNodes have no majority. ${stands}`, {
    examples,
    fix: [...starts, alone],
  });
}

function awayFindings(
  { map, status }: Observations,
  { number, name, address, silence }: ObservedSuperNode,
): readonly DoctorFinding[] {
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
  // In a list, the SuperNode is replaced along with its disk, for which the DataNode's finding names the command.
  const replacing = [
    `${joining(map, others, address)}   # if its data directory is lost`,
    shellCommand`qdfs remove ${name}   # if its machine is lost; then let another one join`,
  ];
  const fix = isListed(map) ? [start] : [start, ...replacing];
  return [finding("standby-down", "warning", `the SuperNode ${name} does not answer: ${margin}`, { examples: [silence], fix })];
}

function alarmFindings({ status }: Observations): readonly DoctorFinding[] {
  const others = (status?.supernodes ?? []).flatMap(({ number, up }) => (up ? [`${superNodeName(number)}: `] : []));
  return (status?.alarms ?? []).flatMap((alarm) => {
    if (alarm.startsWith(OWN_ALARM)) return [finding("supernode-alarm", "warning", `alarm for the ${alarm}`)];
    return others.some((start) => alarm.startsWith(start)) ? [finding("supernode-alarm", "warning", `alarm for ${alarm}`)] : [];
  });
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
function joining(map: ClusterMap, members: readonly string[], address?: string): string {
  const isLocal = members.every((member) => isLoopback(hostOf(member)));
  const where = isLocal ? ["--port", "PORT"] : ["--host", "HOST"];
  const start = address === undefined ? shellCommand`qdfs supernode ${where} --data DIR` : superNodeStart(address);
  const key = isOpen(map) ? [] : ["--recovery-key", "KEY"];
  return `${packagedSuperNode(map) ?? start.replace(/DIR$/, "EMPTY_DIR")} ${shellCommand`--join ${members.join(",")} ${key}`}`;
}
