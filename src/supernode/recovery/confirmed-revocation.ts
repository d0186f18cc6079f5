/**
 * A sole voter starts even if few DataNodes answer (P36), so it may have been replaced by a recovery without knowing it. Its
 * changes are then lost when the other DataNodes return. That must not happen silently to a revocation.
 */
import { ignoreFailure, QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { andList } from "../../core/base/text.ts";
import { followNeed } from "../../core/cluster/map/generation.ts";
import { distinctSets } from "../../core/cluster/map/replica-sets.ts";
import { deadOf } from "../../core/cluster/map/standing.ts";
import { votersOf } from "../../core/cluster/map/supernodes.ts";
import { QUORUM_TIMEOUT_MS } from "../../core/limits.ts";
import type { Account } from "../../core/wire/generated/messages.ts";
import type { Nodes } from "../membership/nodes.ts";

/**
 * Checks, after an account was revoked, that this SuperNode has reached so many replicas of a set that one of them would know of
 * any recovery (P17). The accounts of DataNodes are exempt, because they are revoked in order to bring DataNodes back.
 * @throws QdfsError OUTCOME_UNKNOWN
 */
export async function confirmRevocation(
  { name, role }: Account,
  nodes: Pick<Nodes, "map" | "newerMap">,
  hasSentHeartbeat: (node: NodeNumber) => boolean,
): Promise<void> {
  const map = nodes.map();
  const sets = distinctSets(map);
  if (role === "datanode" || role === "newcomer" || map.nodes.length < 2 || sets.length === 0) return;
  if (votersOf(map).some((voters) => voters.length > 1)) return;
  const dead = deadOf(map); // these never return (P18)
  const unheard = new Set(
    map.nodes.map(({ number }) => number).filter((number) => !dead.has(number) && !hasSentHeartbeat(number)),
  );
  const isConfirmed = (): boolean => sets.some((set) => set.nodes.filter((node) => unheard.has(node)).length < followNeed(set));
  if (isConfirmed()) return;
  // Just after a start, the first heartbeats are still to come.
  const ask = async (node: NodeNumber): Promise<void> => {
    if ((await nodes.newerMap(node, QUORUM_TIMEOUT_MS)) === undefined) unheard.delete(node);
  };
  await Promise.all([...unheard].map((node) => ask(node).catch(ignoreFailure)));
  for (const node of unheard) if (hasSentHeartbeat(node)) unheard.delete(node);
  if (isConfirmed()) return;
  const why = `without ${andList([...unheard].map(nodeName))}, this SuperNode cannot tell whether a recovery has replaced it`;
  const hint = "when those DataNodes are back, run `qdfs token ls`, and revoke it again if it is listed";
  throw new QdfsError("OUTCOME_UNKNOWN", `${name} is revoked for now, but that may not last: ${why}`, { hint });
}
