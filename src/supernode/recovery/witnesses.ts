/**
 * The SuperNodes of one machine start together with its DataNodes. Two that a recovery has removed (P32) still have a majority by
 * their own maps, and could elect a leader before any DataNode is up. So each first reads the maps of the DataNodes that start
 * with it, its witnesses.
 */
import { sleep } from "../../core/base/concurrency/sleep.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { standingOf } from "../../core/cluster/map/standing.ts";
import { hasSeveral, isRemovedMember, memberWith } from "../../core/cluster/map/supernodes.ts";
import { CLUSTER_START_MS } from "../../core/limits.ts";
import type { ControlDialer, Runtime } from "../../core/ports.ts";
import { type ClusterMap, Standing } from "../../core/wire/generated/messages.ts";
import { removed, superseded } from "../membership/replaced.ts";
import { mapsAt } from "./generation-guard.ts";

/** After this long, one witness is enough, because the DataNode of a failing disk may never start. */
const ALL_WITNESSES_MS = 5_000;
const POLL_MS = 100;

export interface WitnessParts {
  readonly runtime: Runtime;
  readonly control: ControlDialer;
  readonly diskId: string;
  /** HOST:PORT of the DataNodes that start together with this SuperNode. */
  readonly witnesses?: readonly string[] | undefined;
}

/** @throws QdfsError SUPERSEDED: the cluster has gone on without this SuperNode; CLUSTER_WAITING: no witness answers */
export async function consultWitnesses(
  { runtime, control, diskId, witnesses = [] }: WitnessParts,
  own: ClusterMap,
): Promise<void> {
  const self = memberWith(own, diskId);
  // A DataNode that is changing its address answers only after a leader has admitted it.
  const nodes = own.nodes.filter((node) => witnesses.includes(node.grpc) && !node.entering && standingOf(node) !== Standing.DEAD);
  if (self === undefined || !hasSeveral(own) || nodes.length === 0) return;
  const silent = new Set(nodes.map(({ grpc }) => grpc));
  for (const startMs = runtime.clock.monotonicMs(); ; await sleep(runtime.timers, POLL_MS)) {
    for (const [address, map] of await mapsAt(runtime, control, { ...own, nodes: [] }, silent)) {
      if (map.generation > own.generation) throw superseded(own, map.generation);
      if (map.generation === own.generation && isRemovedMember(map, self)) throw removed(own, self.number);
      silent.delete(address);
    }
    const waitedMs = runtime.clock.monotonicMs() - startMs;
    if (silent.size === 0 || (silent.size < nodes.length && waitedMs >= ALL_WITNESSES_MS)) return;
    if (waitedMs >= CLUSTER_START_MS)
      throw new QdfsError(
        "CLUSTER_WAITING",
        "no DataNode of this machine answers, so this SuperNode cannot tell whether it is still a member",
      );
  }
}
