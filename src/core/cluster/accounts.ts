/** The accounts of a secure cluster, as part of its map. Pure. */

import { QdfsError } from "../base/errors.ts";
import { nodeName } from "../base/ids.ts";
import { shellCommand } from "../base/shell.ts";
import { andList } from "../base/text.ts";
import { ACCOUNTS_MAX } from "../limits.ts";
import { type Account, type ClusterMap, type Insecure, type Node, SecurityMode, Standing } from "../wire/generated/messages.ts";
import { standingOf } from "./map/standing.ts";
import { validUntilMs } from "./time/expired-accounts.ts";

/** The modes by their names in `qdfs security`. */
export const SECURITY_MODES: Readonly<Record<string, SecurityMode>> = {
  secure: SecurityMode.SECURE,
  mixed: SecurityMode.MIXED,
  open: SecurityMode.OPEN,
};

/** Whether the cluster runs without authentication. An open cluster that was once secure still has its accounts. */
export function isOpen({ security }: Pick<ClusterMap, "security">): boolean {
  return !security || security.mode === SecurityMode.OPEN;
}

/** The error for a call that needs a secure cluster. Not NOT_ALLOWED, which clients would take for a DataNode's answer. */
export function openCluster(): QdfsError {
  const why = "this cluster is open: it has no tokens, and its owner may do everything";
  return new QdfsError(
    "WRONG_STATE",
    `${why}. To make it secure, restart its SuperNode with --secure (docs/operations/security.md)`,
  );
}

/** The S3 account with which gateways act for all users (iam/users/account.ts). */
export const USERS_ACCOUNT = "s3-users";
export const USERS_ACCESS_KEY_PREFIX = "qdfs-users-";

/** The access key is checked too, because an old cluster may have an ordinary key with that name. */
export function isUsersAccount(name: string | undefined, accessKey: string | undefined): boolean {
  return name === USERS_ACCOUNT && accessKey?.startsWith(USERS_ACCESS_KEY_PREFIX) === true;
}

/** The name of a token or an S3 key is one word that does not look like the name of a server. @throws QdfsError BAD_REQUEST */
export function validateAccountName(name: string): void {
  const refusal = (why: string) =>
    new QdfsError("BAD_REQUEST", `a key or a token cannot be called ${JSON.stringify(name)}: ${why}`);
  if (!/^[\w.@-]{1,64}$/.test(name)) throw refusal("use 1 to 64 ASCII letters, digits and the signs - _ . @, without spaces");
  if (/^(?:dn-|sn-)?\d+$/.test(name)) throw refusal("numbers and names such as dn-1 stand for servers");
}

/**
 * Rejects a name that is in use, because the new account would replace one that somebody may depend on.
 * @throws QdfsError ALREADY_EXISTS
 */
export function requireUnusedName(
  accounts: readonly Pick<Account, "name" | "role" | "untilMs" | "expired">[],
  name: string,
  nowMs: number,
): void {
  const known = accounts.find((account) => account.name === name);
  if (known === undefined || known.role === "datanode" || (known.untilMs !== 0 && validUntilMs(known) < nowMs)) return;
  throw new QdfsError(
    "ALREADY_EXISTS",
    `there is a token called ${name}. Choose another name, or revoke that one first, which locks out its holders: ${shellCommand`qdfs token revoke ${name}`}`,
  );
}

export function accountsIn({ accounts = [] }: ClusterMap): readonly Account[] {
  return accounts;
}

/** Returns the map with this account added. An account of the same name is replaced. */
export function withAccount(map: ClusterMap, account: Account): ClusterMap {
  const others = accountsIn(map).filter(({ name }) => name !== account.name);
  return { ...map, accounts: [...others, account] };
}

/** The map without this account. If it belonged to a DataNode, that node's certificate is revoked. */
export function withoutAccount(map: ClusterMap, name: string): ClusterMap {
  const found = accountsIn(map).find((account) => account.name === name);
  if (found === undefined) return map;
  const accounts = accountsIn(map).filter((account) => account !== found);
  const { security } = map;
  if (!security || found.role !== "datanode") return { ...map, accounts };
  const revoked = [...(security.revoked ?? []), found.key].slice(-ACCOUNTS_MAX);
  return { ...map, accounts, security: { ...security, revoked } };
}

/** The DataNodes that still depend on the former cluster key. Those without an account are locked out already, and omitted. */
export function formerNodes(map: ClusterMap): readonly Node[] {
  const names = new Set(accountsIn(map).flatMap(({ name, former }) => (former ? [name] : [])));
  return map.nodes.filter((node) => standingOf(node) !== Standing.DEAD && names.has(nodeName(node.number)));
}

/** The map without the former cluster key, and without everybody who depends on it. */
export function withoutFormerKey(map: ClusterMap): ClusterMap {
  const { security } = map;
  if (!security?.former) return map;
  return { ...map, security: { ...security, former: "" }, accounts: accountsIn(map).filter(({ former }) => !former) };
}

/** What has to be done before a cluster is secure. Empty if it is secure or open. */
export function formatInsecure(insecure: Insecure | null | undefined): readonly string[] {
  if (!insecure) return [];
  const { nodes, clients, former } = insecure;
  if (former) {
    const state = "this cluster has new keys, but whoever has the old ones can still use it (docs/operations/security.md)";
    return nodes.length === 0
      ? [state]
      : [state, `${andList(nodes.map(nodeName))} still ${nodes.length === 1 ? "has" : "have"} old ones`];
  }
  const state = "this cluster is mixed: it still serves callers without a token (docs/operations/security.md)";
  if (nodes.length > 0)
    return [
      state,
      `${andList(nodes.map(nodeName))} ${nodes.length === 1 ? "has no keys yet, or is" : "have no keys yet, or are"} down`,
    ];
  return clients.length === 0 ? [state] : [state, `clients came without a token in the last 10 minutes: ${andList(clients)}`];
}

/** The account of the root key of a secure cluster (host/provisioning/root-key.ts). */
export const ROOT_ACCOUNT = "s3-of-up";

/** In an old cluster of the Helm chart, the account with the root key has such a name. */
export function isChartAccount(name: string): boolean {
  return /^chart-s3-[\da-f]{12}$/.test(name);
}

export function isRootAccount(name: string): boolean {
  return name === ROOT_ACCOUNT || isChartAccount(name);
}

/** The name of an account for people. No account can be called "root key". */
export function formatAuthor(name: string): string {
  return isRootAccount(name) ? "root key" : name;
}

/** The administrator that is derived from the secret of `qdfs server`. A new machine uses it once, to create its own accounts. */
export const SECRET_ACCOUNT = "cluster-secret";
