/** Findings about the machines' clocks, and about the cluster time that the DataNodes derive from them (P59). */
import { shellCommand } from "../base/shell.ts";
import { andList } from "../base/text.ts";
import { formatDuration } from "../base/units.ts";
import { alarmAbout } from "../cluster/health/alarm.ts";
import { hostOf } from "../cluster/map/hosts.ts";
import { nodeOf } from "../cluster/map/map.ts";
import { looksLikePauses, machineOf, middleOf } from "../cluster/time/agreement.ts";
import { ClockState } from "../wire/generated/messages.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import type { Observations, ServerAnswer, ServerObservation } from "./observations.ts";

/** A larger difference between clocks, beyond the measurement error, is reported. */
const DOCTOR_CLOCK_SKEW_MS = 1_000;

interface ServerClock extends ServerAnswer {
  readonly name: string;
  readonly machine: string;
}

export function clockFindings(observations: Observations): readonly DoctorFinding[] {
  const clocks = serverClocks(observations);
  return [...jumpFindings(clocks), ...skewFindings(clocks), ...doubtFindings(observations, clocks)];
}

/** Formats a clock offset relative to the doctor's own clock. */
export function signed(ms: number): string {
  return `${ms < 0 ? "-" : "+"}${formatDuration(Math.abs(ms))}`;
}

/** The clocks of all servers that answered, slowest first. A SuperNode is on the machine of the DataNodes at its host. */
function serverClocks({ map, superNodes, nodes }: Observations): readonly ServerClock[] {
  const clockOf = ({ name, answer }: ServerObservation, machine: string): ServerClock[] =>
    typeof answer === "string" ? [] : [{ ...answer, name, machine }];
  const hostIdAt = (address: string) => map.nodes.find(({ grpc }) => hostOf(grpc) === hostOf(address))?.hostId;
  return [
    ...superNodes.flatMap((server) => clockOf(server, hostIdAt(server.address) || server.name)),
    ...[...nodes].flatMap(([number, server]) => clockOf(server, machineOf(nodeOf(map, number)))),
  ].sort((a, b) => a.clockAheadMs - b.clockAheadMs);
}

function machineList(clocks: readonly ServerClock[]): string {
  return andList([...new Set(clocks.map(({ machine }) => machine))].sort());
}

function setClock(clocks: readonly ServerClock[]): string {
  return `timedatectl set-ntp true   # set the clock on ${machineList(clocks)}`;
}

function formatOffset(aheadMs: number): string {
  return `${formatDuration(Math.abs(aheadMs))} ${aheadMs > 0 ? "ahead of" : "behind"}`;
}

function jumpFindings(clocks: readonly ServerClock[]): readonly DoctorFinding[] {
  const jumped = clocks.filter(({ clock }) => clock?.state === ClockState.JUMPED);
  const report = jumped[0]?.clock;
  if (report === undefined) return [];
  const shown = `${new Date(report.systemMs).toISOString().slice(0, 19)}Z`;
  const jump = `the clock of ${machineList(jumped)} shows ${shown}, ${formatOffset(report.systemMs - report.trackedMs)} the elapsed time`;
  const effect =
    report.jumpMs > 0
      ? "data from before a jump is kept, and stays locked, that much longer"
      : "new versions are dated by the elapsed time until the clock is set or confirmed";
  const confirm = `${shellCommand`qdfs confirm-clock ${shown}`}   # only if this time is right; --dry-run shows what would expire`;
  const isHarmless = looksLikePauses(report);
  const what = `${jump}${isHarmless ? ", as after pauses of a virtual machine" : ""}: ${effect}`;
  return [
    finding("clock-jump", isHarmless ? "note" : "warning", what, { fix: [`${setClock(jumped)}, if it is wrong`, confirm] }),
  ];
}

function skewFindings(clocks: readonly ServerClock[]): readonly DoctorFinding[] {
  const [slowest, fastest] = [clocks.at(0), clocks.at(-1)];
  if (slowest === undefined || fastest === undefined) return [];
  const apartMs = fastest.clockAheadMs - slowest.clockAheadMs;
  if (apartMs - slowest.clockErrorMs - fastest.clockErrorMs < DOCTOR_CLOCK_SKEW_MS) return [];
  const examples = clocks.map(({ name, clockAheadMs }) => `${name}: ${signed(clockAheadMs)}`);
  const verifiedMs = clocks.flatMap(({ clock, timeAheadMs }) => (clock?.verified ? (timeAheadMs ?? []) : []));
  if (verifiedMs.length === 0) {
    const what = `the clock of ${fastest.machine} is ${formatOffset(apartMs)} that of ${slowest.machine}`;
    return [finding("clock-skew", "warning", what, { examples, fix: [setClock([slowest, fastest])] })];
  }
  const clusterAheadMs = middleOf(verifiedMs);
  const wrong = clocks.filter(
    (one) => Math.abs(one.clockAheadMs - clusterAheadMs) - one.clockErrorMs >= DOCTOR_CLOCK_SKEW_MS / 2,
  );
  return [...Map.groupBy(wrong, ({ machine }) => machine)].map(([machine, servers]) => {
    const aheadMs = middleOf(servers.map(({ clockAheadMs }) => clockAheadMs)) - clusterAheadMs;
    const what = `the clock of ${machine} is ${formatOffset(aheadMs)} the cluster time`;
    return finding("clock-skew", "warning", what, { examples, fix: [setClock(servers)] });
  });
}

function doubtFindings({ nodes, status }: Observations, clocks: readonly ServerClock[]): readonly DoctorFinding[] {
  const effect = "data may be kept, and object locks may hold, longer than they should";
  if (clocks.some(({ clock }) => clock?.state === ClockState.DISAGREED)) {
    const what = `too few of the clocks of ${machineList(clocks)} are set and agree: ${effect}`;
    const examples = clocks.map(({ name, machine, clockAheadMs }) => `${name} on ${machine}: ${signed(clockAheadMs)}`);
    return [finding("cluster-time", "warning", what, { examples, fix: [`${setClock(clocks)}, where it is wrong`] })];
  }
  // The alarm comes only after a while, so a restart is not reported. Other findings say how to bring the machines back.
  const unchecked = [...nodes].filter(
    ([number, { answer }]) =>
      typeof answer !== "string" && answer.clock?.state === ClockState.UNCHECKED && alarmAbout(status, number, "cluster-time"),
  );
  if (unchecked.length === 0) return [];
  const examples = unchecked.map(([, { name }]) => name);
  return [finding("cluster-time", "warning", `too few machines answer to check the time: ${effect}`, { examples })];
}
