/** Sends the requests of commands such as `qdfs recover` to the `qdfs server` on this machine. */
import { addressesIn } from "../../core/access/token.ts";
import { formatAddress, parseAddress } from "../../core/base/units.ts";
import { NO_ADDRESS } from "../../core/cluster/map/map.ts";
import type { ClusterMap } from "../../core/wire/messages.ts";
import { findLocalMachine } from "../../host/supervisor/local-machine.ts";
import { MACHINE_PORT_OFFSET } from "../../host/supervisor/machine-route.ts";
import { LOCAL_MACHINE } from "../../host/supervisor/machines/machine-list.ts";
import { requestRepair } from "../../host/supervisor/machines/machine-port.ts";
import type { MachineRecord } from "../../host/supervisor/machines/machine-record.ts";
import type { RepairRequest } from "../../host/supervisor/machines/repair-requests.ts";

export type LocalRepair = (request: RepairRequest) => Promise<void>;

/**
 * Undefined unless this is a machine of the cluster, and the named one if `machine` is given.
 * @throws QdfsError as findLocalMachine
 */
export async function localRepair(clusterId: string, machine: string | undefined): Promise<LocalRepair | undefined> {
  const record = await findLocalMachine();
  if (record?.clusterId !== clusterId || (machine !== undefined && record.name !== machine)) return undefined;
  return (request) => requestRepair(machinePortOf(record), record.machineKey, request);
}

/** HOST:PORT of the machine port on loopback. The token has the addresses of SuperNodes, from whose port all others follow. */
export function machinePortOf({ token }: MachineRecord): string {
  const [superNode = ""] = addressesIn([token]);
  return formatAddress(LOCAL_MACHINE, parseAddress(superNode).port + MACHINE_PORT_OFFSET);
}

export function rebuildRequest({ nodes }: ClusterMap): Extract<RepairRequest, { step: "rebuild-supernode" }> {
  return { step: "rebuild-supernode", from: nodes.map(({ grpc }) => grpc).filter((address) => address !== NO_ADDRESS) };
}
