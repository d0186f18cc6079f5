/**
 * Decides which work stops before it would cause automatic purging (P60): the automatic replacement of an absent DataNode, and
 * rebalancing that no command has caused. Another copy of a live file is no reason to destroy the last copy of a deleted one,
 * unless the live file has no redundancy left. Pure.
 *
 * The map shows most commands for as long as they have work to do. For the others, such as `qdfs weights`, the leader says
 * whether the latest change of the placement was `requested`.
 */
import type { NodeNumber } from "../../base/ids.ts";
import { type ClusterMap, type ReplicaSet, Standing, type Stripe } from "../../wire/generated/messages.ts";
import { configurationOf } from "../map/map.ts";
import { standingOf } from "../map/standing.ts";
import { ADAPTIVE } from "../quorum/quorum-spec.ts";

/** The text of the alarm about a DataNode at which such work has stopped. */
export const TRASH_COMES_FIRST =
  "more data would make it purge the trash. Bring back any absent disk, add a new one, or free space with `qdfs purge`";

/** Whether a move of this partition to other replicas must leave the trash alone. */
export function moveSparesTrash(map: ClusterMap, partition: number, requested: boolean): boolean {
  if (!map.policy.autoPurge) return false;
  const { sets } = configurationOf(map, partition);
  const replicas = sets[0]?.nodes ?? [];
  // With one parity shard, the rebuild of shards fills the disks anyway, and would leave no room for the heads.
  const needed = map.storage?.m === 1 ? replicas.length : 1;
  return sets.every((set) => hasWantedQuorum(map, set)) && mayWait(map, replicas, needed, requested);
}

/** The same for moving or rebuilding the shards of a stripe in this partition. */
export function shardsSpareTrash(map: ClusterMap, partition: number, { holders, k }: Stripe, requested: boolean): boolean {
  if (!map.policy.autoPurge) return false;
  // A joining replica waits for the rebuild of missing shards (P43), so they are as urgent as its move.
  const isAwaited = configurationOf(map, partition).sets.length > 1 && !moveSparesTrash(map, partition, requested);
  return !isAwaited && mayWait(map, holders, k, requested);
}

/** An adaptive quorum changes W and R without a command. */
function hasWantedQuorum({ policy }: ClusterMap, { nodes, w, r }: ReplicaSet): boolean {
  return nodes.length === policy.n && (policy.name === ADAPTIVE || (w === policy.w && r === policy.r));
}

/**
 * The data is on `holders`, and can be read from `needed` of them. A member that is down still counts, because a mere restart
 * must not cost the trash. A holder that is not in the map was removed by a command, or stands for a damaged shard.
 */
function mayWait({ nodes }: ClusterMap, holders: readonly NodeNumber[], needed: number, requested: boolean): boolean {
  const standings = holders.map((holder) => {
    const node = nodes.find(({ number }) => number === holder);
    return node === undefined || node.vacated ? Standing.DEAD : standingOf(node);
  });
  if (standings.includes(Standing.DEAD) || standings.includes(Standing.DRAINING)) return false;
  const members = standings.filter((standing) => standing === Standing.MEMBER).length;
  return members === holders.length ? !requested : members > needed;
}
