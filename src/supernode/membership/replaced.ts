/** The errors with which a SuperNode ends because another one has replaced it, or because its directory is an older copy. */

import { QdfsError } from "../../core/base/errors.ts";
import { shellCommand } from "../../core/base/shell.ts";
import { RESTORE_STEPS } from "../../core/cluster/map/lineage.ts";
import { hasSeveral, superNodeName } from "../../core/cluster/map/supernodes.ts";
import type { ClusterMap, SuperNodeMember } from "../../core/wire/generated/messages.ts";

const HOW = "`qdfs supernode --recover-from HOST:PORT[,…] --data DIR`, with an empty DIR and the addresses of DataNodes";

const IF_ALL_RESTORED = `But if all disks were restored from a backup, ${RESTORE_STEPS}`;

const JOIN_AGAIN = "`qdfs supernode --join HOST:PORT --data DIR`, with an empty DIR";

export function superseded(map: ClusterMap, newer: number): QdfsError {
  const { clusterId, generation } = map;
  const way = hasSeveral(map)
    ? `The cluster was restored or recovered without it. To join the SuperNode that runs now: ${JOIN_AGAIN}. Only if none is left`
    : "Use the newer SuperNode. If there is none";
  return new QdfsError(
    "SUPERSEDED",
    `this SuperNode was replaced: it has generation ${generation}, and cluster ${clusterId} has generation ${newer}. ${way}, create one: ${HOW}`,
    { clusterId, generation, newerGeneration: newer },
  );
}

export function copied({ clusterId }: ClusterMap): QdfsError {
  return new QdfsError(
    "SUPERSEDED",
    `this SuperNode is refused: its data directory is a copy or an old backup, and another SuperNode has served cluster ${clusterId} since. Use that one. If it is lost, create a new one: ${HOW}. ${IF_ALL_RESTORED}`,
    { clusterId },
  );
}

/** Both sides of a fork get this error, because the maps do not show which voter has lost its votes. */
export function forked({ clusterId }: ClusterMap): QdfsError {
  return new QdfsError(
    "SUPERSEDED",
    `the history of cluster ${clusterId} has forked: some servers have continued from an older state, and lack changes that others have. Do not empty or replace any directory. Start all machines, and run \`qdfs doctor\`, which says where to use --restored. See \`qdfs help recovery\``,
    { clusterId },
  );
}

/** The answer of a voter to a DataNode that follows a leader of which the voter has not heard. */
export function unknownLeader({ clusterId }: ClusterMap): QdfsError {
  return new QdfsError("SUPERSEDED", "this SuperNode does not know the leader that the DataNode follows", { clusterId });
}

/** `address`: HOST:PORT of the other SuperNode. */
export function stillServed(map: ClusterMap, address: string): QdfsError {
  const { clusterId } = map;
  if (hasSeveral(map)) {
    const way = "If a majority of them is lost, stop all that are left, and start one with --without-others";
    return new QdfsError("SUPERSEDED", `a SuperNode of cluster ${clusterId} is still running at ${address}. ${way}`, {
      clusterId,
      address,
    });
  }
  return new QdfsError(
    "SUPERSEDED",
    `the SuperNode of cluster ${clusterId} is still running at ${address}. To replace it with this one, stop it first`,
    { clusterId, address },
  );
}

export function outdated({ clusterId, version }: ClusterMap): QdfsError {
  return new QdfsError(
    "DATA_DIR_UNUSABLE",
    `this SuperNode is refused: its data directory was put back to an older copy. DataNodes of cluster ${clusterId} have a newer cluster map. Put the newest directory back, or create a new SuperNode: ${HOW}. ${IF_ALL_RESTORED}`,
    { clusterId, version },
  );
}

export function removed({ clusterId }: ClusterMap, number: number): QdfsError {
  return new QdfsError(
    "SUPERSEDED",
    `${superNodeName(number)} was removed from cluster ${clusterId}. It can join as a new SuperNode: ${JOIN_AGAIN}`,
    { clusterId },
  );
}

/** The error for a member that starts at a new address. A copy of its directory could run at the old one and vote twice. */
export function moved({ number, address }: SuperNodeMember, now: string): QdfsError {
  const name = superNodeName(number);
  return new QdfsError(
    "WRONG_STATE",
    `${name} belongs at ${address}, not at ${now}: one of several SuperNodes cannot move. Start it there. Or run \`${shellCommand`qdfs remove ${name}`}\`, and then ${JOIN_AGAIN}`,
    { address },
  );
}
