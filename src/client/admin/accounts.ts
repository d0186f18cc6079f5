/** Lists the accounts of a secure cluster, as reported by a SuperNode. */

import { keyIdOf } from "../../core/access/keys.ts";
import { QdfsError } from "../../core/base/errors.ts";
import { isOpen, openCluster } from "../../core/cluster/accounts.ts";
import type { KnownAccount } from "../../core/doctor/observations.ts";
import type { SuperNodes } from "../cluster/super-node.ts";

/** @throws QdfsError CLUSTER_UNREACHABLE, WRONG_STATE (the cluster is open), ACCESS_DENIED (we are not an admin) */
export async function accounts(superNodes: SuperNodes): Promise<readonly KnownAccount[]> {
  const { map, grant, lastSeen, timeMs, wallMs: systemMs } = await superNodes.call((server) => server.getMap());
  const wallMs = timeMs || systemMs;
  if (isOpen(map)) throw openCluster();
  if (grant?.role !== "admin")
    throw new QdfsError(
      "ACCESS_DENIED",
      `${grant?.name ?? "a client without a token"} is not an admin, and may not see who has access`,
    );
  const { sinceMs = wallMs, accounts: all = [] } = lastSeen ?? {};
  const seen = new Map(all.map(({ keyId, atMs }) => [keyId, atMs]));
  return (map.accounts ?? []).map((account) => {
    const seenAtMs = seen.get(keyIdOf(account.key)) ?? 0;
    const leftMs = account.untilMs === 0 ? undefined : Math.min(account.untilMs - wallMs, account.expired ? -1 : Infinity);
    return { ...account, seenAtMs, unusedMs: wallMs - Math.max(seenAtMs, sinceMs, account.madeAtMs), leftMs };
  });
}
