/** What `retire`, `replace` and `recover` do about the credentials on the disks that leave a cluster of `qdfs server`. */

import type { Client } from "../../client/client.ts";
import { tokenIn } from "../../core/access/token.ts";
import { codeOf, QdfsError } from "../../core/base/errors.ts";
import { type NodeNumber, nodeName } from "../../core/base/ids.ts";
import { andList } from "../../core/base/text.ts";
import { accountsOf, nodesOn, sharesLabel } from "../../core/cluster/membership/machines.ts";
import { isGivenUp } from "../../core/cluster/membership/replacement.ts";
import type { Account, ClusterMap } from "../../core/wire/generated/messages.ts";
import { isAccountOf } from "../../host/supervisor/machines/machine-accounts.ts";
import { LOCAL_MACHINE } from "../../host/supervisor/machines/machine-list.ts";
import type { Output } from "../output/output.ts";

/** Revokes the accounts that a machine has in `map`, and returns their names. No policy, user or S3 key depends on them. */
export async function revokeMachine(
  client: Client,
  output: Output,
  machine: string,
  map: ClusterMap,
  addresses: readonly string[] = [],
): Promise<readonly string[]> {
  if (sharesLabel(map, machine))
    output.failLater(
      new QdfsError("INCOMPLETE", `the accounts of ${machine} are named like another machine's, and stay valid`, {
        machine,
        hint: "find them with `qdfs token ls`, and revoke them",
      }),
    );
  // The token in `addresses`, with which the client has connected, may be one of these accounts. It is revoked last.
  const token = tokenIn(addresses);
  const rank = (account: Account): number => Number(token !== undefined && isAccountOf(account, token));
  const names = accountsOf(map, machine)
    .toSorted((a, b) => rank(a) - rank(b))
    .map(({ name }) => name);
  for (const name of names)
    await client.removeAccount(name).catch((error: unknown) => {
      if (codeOf(error) !== "NOT_FOUND") throw error;
    });
  return names;
}

export interface OldDisks {
  readonly machine: string;
  /** The DataNodes that have left, unless the whole machine has. */
  readonly nodes?: readonly NodeNumber[];
  readonly hadSuperNode: boolean;
  /** Whether the machine's accounts stay valid, as when it goes on with its other disks. */
  readonly keepsAccounts: boolean | "unknown";
  /** Whether a loss was accepted or damage was found, so that the disks may have the only copies of some data. */
  readonly mayHoldLostData: boolean;
}

/** Says which credentials on the old disks still work. */
export function formatSecretsLeft({ machine, nodes, hadSuperNode, keepsAccounts, mayHoldLostData }: OldDisks): string {
  const permanent = [...(hadSuperNode ? ["the cluster key"] : []), ...(machine === LOCAL_MACHINE ? ["the cluster secret"] : [])];
  const disks =
    nodes === undefined
      ? `old disks of ${machine}`
      : `${nodes.length === 1 ? "disk" : "disks"} that held ${andList(nodes.map(nodeName))} on ${machine}`;
  const isOne = nodes?.length === 1;
  return [
    mayHoldLostData
      ? `lock away the ${disks}, which may have the only copies of some data. Wipe ${isOne ? "it" : "them"} only when you know that you miss nothing`
      : `wipe or destroy the ${disks}`,
    ...(permanent.length > 0 ? [`${isOne ? "It" : "They"} may hold ${andList(permanent)}, which cannot be revoked`] : []),
    formatToken(keepsAccounts, isOne),
    ...(nodes === undefined ? [] : ["Do not wipe a disk on which the replacement runs"]),
  ].join(". ");
}

function formatToken(keepsAccounts: OldDisks["keepsAccounts"], isOne: boolean): string {
  const token = `${isOne ? "It holds" : "They hold"} an administrator's token of the machine`;
  const secret =
    "delete the old machine's copy of the cluster secret, which cannot be revoked, and change the root key if it had that";
  if (keepsAccounts === "unknown")
    return `${token}, which is revoked only if the whole machine was replaced. In that case, also ${secret}`;
  return keepsAccounts ? `${token}, which is still valid` : `Also ${secret}`;
}

/**
 * Whether a machine still has the accounts that it had with its failed disks, judged by the maps before and after one run of
 * `replace`. If an earlier run has given up a disk, the accounts in `before` may already be those of a new machine.
 */
export function keepsAccountsOf(machine: string, before: ClusterMap, after: ClusterMap): OldDisks["keepsAccounts"] {
  const oldest = accountsOf(before, machine).find(({ role }) => role === "admin");
  if (oldest === undefined) return true;
  if (accountsOf(after, machine).every(({ name }) => name !== oldest.name)) return false;
  return nodesOn(before, machine).some(isGivenUp) ? "unknown" : true;
}
