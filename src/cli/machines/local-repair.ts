/** Sends the requests of commands such as `qdfs recover` to the `qdfs server` on this machine. */
import { addressesIn } from "../../access/token.ts";
import { formatAddress, parseAddress } from "../../base/units.ts";
import { NO_ADDRESS } from "../../cluster/map.ts";
import { findLocalMachine } from "../../supervisor/local-machine.ts";
import { MACHINE_PORT_OFFSET } from "../../supervisor/machine-route.ts";
import { LOCAL_MACHINE } from "../../supervisor/machines/machine-list.ts";
import { requestRepair } from "../../supervisor/machines/machine-port.ts";
import type { MachineRecord } from "../../supervisor/machines/machine-record.ts";
import type { RepairRequest } from "../../supervisor/machines/repair-requests.ts";
import type { ClusterMap } from "../../wire/messages.ts";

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
