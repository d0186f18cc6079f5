/** Tells the operator which disk belongs to a DataNode of `qdfs server`, so that no other one is wiped. */
import { basename, dirname, join, resolve } from "node:path";
import { readIdentity } from "../../adapters/storage/files/identity.ts";
import { nodeName } from "../../core/base/ids.ts";
import { machineOf } from "../../core/cluster/membership/machines.ts";
import { type Node, NodeState } from "../../core/wire/generated/messages.ts";
import { findLocalMachine } from "../../host/supervisor/local-machine.ts";
import { clusterRootOf } from "../../host/supervisor/up-directory.ts";

/** For a disk that may be anywhere by now. Its former path is left out, because another disk may be mounted there. */
export function formatDiskId({ number, diskId }: Node): string {
  const caution = "Check that before you wipe a disk, because the numbers of DataNodes do not follow the list";
  return `the disk of ${nodeName(number)} has the ID ${diskId} in its file dn*/identity.json. ${caution}`;
}

/** Names the directory if it has the DataNode's ID now. A disk that is down is not read, because it may hang. */
export async function describeDisk(node: Node): Promise<string> {
  // A user who may not read the directories still gets the ID.
  const path = node.state === NodeState.DOWN ? undefined : await findDirectory(node).catch(() => undefined);
  return path === undefined ? formatDiskId(node) : `the directory of ${nodeName(node.number)} is ${path} on ${machineOf(node)}`;
}

async function findDirectory({ diskId }: Node): Promise<string | undefined> {
  const record = await findLocalMachine();
  const [place] = Object.entries(record?.disks ?? {}).find(([, id]) => id === diskId) ?? [];
  if (place === undefined) return undefined;
  const path = join(clusterRootOf(dirname(place)), basename(place));
  return readIdentity(path)?.diskId === diskId ? resolve(path) : undefined;
}
