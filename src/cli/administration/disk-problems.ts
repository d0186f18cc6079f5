/** Asks the machines of `qdfs server` about their disks. This needs no SuperNode, which may be on the failed disk. */
import { ignoreFailure } from "../../core/base/errors.ts";
import { formatAddress, isLoopback, parseAddress } from "../../core/base/units.ts";
import type { DiskProblem } from "../../core/cluster/health/disk-problem.ts";
import type { ObservedMap } from "../../core/cluster/health/health.ts";
import { hostOf } from "../../core/cluster/map/hosts.ts";
import { NO_ADDRESS } from "../../core/cluster/map/map.ts";
import { lastAddressOf } from "../../core/cluster/membership/replacement.ts";
import { askForOnlyDisk, findLocalMachine } from "../../host/supervisor/local-machine.ts";
import { MACHINE_PORT_OFFSET } from "../../host/supervisor/machine-route.ts";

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
  const { host: superHost, port } = parseAddress(superNode);
  if (port + MACHINE_PORT_OFFSET > 65_535) return undefined;
  if (launch?.supervisedNodes && isLoopback(superHost)) return [(await askForOnlyDisk(port)) ?? []].flat();
  if (!accounts?.some(({ name }) => name.startsWith("machine-"))) return undefined;
  const record = await findLocalMachine(port).catch(ignoreFailure);
  if (record?.clusterId !== clusterId) return undefined;
  const { askMachine } = await import("../../host/supervisor/machines/machine-port.ts");
  const hosts = new Set(nodes.map(lastAddressOf).flatMap((address) => (address === NO_ADDRESS ? [] : [hostOf(address)])));
  const answers = await Promise.all(
    [...hosts].map((host) => askMachine(formatAddress(host, port + MACHINE_PORT_OFFSET), record.machineKey)),
  );
  return answers.flatMap((answer) => (typeof answer === "object" ? (answer.diskProblems ?? []) : []));
}
