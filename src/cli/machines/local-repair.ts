/** Sends the requests of `qdfs recover` and `qdfs replace` to the `qdfs server` on this machine. */
import { formatAddress, parseAddress } from "../../base/units.ts";
import { findLocalMachine } from "../../supervisor/local-machine.ts";
import { MACHINE_PORT_OFFSET } from "../../supervisor/machine-route.ts";
import { LOCAL_MACHINE } from "../../supervisor/machines/machine-list.ts";
import { requestRepair } from "../../supervisor/machines/machine-port.ts";
import type { RepairRequest } from "../../supervisor/machines/repair-requests.ts";

export type LocalRepair = (request: RepairRequest) => Promise<void>;

/**
 * Undefined unless this is the machine of the SuperNode at HOST:PORT, in this cluster.
 * @throws QdfsError as findLocalMachine
 */
export async function localRepair(clusterId: string, superNode: string): Promise<LocalRepair | undefined> {
  const record = await findLocalMachine();
  const { host, port } = parseAddress(superNode);
  if (record?.clusterId !== clusterId || record.name !== host) return undefined;
  return (request) => requestRepair(formatAddress(LOCAL_MACHINE, port + MACHINE_PORT_OFFSET), record.machineKey, request);
}
