/** `--node ID` of maintenance commands. */

import type { Client } from "../../client/connect.ts";
import { QdfsError } from "../../core/base/errors.ts";
import type { NodeNumber } from "../../core/base/ids.ts";
import { namesMachine, parseNodeSelector, parseNodesSelector } from "../../core/cluster/membership/node-names.ts";
import { isGivenUp } from "../../core/cluster/membership/replacement.ts";
import { parseLocally } from "./relative-disk.ts";

/**
 * The DataNode that the flag names, those of a machine, or all DataNodes that an operator has not given up.
 * @throws QdfsError BAD_USAGE, NOT_FOUND, CLUSTER_WAITING (there is none yet)
 */
export async function nodesFor(client: Client, flag: string | undefined): Promise<readonly NodeNumber[]> {
  if (flag !== undefined)
    return namesMachine(flag)
      ? parseNodesSelector(flag)(client.map)
      : [(await parseLocally(flag, parseNodeSelector))(client.map)];
  const { nodes } = client.map;
  if (nodes.length === 0) throw new QdfsError("CLUSTER_WAITING", "no DataNode has joined yet");
  return nodes.filter((node) => !isGivenUp(node)).map(({ number }) => number);
}
