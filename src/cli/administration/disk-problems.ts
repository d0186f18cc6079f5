/** Asks the machines of `qdfs server` about their disks. This needs no SuperNode, which may be on the failed disk. */
import { ignoreFailure } from "../../core/base/errors.ts";
import { formatAddress, isLoopback, parseAddress } from "../../core/base/units.ts";
import type { DiskProblem } from "../../core/cluster/health/disk-problem.ts";
import type { ObservedMap } from "../../core/cluster/health/health.ts";
import { hostOf } from "../../core/cluster/map/hosts.ts";
import { NO_ADDRESS } from "../../core/cluster/map/map.ts";
import { isRelativeDisk, namesDisk } from "../../core/cluster/membership/node-names.ts";
import { lastAddressOf } from "../../core/cluster/membership/replacement.ts";
import { withAwaitedPaths } from "../../core/doctor/disks.ts";
import { askForOnlyDisk, findLocalMachine, machinePortOf } from "../../host/supervisor/local-machine.ts";
import { MACHINE_PORT_OFFSET } from "../../host/supervisor/machine-route.ts";
import type { MachineRecord } from "../../host/supervisor/machines/machine-record.ts";

/** Undefined unless the command runs on a machine of this cluster, and may read the machine key there. */
export async function askForDiskProblems({
  clusterId,
  accounts,
  supernodes,
  nodes,
  launch,
}: ObservedMap): Promise<readonly DiskProblem[] | undefined> {
  const [superNode] = supernodes;
  if (superNode === undefined) return undefined;
  // The map names the leader first, which may be a further SuperNode. Their ports are above the machine's --port.
  const port = Math.min(...supernodes.map((address) => parseAddress(address).port));
  if (port + MACHINE_PORT_OFFSET > 65_535) return undefined;
  if (launch?.supervisedNodes && (await isOwnHost(hostOf(superNode)))) return [(await askForOnlyDisk(port)) ?? []].flat();
  if (!accounts?.some(({ name }) => name.startsWith("machine-"))) return undefined;
  const record = await findMachineOf(port, new Set(supernodes.map(hostOf)).size === 1).catch(ignoreFailure);
  if (record?.clusterId !== clusterId) return undefined;
  const { askMachine } = await import("../../host/supervisor/machines/machine-port.ts");
  const machinePort = parseAddress(machinePortOf(record)).port;
  const hosts = new Set(nodes.map(lastAddressOf).flatMap((address) => (address === NO_ADDRESS ? [] : [hostOf(address)])));
  const answers = await Promise.all([...hosts].map((host) => askMachine(formatAddress(host, machinePort), record.machineKey)));
  return answers.flatMap((answer) => (typeof answer === "object" ? (answer.diskProblems ?? []) : []));
}

/** The map in which these names mean what `qdfs status` shows. Only paths need the machines' answers. */
export async function mapForNames(map: ObservedMap, names: readonly string[]): Promise<ObservedMap> {
  return names.some((name) => namesDisk(name) || isRelativeDisk(name))
    ? withAwaitedPaths(map, await askForDiskProblems(map))
    : map;
}

async function isOwnHost(host: string): Promise<boolean> {
  return isLoopback(host) || (await import("../../adapters/transport/own-hosts.ts")).ownHosts.all().includes(host);
}

/** After a recovery, a single machine may have only further SuperNodes. @throws QdfsError as findLocalMachine */
async function findMachineOf(superNodePort: number, mayBeFurther: boolean): Promise<MachineRecord | undefined> {
  let record = await findLocalMachine(superNodePort);
  if (record !== undefined || !mayBeFurther) return record;
  const { FURTHER_OFFSETS } = await import("../../host/supervisor/machines/directories.ts");
  for (const offset of FURTHER_OFFSETS) record ??= await findLocalMachine(superNodePort - offset);
  return record;
}
