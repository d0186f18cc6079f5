/** What `retire`, `replace` and `recover` do about the credentials on the disks that leave a cluster of `qdfs server`. */
import { tokenIn } from "../../access/token.ts";
import { codeOf } from "../../base/errors.ts";
import { andList } from "../../base/text.ts";
import type { Client } from "../../client/client.ts";
import { accountsOf, sharesLabel } from "../../cluster/machines.ts";
import { isAccountOf } from "../../supervisor/machines/machine-accounts.ts";
import { LOCAL_MACHINE } from "../../supervisor/machines/machine-list.ts";
import type { Account, ClusterMap } from "../../wire/messages.ts";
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
    output.warning(`the accounts of ${machine} are named like another machine's, and stay valid. See \`qdfs token ls\``, {
      machine,
    });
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
  readonly hadSuperNode: boolean;
  /** Whether the machine's accounts stay valid, as when it goes on with its other disks. */
  readonly keepsAccounts: boolean;
}

/** Says which credentials on the old disks still work. */
export function formatSecretsLeft({ machine, hadSuperNode, keepsAccounts }: OldDisks): string {
  const permanent = [...(hadSuperNode ? ["the cluster key"] : []), ...(machine === LOCAL_MACHINE ? ["the cluster secret"] : [])];
  return [
    `wipe or destroy the old disks of ${machine}`,
    ...(permanent.length > 0 ? [`They may hold ${andList(permanent)}, which cannot be revoked`] : []),
    keepsAccounts
      ? "They hold an administrator's token of the machine, which is still valid"
      : "Also delete the old machine's copy of the cluster secret, which cannot be revoked, and change the root key if it had that",
  ].join(". ");
}
