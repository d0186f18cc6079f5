/** The errors with which a SuperNode ends because another one has replaced it, or because its directory is an older copy. */
import { QdfsError } from "../../base/errors.ts";
import type { ClusterMap } from "../../wire/messages.ts";

const HOW = "`qdfs supernode --recover-from HOST:PORT[,…] --data DIR`, with an empty DIR and the addresses of DataNodes";

export function superseded({ clusterId, generation }: ClusterMap, newer: number): QdfsError {
  return new QdfsError(
    "SUPERSEDED",
    `this SuperNode was replaced: it has generation ${generation}, and DataNodes of cluster ${clusterId} follow generation ${newer}. Use the newer SuperNode. If there is none, create one: ${HOW}`,
    { clusterId, generation, newerGeneration: newer },
  );
}

export function copied({ clusterId }: ClusterMap): QdfsError {
  return new QdfsError(
    "SUPERSEDED",
    `this SuperNode is refused: its data directory is a copy or an old backup, and another SuperNode has served cluster ${clusterId} since. Use that one. If it is lost, create a new one: ${HOW}`,
    { clusterId },
  );
}

/** `address`: HOST:PORT of the other SuperNode. */
export function stillServed({ clusterId }: ClusterMap, address: string): QdfsError {
  return new QdfsError(
    "SUPERSEDED",
    `the SuperNode of cluster ${clusterId} is still running at ${address}. To replace it with this one, stop it first`,
    { clusterId, address },
  );
}

export function outdated({ clusterId, version }: ClusterMap): QdfsError {
  return new QdfsError(
    "DATA_DIR_UNUSABLE",
    `this SuperNode is refused: its data directory was put back to an older copy. DataNodes of cluster ${clusterId} have a newer cluster map. Put the newest directory back, or create a new SuperNode: ${HOW}`,
    { clusterId, version },
  );
}
