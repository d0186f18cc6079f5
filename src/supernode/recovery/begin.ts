/**
 * Decides which map a SuperNode starts with: the one on its disk, one recovered from the DataNodes if that is lost or a
 * backup, or a new cluster's.
 */
import { QdfsError } from "../../base/errors.ts";
import type { QuorumSpec } from "../../cluster/quorum-spec.ts";
import { openSnapshot } from "../../cluster/snapshot.ts";
import type { ControlDialer, Runtime } from "../../ports.ts";
import type { MapStore } from "../../supernode-ports.ts";
import type { ClusterMap } from "../../wire/messages.ts";
import { firstMap } from "../membership/first-map.ts";
import { type EarlyCalls, takeOver, withNewIncarnation } from "../membership/incarnations.ts";
import { refuseIfServed } from "./generation-guard.ts";
import { recoverMap } from "./recovery.ts";

export interface BeginParts {
  readonly runtime: Runtime;
  readonly control: ControlDialer;
  readonly maps: MapStore;
  /** The quorum from the command line, if given. */
  readonly quorum?: QuorumSpec | undefined;
  /** HOST:PORT of DataNodes from which to recover the lost state. */
  readonly recoverFrom?: readonly string[] | undefined;
  /** All disks of the cluster were restored from a snapshot. */
  readonly restored?: boolean | undefined;
  /** The identities of this SuperNode's disk and of this start. */
  readonly diskId: string;
  readonly incarnation: string;
  /** The previous process has certainly ended. */
  readonly alone: boolean;
  readonly early: EarlyCalls;
  /** HOST:PORT of this SuperNode. */
  readonly address: string;
  /** Called with maps that a recovery finds. They say who takes part in the cluster. */
  readonly onMap?: ((map: ClusterMap) => void) | undefined;
  /** How long a recovery waits for enough DataNodes. */
  readonly patienceMs: number;
}

/**
 * Returns the map to start with. A recovered map is already stored; that of a new cluster is not.
 * @throws QdfsError DATA_DIR_UNUSABLE (a recovery was requested but the stored map is not a backup, or it is an
 * older copy), SUPERSEDED, BAD_QUORUM, STORAGE_FULL, or any error of recoverMap
 */
export async function beginMap(parts: BeginParts): Promise<ClusterMap> {
  const { runtime, control, maps, quorum, recoverFrom = [], incarnation, alone, early, address } = parts;
  const stored = maps.load();
  if (stored !== undefined && !maps.isBackup) {
    if (parts.recoverFrom !== undefined) throw inUse(stored);
    if (parts.restored === true) {
      await refuseIfServed(runtime, control, stored);
      const opened = openSnapshot(stored, incarnation, address);
      await maps.save(opened);
      return opened;
    }
    const begun = withNewIncarnation(stored, incarnation);
    await maps.save(begun); // before any DataNode hears of it (I1)
    await maps.save(await takeOver({ runtime, control, address, alone, early }, begun));
  } else if (stored !== undefined || parts.recoverFrom !== undefined) {
    const { diskId, patienceMs, onMap } = parts;
    const from = { addresses: recoverFrom, backup: stored };
    const map = await recoverMap({ runtime, control, ...from, id: diskId, address, patienceMs, onMap });
    await maps.save(map); // before any DataNode hears of it (I1)
  }
  return firstMap(maps, quorum, runtime.random);
}

/** The stored map may be newer than anything the DataNodes know, so a recovery must not replace it. */
function inUse(map: ClusterMap): QdfsError {
  return new QdfsError(
    "DATA_DIR_UNUSABLE",
    `the data directory is not empty: it holds the map of cluster ${map.clusterId}. Start it without --recover-from, or recover into an empty directory`,
    { clusterId: map.clusterId },
  );
}
