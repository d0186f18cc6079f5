/** Finds the machines that wait for `qdfs renumber`. It uses the machine ports, which work while the cluster does not. */
import { tokenIn } from "../../core/access/token.ts";
import { ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import { formatAddress, parseAddress } from "../../core/base/units.ts";
import { type DoctorFinding, finding } from "../../core/doctor/finding.ts";
import { findLocalMachine, machinePortOf } from "../../host/supervisor/local-machine.ts";
import { askMachine, type MachineReport } from "../../host/supervisor/machines/machine-port.ts";
import type { MachineRecord } from "../../host/supervisor/machines/machine-record.ts";
import type { Renames } from "../../host/supervisor/machines/renames.ts";

export interface MovedMachines {
  readonly waiting: Renames;
  /** The listed machines that do not answer. */
  readonly silent: readonly string[];
}

/** The report of the machine of this name. Undefined if it does not answer, or if another machine answers at its address. */
export async function reportOf(record: MachineRecord, name: string): Promise<MachineReport | undefined> {
  const answer = await askMachine(formatAddress(name, parseAddress(machinePortOf(record)).port), record.machineKey);
  return typeof answer === "object" && answer.name === name && answer.clusterId === record.clusterId ? answer : undefined;
}

/** Asks all machines in the list of this one. @throws QdfsError CLUSTER_UNREACHABLE */
export async function findMovedMachines(record: MachineRecord): Promise<MovedMachines> {
  const own = await askMachine(machinePortOf(record), record.machineKey);
  if (typeof own === "string") throw new QdfsError("CLUSTER_UNREACHABLE", "`qdfs server` does not answer on this machine");
  const { machines = [] } = own;
  const reports = await Promise.all(machines.map((name) => (name === own.name ? own : reportOf(record, name))));
  const moved = reports.flatMap((report) => (report?.formerName ? [[report.formerName, report.name] as const] : []));
  const waiting = Object.fromEntries(moved);
  const twice = moved.find(([from, to]) => waiting[from] !== to)?.[0];
  if (twice !== undefined) throw new QdfsError("WRONG_STATE", `two machines have disks of ${twice}. Stop one of them`);
  return { waiting, silent: machines.filter((_, at) => reports[at] === undefined) };
}

export function formatRenames(renames: Renames): readonly string[] {
  return Object.entries(renames).map(([from, to]) => `${from} becomes ${to}`);
}

/** Empty unless the command's `addresses` are those of this machine's server. */
export async function movedFindings(addresses: readonly string[]): Promise<readonly DoctorFinding[]> {
  const record = tokenIn(addresses) && (await findLocalMachine().catch(ignoreFailure));
  if (record === undefined || !addresses.join().startsWith(record.token)) return [];
  const examples = formatRenames((await findMovedMachines(record).catch(ignoreFailure))?.waiting ?? {});
  const what = "machines have new addresses in the list, and do not serve until that is confirmed";
  const fix = ["qdfs renumber   # confirms that no copies of their disks run at the old addresses"];
  return examples.length === 0 ? [] : [finding("new-addresses", "critical", what, { examples, fix })];
}
