/**
 * The accounts of one machine: an administrator, and its S3 gateway. Each machine has its own, so that one can be revoked alone.
 * The machine stores only the administrator's token, from which that of the gateway is derived.
 */

import { createHmac, randomBytes } from "node:crypto";
import type { Client } from "../../../client/client.ts";
import { keyFromSeed, keyIdOf, publicPartOf, SEED_BYTES } from "../../../core/access/keys.ts";
import { formatToken, type Token, tokenIn } from "../../../core/access/token.ts";
import { assert } from "../../../core/base/errors.ts";
import { accountLabel, accountsOf, labelIn, truncatedLabel } from "../../../core/cluster/membership/machines.ts";
import type { Account, ClusterMap } from "../../../core/wire/generated/messages.ts";
import { LOCAL_MACHINE } from "./machine-list.ts";

/** How long a new DataNode may take to join. After that, it is started with a new token. */
const JOIN_MS = 3_600_000;

export function parseToken(text: string): Token {
  const token = tokenIn([text]);
  assert(token !== undefined, "a machine has a token");
  return token;
}

/** Creates the accounts of a machine, and returns its token. `admin` is the token with which the client has connected. */
export async function addMachineAccounts(
  client: Client,
  admin: Token,
  machine: string,
  seed: Uint8Array = randomBytes(SEED_BYTES),
): Promise<string> {
  const token = { ...admin, seed };
  await addAccount(client, token, nameOf("machine-", machine, token), "admin");
  await ensureGatewayAccount(client, token, machine);
  return formatToken(token);
}

/**
 * Gives a founding machine its accounts, and returns its token. It revokes the accounts that an interrupted founding has left,
 * and those from the time when the list had plain directories. The key of the `former` token stays valid unless it was revoked,
 * because running mounts use it.
 */
export async function replaceMachineAccounts(client: Client, admin: Token, machine: string, former?: Token): Promise<string> {
  const labels = [accountLabel(machine), truncatedLabel(machine), accountLabel(LOCAL_MACHINE)];
  const earlier = (await client.accounts()).filter((account) => labels.includes(labelIn(account) ?? ""));
  const isValid = former !== undefined && earlier.some((account) => isAccountOf(account, former));
  const seed = isValid ? former.seed : randomBytes(SEED_BYTES);
  const token = await addMachineAccounts(client, admin, machine, seed);
  const kept = ["machine-", "gateway-"].map((prefix) => nameOf(prefix, machine, { ...admin, seed }));
  for (const { name } of earlier) if (!kept.includes(name)) await client.removeAccount(name);
  return token;
}

export function isAccountOf({ key }: Account, { seed }: Token): boolean {
  return Buffer.compare(key, publicPartOf(keyFromSeed(seed))) === 0;
}

/** The accounts that earlier machines of this name have made. */
export function predecessorAccounts(map: ClusterMap, own: Token, machine: string): readonly Account[] {
  const ownParts = [machine, truncatedLabel(machine)].map((label) => nameOf("-", label, own));
  return accountsOf(map, machine).filter(({ name }) => !ownParts.some((part) => name.includes(part)));
}

/**
 * Gives a machine's accounts its present label, by which `qdfs retire` finds them. `from` is its former name, or the same as `to`
 * for accounts that have a truncated label. Their keys stay the same.
 */
export async function renameAccounts(client: Client, map: ClusterMap, own: Token, from: string, to: string): Promise<void> {
  for (const prefix of ["gateway-", "machine-"]) {
    const name = nameOf(prefix, to, own);
    const former = [from, truncatedLabel(from)].map((label) => nameOf(prefix, label, own));
    for (const account of map.accounts ?? []) {
      if (account.name === name || !former.includes(account.name)) continue;
      await client.addAccount({ ...account, name });
      await client.removeAccount(account.name);
    }
  }
}

/** Returns the token of the machine's gateway, and creates its account if that is missing. Only a list names machines. */
export async function ensureGatewayAccount(client: Client, own: Token, machine: string | undefined): Promise<string> {
  const token = { ...own, seed: createHmac("sha256", own.seed).update("gateway").digest().subarray(0, SEED_BYTES) };
  const name = machine === undefined ? "gateway-of-up" : nameOf("gateway-", machine, own);
  if (!(await client.accounts()).some((account) => account.name === name && isAccountOf(account, token)))
    await addAccount(client, token, name, "gateway");
  return formatToken(token);
}

/** Creates the token with which one DataNode gets its keys. It replaces an earlier token for the same slot. */
export async function addJoinAccount(client: Client, own: Token, machine: string, slot: number) {
  const token = { ...own, seed: randomBytes(SEED_BYTES) };
  const name = `${nameOf("join-", machine, own)}-${slot}`;
  await addAccount(client, token, name, "newcomer", JOIN_MS);
  return { name, token: formatToken(token) };
}

/**
 * The name has a part of the key's ID, because a machine that was set up again must not replace the accounts of its old disks.
 */
function nameOf(prefix: string, machine: string, { seed }: Token): string {
  const id = keyIdOf(publicPartOf(keyFromSeed(seed))).slice(0, 6);
  return `${prefix}${accountLabel(machine)}-${id}`;
}

async function addAccount(client: Client, { seed }: Token, name: string, role: Account["role"], validMs = 0): Promise<void> {
  const madeAtMs = Date.now();
  const untilMs = validMs === 0 ? 0 : madeAtMs + validMs;
  await client.addAccount({ name, role, key: publicPartOf(keyFromSeed(seed)), prefixes: ["/"], untilMs, madeAtMs });
}
