/**
 * Decides how a machine starts, from what its directories hold and what the other machines answer. Pure.
 *
 * A cluster is founded once: only by the first machine of the list, and only when every other machine has answered that it has
 * the same list and empty directories. A machine that is a member waits for no answers.
 */
import { QdfsError } from "../../../core/base/errors.ts";
import { shellCommand } from "../../../core/base/shell.ts";
import { andList } from "../../../core/base/text.ts";
import { type DiskProblem, formatDiskProblem } from "../../../core/cluster/health/disk-problem.ts";
import { nodesOn } from "../../../core/cluster/membership/machines.ts";
import type { ClusterMap } from "../../../core/wire/generated/messages.ts";
import type { MachineAnswer, MachineReport, Silence } from "./machine-port.ts";

export interface OwnState {
  readonly name: string;
  /** The name of the first machine in the list. */
  readonly first: string;
  readonly list: string;
  readonly listedCopies: number;
  /** Empty if the directories belong to no cluster. */
  readonly clusterId: string;
  /**
   * `empty`: there is no data. `standalone`: the directories hold a whole cluster that has run only here. `member`: they
   * have the machine's record. `unrecorded`: they hold servers of a larger cluster, but no record.
   */
  readonly holds: "empty" | "standalone" | "member" | "unrecorded";
  readonly diskProblems?: readonly DiskProblem[] | undefined;
}

export type Membership = NonNullable<MachineReport["member"]>;

export type StartPlan =
  | { readonly step: "found" }
  | { readonly step: "resume"; readonly warnings: readonly string[] }
  | { readonly step: "join"; readonly clusterId: string; readonly through: readonly [Membership, ...Membership[]] }
  | { readonly step: "wait"; readonly why: string };

/** The answers of the other machines, by their names in the list. */
export type Answers = ReadonlyMap<string, MachineAnswer>;

const SILENCES: Readonly<Record<Silence, (names: string) => string>> = {
  silent: (names) => `waiting for ${names} to start`,
  "other-level": (names) => `waiting for ${names} to run the same release of qdfs as this machine. Upgrade all machines now`,
  unresolved: (names) => `waiting for ${names}, for which this machine finds no address (check DNS or /etc/hosts)`,
  unreachable: (names) => `waiting for ${names}, which this machine cannot reach (check the network and the firewall)`,
};

/** @throws QdfsError WRONG_CLUSTER, ACCESS_DENIED (the secret is wrong), BAD_USAGE */
export function planStart(own: OwnState, answers: Answers): StartPlan {
  const reports = reportsIn(answers);
  const strangers = namesWith(answers, (answer) => answer === "other-secret");
  const clusters = Map.groupBy(
    [own, ...reports].filter(({ clusterId }) => clusterId !== ""),
    ({ clusterId }) => clusterId,
  );
  const conflict = clusters.size > 1 ? formatClusters(clusters) : undefined;
  if (own.holds === "member") {
    // One machine with the wrong disks must not keep the majority from starting.
    const isMajority = 2 * (clusters.get(own.clusterId)?.length ?? 0) > answers.size + 1;
    if (conflict !== undefined && !isMajority) throw twoClusters(conflict);
    return { step: "resume", warnings: [conflict ?? [], strangers.length > 0 ? formatStrangers(strangers) : []].flat() };
  }
  if (conflict !== undefined) throw twoClusters(conflict);
  const isFirst = own.name === own.first;
  if (own.holds === "standalone") {
    // Others can join only after the first machine has stored its record, so these directories are from before that.
    const grown = reports.filter(({ clusterId }) => clusterId === own.clusterId);
    if (grown.length > 0 && isFirst) throw olderCopy(own, grown);
    if (!isFirst) throw notFirst(own);
    if (strangers.length > 0) throw wrongSecret(strangers);
    return { step: "found" };
  }
  const members = reports.flatMap(({ name, clusterId, member }) => (member ? [{ name, clusterId, ...member }] : []));
  const [member, ...more] = members;
  if (member !== undefined) {
    // With fewer copies than disks, the cluster would move its only copies to the new disks instead of adding copies.
    const outdated = members.find(({ name, listedCopies }) => name === own.first && listedCopies < own.listedCopies);
    if (outdated !== undefined) return wait(`${outdated.name} still runs with a shorter list. Restart it with this one`);
    return { step: "join", clusterId: member.clusterId, through: [member, ...more] };
  }
  return planWithoutMembers(own, answers, strangers);
}

/** No member has answered. The first machine creates a cluster, but only when it is certain that no machine holds one already. */
function planWithoutMembers(own: OwnState, answers: Answers, strangers: readonly string[]): StartPlan {
  const reports = reportsIn(answers);
  const isFirst = own.name === own.first;
  // Before there is a cluster, the secret of the first machine counts.
  if (strangers.includes(own.first) || (isFirst && strangers.length > 1 && strangers.length === answers.size))
    throw wrongSecret(strangers);
  if (strangers.length > 0) return wait(formatStrangers(strangers));
  const silences = Object.entries(SILENCES).flatMap(([kind, format]) => {
    const names = namesWith(answers, (answer) => answer === kind);
    return names.length === 0 ? [] : [format(andList(names))];
  });
  if (silences.length > 0) return wait(silences.join("; "));
  const confused = namesWith(answers, (answer, name) => typeof answer === "object" && answer.name !== name);
  if (confused.length > 0) return wait(`another machine of the list answers at the address of ${andList(confused)}`);
  if (own.holds === "unrecorded") return wait(`waiting for a machine that is a member of cluster ${own.clusterId}`);
  const holder = reports.find(({ clusterId }) => clusterId !== "");
  if (holder !== undefined) return wait(`waiting for ${holder.name} to start its cluster`);
  const absent = [own, ...reports].flatMap(({ diskProblems = [] }) => diskProblems.map(formatDiskProblem));
  if (absent.length > 0) return wait(`waiting for disks that may hold a cluster. ${absent.join("; ")}`);
  const differing = reports.filter(({ list }) => list !== own.list).map(({ name }) => name);
  if (differing.length > 0) return wait(`a new cluster needs the same list everywhere, but it differs on ${andList(differing)}`);
  return isFirst ? { step: "found" } : wait(`waiting for ${own.first} to create the cluster`);
}

/**
 * The listed machines that are members of another cluster than this running member. An older copy of the first machine that has
 * grown again has the ID of the cluster, but another key.
 */
export function rivalsOf({ clusterId, member }: MachineReport, answers: Answers): readonly MachineReport[] {
  return reportsIn(answers).filter(
    (other) => other.member !== undefined && (other.clusterId !== clusterId || other.member.fingerprint !== member?.fingerprint),
  );
}

/**
 * A member starts without waiting for answers, so it may learn only later that it serves the wrong cluster. Returns a warning if
 * others do. `answers` must be those of all other machines.
 * @throws QdfsError WRONG_CLUSTER: most listed machines are members of one other cluster
 */
export function checkRivals(own: MachineReport, answers: Answers): string | undefined {
  const rivals = rivalsOf(own, answers);
  if (rivals.length === 0) return undefined;
  const why = `${own.name} does not serve the same cluster as ${andList(rivals.map(({ name }) => name))}`;
  const advice = "check the list, and which disks are mounted";
  const clusters = Map.groupBy(rivals, ({ member }) => member?.fingerprint);
  if (clusters.values().every(({ length }) => 2 * length <= answers.size + 1)) return `${why}: ${advice}`;
  throw new QdfsError("WRONG_CLUSTER", `${why}, which are most of the listed machines`, { hint: advice });
}

/** Whether members answer, and none of them has this machine in its list. */
export function isUnlisted(name: string, answers: Answers): boolean {
  const members = reportsIn(answers).filter(({ member }) => member !== undefined);
  return members.length > 0 && members.every(({ machines }) => machines?.includes(name) === false);
}

/**
 * Whether a machine without a record may be a retired one whose disks were wiped. The map does not name the machines of removed
 * DataNodes, so this also holds for a new machine until one member lists it.
 */
export function mayBeRetired(name: string, answers: Answers, map: ClusterMap): boolean {
  return isUnlisted(name, answers) && (map.gone ?? []).length > 0 && nodesOn(map, name).length === 0;
}

/** The reports that come from the machines that were asked. */
export function reportsIn(answers: Answers): readonly MachineReport[] {
  return [...answers].flatMap(([name, answer]) => (typeof answer === "object" && answer.name === name ? [answer] : []));
}

function namesWith(answers: Answers, holds: (answer: MachineAnswer, name: string) => boolean): readonly string[] {
  return [...answers].flatMap(([name, answer]) => (holds(answer, name) ? [name] : []));
}

function wait(why: string): StartPlan {
  return { step: "wait", why };
}

function formatClusters(clusters: ReadonlyMap<string, readonly { readonly name: string }[]>): string {
  const parts = [...clusters].map(([id, machines]) => `cluster ${id} on ${andList(machines.map(({ name }) => name))}`);
  return `the listed directories belong to different clusters: ${parts.join(", ")}`;
}

function formatStrangers(names: readonly string[]): string {
  return `the cluster secret of this machine differs from that of ${andList(names)}`;
}

export function twoClusters(why: string): QdfsError {
  const hint =
    "check the list, and which disks are mounted. Do not erase them: they hold the files of their cluster. To join another one, list new directories";
  return new QdfsError("WRONG_CLUSTER", `${why}. Nothing was changed`, { hint });
}

function wrongSecret(names: readonly string[]): QdfsError {
  const hint = "run `qdfs secret` only once, and copy the same file to all machines";
  return new QdfsError("ACCESS_DENIED", `${formatStrangers(names)}. Nothing was changed`, { hint });
}

function olderCopy({ name, clusterId }: OwnState, grown: readonly MachineReport[]): QdfsError {
  const others = andList(grown.map((report) => report.name));
  const why = `the directories of ${name} are a copy from before cluster ${clusterId} grew to ${others}`;
  const hint = shellCommand`mount the current disks. If they are lost, keep this copy, start with other, empty directories, and run: qdfs replace ${name}`;
  return new QdfsError("WRONG_CLUSTER", `${why}. Nothing was changed`, { hint });
}

function notFirst({ name, first, clusterId }: OwnState): QdfsError {
  const why = `the directories of ${name} hold a cluster of their own, ${clusterId}, but the list begins with ${first}`;
  const hint = `to let that cluster grow, put ${name} first in the list. To join another cluster, use other, empty directories, and keep these, which hold its files`;
  return new QdfsError("WRONG_CLUSTER", `${why}. Nothing was changed`, { hint });
}
