/** Sends the requests of commands such as `qdfs recover` to the `qdfs server` on this machine. */
import { NO_ADDRESS } from "../../core/cluster/map/map.ts";
import type { ClusterMap } from "../../core/wire/generated/messages.ts";
import { findLocalMachine, machinePortOf } from "../../host/supervisor/local-machine.ts";
import { requestRepair } from "../../host/supervisor/machines/machine-port.ts";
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

export function rebuildRequest({ nodes }: ClusterMap): Extract<RepairRequest, { step: "rebuild-supernode" }> {
  return { step: "rebuild-supernode", from: nodes.map(({ grpc }) => grpc).filter((address) => address !== NO_ADDRESS) };
}
